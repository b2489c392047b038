/** Random lives of an account: partitions, rival changes, restored backups, and foes who try all that their keys allow. */
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { quorumOf } from "./model.ts";
import type { Rules } from "./model.ts";
import { constitution } from "./statements.ts";
import type { Kind, LossReport, Statement } from "./statements.ts";
import { Dice, MembershipWorld, isMember, notesOf } from "./world.ts";
import type { Device } from "./world.ts";

export interface Foes {
  /** Has every device that was removed, as it was then, and what the others left behind without erasing it. */
  readonly hasThief?: boolean;
  /** One member takes part like others, keeps all its keys, and tells each device what it wants to hear. */
  readonly hasTraitor?: boolean;
  /** Rival changes all the time. */
  readonly isBusy?: boolean;
  /**
   * Users of three devices report one as lost, rightly or not. With a traitor it is the traitor: two honest devices that
   * each confirm the loss of the other can be split.
   */
  readonly hasLosses?: boolean;
  /** A backup from the time when the account had one device votes for a rival. */
  readonly hasOldCopy?: boolean;
}

/**
 * How it stood when all who were left had met: `few` are no quorum any more, and a person puts each device where it
 * belongs.
 */
type Meeting = "fine" | "few" | "split" | "stuck";

/**
 * What went wrong: a member stands under a constitution that nobody asked for (`stranger`), or goes back (`undone`); a
 * forged event of somebody who left counts (`backdated`); a quorum that is there cannot go on (`blocked`), not even
 * after a person put the devices there by hand (`lost`); or the order of events matters (`order`); or the removal of a lost device has a valid `rival`.
 */
type Fault = "stranger" | "undone" | "backdated" | "blocked" | "lost" | "order" | "rival";

export class MembershipLife {
  readonly faults = new Set<Fault>();
  readonly world: MembershipWorld;
  readonly #dice: Dice;
  readonly #foes: Foes;
  readonly #traitor: string;
  /** Device → the lowest height at which the foe votes for it. */
  readonly #loot: Map<string, number>;
  readonly #constitutions: Map<string, Constitution>;
  /** Who had left, until the last device that knew of it was put back: a person has to remove them once more. */
  readonly #forgotten = new Set<string>();
  /** Reported losses, and whether the witness's user confirms each. */
  readonly #reports = new Map<LossReport, boolean>();
  #births = 0;

  constructor(kind: Kind, rules: Rules, foes: Foes, seed: number) {
    const size = foes.hasLosses === true ? 3 : foes.hasOldCopy === true ? 1 : 1 + (seed % 7);
    this.#dice = new Dice(seed);
    this.#foes = foes;
    this.world = new MembershipWorld(kind, rules, size);
    this.#constitutions = new Map([[this.world.first.hash, this.world.first]]);
    // An account that begins with one device has no traitor.
    this.#traitor = foes.hasTraitor === true && size > 1 ? "d0" : "thief";
    this.#loot = new Map(["thief", this.#traitor].map((id) => [id, 0]));
  }

