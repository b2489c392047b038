/**
 * The account's state: a function of the set of admitted events, the same on every replica whatever the
 * order of arrival. An event changes the part that it is about, and nothing else is looked at.
 */
import { equalBytes } from "../crypto/hash.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { Authority } from "./authority.ts";
import type { AccountRoster } from "./authority.ts";
import { Ballots } from "./ballots.ts";
import type { Ballot } from "./ballots.ts";
import { plainConstitution } from "./constitution.ts";
import type { Constitution, Member } from "./constitution.ts";
import { type Counter, CounterBook } from "./counters.ts";
import { EpochClock } from "./epoch-clock.ts";
import type { AccountFact, AccountPayload } from "./events.ts";
import { LockBook, type OperationLock } from "./locks.ts";
import { OrderedFold } from "./ordered-fold.ts";
import type { Ordered } from "./ordered-fold.ts";
import { SessionBook, type SessionState } from "./sessions.ts";
import { stateHash } from "./state-hash.ts";
import { successorIn } from "./successor.ts";

/** The ledger's record of a presence ticket: a short-lived bearer token of one device. @tier advanced */
export interface PresenceTicket {
  /** Id of the device that issued it. */
  readonly device: string;
  /** The account's session epoch when it was issued. Revoking tickets increases that number. */
  readonly sessionEpoch: number;
  /** The hash of the ticket's bytes and its issuer. */
  readonly digest: Uint8Array;
  /** The epoch from which it is no longer valid. */
  readonly expires: number;
}

interface Maximum extends Ordered {
  readonly value: number;
}

interface Ticket extends Ordered {
  readonly ticket: PresenceTicket;
}

/** The state as its readers see it. @tier advanced */
export interface AccountView {
  /** Who belongs to the account now, and which keys its devices share. */
  readonly constitution: Constitution;
  /** What a device has to be told that is to follow the account from here on. */
  readonly roster: AccountRoster;
  /** The constitution of this hex hash, if it holds or did before. */
  past(hash: string): Constitution | undefined;
  /** A bump of it invalidates the presence tickets of those before. */
  readonly sessionEpoch: number;
  /** The epoch that a quorum of devices has reached: one device cannot push it. */
  readonly epoch: number;
  /** Whoever belongs to the account now. */
  member(id: string): Member | undefined;
  /** Good tickets only. */
  ticket(device: string): PresenceTicket | undefined;
  lock(operation: string): OperationLock | undefined;
  /** The fencing token of the operation's next grant. */
  nextToken(operation: string): number;
  counter(relationship: string): Counter;
  session(id: string): SessionState | undefined;
  /** Those that somebody has opened, in ascending order of id. */
  sessions(): readonly SessionState[];
  /** The latest state that the devices agreed on, and what may be forgotten with it. */
  readonly snapshot: AccountPayload<"CommitSnapshot"> | undefined;
  /** What the account's snapshots say of a session: the root over its events; nothing while it is open. */
  closedRoot(session: string): Uint8Array | undefined;
  /** Hash of all of this: equal on two replicas that hold the same events. */
  hash(): Uint8Array;
}

interface ArchivedSessions {
  readonly ids: () => readonly string[];
  readonly events: (session: string) => readonly SignedEvent[] | undefined;
}

export class AccountState implements AccountView {
  readonly authority: Authority;
  readonly #ballots: Ballots;
  readonly #clock = new EpochClock();
  readonly #sessionEpochs = new OrderedFold<Maximum, number>(0, (_, { value }) => value);
  readonly #snapshots = new OrderedFold<
    Ordered & { readonly payload: AccountPayload<"CommitSnapshot"> },
    AccountPayload<"CommitSnapshot"> | undefined
  >(undefined, (_, { payload }) => payload);
  /** Session → hash of a snapshot → root over the session's events. */
  readonly #closed = new Map<string, Map<string, Uint8Array>>();
  readonly #tickets = new Map<string, OrderedFold<Ticket, PresenceTicket | undefined>>();
  readonly #locks = new Map<string, LockBook>();
  readonly #counters = new Map<string, CounterBook>();
  readonly #sessions = new Map<string, SessionBook>();
  /** Hex hash of each part that was not changed since. */
  readonly #hashes = new Map<string, string>();

  readonly #archived: ArchivedSessions | undefined;

  constructor(roster: AccountRoster, archived?: ArchivedSessions) {
    this.#archived = archived;
    this.authority = new Authority(roster);
    this.#ballots = new Ballots(this.authority);
  }

  get constitution(): Constitution {
    return this.authority.constitution;
  }

  get roster(): AccountRoster {
    return this.authority.roster;
  }

  past(hash: string): Constitution | undefined {
    return this.authority.past(hash);
  }

