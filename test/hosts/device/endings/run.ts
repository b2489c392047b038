/** Runs a program on whole `Home`s, with faults at random notices, disk writes and calls of the user's functions. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Notice } from "../../../../runtime/index.ts";
import { abortedStep } from "../../../../runtime/event/record.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { randomProgram } from "../../../fuzz/endings/program.ts";
import type { Program } from "../../../fuzz/endings/program.ts";
import { Witness, endAmong } from "../../../fuzz/endings/witness.ts";
import type { World } from "../world/world.ts";
import { Host } from "./host.ts";

/** Each device plays the role of its name. */
export const NAMES = ["p", "q", "r"] as const;
const ROLES = { p: "one", q: "one", r: "one" } as const;
const ABSENCES = ["close", "close", "crash", "offline", "suspend", "dead socket"] as const;
const FAULTS = ["cancel", "disk", "disk", ...ABSENCES] as const;
/** Epochs in which faults begin, and after which every wait with a deadline is over. */
const [FAULTY, SETTLED] = [40, 400];

interface Abort {
  readonly author: string;
  readonly step: string;
  readonly payload: string;
  readonly epoch: number;
  /** Whether the relay has it by the next epoch. */
  isPosted: boolean;
}

export class HomesRun {
  readonly witness = new Witness();
  readonly program: Program;
  readonly #world: World;
  readonly #chance: Chance;
  readonly #hosts: readonly Host[];
  readonly #faultsAt: ReadonlySet<number>;
  readonly #faults: string[] = [];
  readonly #aborts: Abort[] = [];
  readonly #returned = new Set<string>();
  readonly #pending: Promise<void>[] = [];
  #points = 0;
  #faultsUntil = 0;
  #session: string | undefined;
  #expires = Infinity;
  #wasRefused = false;