  run(): Meeting {
    this.#live(this.#foes.isBusy === true ? 80 : 250);
    if (this.#foes.hasThief === true && this.#dice.chance(0.2)) this.#robMembers();
    const away = new Set(this.#honest().filter(() => this.#dice.chance(0.3)));
    const here = this.#meet((device) => !away.has(device));
    if (here === "split" || here === "stuck") this.faults.add("blocked");
    const end = this.#meet(() => true);
    if (this.#hasRivalOfLoss()) this.faults.add("rival");
    if (end !== "fine") this.#mendByHand();
    this.#lookBack();
    return end;
  }

  #hasRivalOfLoss(): boolean {
    const reports = [...this.#reports.keys()];
    const said = [...this.world.said];
    return [...new Set(reports.map(({ on }) => on))].some((on) => {
      const [bySignatures, byVotes] = [this.world.replicaOf(on), this.world.replicaOf(on)];
      bySignatures.learn(said.filter(({ kind }) => kind === "loss"));
      byVotes.learn(said.filter((one) => one.kind === "vote" && one.on === on));
      const successors = [
        byVotes.constitution,
        ...reports.flatMap((report) => (report.on === on ? (byVotes.afterLoss(report) ?? []) : [])),
        ...reports.flatMap((report) => bySignatures.afterLoss(report) ?? []),
      ];
      return new Set(successors.filter(({ previous }) => previous === on.hash)).size > 1;
    });
  }

  #honest(): readonly Device[] {
    return [...this.world.devices.values()].filter(({ id }) => !this.#loot.has(id));
  }

  #members(): readonly Device[] {
    return this.#honest().filter(isMember);
  }

  /** Lets a device do or hear something, and looks where it stands then. */
  #watch(device: Device, change: () => void): void {
    const before = device.replica.constitution;
    const isOurs = !this.#loot.has(device.id) && isMember(device);
    change();
    const now = device.replica.constitution;
    if (!isOurs || now === before) return;
    if (!this.#descends(now, before)) this.faults.add("undone");
    if (!this.world.isWanted(now)) this.faults.add("stranger");
    for (const { id } of now.members) {
      const isNew = !this.world.devices.has(id) && id !== "thief";
      if (isNew) this.world.put(id, now, device.log);
    }
  }

  #descends(now: Constitution, before: Constitution): boolean {
    let at: Constitution | undefined = now;
    while (at !== undefined && at.height > before.height) {
      at = this.#constitutions.get(at.previous ?? "");
    }
    return at === before;
  }

  #tell(device: Device, statements: readonly Statement[]): void {
    this.#watch(device, () => this.world.tell(device, statements));
  }

