/** The devices of one account, whoever holds them, and what they hear of each other. */
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { constitution } from "./statements.ts";
import type { Kind, LossReport, Note, Replica, Statement } from "./statements.ts";
import type { Rules } from "./model.ts";

/** Numbers that a seed fixes. */
export class Dice {
  #state: number;

  constructor(seed: number) {
    this.#state = (seed * 7919) % 2147483647;
    this.below(2);
  }

  below(limit: number): number {
    this.#state = (this.#state * 48271) % 2147483647;
    return this.#state % limit;
  }

  chance(share: number): boolean {
    return this.below(1 << 20) < share * (1 << 20);
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.below(items.length)];
  }
}

export interface Device {
  readonly id: string;
  readonly start: Constitution;
  readonly replica: Replica;
  /** What it heard, in order. */
  readonly log: Statement[];
  readonly known: Set<Statement>;
  /** The lowest height at which its voting key still signs. */
  key: number;
  /** Where it is: devices in other places do not hear of it. */
  place: number;
  /** A backup, which can come back. */
  saved?: { readonly key: number; readonly log: readonly Statement[] };
}

export class MembershipWorld {
  readonly rules: Rules;
  readonly first: Constitution;
  readonly devices = new Map<string, Device>();
  /** All that was ever said. */
  readonly said = new Set<Statement>();
  /** What a person asked for. Asked on another device, the person says yes to the same, and to nothing else. */
  readonly wanted = new Set<string>();
  /** Who says no to something that another wants. */
  readonly refused = new Map<string, ReadonlySet<string>>();
  /** Reports that their reporter will never sign. */
  readonly withdrawn = new Set<LossReport>();
  readonly #kind: Kind;
  /** How much of another device's log a device has read. */
  readonly #read = new WeakMap<Device, WeakMap<Device, number>>();

  constructor(kind: Kind, rules: Rules, size: number) {
    [this.#kind, this.rules] = [kind, rules];
    const ids = Array.from({ length: size }, (_, at) => `d${at}`);
    this.first = constitution(undefined, ids);
    this.wanted.add(this.first.hash);
    for (const id of ids) this.put(id, this.first, []);
  }

  /** A device's holder puts it on a constitution, with what another device holds. */
  put(id: string, start: Constitution, log: readonly Statement[]): Device {
    const replica = this.replicaOf(start);
    const device: Device = {
      id,
      start,
      replica,
      key: start.height,
      place: 0,
      log: [],
      known: new Set(),
    };
    this.devices.set(id, device);
    this.tell(device, log);
    return device;
  }

  replicaOf(start: Constitution): Replica {
    return this.#kind.replica(start, this.first);
  }

  note(by: string, after: string | undefined, isForged: boolean): Note {
    return this.#kind.note({ by, after, isForged });
  }

  isWanted = ({ hash }: Constitution): boolean => this.wanted.has(hash);

  tell(device: Device, statements: readonly Statement[]): void {
    const news = statements.filter((one) => !device.known.has(one));
    for (const one of news) {
      device.known.add(one);
      device.log.push(one);
      this.said.add(one);
    }
    if (news.length === 0) return;
    device.replica.learn(news);
    if (this.rules.forget) {
      device.key = Math.max(device.key, device.replica.constitution.height);
    }
  }

  /** What the other has heard since this one last read it. */
  newsOf(reader: Device, other: Device): readonly Statement[] {
    const read = this.#read.get(reader) ?? new WeakMap<Device, number>();
    this.#read.set(reader, read);
    const from = read.get(other) ?? 0;
    read.set(other, other.log.length);
    return other.log.slice(from);
  }

  /** A witness that has signed a loss votes only once the reporter can no longer complete it. */
  #awaitsReporter({ id, log, replica: { constitution: on } }: Device): boolean {
    return log.some(
      (one) =>
        one.kind === "loss" &&
        one.by === id &&
        one.report.on === on &&
        one.report.witness === id &&
        !this.withdrawn.has(one.report) &&
        !log.some(
          (vote) => vote.kind === "vote" && vote.on === on && vote.by === one.report.reporter,
        ),
    );
  }

  /** One step towards one mind; a device says each thing once. */
  step(device: Device): void {
    const { id, replica } = device;
    const on = replica.constitution;
    const hasVoted = device.log.some(
      (one) => one.kind === "vote" && one.on === on && one.by === id,
    );
    if (!isMember(device) || device.key > on.height || hasVoted) return;
    const move = replica.move(
      id,
      (next) => this.isWanted(next) && this.refused.get(next.hash)?.has(id) !== true,
    );
    if (move?.kind === "support") {
      this.tell(device, [{ kind: "support", by: id, support: move.support }]);
    }
    if (move?.kind !== "vote" || (this.rules.defer && this.#awaitsReporter(device))) return;
    // In one write with the vote, before anybody hears of it.
    if (this.rules.forget) device.key = on.height + 1;
    this.tell(device, [{ kind: "vote", by: id, on, next: move.successor }]);
  }
}

export function isMember({ id, replica }: Device): boolean {
  return replica.constitution.members.some((member) => member.id === id);
}

/** The notes of an author that a device knows, the last one last. */
export function notesOf(log: Iterable<Statement>, author: string): readonly Note[] {
  const notes: Note[] = [];
  for (const one of log) if (one.kind === "note" && one.by === author) notes.push(one);
  return notes;
}
