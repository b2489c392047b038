/** Runs a program in the simulator, with cancels, shutdowns, crashes and storage errors at random moments. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { SessionHost } from "../../../runtime/session/host/session-host.ts";
import type { RoleOptions } from "../../../runtime/session/run/options.ts";
import { Simulation, trialOf } from "../../../runtime/simulator/index.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { SimulatedDevice } from "../../../runtime/simulator/world/device.ts";
import type { SimulatedRole } from "../../../runtime/simulator/world/role.ts";
import { strategies, strategyNames } from "../../../runtime/simulator/world/strategies.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { players } from "../play.ts";
import { randomProgram } from "./program.ts";
import type { Program } from "./program.ts";
import { User } from "./user.ts";
import { Witness, endAmong } from "./witness.ts";

const faults = [
  "cancel",
  "cancel",
  "close",
  "close",
  "crash",
  "offline",
  "journal",
  "disk",
] as const;

/** Epochs after which no fault begins, and every wait that has a deadline is over. */
const [FAULTS_END, SETTLED] = [60, 1500];

/** One start of a device's application. */
interface Process {
  readonly off: AbortController;
  readonly user: User;
}

/** What the application and the relay hold for one device. */
interface Host {
  readonly device: SimulatedDevice;
  readonly changes: Notifier;
  process?: Process;
  /** The events that waited for the device when it last connected. */
  backlog: readonly SignedEvent[];
  isReading: boolean;
  isAway: boolean;
  isJournalFull: boolean;
}

export class SimulatedRun {
  readonly witness = new Witness();
  readonly program: Program;
  readonly #seed: number;
  readonly #chance: Chance;
  readonly #world: Simulation;
  readonly #sessionHosts = new Map<string, SessionHost>();
  readonly #hosts = new Map<string, Host>();
  /** The points at which a fault begins. A point is a notice, a journal write, or the start or end of a function. */
  readonly #faultsAt: ReadonlySet<number>;
  readonly #expires: number | undefined;
  #points = 0;
  #session: Session | undefined;
  #roles: readonly SimulatedRole[] = [];

  constructor(seed: number) {
    const chance = new Chance(seed, "endings");
    [this.#seed, this.#chance, this.program] = [seed, chance, randomProgram(seed)];
    const count = chance.between(1, 4);
    this.#faultsAt = new Set(Array.from({ length: count }, () => chance.below(40)));
    this.#expires = chance.happens(0.2) ? chance.between(2, 30) : undefined;
    const strategy = strategyNames[chance.below(strategyNames.length)] ?? "random";
    const disks = chance.happens(0.15);
    this.#world = new Simulation(seed, {
      disks,
      tags: !disks,
      strategy: strategies[strategy](seed),
      network: { latency: [0, chance.below(3)] },
      slowFunctions: true,
      notice: ({ kind, device, session }) => {
        if (kind === "aborted" && session !== this.#session?.id)
          this.witness.callFailed(device, session);
        this.#point();
      },
      onHost: (host) => void this.#sessionHosts.set(host.options.device.id, host),
      roleOptions: (options) => this.#startProcess(options),
    });
  }

  /** @returns the violated invariants */
  async run(): Promise<readonly string[]> {
    const world = this.#world;
    const { roles, scripts } = this.program;
    const participants = Object.fromEntries(
      Object.entries(players).filter(([role]) => Object.hasOwn(roles, role)),
    );
    for (const device of world.addAccountWithDevices(Object.values(participants).flat())) {
      const flags = { isReading: false, isAway: false, isJournalFull: false };
      this.#hosts.set(device.id, { device, changes: new Notifier(), backlog: [], ...flags });
      this.witness.began(device.id);
    }
    this.#roles = await world.start(trialOf({ scripts, begin: () => ({ participants }) }), 1);
    await world.advanceTime(FAULTS_END + 60);
    await world.heal();
    await world.advanceTime(SETTLED);
    const outliving = this.#roles.flatMap((role) => this.#outlives(role) ?? []);
    // What is left waits for a stalled function in a session that nobody has ended.
    for (const role of this.#roles) role.cancel();
    await world.advanceTime(20);
    for (const { place, end } of this.#roles) {
      if (end !== undefined) this.witness.ended(place.device);
      if (end !== undefined && end.error === undefined) this.witness.gotResult(place.device);
    }
    for (const { settlement } of this.#sessionHosts.values()) settlement.abandon();
    return [...outliving, ...this.witness.violations()];
  }

  #outlives({ place: { device }, end }: SimulatedRole): string | undefined {
    const known = end === undefined ? this.#endKnown(this.#host(device), false) : undefined;
    return known === undefined ? undefined : `the role of ${device} outlived ${known}`;
  }

  #host(device: string): Host {
    const host = this.#hosts.get(device);
    if (host === undefined) throw new TypeError(`no device ${device}`);
    return host;
  }

