/**
 * Computes the state of one of the account's locks from its releases and the grants that a quorum
 * voted for. One device at a time holds the lock, for a lease and under an increasing fencing
 * token. A grant takes effect if the previous one was released, has expired by its start, or
 * belongs to a removed device.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { AccountFact, AccountPayload } from "./events.ts";
import { OrderedFold } from "./ordered-fold.ts";
import type { Ordered } from "./ordered-fold.ts";

/** @tier advanced */
export interface OperationLock {
  /**
   * The fencing token. A protected resource rejects a token lower than one it has seen (Kleppmann,
   * 2016).
   */
  readonly token: number;
  readonly holder: string;
  /** Hex id of the session in which the lock was requested. */
  readonly session: string;
  /** The first epoch in which the lock is held. */
  readonly from: number;
  /** The first epoch in which the lock is no longer held. */
  readonly until: number;
  readonly isReleased: boolean;
  /** Hex hash of the ballot that granted the lock. */
  readonly event: string;
}

export type LockFact = Extract<
  AccountFact,
  { readonly type: "GrantOperationLock" | "ReleaseOperationLock" }
>;

/** A grant or release, with its sort key. */
interface LockStep extends Ordered {
  readonly author: string;
  /** The members that had been removed when a grant of the lock was voted on. */
  readonly removed: readonly string[];
  readonly fact: LockFact;
}

interface LockState {
  readonly lock?: OperationLock;
  /**
   * The lock as it was before the latest grant. It is restored if a conflicting grant with the same
   * token voids that one.
   */
  readonly before?: OperationLock;
  /** The highest fencing token of any grant of the lock. */
  readonly token: number;
  /**
   * The holder, session, start and lease of the last grant, to tell a repeated grant from a
   * conflicting one. Empty after a conflict, so that every further grant of that token is void too.
   */
  readonly content?: string;
}

/** One lock's grants and releases, applied in the order of their tokens. */
export class LockBook {
  readonly #steps = new OrderedFold<LockStep, LockState>({ token: 0 }, applyStep);

  /** The latest grant of this lock, whether or not it is still held. */
  get latest(): OperationLock | undefined {
    return this.#steps.state.lock;
  }

  /** The fencing token of the lock's next grant. */
  get nextToken(): number {
    return this.#steps.state.token + 1;
  }

  /** The number of grants and releases from which the lock's state is computed. */
  get size(): number {
    return this.#steps.size;
  }

  /** Adds a release of the lock or a grant that has its quorum, or retracts it. */
  change(
    by: { readonly author: string; readonly hash: string; readonly removed?: readonly string[] },
    fact: LockFact,
    isAdded: boolean,
  ): void {
    const isGrant = fact.type === "GrantOperationLock";
    // Sort by token, with a token's release after its grant.
    const position = 2 * fact.payload.token + (isGrant ? 0 : 1);
    const step = { position, hash: by.hash, author: by.author, removed: by.removed ?? [], fact };
    if (isAdded) this.#steps.add(step);
    else this.#steps.remove(step);
  }
}

export function isHeld(lock: OperationLock | undefined, epoch: number): boolean {
  return lock !== undefined && !lock.isReleased && lock.from <= epoch && epoch < lock.until;
}

function applyStep(state: LockState, step: LockStep): LockState {
  const { author, fact } = step;
  return fact.type === "GrantOperationLock"
    ? applyGrant(state, step, fact.payload)
    : applyRelease(state, author, fact.payload.token);
}

function applyGrant(
  state: LockState,
  { hash: event, removed }: LockStep,
  payload: AccountPayload<"GrantOperationLock">,
): LockState {
  const { token, holder, session, from, lease } = payload;
  const content = [holder, session, from, lease].join(" ");
  if (token === state.token) {
    // Identical grants of one token count once. Conflicting grants are both void.
    return content === state.content
      ? state
      : withLock({ token, content: "" }, state.before, state.before);
  }
  const { lock } = state;
  const isFree =
    lock === undefined || lock.isReleased || from >= lock.until || removed.includes(lock.holder);
  // A grant of a lock that is still held has no effect, but uses up its token.
  if (!isFree) return withLock({ token, content }, lock, lock);
  const until = from + lease;
  const next = { token, holder, session, from, until, isReleased: false, event };
  return withLock({ token, content }, Object.freeze(next), lock);
}

function applyRelease(state: LockState, author: string, token: number): LockState {
  const { lock } = state;
  if (lock?.token !== token || lock.holder !== author) return state;
  return { ...state, lock: Object.freeze({ ...lock, isReleased: true }) };
}

function withLock(
  base: { readonly token: number; readonly content: string },
  lock: OperationLock | undefined,
  before?: OperationLock,
): LockState {
  return { ...base, ...present({ lock, before }) };
}