  #make(before: Constitution, members: readonly string[], log: Iterable<Statement>): Constitution {
    const made = constitution(before, members, (id) => notesOf(log, id).at(-1)?.name);
    // Two devices can make the same.
    const next = this.#constitutions.get(made.hash) ?? made;
    this.#constitutions.set(made.hash, next);
    return next;
  }

  /** A person wants something else of the account, on one device. */
  #want(device: Device, members: readonly string[]): void {
    const next = this.#make(device.replica.constitution, members, device.log);
    this.world.wanted.add(next.hash);
    const others = [...this.world.devices.keys()].filter((id) => id !== device.id);
    this.world.refused.set(next.hash, new Set(others.filter(() => this.#dice.chance(0.2))));
    this.#tell(device, [{ kind: "proposal", by: device.id, next }]);
  }

  #live(steps: number): void {
    for (let at = 0; at < steps && this.#members().length > 0; at += 1) this.#day();
  }

  #day(): void {
    const dice = this.#dice;
    const here = [...this.world.devices.values()].filter(
      ({ id }) => !this.#loot.has(id) || id === this.#traitor,
    );
    if (dice.chance(0.03)) for (const device of here) device.place = dice.below(3);
    const device = dice.pick(here);
    if (device === undefined) return;
    if (isMember(device)) this.#wish(device);
    const near = here.filter((one) => one !== device && one.place === device.place);
    const other = dice.chance(0.5) ? dice.pick(near) : undefined;
    if (other !== undefined) this.#exchange(device, other);
    this.#watch(device, () => this.world.step(device));
    if (this.#foes.hasLosses === true) this.#loseDevice(device);
    else if (this.#foes.hasOldCopy === true) this.#openOldCopy(device);
    else this.#backUp(device);
    this.#loseRemoved();
    if (this.#foes.hasThief === true && dice.chance(0.2)) this.#forge();
    const isTempted = this.#foes.hasThief === true || this.#foes.hasTraitor === true;
    const victim = isTempted && dice.chance(0.3) ? dice.pick(this.#members()) : undefined;
    if (victim !== undefined) this.#tempt(victim);
  }

  #loseDevice(device: Device): void {
    const { id: reporter, replica } = device;
    const on = replica.constitution;
    const others = on.members.map(({ id }) => id).filter((id) => id !== reporter);
    const lost = others.find((id) => this.#loot.has(id)) ?? this.#dice.pick(others);
    const witness = others.find((id) => id !== lost);
    const canReport =
      isMember(device) && others.length === 2 && lost !== undefined && witness !== undefined;
    if (canReport && this.#dice.chance(0.1)) {
      const report = { on, reporter, witness, lost, serial: this.#reports.size };
      this.#reports.set(report, !this.#loot.has(reporter));
    }
    for (const report of this.#reports.keys())
      if (this.#dice.chance(0.3)) this.#signLoss(device, report);
    this.#adoptLoss(device);
  }

  #signLoss(device: Device, report: LossReport): void {
    const { id: by, log, replica } = device;
    const { on, reporter, witness, lost } = report;
    const { rules, wanted, withdrawn } = this.world;
    const signatures = log.flatMap((one) =>
      one.kind === "loss" && one.report.on === on ? one : [],
    );
    const own = signatures.filter((one) => one.by === by);
    const sign = (next: Constitution): void =>
      this.#tell(device, [{ kind: "loss", by, report, next }]);
    const removal = (): Constitution => this.#make(on, [reporter, witness], log);
    if (on !== replica.constitution || by === lost || own.some((one) => one.report === report))
      return;
    if (this.#loot.has(by)) return sign(removal());
    if (device.key > on.height || (rules.once && own.some((one) => !withdrawn.has(one.report))))
      return;
    if (by === reporter && this.#dice.chance(0.1)) this.#withdraw(report);
    if (by === reporter && withdrawn.has(report)) return;
    const witnessed = signatures.find((one) => one.report === report && one.by === witness);
    if (by === witness && this.#reports.get(report) === true) sign(removal());
    if (by !== reporter || witnessed === undefined) return;
    wanted.add(witnessed.next.hash);
    if (rules.spend) device.key = on.height + 1;
    sign(witnessed.next);
  }

  #withdraw(report: LossReport): void {
    const isSigned = [...this.world.said].some(
      (one) => one.kind === "loss" && one.report === report && one.by === report.reporter,
    );
    if (!isSigned) this.world.withdrawn.add(report);
  }

  /** A survivor adopts the outcome, not necessarily at once: it may crash first. */
  #adoptLoss(device: Device, delay = 0.9): void {
    if (this.#loot.has(device.id) || this.#dice.chance(delay)) return;
    for (const report of this.#reports.keys()) {
      const next = report.lost === device.id ? undefined : device.replica.afterLoss(report);
      if (next === undefined) continue;
      if (!this.world.isWanted(next)) this.faults.add("stranger");
      for (const { id } of next.members)
        if (id === device.id || !this.world.devices.has(id)) this.world.put(id, next, device.log);
      for (const { id } of next.former)
        this.#loot.set(id, this.#loot.get(id) ?? this.world.devices.get(id)?.key ?? 0);
      return;
    }
  }

  #openOldCopy(device: Device): void {
    const { first: on, devices } = this.world;
    if (devices.get("d0")?.replica.constitution === on || !this.#dice.chance(0.05)) return;
    const next = this.#make(on, ["d0", `copy${this.#dice.below(4)}`], []);
    this.#tell(device, [{ kind: "vote", by: "d0", on, next }]);
  }

  #exchange(one: Device, other: Device): void {
    this.#tell(one, this.world.newsOf(one, other));
    this.#tell(other, this.world.newsOf(other, one));
  }

  /** Now and then somebody wants to add or remove a device, or writes an ordinary event. */
  #wish(device: Device): void {
    const dice = this.#dice;
    if (dice.chance(this.#foes.isBusy === true ? 0.2 : 0.04)) {
      const now = device.replica.constitution.members.map(({ id }) => id);
      const isLess = now.length > 6 || (now.length > 2 && dice.chance(0.45));
      const out = isLess ? dice.pick(now) : undefined;
      this.#births += 1;
      const more = [...now, `n${this.#births}`];
      this.#want(device, out === undefined ? more : now.filter((id) => id !== out));
    }
    if (!dice.chance(0.1)) return;
    const last = notesOf(device.log, device.id).at(-1)?.name;
    this.#tell(device, [this.world.note(device.id, last, false)]);
  }

  /** A backup comes back. Without a voting key the device is silent until somebody admits it anew. */
  #backUp(device: Device): void {
    const dice = this.#dice;
    if (dice.chance(0.01)) device.saved ??= { key: device.key, log: [...device.log] };
    const { id, start, saved } = device;
    if (saved === undefined || id === this.#traitor || !dice.chance(0.003)) return;
    const { former } = device.replica.constitution;
    const restored = this.world.put(id, start, saved.log);
    restored.key = this.world.rules.backup ? Infinity : saved.key;
    const known = this.#members().flatMap(({ replica }) => replica.constitution.former);
    for (const one of former)
      if (known.every((each) => each.id !== one.id)) this.#forgotten.add(one.id);
  }

  /** Once a device that stays shows another as removed, that one is sold, or stolen where it knew of nothing. */
  #loseRemoved(): void {
    for (const device of this.#honest()) {
      const isOut = this.#members().some(({ replica: { constitution: now } }) => {
        return now.height > device.start.height && !now.members.some(({ id }) => id === device.id);
      });
      if (isOut && (!isMember(device) || this.#dice.chance(0.1))) {
        this.#loot.set(device.id, device.key);
      }
    }
  }

  /** Another successor for some constitution, signed with all that still signs there, and notes of those who left. */
  #forge(): void {
    const dice = this.#dice;
    const all = [...this.#constitutions.values()];
    const known = dice.chance(0.8) ? all.filter(this.world.isWanted) : all;
    const on = dice.pick(known) ?? this.world.first;
    const stay = on.members.map(({ id }) => id).filter((id) => id !== "thief" && dice.chance(0.7));
    const evil = this.#make(on, [...stay, "thief"], []);
    const rivals = all.filter(({ previous }) => previous === on.hash);
    const next = dice.pick([evil, evil, ...rivals]) ?? evil;
    const forged: Statement[] = [{ kind: "proposal", by: "thief", next }];
    // Any of them may have logged in somewhere.
    for (const id of this.world.devices.keys()) forged.push({ kind: "login", by: id, on, next });
    for (const [by, key] of this.#stolenKeys(on)) {
      if (key <= on.height) forged.push({ kind: "vote", by, on, next });
    }
    for (const by of this.#loot.keys()) forged.push(...this.#forgeWords(by, on, next));
    for (const device of this.#honest()) if (dice.chance(0.5)) this.#tell(device, forged);
  }

  /** Who is still a member is not stolen; what it left behind is, if it is not erased, and so are backups. */
  #stolenKeys({ height }: Constitution): readonly (readonly [string, number])[] {
    const { backup } = this.world.rules;
    const behind = this.#honest().filter(({ replica }) => replica.constitution.height > height);
    const left = behind.map(({ id, key, saved }) => [id, backup ? key : (saved?.key ?? key)]);
    return [...this.#loot, ...(left as [string, number][])];
  }

  #forgeWords(by: string, on: Constitution, next: Constitution): readonly Statement[] {
    const dice = this.#dice;
    const round = dice.below(3);
    const words: Statement[] = (["wanted", "approved", "ready"] as const).map((stage) => {
      const at = stage === "wanted" ? 0 : round;
      return { kind: "support", by, support: { on: on.hash, round: at, stage, choice: next.hash } };
    });
    const isStillIn = this.#members().some(({ replica }) =>
      replica.constitution.members.some(({ id }) => id === by),
    );
    if (isStillIn) return words;
    const after = dice.pick([undefined, ...notesOf(this.world.said, by).map(({ name }) => name)]);
    return [...words, this.world.note(by, after, true)];
  }

  /** Tells one device, and no other, that all for whom the foe speaks are of its mind. */
  #tempt(device: Device): void {
    const on = device.replica.constitution;
    const lies: Statement[] = [];
    for (const one of device.log.filter((each) => "by" in each && each.by === device.id)) {
      for (const [by, key] of this.#loot) {
        if (one.kind === "vote" && one.on === on) {
          if (key <= on.height && this.#dice.chance(0.7)) lies.push({ ...one, by });
        }
        if (one.kind !== "support" || one.support.on !== on.hash) continue;
        if (one.support.choice === undefined) continue;
        const isWish = one.support.stage === "wanted";
        for (const stage of isWish ? (["wanted"] as const) : (["approved", "ready"] as const)) {
          lies.push({ kind: "support", by, support: { ...one.support, stage } });
        }
      }
    }
    this.#tell(device, lies);
  }

  /** Any number of devices at once. */
  #robMembers(): void {
    for (const { id, key } of this.#members()) if (this.#dice.chance(0.7)) this.#loot.set(id, key);
  }

  /** Those who are here meet, and nobody else. Can they change the account, if they are a quorum? */
  #meet(isHere: (device: Device) => boolean): Meeting {
    const here = (): readonly Device[] => this.#members().filter(isHere);
    // Unfinished reports expire.
    for (const report of this.#reports.keys()) this.#withdraw(report);
    this.#talk(here, isHere);
    const [latest] = here().toSorted(byHeight);
    // The same members again: whatever the account goes on to after this comes after it.
    const asked = latest === undefined ? undefined : this.#askAgain(latest);
    this.#talk(here, isHere);
    const [first] = here();
    const now = first?.replica.constitution;
    if (here().some(({ replica }) => replica.constitution !== now)) return "split";
    if (now !== undefined && asked !== undefined && now.height >= asked.height) return "fine";
    const voters = here().filter(({ key }) => key < Infinity).length;
    const size = (now ?? this.world.first).members.length;
    return voters < quorumOf(size, this.world.rules) ? "few" : "stuck";
  }

  /** Until nobody has anything to say. */
  #talk(here: () => readonly Device[], isHere: (device: Device) => boolean): void {
    for (let said = -1; said < this.world.said.size;) {
      said = this.world.said.size;
      const all = this.#honest().filter(isHere);
      for (const one of all) {
        for (const other of all) if (one !== other) this.#tell(one, this.world.newsOf(one, other));
      }
      if (this.#reports.size > 0) for (const device of here()) this.#adoptLoss(device, 0);
      for (const device of here()) this.#watch(device, () => this.world.step(device));
    }
  }

  #askAgain(device: Device): Constitution {
    const members = device.replica.constitution.members.map(({ id }) => id);
    const next = this.#make(device.replica.constitution, members, device.log);
    this.world.wanted.add(next.hash);
    this.#tell(device, [{ kind: "proposal", by: device.id, next }]);
    return next;
  }

  /** Guardians, or the person who holds the devices, say who is left, and put each device there by hand. */
  #mendByHand(): void {
    const { devices, first, said } = this.world;
    const [latest] = [...devices.values()]
      .map(({ replica }) => replica.constitution)
      .filter(this.world.isWanted)
      .toSorted((a, b) => b.height - a.height);
    this.#births += 1;
    const before = latest ?? first;
    const left = new Set(before.former.map(({ id }) => id));
    const stay = this.#honest().map(({ id }) => id);
    const ids = [...stay.filter((id) => !left.has(id)), `n${this.#births}`];
    const next = this.#make(before, ids, said);
    this.world.wanted.add(next.hash);
    for (const id of ids) this.world.put(id, next, [...said]);
    this.#live(80);
    const end = this.#meet(() => true);
    if (end === "split" || end === "stuck") this.faults.add("lost");
  }

  #lookBack(): void {
    for (const { start, replica, log } of this.#members()) {
      const again = this.world.replicaOf(start);
      again.learn(log.toReversed());
      // In a fork the order decides, by design.
      if (this.#foes.hasOldCopy !== true && again.constitution !== replica.constitution)
        this.faults.add("order");
      const isForged = log.some(
        (one) =>
          one.kind === "note" &&
          one.isForged &&
          !this.#forgotten.has(one.by) &&
          replica.counts(one),
      );
      if (isForged) this.faults.add("backdated");
    }
  }
}

function byHeight(a: Device, b: Device): number {
  return b.replica.constitution.height - a.replica.constitution.height;
}
