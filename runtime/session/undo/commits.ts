/**
 * Follows the commit points that make a role's side effects final, even after the role has ended. A
 * commit point is a message after which earlier effects are never undone. Each effect gets a stamp,
 * an entry in a vector clock, and is final once a commit point's clock covers that stamp.
 */
import { toHex } from "../../crypto/hash.ts";
import { labelOf } from "../../event/addressed.ts";
import { FINAL_STEP, clockStep, clockedStep } from "../../event/commit.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recentSessions } from "../../ledger/live.ts";
import { isServer } from "../finish/server-rule.ts";
import type { Journal } from "../journal/journal.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { CausalPast } from "../role/causal-past.ts";
import { clockIn, covers, merged, authenticatedStamps, stampOf } from "./commit-clock.ts";
import type { Clock } from "./commit-clock.ts";
import { awaitedCommitters, isBinding } from "./commit-rule.ts";
import type { CommitPoint, CommitEnv } from "./commit-rule.ts";
import type { Decision } from "./decision.ts";
import type { Owner } from "./owner.ts";

/** The journal key of the `CommitConfig`. */
const CONFIG = "commit terms";
/** The journal key of the `State`. */
const STATE = "commit state";
/** The journal key prefix of an action's stamp. The action's key follows it. */
const STAMP = "commit stamp ";

/**
 * The fixed inputs of a role's commit tracking: the secret that authenticates its stamps, and the
 * protocol's commit points.
 */
interface CommitConfig {
  readonly secret: string;
  readonly points: readonly CommitPoint[];
}

interface State {
  /** The number of the role's side effects that have received a stamp (a vector clock entry). */
  readonly count: number;
  /**
   * The role's side effects that precede one of its messages. Only these can be made final by a
   * peer.
   */
  readonly published: Clock;
  /** The role's side effects that a commit point has made final. */
  readonly final: Clock;
  /**
   * On a server, the side effects of all roles that are final. The server writes them in its final
   * record.
   */
  readonly shared: Clock;
  /**
   * True once the application has chosen to keep or undo the role's side effects, instead of
   * waiting for further commit points.
   */
  readonly isOver: boolean;
}

const START: State = { count: 0, published: {}, final: {}, shared: {}, isOver: false };

/**
 * Starts following a role's commit points. Returns `undefined` for a protocol that has none.
 * @param onChange called when more effects are final, or fewer devices may still commit
 */
export function followCommits(
  owner: Owner,
  effects: EffectTable,
  onChange: () => void,
): Commits | undefined {
  const { device, commitPoints: points = [] } = owner;
  const { journal } = effects.options;
  const earlier = journal.recovered(CONFIG);
  if (earlier === undefined && points.length === 0) return undefined;
  const entry =
    earlier ?? JSON.stringify({ secret: toHex(device.random(16)), points } satisfies CommitConfig);
  journal.record(CONFIG, entry);
  return new Commits(owner, effects, readEntry(entry), onChange);
}

export class Commits {
  readonly #owner: Owner;
  readonly #effects: EffectTable;
  readonly #journal: Journal;
  readonly #config: CommitConfig;
  readonly #onChange: () => void;
  /**
   * The vector-clock stamps of this run's actions whose side effects are not yet settled, by
   * journal key.
   */
  readonly #stamps = new Map<string, Clock>();
  /**
   * The commit points that have been seen, each with its clock, but are not yet known to have taken
   * effect.
   */
  readonly #pending = new Map<SignedEvent, Clock>();
  readonly #unsubscribe: () => void;
  #state: State;
  /**
   * The devices that may still send a commit point, a message that makes earlier side effects
   * final. `catchUp` sets the list, which never changes once it is empty.
   */
  #missing: readonly string[] | undefined;

  constructor(owner: Owner, effects: EffectTable, config: CommitConfig, onChange: () => void) {
    const { ledger } = owner;
    const { journal, off } = effects.options;
    this.#owner = owner;
    this.#effects = effects;
    this.#journal = journal;
    this.#config = config;
    this.#onChange = onChange;
    this.#state = { ...START, ...readEntry(journal.recovered(STATE) ?? "{}") };
    // Messages that the journal lacks may have revealed any of the side effects.
    if (journal.mayBeBehind)
      for (const key of effects.all.keys()) this.publish(this.#stampAt(key) ?? {});
    this.#scan();
    this.#unsubscribe = ledger.subscribe((event) => {
      this.#noteCommitPoint(event);
      if (this.#applyPending() || effects.hasStopped) onChange();
    });
    off?.addEventListener("abort", this.close);
  }