  #startProcess({ device: keys, session, time }: RoleOptions): Partial<RoleOptions> {
    const { witness } = this;
    const host = this.#host(keys.id);
    const expiring = this.#expires === undefined ? {} : { expires: this.#expires };
    this.#session = session;
    const user = new User({
      device: keys.id,
      witness,
      time,
      chance: new Chance(this.#seed, "user", keys.id, String(this.#points)),
      endKnown: (once) => (off.signal.aborted ? "it was closed" : this.#endKnown(host, once)),
      onPoint: () => this.#point(),
    });
    const off = new AbortController();
    host.process = { off, user };
    return {
      session: { ...session, ...expiring },
      device: { ...keys, erasable: this.#journalStore(host, keys.erasable) },
      inputs: { user },
      off: off.signal,
      // A process that was closed is still there to hear of a late answer.
      onOrphan: (orphan) => {
        // A crash unwinds the role, which must not record that it has reported.
        if (user.isDead) throw new Error("the process has crashed");
        witness.orphaned(keys.id, orphan);
      },
      backlog: { isUnread: () => host.isReading, watch: host.changes.watch },
      save: async () => {
        try {
          await user.save(() => witness.gotResult(keys.id));
        } catch {
          // The application has the result, and knows that it is not saved.
          witness.gotResult(keys.id);
          throw new ProtocolError({ code: "Storage", what: "save failed", todo: "Try again" });
        }
      },
    };
  }

  #journalStore(host: Host, store: ErasableSecrets): ErasableSecrets {
    const save: ErasableSecrets["save"] = (name, bytes) => {
      this.#point();
      if (!host.isJournalFull) return store.save(name, bytes);
      throw new ProtocolError({ code: "Storage", what: "the disk is full", todo: "Free space" });
    };
    return { load: (name) => store.load(name), erase: (name) => store.erase(name), save };
  }

  #endKnown({ device, backlog }: Host, once: boolean): string | undefined {
    const { id = "", participants = {} } = this.#session ?? {};
    const events = [
      ...device.ledger.events({ session: id }),
      ...backlog.filter(({ session }) => session === id),
    ];
    const hasCompleted = (author: string): boolean =>
      events.some(
        (event) => event.author === author && recordStep(event.step)?.kind === "completed",
      );
    // A role that has completed is only replayed, and a completion overrides its author's abort.
    if (hasCompleted(device.id)) return undefined;
    if (device.time.epoch() >= (this.#expires ?? Infinity)) return "the expiry";
    return endAmong(
      events.filter(({ author }) => !hasCompleted(author)),
      this.program,
      participants,
      once,
    );
  }

  #point(): void {
    const { scheduler } = this.#world;
    this.#points += 1;
    if (!this.#faultsAt.has(this.#points - 1) || scheduler.epoch > FAULTS_END) return;
    const fault = faults[this.#chance.below(faults.length)] ?? "cancel";
    const role = this.#roles[this.#chance.below(this.#roles.length)];
    if (role === undefined) return;
    const host = this.#host(role.place.device);
    const { disk } = host.device;
    if (fault === "cancel") return role.cancel("changed my mind");
    if (fault === "journal" || fault === "disk") {
      const fill = (isFull: boolean): void => {
        if (fault === "disk" && disk !== undefined) disk.isFull = isFull;
        else host.isJournalFull = isFull;
      };
      fill(true);
      return this.#later(host, this.#chance.below(3), () => fill(false));
    }
    if (host.isAway) return;
    host.isAway = true;
    if (fault === "close") host.process?.off.abort();
    this.#leave(host, fault);
  }

  /** The device is away for a while. Half of the time, a peer cancels meanwhile. */
  #leave(host: Host, how: "close" | "crash" | "offline"): void {
    const [world, chance] = [this.#world, this.#chance];
    const { id } = host.device;
    const others = [...this.#hosts.keys()].filter((other) => other !== id);
    const cuts = [world.network.cut([id], others), world.network.cut(others, [id])];
    const stop = (): void => {
      if (how === "crash") host.process?.user.kill();
      if (how === "crash") this.witness.crashed(id);
      if (how !== "offline") world.crash(id);
    };
    if (how === "close") stop();
    else this.#later(host, 0, stop);
    const absence = chance.between(1, 25);
    const peer = this.#roles[chance.below(this.#roles.length * 2)];
    if (peer?.place.device !== id) this.#later(host, chance.below(absence), () => peer?.cancel());
    this.#later(host, absence, () => {
      const held = others.flatMap((other) => eventsOf(world.device(other)));
      [host.backlog, host.isReading] = [held, true];
      if (host.device.disk !== undefined) host.device.disk.isFull = false;
      if (how !== "offline") world.restart(id);
      this.#deliver(host, held, () => {
        for (const mend of cuts) mend();
        host.isAway = false;
      });
    });
  }

  /** The backlog arrives in pieces, over several epochs. */
  #deliver(host: Host, events: readonly SignedEvent[], done: () => void): void {
    const size = this.#chance.between(1, Math.max(3, events.length));
    for (const { bytes } of events.slice(0, size)) {
      try {
        host.device.ledger.append(bytes);
      } catch (error) {
        if (!(error instanceof ProtocolError)) throw error;
        return this.#later(host, 1, () => this.#deliver(host, events, done));
      }
    }
    if (events.length > size)
      return this.#later(host, this.#chance.below(2), () =>
        this.#deliver(host, events.slice(size), done),
      );
    host.isReading = false;
    host.changes.notify();
    done();
  }

  #later({ device }: Host, epochs: number, run: () => void): void {
    const { scheduler } = this.#world;
    scheduler.plan({ kind: "fault", actor: device.id }, run, { epoch: scheduler.epoch + epochs });
  }
}

function eventsOf({ ledger }: SimulatedDevice): readonly SignedEvent[] {
  return ledger.sessions().flatMap((session) => ledger.events({ session }));
}
