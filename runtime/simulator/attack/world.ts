/** The worlds that attacks are tried in: all devices connected, and messages that take an epoch. */
import type { Script } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import { deviceNames } from "../world/device.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { SimulatedRole } from "../world/role.ts";
import { Simulation } from "../world/simulation.ts";
import type { Trial } from "../trial.ts";
import type { Course } from "./judge.ts";

export interface WorldOptions {
  /** How many devices there are: 3 where not given. */
  readonly devices?: number;
  /** How many of them can act for all, where the protocol has such a number; more than half where not given. */
  readonly threshold?: number;
  readonly seed?: number | string;
}

export interface AttackWorld {
  readonly simulation: Simulation;
  /** The latest one. */
  session?: Session;
}

/** @param play says what a device runs for one of its roles */
export function openWorld(
  { devices = 3, seed = 1 }: WorldOptions,
  play: (script: Script, device: SimulatedDevice, session: Session) => Script,
): AttackWorld {
  const world: AttackWorld = {
    simulation: new Simulation(seed, {
      // Who does not wait acts before it has heard the others.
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

/** An honest role that has not ended after so many epochs, nor by when it goes on in any case, is taken to be stuck. */
const MOST_EPOCHS = 1000;

/** Plays a session until all roles have ended, but for those of the malicious device. */
export async function playOut(
  world: AttackWorld,
  trial: Trial,
  { threshold }: WorldOptions,
  liar?: string,
): Promise<Course> {
  const { simulation } = world;
  // Replay attacks need earlier sessions on the same ledger.
  const roles = await simulation.start({ ...trial, parties: false }, threshold);
  const honest = roles.filter(({ place }) => place.device !== liar);
  const isOpen = ({ end }: SimulatedRole): boolean => end === undefined;
  const { scheduler } = simulation;
  const latest = scheduler.epoch + MOST_EPOCHS;
  // A wait for the end of a stream has a deadline only in name.
  const deadlines = (): readonly number[] =>
    honest
      .flatMap((role) => role.waiting().map(({ epoch }) => epoch))
      .filter((epoch) => epoch < UNTIL_CANCELLED);
  while (honest.some(isOpen) && scheduler.epoch <= Math.max(latest, ...deadlines())) {
    // A sleep of a month must not pass five epochs at a time, nor with heartbeats.
    const next = Math.min(...deadlines());
    if (scheduler.epoch > latest && next > scheduler.epoch) {
      simulation.perfect();
      await simulation.run(honest, next);
      if (honest.some(isOpen)) scheduler.advanceTo(next);
    }
    await simulation.advanceTime(5);
  }
  const endsOf = (some: readonly SimulatedRole[]) => some.flatMap(({ end }) => end ?? []);
  const ledgers = simulation.devices.filter(({ id }) => id !== liar).map(({ ledger }) => ledger);
  return {
    ends: endsOf(honest),
    stuck: honest.filter(isOpen).map(({ place }) => place.device),
    own: endsOf(roles.filter(({ place }) => place.device === liar)),
    refused: ledgers.flatMap((each) => each.quarantined().map(({ reason }) => reason)),
    events: ledgers.slice(0, 1).flatMap((ledger) => {
      const events = ledger.events({ session: world.session?.id ?? "" });
      return events.filter(({ author }) => author !== liar);
    }),
    proved: ledgers.slice(0, 1).flatMap((ledger) => proofsOn(ledger, world, trial)),
  };
}

/** Whom the events of the session prove guilty, and of what. */
function proofsOn(ledger: Ledger, { session }: AttackWorld, { scripts }: Trial): Course["proved"] {
  if (session === undefined) return [];
  const monitor = new SessionMonitor({ session, scripts, get: (hash) => ledger.get(hash) });
  return ledger.events({ session: session.id }).flatMap((event) => {
    const device = event.author;
    if (ledger.equivocation(event).length > 0) return [{ device, reason: "Equivocation" }];
    const verdict = monitor.judge(event);
    return verdict.status === "violates" ? [{ device, reason: verdict.violation.code }] : [];
  });
}
