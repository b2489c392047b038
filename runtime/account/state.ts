/**
 * The account's state, as a function of the set of admitted events, so replicas agree whatever the
 * order of arrival. It is maintained incrementally: an event updates only the part that it
 * concerns. A *fact* is the type and payload of an account event. A fact that needs votes takes
 * effect once its *ballot* (tally) has a quorum. A *book* holds the facts or records of one lock,
 * counter or session, and derives its state from them.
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
  /** Id of the device that issued the ticket. */
  readonly device: string;
  /**
   * The account's generation of tickets when this one was issued. Revoking tickets increases that
   * number.
   */
  readonly sessionEpoch: number;
  /** The hash of the presence ticket's bytes and its issuer. */
  readonly digest: Uint8Array;
  /** The epoch from which the ticket is no longer valid. */
  readonly expires: number;
}

interface TicketGeneration extends Ordered {
  readonly value: number;
}

interface Ticket extends Ordered {
  readonly ticket: PresenceTicket;
}

/**
 * A read-only view of the account's state: members, keys, locks, counters and sessions.
 * @tier advanced
 */
export interface AccountView {
  /** The current membership configuration: the account's members and group keys. */
  readonly constitution: Constitution;
  /** The roster with which another device can follow the account from the current constitution. */
  readonly roster: AccountRoster;
  /** Looks up the current constitution or one of its ancestors by hex hash. */
  past(hash: string): Constitution | undefined;
  /** The generation of presence tickets. Increasing it invalidates all earlier tickets. */
  readonly sessionEpoch: number;
  /** The highest epoch that a quorum of devices has reached. One device alone cannot advance it. */
  readonly epoch: number;
  /** Looks up a current member by id. */
  member(id: string): Member | undefined;
  /** Returns the device's latest presence ticket, unless it has expired or been revoked. */
  ticket(device: string): PresenceTicket | undefined;
  /**
   * Returns the latest grant of the lock with this name, or `undefined` if it was never granted.
   */
  lock(operation: string): OperationLock | undefined;
  /** The fencing token of the operation's next grant. */
  nextToken(operation: string): number;
  /** Returns the state of the shared counter with this id. An unused counter has the value 0. */
  counter(relationship: string): Counter;
  session(id: string): SessionState | undefined;
  /** Returns all sessions that have an opening record, sorted by id. */
  sessions(): readonly SessionState[];
  /**
   * The latest snapshot that a quorum voted for: a state hash, and the sessions whose events may be
   * dropped.
   */
  readonly snapshot: AccountPayload<"CommitSnapshot"> | undefined;
  /**
   * Returns the Merkle root of a session's events if a snapshot has closed the session, otherwise
   * `undefined`.
   */
  closedRoot(session: string): Uint8Array | undefined;
  /** Returns a hash of the whole state. It is equal on replicas that hold the same events. */
  hash(): Uint8Array;
}

/** Access to the sessions whose events the ledger has moved out of memory. */
interface ArchivedSessions {
  readonly ids: () => readonly string[];
  readonly events: (session: string) => readonly SignedEvent[] | undefined;
}

/**
 * The mutable state behind {@link AccountView}. The ledger passes it every event that is admitted
 * or retracted.
 */
export class AccountState implements AccountView {
  readonly authority: Authority;
  readonly #ballots: Ballots;
  readonly #clock = new EpochClock();
  readonly #sessionEpochs = new OrderedFold<TicketGeneration, number>(0, (_, { value }) => value);
  readonly #snapshots = new OrderedFold<
    Ordered & { readonly payload: AccountPayload<"CommitSnapshot"> },
    AccountPayload<"CommitSnapshot"> | undefined
  >(undefined, (_, { payload }) => payload);
  /**
   * For each session that snapshots have closed: the Merkle root over its events, by snapshot hash.
   */
  readonly #closed = new Map<string, Map<string, Uint8Array>>();
  readonly #tickets = new Map<string, OrderedFold<Ticket, PresenceTicket | undefined>>();
  readonly #locks = new Map<string, LockBook>();
  readonly #counters = new Map<string, CounterBook>();
  readonly #sessions = new Map<string, SessionBook>();
  /** Caches the hex hash of each part of the state until that part changes. */
  readonly #hashes = new Map<string, string>();