  get sessionEpoch(): number {
    return this.#sessionEpochs.state;
  }

  get epoch(): number {
    return this.#clock.epoch(this.constitution);
  }

  get snapshot(): AccountPayload<"CommitSnapshot"> | undefined {
    return this.#snapshots.state;
  }

  member(id: string): Member | undefined {
    return this.constitution.members.find((member) => member.id === id);
  }

  ticket(device: string): PresenceTicket | undefined {
    const ticket = this.#tickets.get(device)?.state;
    if (ticket === undefined || this.member(device) === undefined) return undefined;
    const isGood = ticket.sessionEpoch === this.sessionEpoch && this.epoch < ticket.expires;
    return isGood ? ticket : undefined;
  }

  lock(operation: string): OperationLock | undefined {
    return this.#locks.get(operation)?.latest;
  }

  nextToken(operation: string): number {
    return this.#locks.get(operation)?.nextToken ?? 1;
  }

  counter(relationship: string): Counter {
    return (this.#counters.get(relationship) ?? new CounterBook()).counter;
  }

  session(id: string): SessionState | undefined {
    return this.#bookOf(id)?.at(this.epoch);
  }

  sessions(): readonly SessionState[] {
    return this.#sessionIds()
      .sort()
      .flatMap((id) => this.session(id) ?? []);
  }

  /** The sessions that are not archived. */
  recentSessions(): readonly SessionState[] {
    const { epoch } = this;
    return [...this.#sessions.keys()]
      .sort()
      .flatMap((id) => this.#sessions.get(id)?.at(epoch) ?? []);
  }

  #sessionIds(): string[] {
    return [...this.#sessions.keys(), ...(this.#archived?.ids() ?? [])];
  }

  #bookOf(id: string): SessionBook | undefined {
    const events = this.#sessions.has(id) ? undefined : this.#archived?.events(id);
    if (events === undefined) return this.#sessions.get(id);
    const book = new SessionBook(id);
    for (const event of events) book.change(event, true);
    return book;
  }

  /** Of two snapshots that close one session differently, neither does. */
  closedRoot(session: string): Uint8Array | undefined {
    const roots = [...(this.#closed.get(session)?.values() ?? [])];
    const [first] = roots;
    return first !== undefined && roots.every((root) => equalBytes(root, first))
      ? first
      : undefined;
  }

  /** Takes in an event of a protocol's session, or takes it back. */
  changeSession(event: SignedEvent, isHere: boolean): void {
    const { session } = event;
    const book = getOrMake(this.#sessions, session, () => new SessionBook(session));
    if (book.change(event, isHere)) this.#hashes.delete(`session ${session}`);
    dropIfEmpty(this.#sessions, session);
    this.#count(event, isHere);
  }

  /** Takes in an event of the account, or takes it back. */
  change(event: SignedEvent, fact: AccountFact, isHere: boolean): AccountChange {
    if (event.authorization.kind !== "vote") {
      this.#count(event, isHere);
      return this.#record([{ fact, by: event, isHere }]);
    }
    if (fact.type !== "AdoptConstitution") {
      return this.#record(this.#ballots.change(event, fact, isHere).map(this.#decided));
    }
    const { author: by, authorization } = event;
    const vote = {
      on: authorization.constitution,
      by,
      successor: successorIn(fact.payload, (hash) => this.authority.known(hash)),
    };
    const vouchers = this.authority.change(vote, isHere);
    return vouchers === undefined ? { vouchers: [], closed: [] } : this.#recount(vouchers);
  }

  /** Starts from another roster. */
  adopt(roster: AccountRoster): AccountChange {
    return this.#recount(this.authority.adopt(roster));
  }

  #recount(vouchers: readonly string[]): AccountChange {
    this.#hashes.delete("constitution");
    return {
      ...this.#record(this.#ballots.countAgain().map(this.#decided)),
      vouchers,
      isRecounted: true,
    };
  }

  hash(): Uint8Array {
    const parts = [
      ["constitution", () => plainConstitution(this.constitution)] as const,
      ["epochs", () => [this.epoch, this.sessionEpoch, this.snapshot ?? null]] as const,
      ...[...this.#tickets].map(
        ([id, fold]) => [`ticket ${id}`, () => fold.state ?? null] as const,
      ),
      ...[...this.#locks].map(([id, book]) => [`lock ${id}`, () => book.latest ?? null] as const),
      ...[...this.#counters].map(([id, book]) => [`counter ${id}`, () => book.counter] as const),
      // A session's status depends on the epoch, which has a part of its own.
      ...this.#sessionIds().map(
        (id) => [`session ${id}`, () => this.#bookOf(id)?.at(0) ?? null] as const,
      ),
    ];
    this.#hashes.delete("epochs");
    return stateHash(parts, this.#hashes);
  }

  #close(hash: string, { closed }: AccountPayload<"CommitSnapshot">, isHere: boolean): void {
    for (const { session, events } of closed) {
      const roots = getOrMake(this.#closed, session, () => new Map<string, Uint8Array>());
      if (isHere) roots.set(hash, events);
      else roots.delete(hash);
    }
  }

  readonly #decided = ({ fact, hash, constitution, isDecided }: Ballot): Said => {
    const removed = this.past(constitution)?.former.map(({ id }) => id) ?? [];
    return { fact, by: { author: "", hash, removed }, isHere: isDecided };
  };

  /** Each fact changes the part that it is about. */
  #record(changes: readonly Said[]): AccountChange {
    for (const { fact, by, isHere } of changes) this.#recordOne(fact, by, isHere);
    const facts = changes.map(({ fact }) => fact);
    const closed = facts.flatMap((fact) =>
      fact.type === "CommitSnapshot" ? fact.payload.closed.map(({ session }) => session) : [],
    );
    return { vouchers: [], closed };
  }

  #recordOne(fact: AccountFact, by: Author, isHere: boolean): void {
    const { hash } = by;
    switch (fact.type) {
      case "BumpSessionEpoch": {
        const { to } = fact.payload;
        return addOrRemove(this.#sessionEpochs, { position: to, hash, value: to }, isHere);
      }
      case "CommitSnapshot": {
        const { payload } = fact;
        this.#close(hash, payload, isHere);
        const snapshot = { position: payload.before, hash, payload };
        return addOrRemove(this.#snapshots, snapshot, isHere);
      }
      case "CachePresenceTicket": {
        const { serial, sessionEpoch, digest, expires } = fact.payload;
        const device = by.author;
        const ticket = Object.freeze({ device, sessionEpoch, digest, expires });
        this.#hashes.delete(`ticket ${device}`);
        const fold = getOrMake(this.#tickets, device, latestTicket);
        addOrRemove(fold, { position: serial, hash, ticket }, isHere);
        return dropIfEmpty(this.#tickets, device);
      }
      case "GrantOperationLock":
      case "ReleaseOperationLock": {
        const { operation } = fact.payload;
        this.#hashes.delete(`lock ${operation}`);
        getOrMake(this.#locks, operation, () => new LockBook()).change(by, fact, isHere);
        return dropIfEmpty(this.#locks, operation);
      }
      case "IncrementCounter":
      case "ReserveCounterRange": {
        const { relationship } = fact.payload;
        this.#hashes.delete(`counter ${relationship}`);
        getOrMake(this.#counters, relationship, () => new CounterBook()).change(by, fact, isHere);
        return dropIfEmpty(this.#counters, relationship);
      }
      // These decide on the constitution; what devices say of it before they vote changes nothing.
      case "ProposeConstitution":
      case "SupportConstitution":
      case "AdoptConstitution":
      // Sessions name the keys, and whoever seals looks for the events.
      case "OfferSealingKey":
        return undefined;
    }
  }

  #count(event: SignedEvent, isHere: boolean): void {
    if (isHere) this.#clock.add(event);
    else this.#clock.remove(event);
  }
}

/** Who said a fact; of what a quorum decided, nobody alone. */
interface Author {
  readonly author: string;
  /** Hex hash of the event, or of the ballot. */
  readonly hash: string;
  /** Of a ballot: the members that had been removed when it was voted on. */
  readonly removed?: readonly string[];
}

interface Said {
  readonly fact: AccountFact;
  readonly by: Author;
  readonly isHere: boolean;
}

/** What else is to be looked at anew. */
export interface AccountChange {
  /** Whose word counts otherwise than before: ids of members, hashes of constitutions. */
  readonly vouchers: readonly string[];
  /** Sessions of which the account says something else than before. */
  readonly closed: readonly string[];
  /** Whether the lineage of constitutions may have changed, and with it which ballots are decided. */
  readonly isRecounted?: true;
}

function latestTicket(): OrderedFold<Ticket, PresenceTicket | undefined> {
  return new OrderedFold<Ticket, PresenceTicket | undefined>(undefined, (_, { ticket }) => ticket);
}

function addOrRemove<Item extends Ordered>(
  fold: { add(item: Item): void; remove(item: Ordered): void },
  item: Item,
  isHere: boolean,
): void {
  if (isHere) fold.add(item);
  else fold.remove(item);
}

/** A part of which everything was taken back is as if it had never been. */
function dropIfEmpty<Book extends { readonly size: number }>(
  books: Map<string, Book>,
  key: string,
): void {
  if (books.get(key)?.size === 0) books.delete(key);
}
