/** What an author's actions are given, what they answer, and how far the devices agree on a value. */
import type { Participants } from "./role.ts";

/** Draws `length` random bytes. */
export type RandomBytes = (length: number) => Uint8Array;

/** A value now or later: actions may be asynchronous. */
export type Awaitable<T> = T | Promise<T>;

/** What an action is given that every device computes the same from. */
export interface CommonContext<Params, Who = Participants> {
  /** The session's public parameters, the same on every device. */
  readonly params: Params;
  /** The session's id, hex. */
  readonly session: string;
  /** Who plays what. */
  readonly participants: Who;
  /** @deprecated Use `participants`. */
  readonly cast: Who;
  /**
   * A UUID for this call of the action, to pass to services that deduplicate requests. A crash inside an action runs it
   * again with the same key. It differs by session, step, turn, role, device and receiver; at `everyone`, all devices get
   * the same key. It is not secret.
   */
  readonly idempotencyKey: string;
}

/** What an action in a recursion is given beside, where its role is told of each turn. */
export interface TurnContext {
  /** Which turn of the innermost recursion this is, from 0. */
  readonly turn: number;
}

/** The same in a recursion that says what the next turn reads of the one before. */
export interface LastTurnContext<Last> extends TurnContext {
  /** What the steps of the turn before made known, by their labels; nothing in the first. */
  readonly last: Partial<Last>;
}

/**
 * What an action of a role is given, beside the facts that the role knows at that step (each under
 * its label). Names here are lower-case and labels start with a capital letter, so the two cannot
 * meet.
 */
export interface ActionContext<Params, Device, Who = Participants> extends CommonContext<
  Params,
  Who
> {
  /** What this device keeps to itself: key shares, secret keys. Never written to the ledger. */
  readonly device: Device;
  /** This device's id. */
  readonly self: string;
  /**
   * Randomness of this session on this device, secret and reproducible: the same `purpose` and
   * `bound` bytes give the same stream again, after a restart too. A value that must never be
   * used with two different inputs (a nonce) is bound to its input by passing it in `bound`.
   */
  readonly entropy: (purpose: string, ...bound: readonly Uint8Array[]) => RandomBytes;
  /**
   * Fires when the answer is not wanted any more: it is there, the step is over without it, or the session is
   * over. Pass it on to whatever the action waits for; what the action does then is no error.
   */
  readonly signal: AbortSignal;
  /** The account, as far as this device has heard of it: another may know of more. */
  readonly account: Account;
  /** The epoch on this device's clock. */
  readonly epoch: number;
}

/** What the ledger says of the account now. */
export interface Account {
  /** Hex hash of the constitution that holds: another one whenever somebody joins or leaves. */
  readonly constitution: string;
  /** Devices and guardians that belong to it, in ascending order of id. */
  readonly members: readonly AccountMember[];
  /** The operation lock, where somebody holds it. */
  readonly lock: (operation: string) => LockGrant | undefined;
  /** The highest value of a relationship's counter that is given out. */
  readonly counter: (relationship: string) => number;
}

export interface AccountMember {
  readonly id: string;
  readonly kind: "device" | "guardian";
}

export interface LockGrant {
  /** Device id of who holds it. */
  readonly holder: string;
  /** Fencing token: it rises with each grant, so an old one is known by it. */
  readonly token: number;
  /** The first epoch in which it is no longer held. */
  readonly until: number;
}

declare const agreement: unique symbol;

// Interfaces, and not type literals: the compiler walks a literal again at every step of a chain
// to see whether it holds a type parameter, and knows at once of an interface that it does not.
export interface AgreedMark {
  readonly [agreement]: "agreed";
}

export interface ViewMark {
  readonly [agreement]: "view";
}

/** No value: it carries no mark, and marked it would be `never`, which fits everywhere. */
type NoValue = null | undefined | void;

/** All devices of the session that hold this value hold the same one. */
export type Agreed<T> = (T & AgreedMark) | (T & NoValue);

/** Devices may hold different values of this: never decide for others by it. */
export type View<T> = (T & ViewMark) | (T & NoValue);

/** What one member of a family wrote in a `collect`. */
export interface Contribution<Payload> {
  /** Device id of the author. */
  readonly author: string;
  readonly payload: Payload;
  /** Hex hash of the signed ledger event. */
  readonly hash: string;
}

/** The value of a `collect`: one contribution an author, ordered by author. */
export type Collected<Payload> = readonly Contribution<Payload>[];

/**
 * Answers of a step's `accept`: the event counts; or it does not, and nobody is to blame; or it is refused
 * and its author blamed.
 */
export type Verdict = { readonly accepted: true } | Uncounted | Rejection;

/** An honest "no": what its author says is in order, and is not what the step counts. */
export interface Uncounted {
  readonly accepted: false;
  readonly reason?: never;
}

export interface Rejection {
  readonly accepted: false;
  /** One word of the protocol's abort reasons, for example `BadProof`. */
  readonly reason: string;
  /** A sentence for a person. */
  readonly detail: string;
}

export const accepted: Verdict = Object.freeze({ accepted: true });

/** The event does not count, and its author is not to blame: a "no" where approvals are counted. */
export const uncounted: Verdict = Object.freeze({ accepted: false });

/** Refuses an event and blames its author. */
export function rejected(reason: string, detail: string): Rejection {
  return Object.freeze({ accepted: false, reason, detail });
}

/** Decides whether an event counts; one that is rejected puts the blame on its author. */
export type Accept<Payload, Context> = (
  payload: Payload,
  context: Context & Judged<Context>,
) => Awaitable<Verdict>;

/** Any `accept`, whatever it is given. */
export type AnyAccept = (payload: never, context: never) => Awaitable<Verdict>;

/** Whose event an `accept` judges. */
export interface Authored {
  /** Device id. */
  readonly author: string;
}

/** What an `accept` is told of the event before it, beside what the judging device knows. */
export interface Judged<Context> extends Authored {
  /**
   * What this author itself wrote at an earlier collect, whether or not it is in the judge's own
   * view; `undefined` if it wrote nothing there, or two different things.
   */
  readonly earlier: <L extends keyof Context>(label: L) => ContributedBy<Context[L]> | undefined;
}

/** The payload of one contribution to a collected value. */
type ContributedBy<Value> = Value extends Collected<infer P> ? P : never;

/** What the payload of a send to a family is told beside: whom it is for. */
export interface Addressee {
  /** Device id of the receiver. */
  readonly to: string;
}
