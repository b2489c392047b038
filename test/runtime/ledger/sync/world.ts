/**
 * Replicas of one account in a bad world: frames are lost, doubled and reordered, links fail, devices restart
 * or come late, sessions are closed and dropped, and one member is hostile. A number decides all of it.
 */
import { snapshotOf } from "../../../../runtime/ledger/snapshot.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { completedStep } from "../../../../runtime/event/record.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { type OpenLedger, openFolder } from "../../../../runtime/ledger/store/open.ts";
import type { Channel } from "../../../../runtime/ledger/sync/channel.ts";
import { Inbox } from "../../../../runtime/ledger/sync/inbox.ts";
import { type Replicator, replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { ROSTER, adopted, decision, deviceMember, stepEvent } from "../../account/fixtures.ts";
import { sessionOf } from "../compaction-fixtures.ts";
import { drawing } from "../store/fixtures.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";

/** The last two are added to the account. Carol is hostile. */
const NAMES = ["alice", "bob", "carol", "dave", "erin", "frank", "gina"] as const;
const SESSIONS = 4;

interface Replica {
  readonly name: string;
  readonly files: SimulatedDisk;
  open: OpenLedger | undefined;
}

interface Link {
  readonly ends: readonly [Replica, Replica];
  replicators: readonly Replicator[];
}

export interface Verdict {
  /** Of each honest replica; one text where all is well. */
  readonly states: ReadonlySet<string>;
  /** What a replica says that was given everything that any of them ever admitted. */
  readonly expected: string;
  /** Every replica reports a rival constitution. */
  readonly isForkReported: boolean;
  readonly events: number;
  /** Frames that brought the replicas together in the end, and events that somebody lacked. */
  readonly frames: number;
  readonly missing: number;
  readonly links: number;
}

/** Carries events in place of the world's own links. */
export interface Carrier {
  attach(name: string, ledger: MemoryLedger): void;
  detach(name: string): void;
  /** Lets some replicas hear of each other. */
  stir(): void;
  /** Lets what has begun run its course. */
  settle(): Promise<void>;
  /** Brings all replicas together. */
  heal(): Promise<void>;
}

interface WorldOptions {
  readonly votesTwice?: boolean;
  readonly carrier?: Carrier;
}

export class SyncWorld {
  readonly #draw: () => number;
  readonly #replicas: readonly Replica[];
  readonly #links: readonly Link[];
  /** Frames under way. */
  readonly #frames: (() => void)[] = [];
  #sent = 0;
  #isFair = false;
  #epoch = 1;
  readonly #seen = new Map<string, SignedEvent>();

  /** The votes cast on each constitution, by its hash. */
  readonly #votes = new Map<string, readonly SignedEvent[]>();
  readonly #votesTwice: boolean;
  readonly #carrier: Carrier | undefined;

  /** With `votesTwice`, the quorum may elect two successors of one constitution, which honest voters never do. */
  constructor(seed: number, { votesTwice = false, carrier }: WorldOptions = {}) {
    this.#carrier = carrier;
    this.#votesTwice = votesTwice;
    this.#draw = drawing(seed);
    const names = NAMES.slice(0, 3 + this.#below(5));
    this.#replicas = names.map((name) => ({
      name,
      files: new SimulatedDisk(this.#draw),
      open: undefined,
    }));
    this.#links = this.#replicas.flatMap((left, at) =>
      this.#replicas.slice(at + 1).map((right): Link => ({ ends: [left, right], replicators: [] })),
    );
    for (const replica of this.#replicas.slice(0, 2)) this.#start(replica);
    const added = names.slice(5).map(deviceMember);
    if (added.length > 0) this.#elect(ROSTER.constitution.hash, adopted({ add: added }).votes);
  }

  /** Lets things happen, then heals all links, and says how the replicas stand. */
  run(steps: number): Verdict {
    for (let step = 0; step < steps; step += 1) this.#step();
    for (const replica of this.#replicas) if (replica.open === undefined) this.#start(replica);
    this.#isFair = true;
    const missing = this.#missing();
    const before = this.#sent;
    for (const link of this.#links) this.#connect(link);
    this.#deliver(Number.POSITIVE_INFINITY);
    const frames = this.#sent - before;
    // What a closed session had is heard of with one comparison, and goes with the next compaction.
    for (let round = 0; round < 3; round += 1) {
      for (const ledger of this.#ledgers()) ledger.compact();
      for (const { replicators } of this.#links) for (const each of replicators) each.reconcile();
      this.#deliver(Number.POSITIVE_INFINITY);
    }
    return {
      states: new Set(this.#ledgers().map(viewOf)),
      expected: this.#expected(),
      isForkReported: this.#ledgers().every((ledger) => ledger.rivals().length > 0),
      events: this.#seen.size,
      frames,
      missing,
      links: this.#links.length,
    };
  }

  /** As {@link run}, for a world with a carrier. */
  async runCarried(steps: number) {
    for (let step = 0; step < steps; step += 1) {
      this.#step();
      await this.#carrier?.settle();
    }
    for (const replica of this.#replicas) if (replica.open === undefined) this.#start(replica);
    for (let round = 0; round < 3; round += 1) {
      await this.#carrier?.heal();
      for (const ledger of this.#ledgers()) ledger.compact();
    }
    const states = new Set(this.#ledgers().map(viewOf));
    return {
      states,
      expected: this.#expected(),
      events: this.#seen.size,
      ledgers: this.#ledgers(),
    };
  }

  /** How many events the replicas lack of those that are at any of them. */
  #missing(): number {
    const ledgers = this.#ledgers();
    const events = ledgers.flatMap((ledger) =>
      ledger.sessions().flatMap((session) => ledger.events({ session })),
    );
    const hashes = [...new Set(events.map(({ hash }) => hash))];
    return ledgers.reduce((sum, each) => sum + hashes.filter((hash) => each.lacks(hash)).length, 0);
  }

  #ledgers(): readonly MemoryLedger[] {
    return this.#replicas.flatMap(({ open }) => open?.ledger ?? []);
  }

  /** A ledger that was offered all at once, and told of closed sessions what the others say. */
  #expected(): string {
    const ledger = new MemoryLedger(ROSTER);
    for (const { bytes } of this.#seen.values()) ledger.append(bytes);
    for (const other of this.#ledgers()) {
      // Nobody was told of those that came too late for their session.
      const late = other
        .shared()
        .below("")
        .filter((hash) => !this.#seen.has(hash));
      for (const hash of late) ledger.append(other.find(hash)?.bytes ?? new Uint8Array());
      for (const { session } of ledger.unclosed()) {
        const closed = other.leavesWhenClosed(session);
        if (closed !== undefined) ledger.learnClosed(closed);
      }
    }
    ledger.compact();
    return viewOf(ledger);
  }

  #step(): void {
    const replica = this.#pick(this.#replicas);
    const what = this.#draw();
    this.#epoch += Number(this.#draw() < 0.1);
    if (replica.open === undefined) {
      if (what < 0.3) this.#start(replica);
    } else if (what < 0.45) this.#speak(replica, replica.open.ledger);
    else if (what < 0.5) this.#stop(replica);
    else if (what < 0.55) this.#connect(this.#pick(this.#links));
    else if (what < 0.58) this.#commit();
    else if (what < 0.61) replica.open.compact();
    else if (what < 0.62) this.#remove(replica.open.ledger);
    else if (this.#carrier !== undefined) this.#carrier.stir();
    else this.#deliver(this.#below(30));
  }

  /** An honest device goes on with a session. Carol says whatever may do harm. */
  #speak({ name }: Replica, ledger: MemoryLedger): void {
    const { id, origin } = sessionOf(this.#below(SESSIONS));
    const isHostile = name === "carol" && this.#draw() < 0.7;
    const nonce = isHostile ? this.#below(3) : ledger.nextNonce(name, id);
    const payload = this.#below(1_000_000);
    const parents =
      isHostile && this.#draw() < 0.3 ? ["ab".repeat(32)] : ledger.heads(id).slice(0, 64);
    const [previous] = ledger.ends(name);
    const fields = {
      session: id,
      nonce,
      parents,
      epoch: this.#epoch,
      payload,
      ...(previous === undefined ? {} : { previous }),
    };
    const isOver = ledger.events({ session: id, step: completedStep("leader") }).length > 0;
    if (isHostile) {
      for (let forks = this.#below(8); forks >= 0; forks -= 1) {
        const epoch = this.#below(this.#epoch);
        ledger.append(stepEvent(name, { ...fields, epoch, payload: payload + forks }).bytes);
      }
    } else if (!isOver) {
      const isFirst = ledger.events({ session: id, step: "opened" }).length === 0;
      const opened = { step: "opened", type: "SessionOpened", payload: origin };
      const done = { role: "leader", blamed: [] };
      const ended = { step: completedStep("leader"), type: "SessionCompleted", payload: done };
      const isLast = name === "alice" && nonce > 2;
      const more = isFirst ? opened : isLast ? ended : { step: `Step${nonce}` };
      ledger.append(stepEvent(name, { ...fields, ...more }).bytes);
    }
  }

  /** Devices that hold the same sign what it closes, where they are so many that others cannot be. */
  #commit(): void {
    this.#epoch += 1;
    const [first] = this.#ledgers();
    if (first === undefined) return;
    const said = snapshotOf(first, this.#epoch);
    const isAgreed = (ledger: MemoryLedger): boolean =>
      toHex(snapshotOf(ledger, this.#epoch).stateHash) === toHex(said.stateHash);
    const signers = this.#ledgers().filter(isAgreed);
    if (said.closed.length === 0 || 2 * signers.length <= this.#replicas.length + 1) return;
    const on = first.state.constitution;
    const votes = decision("CommitSnapshot", said, { on, epoch: this.#epoch });
    for (const signer of signers) for (const { bytes } of votes) signer.append(bytes);
  }

  /** As far as this replica has heard the device. Another may do the same with another, at once. */
  #remove(ledger: MemoryLedger): void {
    const { constitution } = ledger.state;
    const left = constitution.devices.map(({ id }) => id).slice(3);
    if (left.length === 0) return;
    const id = this.#pick(left);
    const [last] = ledger.ends(id);
    const seen = last === undefined ? {} : { [id]: last };
    this.#elect(constitution.hash, adopted({ remove: [id] }, constitution, seen).votes);
  }

  /** Honest voters who have already voted on this constitution repeat their votes. */
  #elect(on: string, proposed: readonly SignedEvent[]): void {
    const votes = this.#votesTwice ? proposed : (this.#votes.get(on) ?? proposed);
    this.#votes.set(on, votes);
    for (const vote of votes) this.#write(vote);
  }

  #write(event: SignedEvent): void {
    this.#pick(this.#ledgers()).append(event.bytes);
  }

  #start(replica: Replica): void {
    const { files, name } = replica;
    replica.open = openFolder(files, "ledger", { roster: ROSTER, device: name });
    const { ledger } = replica.open;
    ledger.subscribe((event) => void this.#seen.set(event.hash, event));
    this.#carrier?.attach(name, ledger);
    for (const link of this.#links) if (link.ends.includes(replica)) this.#connect(link);
  }

  /** In order, or because the power goes. */
  #stop(replica: Replica): void {
    if (this.#ledgers().length < 2) return;
    this.#carrier?.detach(replica.name);
    for (const link of this.#links) if (link.ends.includes(replica)) this.#disconnect(link);
    if (this.#draw() < 0.5) replica.open?.close();
    else replica.files.reboot();
    replica.open = undefined;
  }

  #disconnect(link: Link): void {
    for (const end of link.replicators) end.close();
    link.replicators = [];
  }

  #connect(link: Link): void {
    this.#disconnect(link);
    const [left, right] = link.ends;
    if (left.open === undefined || right.open === undefined || this.#carrier !== undefined) return;
    const [a, b] = this.#channel();
    link.replicators = [
      replicate(left.open.ledger, a, right.name),
      replicate(right.open.ledger, b, left.name),
    ];
  }

  #channel(): readonly [Channel, Channel] {
    const [left, right] = [new Inbox(), new Inbox()];
    const end = (own: Inbox, other: Inbox): Channel =>
      own.channel({
        send: (bytes) => {
          this.#sent += 1;
          const fate = this.#isFair ? 0.5 : this.#draw();
          const copies = fate < 0.15 ? 0 : fate > 0.9 ? 2 : 1;
          for (let copy = 0; copy < copies; copy += 1)
            this.#frames.push(() => other.receive(bytes.slice()));
        },
        close: () => undefined,
      });
    return [end(left, right), end(right, left)];
  }

  /** So many frames, in any order; in a fair world in that of sending. */
  #deliver(count: number): void {
    for (let left = count; left > 0 && this.#frames.length > 0; left -= 1) {
      if (this.#sent > 200_000) throw new Error("the replicas never fall silent");
      const at = this.#isFair ? 0 : this.#below(this.#frames.length);
      const [frame] = this.#frames.splice(at, 1);
      frame?.();
    }
  }

  #below(limit: number): number {
    return Math.floor(this.#draw() * limit);
  }

  #pick<T>(all: readonly T[]): T {
    const one = all[this.#below(all.length)];
    if (one === undefined) throw new Error("nothing to choose from");
    return one;
  }
}

function viewOf(ledger: MemoryLedger): string {
  return `state ${toHex(ledger.state.hash())}, events ${toHex(ledger.shared().digest())}`;
}