  readonly #archived: ArchivedSessions | undefined;
  /** Decrypts an event of a session. The state's hash does not depend on it. */
  decrypt = (event: SignedEvent): SignedEvent => event;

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
    const isValid = ticket.sessionEpoch === this.sessionEpoch && this.epoch < ticket.expires;
    return isValid ? ticket : undefined;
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
    return this.#bookOf(id)?.decryptedAt(this.epoch, this.decrypt);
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

  /** Returns a session's records, reading them from the archive if the session is not in memory. */
  #bookOf(id: string): SessionBook | undefined {
    const events = this.#sessions.has(id) ? undefined : this.#archived?.events(id);
    if (events === undefined) return this.#sessions.get(id);
    const book = new SessionBook(id);
    for (const event of events) book.change(event, true);
    return book;
  }

  /**
   * Returns a closed session's Merkle root. A session that two snapshots close with different roots
   * counts as not closed.
   */
  closedRoot(session: string): Uint8Array | undefined {
    const roots = [...(this.#closed.get(session)?.values() ?? [])];
    const [first] = roots;
    return first !== undefined && roots.every((root) => equalBytes(root, first))
      ? first
      : undefined;
  }

  /** Adds an event of a protocol session, or retracts it. */
  changeSession(event: SignedEvent, isAdded: boolean): void {
    const { session } = event;
    const book = getOrMake(this.#sessions, session, () => new SessionBook(session));
    if (book.change(event, isAdded)) this.#hashes.delete(`session ${session}`);
    dropIfEmpty(this.#sessions, session);
    this.#updateClock(event, isAdded);
  }

  /** Adds an account event to the account's state, or retracts it. */
  change(event: SignedEvent, fact: AccountFact, isAdded: boolean): AccountChange {
    if (event.authorization.kind !== "vote") {
      this.#updateClock(event, isAdded);
      return this.#applyFacts([{ fact, by: event, isAdded }]);
    }
    if (fact.type !== "AdoptConstitution") {
      return this.#applyFacts(this.#ballots.change(event, fact, isAdded).map(this.#toFactChange));
    }
    const { author: by, authorization } = event;
    const vote = {
      on: authorization.constitution,
      by,
      successor: successorIn(fact.payload, (hash) => this.authority.known(hash)),
    };
    const changedDependencies = this.authority.change(vote, isAdded);
    return changedDependencies === undefined
      ? { changedDependencies: [], closed: [] }
      : this.#recount(changedDependencies);
  }

  /** Derives the account's state again from another roster (trusted starting membership). */
  adopt(roster: AccountRoster): AccountChange {
    return this.#recount(this.authority.adopt(roster));
  }

  /**
   * Recounts all ballots after the constitution may have changed, and applies those whose result
   * differs.
   */
  #recount(changedDependencies: readonly string[]): AccountChange {
    this.#hashes.delete("constitution");
    return {
      ...this.#applyFacts(this.#ballots.countAgain().map(this.#toFactChange)),
      changedDependencies,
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
      // Hash sessions at epoch 0, so that the cached hash does not depend on the epoch, which is
      // hashed separately.
      ...this.#sessionIds().map(
        (id) => [`session ${id}`, () => this.#bookOf(id)?.at(0) ?? null] as const,
      ),
    ];
    this.#hashes.delete("epochs");
    return stateHash(parts, this.#hashes);
  }

  /** Records or retracts the Merkle root of each session that a snapshot closes. */
  #close(hash: string, { closed }: AccountPayload<"CommitSnapshot">, isAdded: boolean): void {
    for (const { session, events } of closed) {
      const roots = getOrMake(this.#closed, session, () => new Map<string, Uint8Array>());
      if (isAdded) roots.set(hash, events);
      else roots.delete(hash);
    }
  }

  /**
   * Converts a vote tally that has gained or lost its quorum into the account fact (an event's type
   * and payload) to add or retract.
   */
  readonly #toFactChange = ({ fact, hash, constitution, isDecided }: Ballot): FactChange => {
    const removed = this.past(constitution)?.former.map(({ id }) => id) ?? [];
    return { fact, by: { author: "", hash, removed }, isAdded: isDecided };
  };

  /** Applies each added or retracted fact to its part of the state. */
  #applyFacts(changes: readonly FactChange[]): AccountChange {
    for (const { fact, by, isAdded } of changes) this.#applyFact(fact, by, isAdded);
    const facts = changes.map(({ fact }) => fact);
    const closed = facts.flatMap((fact) =>
      fact.type === "CommitSnapshot" ? fact.payload.closed.map(({ session }) => session) : [],
    );
    return { changedDependencies: [], closed };
  }

  #applyFact(fact: AccountFact, by: FactOrigin, isAdded: boolean): void {
    const { hash } = by;
    switch (fact.type) {
      case "BumpSessionEpoch": {
        const { to } = fact.payload;
        return addOrRemove(this.#sessionEpochs, { position: to, hash, value: to }, isAdded);
      }
      case "CommitSnapshot": {
        const { payload } = fact;
        this.#close(hash, payload, isAdded);
        const snapshot = { position: payload.before, hash, payload };
        return addOrRemove(this.#snapshots, snapshot, isAdded);
      }
      case "CachePresenceTicket": {
        const { serial, sessionEpoch, digest, expires } = fact.payload;
        const device = by.author;
        const ticket = Object.freeze({ device, sessionEpoch, digest, expires });
        this.#hashes.delete(`ticket ${device}`);
        const fold = getOrMake(this.#tickets, device, latestTicket);
        addOrRemove(fold, { position: serial, hash, ticket }, isAdded);
        return dropIfEmpty(this.#tickets, device);
      }
      case "GrantOperationLock":
      case "ReleaseOperationLock": {
        const { operation } = fact.payload;
        this.#hashes.delete(`lock ${operation}`);
        getOrMake(this.#locks, operation, () => new LockBook()).change(by, fact, isAdded);
        return dropIfEmpty(this.#locks, operation);
      }
      case "IncrementCounter":
      case "ReserveCounterRange": {
        const { relationship } = fact.payload;
        this.#hashes.delete(`counter ${relationship}`);
        getOrMake(this.#counters, relationship, () => new CounterBook()).change(by, fact, isAdded);
        return dropIfEmpty(this.#counters, relationship);
      }
      // `Authority` counts the votes on constitutions. Proposals and consensus messages change no
      // state.
      case "ProposeConstitution":
      case "SupportConstitution":
      case "AdoptConstitution":
      // Sealing keys are not part of the state: a sender looks up the offer that its session names.
      case "OfferSealingKey":
        return undefined;
    }
  }

  #updateClock(event: SignedEvent, isAdded: boolean): void {
    if (isAdded) this.#clock.add(event);
    else this.#clock.remove(event);
  }
}

/**
 * The origin of a change to the account's state: one event, or a decided ballot, whose `author` is
 * empty.
 */
interface FactOrigin {
  readonly author: string;
  /** Hex hash of the event, or of the ballot. */
  readonly hash: string;
  /** For a ballot, the members that had been removed when it was voted on. */
  readonly removed?: readonly string[];
}

interface FactChange {
  readonly fact: AccountFact;
  readonly by: FactOrigin;
  readonly isAdded: boolean;
}

/**
 * The effects of a state change on admission, which tell the ledger which events to check again.
 */
export interface AccountChange {
  /**
   * The ids of members whose status changed, and the hashes of constitutions that became known or
   * unknown.
   */
  readonly changedDependencies: readonly string[];
  /** The sessions that a snapshot has closed, or no longer closes. */
  readonly closed: readonly string[];
  /**
   * Whether the chain of constitutions (membership configurations) may have changed, and with it
   * which votes have a quorum.
   */
  readonly isRecounted?: true;
}

function latestTicket(): OrderedFold<Ticket, PresenceTicket | undefined> {
  return new OrderedFold<Ticket, PresenceTicket | undefined>(undefined, (_, { ticket }) => ticket);
}

function addOrRemove<Item extends Ordered>(
  fold: { add(item: Item): void; remove(item: Ordered): void },
  item: Item,
  isAdded: boolean,
): void {
  if (isAdded) fold.add(item);
  else fold.remove(item);
}

/**
 * Deletes the entry of a lock, counter or session whose events were all retracted, so that it
 * leaves no trace in the state hash.
 */
function dropIfEmpty<Book extends { readonly size: number }>(
  books: Map<string, Book>,
  key: string,
): void {
  if (books.get(key)?.size === 0) books.delete(key);
}
