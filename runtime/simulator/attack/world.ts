/**
 * Sets up and runs the simulation for an attack. All devices are connected, and each message takes
 * one epoch.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import { calleesOf } from "../../session/role/callees.ts";
import { laterSegments } from "../../session/role/segment.ts";
import { deviceNames } from "../world/device.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { SimulatedRole } from "../world/role.ts";
import { Simulation } from "../world/simulation.ts";
import type { Trial } from "../trial.ts";
import type { SessionReport } from "./judge.ts";

export interface WorldOptions {
  /** The number of devices. Defaults to 3. */
  readonly devices?: number;
  /**
   * The number of devices needed to act for the group, if the protocol has a threshold. Defaults to
   * a majority.
   */
  readonly threshold?: number;
  readonly seed?: number | string;
}

/** The simulation in which an attack runs. */
export interface AttackWorld {
  readonly simulation: Simulation;
  /** The most recently started session. */
  session?: Session;
}

/**
 * Creates a simulation with one account.
 * @param play returns the script that a device runs for one of its roles
 */
export function openWorld(
  { devices = 3, seed = 1 }: WorldOptions,
  play: (script: Script, device: SimulatedDevice, session: Session) => Script,
): AttackWorld {
  const world: AttackWorld = {
    simulation: new Simulation(seed, {
      // With latency, a device that skips a wait really acts before its peers' messages arrive.
      network: { latency: [1, 1] },
      scriptOf: (script, device, session) => {
        world.session = session;
        return play(script, device, session);
      },
    }),
  };
  world.simulation.addAccountWithDevices(deviceNames(devices));
  return world;
}

/**
 * An honest role counts as stuck if it has not ended after this many epochs and all its deadlines
 * have passed.
 */
const MAX_EPOCHS = 1000;

/** Runs a session until all roles of honest devices have ended or are stuck. */
export async function runSession(
  world: AttackWorld,
  trial: Trial,
  { threshold }: WorldOptions,
  attacker?: string,
): Promise<SessionReport> {
  const { simulation } = world;
  // The attacks write to the account's ledger, and replays need earlier sessions on it. A server
  // implies a ledger of the session's own.
  const { server: _, ...amongPeers } = trial;
  const roles = await simulation.start({ ...amongPeers, parties: false }, threshold);
  const honest = roles.filter(({ place }) => place.device !== attacker);
  const isRunning = ({ end }: SimulatedRole): boolean => end === undefined;
  const { scheduler } = simulation;
  const latest = scheduler.epoch + MAX_EPOCHS;
  // A wait for the end of an unbounded loop has only a nominal deadline, so ignore it.
  const deadlines = (): readonly number[] =>
    honest
      .flatMap((role) => role.waiting().map(({ epoch }) => epoch))
      .filter((epoch) => epoch < UNTIL_CANCELLED);
  while (honest.some(isRunning) && scheduler.epoch <= Math.max(latest, ...deadlines())) {
    // Past `MAX_EPOCHS`, jump to the next deadline. Crossing a long sleep in this loop's small time
    // steps would be slow. `perfect` turns off the periodic sync, as well as the latency.
    const next = Math.min(...deadlines());
    if (scheduler.epoch > latest && next > scheduler.epoch) {
      simulation.perfect();
      await simulation.run(honest, next);
      if (honest.some(isRunning)) scheduler.advanceTo(next);
    }
    await simulation.advanceTime(5);
  }
  const endsOf = (some: readonly SimulatedRole[]) => some.flatMap(({ end }) => end ?? []);
  const ledgers = simulation.devices
    .filter(({ id }) => id !== attacker)
    .map(({ ledger }) => ledger);
  return {
    ends: endsOf(honest),
    stuck: honest.filter(isRunning).map(({ place }) => place.device),
    own: endsOf(roles.filter(({ place }) => place.device === attacker)),
    refused: ledgers.flatMap((each) => each.quarantined().map(({ reason }) => reason)),
    // The first honest device's ledger stands for all of them, here and in `proved`.
    events: ledgers.slice(0, 1).flatMap((ledger) => {
      const events = ledger.events({ session: world.session?.id ?? "" });
      return events.filter(({ author }) => author !== attacker);
    }),
    proved: ledgers.slice(0, 1).flatMap((ledger) => proofsOn(ledger, world.session, trial.scripts)),
  };
}

/** Lists the equivocations and protocol violations that the events of a session and its nested sessions prove. */
function proofsOn(
  ledger: Ledger,
  session: Session | undefined,
  scripts: ScriptsByRole,
): SessionReport["proved"] {
  if (session === undefined) return [];
  const monitor = new SessionMonitor({ session, scripts, get: (hash) => ledger.get(hash) });
  const own = ledger.events({ session: session.id }).flatMap((event) => {
    const device = event.author;
    if (ledger.equivocation(event).length > 0) return [{ device, reason: "Equivocation" }];
    const verdict = monitor.judge(event);
    return verdict.status === "violates" ? [{ device, reason: verdict.violation.code }] : [];
  });
  const inCalls = [...protocolFacts(scripts).callees].flatMap(([label, called]) =>
    calleesOf(ledger, session.id, label).flatMap((callee) =>
      proofsOn(ledger, callee.session, called),
    ),
  );
  const inSegments = laterSegments({ ledger, session, scripts }).flatMap((segment) =>
    proofsOn(ledger, segment.session, scripts),
  );
  return [...own, ...inCalls, ...inSegments];
}