  /** @param world its devices are closed, before and after the run */
  constructor(world: World, seed: number) {
    const chance = new Chance(seed, "homes");
    [this.#world, this.#chance, this.program] = [world, chance, randomProgram(seed, ROLES)];
    const count = chance.between(1, 4);
    this.#faultsAt = new Set(
      Array.from({ length: count }, () => chance.below(chance.happens(0.5) ? 40 : 120)),
    );
    const { program, witness } = this;
    this.#hosts = Object.keys(program.roles).map(
      (name) =>
        new Host(name, {
          world,
          program,
          witness,
          chance: new Chance(seed, "host", name),
          endKnown: (host, once) => this.#endKnown(host, once),
          onNotice: (host, notice) => this.#notice(host, notice),
          onPoint: () => this.#point(),
          onFault: (fault) => this.#faults.push(fault),
        }),
    );
  }

  /**
   * @param names how the starter names each device
   * @returns the violated invariants
   */
  async run(names: Readonly<Record<string, string>>): Promise<readonly string[]> {
    const [world, chance, hosts] = [this.#world, this.#chance, this.#hosts];
    const all = (step: (host: Host) => Promise<void>) => world.run(Promise.all(hosts.map(step)));
    world.relay.paging = { messages: Infinity, epochs: 0 };
    await all((host) => host.open());
    await world.pass(1);
    world.relay.paging = { messages: chance.between(1, 2), epochs: chance.below(4) };
    this.#faultsUntil = world.clock.now + FAULTY;
    const absent = hosts[chance.between(1, 4)];
    if (absent !== undefined) this.#cause(absent, chance.happens(0.5) ? "close" : "offline");
    this.#start(names);
    await world.pass(FAULTY + 1);
    await world.run(Promise.all(this.#pending));
    await world.pass(SETTLED);
    for (const host of hosts) {
      const end = host.runs.size > 0 ? this.#endKnown(host, false) : undefined;
      if (end !== undefined) this.#faults.push(`the role of ${host.name} outlived ${end}`);
    }
    // What is left waits for a stalled function, or was interrupted by a storage error and resumes after a restart.
    world.relay.paging = { messages: Infinity, epochs: 0 };
    await all((host) => host.close().then(() => host.open()));
    await world.pass(6);
    for (const host of hosts) host.cancel();
    await world.pass(15);
    for (const { name, runs } of hosts) if (runs.size > 0) this.witness.began(name);
    await all((host) => host.close());
    return [...this.#faults, ...this.witness.violations()];
  }

  #start(names: Readonly<Record<string, string>>): void {
    const [{ now }, chance, [starter]] = [this.#world.clock, this.#chance, this.#hosts];
    if (starter === undefined) throw new Error("the program has no role");
    if (chance.happens(0.2)) this.#expires = now + chance.between(2, 30);
    for (const { device } of this.#hosts) device.failsWrite = () => (this.#point(), false);
    const participants = Object.fromEntries(
      this.#hosts.map(({ name }) => [name, names[name] ?? name]),
    );
    const [{ user }, home] = [starter, this.#world.home(starter.name)];
    const expiry = this.#expires === Infinity ? {} : { expires: this.#expires };
    const run = home.start(this.program, { participants, ...expiry, ...starter.joining(user) });
    this.#session = run.session.id;
    starter.follow(run, user);
    run.result.catch((error: unknown) => {
      const isStorage = error instanceof ProtocolError && error.code === "Storage";
      if (user.isDead || !isStorage || error.reason !== undefined) return;
      this.#wasRefused = true;
      if (this.witness.counts.effects > 0) this.#faults.push("a refused start had side effects");
    });
  }

  #notice(host: Host, notice: Notice): void {
    const { now } = this.#world.clock;
    const [{ name }, isOuter] = [host, notice.session === this.#session];
    if (notice.kind === "returned" && isOuter) this.#returned.add(name);
    if (notice.kind === "aborted" && !isOuter) this.witness.callFailed(name, notice.session);
    if (notice.kind === "aborted" && isOuter && now >= host.fullUntil) {
      const isPosted = host.device.isOnline && !host.device.isSuspended && now >= host.muteUntil;
      const [step, payload] = [abortedStep(name), notice.reason];
      this.#aborts.push({ author: name, step, payload, epoch: now, isPosted });
    }
    this.#point();
  }

  /** A device with a network could have read whatever the relay has. */
  #endKnown({ name, device, fullUntil }: Host, once: boolean): string | undefined {
    const { now } = this.#world.clock;
    if (this.#wasRefused) return "its start was refused";
    // A role that has completed is only replayed, and a completion overrides its author's abort.
    if (this.#returned.has(name)) return undefined;
    if (now >= this.#expires) return "the expiry";
    const canRead = device.isOnline && now >= fullUntil;
    const known = this.#aborts.filter(
      ({ author, epoch, isPosted }) =>
        !this.#returned.has(author) && (author === name || (canRead && isPosted && epoch < now)),
    );
    return endAmong(known, this.program, { p: "p", q: "q", r: "r" }, once);
  }

  #point(): void {
    const chance = this.#chance;
    this.#points += 1;
    if (!this.#faultsAt.has(this.#points) || this.#world.clock.now > this.#faultsUntil) return;
    const fault = FAULTS[chance.below(FAULTS.length)] ?? "cancel";
    const host = this.#hosts[chance.below(this.#hosts.length)];
    if (host !== undefined) this.#cause(host, fault);
  }

  #cause(host: Host, fault: (typeof FAULTS)[number]): void {
    if (host.isAway) return;
    if (fault === "disk") return this.#fillDisk(host);
    // Later, because a point can be inside a write.
    const begin = async (): Promise<void> =>
      fault === "cancel" ? host.cancel() : this.#leave(host, fault);
    host.isAway = true;
    this.#pending.push(
      Promise.resolve()
        .then(begin)
        .finally(() => (host.isAway = false)),
    );
  }

  /** One write fails, or all for some epochs. */
  #fillDisk(host: Host): void {
    const [{ clock }, chance] = [this.#world, this.#chance];
    const until = clock.now + chance.between(1, 3);
    let failures = chance.happens(0.5) ? 1 : Infinity;
    // An inbox is read again ten epochs after a failure.
    [host.isAway, host.fullUntil] = [true, until + 11];
    host.device.failsWrite = () => clock.now < until && (failures -= 1) >= 0;
    this.#pending.push(this.#world.sleep(until - clock.now).then(() => void (host.isAway = false)));
  }

  /** The device is away for a while. Usually a peer cancels meanwhile. */
  async #leave(host: Host, how: (typeof ABSENCES)[number]): Promise<void> {
    const [world, chance, { name }] = [this.#world, this.#chance, host];
    const absence = chance.between(2, chance.happens(0.5) ? 6 : 25);
    const peers = this.#hosts.filter((each) => each !== host);
    const peer = chance.happens(0.7) ? peers[chance.below(peers.length)] : undefined;
    for (const abort of this.#aborts)
      if (abort.author === name && abort.epoch === world.clock.now && how !== "close")
        abort.isPosted = false;
    if (how === "suspend" || how === "dead socket") host.muteUntil = world.clock.now + absence + 31;
    if (how === "close") await host.close();
    else if (how === "crash") host.crash();
    else if (how === "offline") world.offline(name);
    else if (how === "suspend") world.suspend(name);
    else world.relay.killSockets(host.device);
    const early = chance.below(absence);
    await world.sleep(early);
    if (peer?.isAway === false) peer.cancel();
    await world.sleep(absence - early);
    if (how === "close" || how === "crash") await host.open();
    else if (how === "offline") world.online(name);
    else if (how === "suspend") world.resume(name);
  }
}