  get shared(): Clock {
    return this.#state.shared;
  }

  /** The server's final record, after which no commit point counts. */
  get finalRecord(): SignedEvent | undefined {
    const { host, options } = this.#effects;
    const { server } = host.hosting.rule;
    if (server === undefined) return undefined;
    return this.#owner.ledger.events({
      session: options.session.id,
      step: FINAL_STEP,
      authors: [server],
    })[0];
  }

  /**
   * Returns an action's stamp, its entry in the vector clock that commit points cover. It is the
   * same in a replay, and durable after the journal's next flush.
   */
  stamp(key: string, thread: string): Clock {
    const known = this.#stampAt(key);
    if (known !== undefined) return known;
    this.#save({ count: this.#state.count + 1 });
    const stamp = { [thread]: stampOf(this.#config.secret, thread, this.#state.count) };
    this.#stamps.set(key, stamp);
    this.#journal.record(STAMP + key, JSON.stringify(stamp));
    return stamp;
  }

  /**
   * Frees the stamps (vector clock entries) of side effects that have been kept, undone or
   * reported.
   */
  prune(): void {
    for (const key of this.#stamps.keys())
      if (!this.#effects.all.has(key)) this.#stamps.delete(key);
  }

  /**
   * Records the vector clock of the side effects that a message is about to reveal to peers. Call
   * it before the journal's last flush before the message.
   */
  publish(own: Clock): void {
    const published = merged(this.#state.published, own);
    if (published !== this.#state.published) this.#save({ published });
  }

  /**
   * Records that a commit point follows the side effects in `own` and so makes them final, whatever
   * its own vector clock says.
   */
  include(commit: SignedEvent, own: Clock): void {
    this.#pending.set(commit, {
      ...this.#pending.get(commit),
      ...merged(this.#ownStamps(this.#pending.get(commit)), own),
    });
    if (this.#applyPending()) this.#onChange();
  }

  /** Checks whether the action got its stamp, if any, after a backup. No commit point can then be matched to it. */
  isUntraceable(key: string): boolean {
    return this.#journal.mayBeBehind && this.#stampAt(key) === undefined;
  }

  isFinal(key: string): boolean {
    return this.#covers(this.#state.final, key);
  }

  /** Returns the journal keys of the earlier runs' actions that are final. */
  finalKeys(): readonly string[] {
    const stamped = this.#journal.keys.filter((name) => name.startsWith(STAMP));
    return stamped.map((name) => name.slice(STAMP.length)).filter((key) => this.isFinal(key));
  }

  /**
   * For a stopped role, returns the devices that may have sent a commit point after the action, or
   * still may. The action cannot be undone until the list is empty.
   */
  missing(key: string): readonly string[] {
    const { published, isOver } = this.#state;
    if (isOver || !this.#covers(published, key) || this.isFinal(key)) return [];
    return this.#missing ?? [];
  }

  /**
   * Rereads the ledger for a stopped role. Call it before `isFinal` and `missing`. A ledger adds a
   * whole batch of events before it notifies subscribers of the first, so a sender's end can be
   * visible before this object has been notified of its commit point.
   */
  catchUp(): void {
    const { hasStopped, all, options } = this.#effects;
    if (!hasStopped || all.size === 0 || this.#missing?.length === 0) return;
    this.#missing = awaitedCommitters(this.#commitEnv(), options.role, this.#config.points);
    if (this.#missing.length === 0) this.#scan();
    else this.#applyPending();
  }

  /**
   * Applies the application's decision on side effects in doubt, instead of waiting for the silent
   * devices. `keep` makes final every effect that precedes a sent message, and `undo` makes no more
   * of them final.
   */
  choose(decision: Decision): void {
    const { published, final, isOver } = this.#state;
    this.catchUp();
    if (isOver || this.#missing?.length === 0) return;
    this.#save({ isOver: true, final: decision === "keep" ? published : final });
    this.#onChange();
  }

  readonly close = (): void => {
    this.#unsubscribe();
    this.#effects.options.off?.removeEventListener("abort", this.close);
  };

  /**
   * Finds and applies the commit points that are already on the ledger. If some may be in nested
   * sessions, it searches all recent sessions.
   */
  #scan(): void {
    const { ledger } = this.#owner;
    const nested = this.#config.points.some(({ isNested }) => isNested)
      ? recentSessions(ledger)
      : [];
    for (const id of new Set([this.#effects.options.session, ...nested].map((each) => each.id)))
      for (const event of ledger.events({ session: id })) this.#noteCommitPoint(event);
    this.#applyPending();
  }

  /**
   * Notes a commit point (a message that makes earlier side effects final) once both the message
   * and the record of its vector clock are on the ledger. They can arrive in either order.
   */
  #noteCommitPoint({ session, author, iteration, step: given }: SignedEvent): void {
    const step = clockedStep("commit", given) ?? given;
    if (
      !this.#config.points.some(({ label, device }) => device === author && label === labelOf(step))
    )
      return;
    const [commit, record, past] = [step, clockStep("commit", step), clockStep("past", step)].map(
      (each) => this.#owner.ledger.events({ session, step: each, iteration, authors: [author] })[0],
    );
    // A commit point that follows no `once` step has no record. A `past` record shows an ordinary
    // message with the same label.
    if (commit !== undefined && past === undefined)
      this.#effects.host.hosting.shared?.timeline.stalls.noteCommitPoint();
    if (commit !== undefined && record !== undefined)
      this.#pending.set(commit, { ...clockIn(record), ...this.#pending.get(commit) });
  }

  /**
   * Applies the pending commit points (messages that make earlier side effects final) that have
   * taken effect. Once the server's final record is there, only its vector clock and the server's
   * own commit points apply. Returns true if more effects have become final.
   */
  #applyPending(): boolean {
    const { finalRecord } = this;
    const env = this.#commitEnv();
    const clocks = finalRecord === undefined ? [] : [clockIn(finalRecord)];
    for (const [commit, clock] of this.#pending) {
      if (
        finalRecord === undefined ? !isBinding(env, commit) : commit.author !== finalRecord.author
      )
        continue;
      this.#pending.delete(commit);
      clocks.push(clock);
    }
    const before = this.#state;
    const final = clocks.map((clock) => this.#ownStamps(clock)).reduce(merged, before.final);
    const shared = isServer(env) ? clocks.reduce(merged, before.shared) : before.shared;
    if (before.isOver || (final === before.final && shared === before.shared)) return false;
    this.#save({ final, shared });
    return true;
  }

  /**
   * Returns the entries of a vector clock of side effects that this role's secret authenticates.
   */
  #ownStamps(clock: Clock = {}): Clock {
    return authenticatedStamps(this.#config.secret, clock);
  }

  #covers(clock: Clock, key: string): boolean {
    const stamp = this.#stampAt(key);
    return stamp !== undefined && covers(clock, stamp);
  }

  #stampAt(key: string): Clock | undefined {
    const entry = this.#journal.recovered(STAMP + key);
    return entry === undefined ? this.#stamps.get(key) : readEntry(entry);
  }

  /**
   * Builds a fresh view of the ledger each time, because a lasting `CausalPast` would remember
   * every event of a stream.
   */
  #commitEnv(): CommitEnv {
    const { ledger, device } = this.#owner;
    const { options, host } = this.#effects;
    return {
      ledger,
      device,
      session: options.session,
      hosting: host.hosting,
      past: new CausalPast(ledger),
    };
  }

  #save(change: Partial<State>): void {
    this.#state = { ...this.#state, ...change };
    this.#journal.record(STATE, JSON.stringify(this.#state));
  }
}

function readEntry(entry: string): CommitConfig & Partial<State> & Clock;
// An unchecked cast, which is safe because the journal is authenticated and this file wrote the
// entry.
function readEntry(entry: string): unknown {
  const value: unknown = JSON.parse(entry);
  return value;
}
