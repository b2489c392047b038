/**
 * The context that actions receive, the verdicts that `accept` functions return, and the brands
 * `Agreed` and `View`.
 */
import type { Participants } from "./role.ts";

/** Draws `length` random bytes. @tier everyday */
export type RandomBytes = (length: number) => Uint8Array;

// A method's parameters are bivariant, so a hand-built context whose `entropy` takes only bytes still fits.
interface Streams {
  draw(
    this: void,
    purpose: string,
    ...bound: readonly (Uint8Array | string | { readonly shared: true })[]
  ): RandomBytes;
}

/** A value now or later: actions may be asynchronous. @tier advanced */
export type Awaitable<T> = T | Promise<T>;

/** The part of an action's context that is the same on every device. @tier advanced */
export interface CommonContext<Params, Who = Participants> {
  /** The session's public parameters, the same on every device. */
  readonly params: Params;
  /** The session's id, hex. */
  readonly session: string;
  /** The device ids that play each role. */
  readonly participants: Who;
  /**
   * A UUID for this call of the action, to pass to services that deduplicate requests. A crash inside an action runs it
   * again with the same key. It differs by session, step, turn, role, device and receiver; at `everyone`, all devices get
   * the same key. It is not secret.
   */
  readonly idempotencyKey: string;
}

/** The extra context of an action in a loop, for a role that learns of each iteration. @tier advanced */
export interface TurnContext {
  /** The iteration of the innermost loop, from 0. */
  readonly turn: number;
}

/** The extra context of an action in a loop that declares `last`. @tier advanced */
export interface LastTurnContext<Last> extends TurnContext {
  /** The values of the previous iteration's steps, by label. Empty in the first iteration. */
  readonly last: Partial<Last>;
}

/**
 * The context of a role's action. It also holds the values that the role knows at that step, each under its label.
 * Labels start with a capital letter, so they cannot collide with these fields.
 * @tier advanced
 */
export interface ActionContext<Params, Device, Who = Participants> extends CommonContext<
  Params,
  Who
> {
  /** This device's private inputs, such as key shares. They are never written to the ledger. */
  readonly device: Device;
  /** This device's id. */
  readonly self: string;
  /**
   * A secret random stream of this session, role, device and loop iteration. The same `purpose` and `bound` give the
   * same bytes in every step, for every receiver and after a restart. Bind a nonce to its input, as in
   * `entropy("nonce", message)`, and a mask to its receiver, as in `entropy("mask", to)`. Drawing one stream for several
   * receivers is an error, unless you add `{ shared: true }`, which does not change the bytes.
   */
  readonly entropy: Streams["draw"];
  /**
   * Fires when the answer is no longer needed: the action has returned, or the step or session has ended. Pass it to
   * anything that the action waits for, but not to a stream that later actions read. An error thrown after it fires is ignored.
   */
  readonly signal: AbortSignal;
  /** This device's view of the account. Other devices may know of later changes. */
  readonly account: Account;
  /** The epoch on this device's clock. */
  readonly epoch: number;
}

/** The account's current state on this device's ledger. @tier advanced */
export interface Account {
  /**
   * Hex hash of the current membership configuration (the constitution). It changes whenever a
   * member joins or leaves.
   */
  readonly constitution: string;
  /** The devices and guardians, sorted by id. */
  readonly members: readonly AccountMember[];
  /** The current grant of the named lock, if a device holds it. */
  readonly lock: (operation: string) => LockGrant | undefined;
  /**
   * Returns the highest value given out so far by the account's counter with the name
   * `relationship`.
   */
  readonly counter: (relationship: string) => number;
}

/** A device or guardian of the account. @tier advanced */
export interface AccountMember {
  /** The member's device id. */
  readonly id: string;
  /** A `device` can vote; a `guardian` only helps with recovery. */
  readonly kind: "device" | "guardian";
}

/** A lock that a device holds. @tier advanced */
export interface LockGrant {
  /** Id of the device that holds the lock. */
  readonly holder: string;
  /** The fencing token. It increases with each grant, so a stale holder can be rejected. */
  readonly token: number;
  /** The epoch at which the lease expires. */
  readonly until: number;
}

declare const agreed: unique symbol;
declare const view: unique symbol;

// The marks are interfaces for speed: at every step of a chain the compiler walks a type literal,
// but skips an interface. Each mark has a key of its own. An action may return an `Agreed` value
// that then becomes a `View`, and two marks with conflicting types for one key would reduce it to
// `never`.
//
// No value has the type `T & void`. That member of the union lacks the mark, and so keeps the mark's
// key out of `keyof`, and keeps a copy such as `{ ...value }` from counting as marked.

/** Marks the type of an {@link Agreed} object or array. It does not exist at run time. @tier internal */
export interface AgreedMark {
  readonly [agreed]: true;
}

/** Marks the type of an object or array that is a {@link View}. It does not exist at run time. @tier internal */
export interface ViewMark {
  readonly [view]: true;
}

/**
 * The types that `Agreed` and `View` leave unmarked. With a mark, an enum could not index a record,
 * and a number could not be reassigned.
 */
type Primitive = string | number | bigint | boolean | symbol | null | undefined | void;

/**
 * A value that is the same on all devices of the session that hold it. An object or array is marked, so a parameter of
 * this type refuses a `View` of it. A primitive is not: `Agreed<number>` is `number`.
 * @tier everyday
 */
export type Agreed<T> = T extends Primitive
  ? T
  : T extends object
    ? (T & AgreedMark) | (T & void)
    : T & (Primitive | AgreedMark);

/**
 * A value that may differ between devices. Actions at `everyone` cannot read it, except through `combines`. As with
 * {@link Agreed}, only an object or array is marked.
 * @tier everyday
 */
export type View<T> = T extends Primitive
  ? T
  : T extends object
    ? (T & ViewMark) | (T & void)
    : T & (Primitive | ViewMark);

/** The type `T` that an `Agreed<T>` or a `View<T>` marks. @tier internal */
export type Unmarked<Value> = Value extends object
  ? Value extends Primitive
    ? never
    : Value extends (infer T) & AgreedMark
      ? T
      : Value extends (infer T) & ViewMark
        ? T
        : Value
  : Value;

/** One family member's event in a `collect` or `distribute`. @tier advanced */
export interface Contribution<Payload> {
  /** Device id of the author. */
  readonly author: string;
  /** The event's validated payload. */
  readonly payload: Payload;
  /** Hex hash of the signed ledger event. */
  readonly hash: string;
}

/** The value of a `collect`: one contribution per author, sorted by author. @tier everyday */
export type Collected<Payload> = readonly Contribution<Payload>[];

/** The result of an `accept` or policy function: `accepted`, `uncounted` or `rejected(reason, detail)`. @tier advanced */
export type Verdict = { readonly accepted: true } | Uncounted | Rejection;

/** The verdict `uncounted`: the event is valid, but the step does not count it. @tier advanced */
export interface Uncounted {
  readonly accepted: false;
  readonly reason?: never;
}

/**
 * The verdict that an event is invalid, or that a policy declines. `rejected` returns it.
 * @tier advanced
 */
export interface Rejection {
  readonly accepted: false;
  /** One word of the protocol's abort reasons, for example `BadProof`. */
  readonly reason: string;
  /** A sentence that explains the rejection to a person. */
  readonly detail: string;
}

/** The verdict that an event counts, or that a policy consents. @tier everyday */
export const accepted: Verdict = Object.freeze({ accepted: true });

/** The verdict that an event is valid but does not count, such as a "no" among approvals. It blames nobody. @tier everyday */
export const uncounted: Verdict = Object.freeze({ accepted: false });

/**
 * The verdict that an event is one that no honest party would send, which blames its author. For a business refusal, use a
 * `choice` or `uncounted`. From a policy, it is a refusal and blames nobody.
 *
 * @param reason one word, such as `BadProof`; other devices can read it
 * @param detail a sentence for a person
 * @tier everyday
 */
export function rejected(reason: string, detail: string): Rejection {
  return Object.freeze({ accepted: false, reason, detail });
}

/**
 * A receiver's check of an event, which decides whether the event counts. Rejecting an event blames
 * its author.
 * @tier advanced
 */
export type Accept<Payload, Context> = (
  payload: Payload,
  context: Context & Judged<Context>,
) => AcceptedOrRejected;

/** The alias's name appears in the compiler's error when an `accept` function returns a boolean. */
type AcceptedOrRejected = Verdict | Promise<Verdict>;

/** An `accept` function with any payload and context. @tier internal */
export type AnyAccept = (payload: never, context: never) => Awaitable<Verdict>;

/** Identifies the sender of the event that an `accept` function checks. @tier advanced */
export interface Authored {
  /** Device id of the event's sender. */
  readonly author: string;
}

/** The extra context of an `accept` function, about the event that it checks. @tier advanced */
export interface Judged<Context> extends Authored {
  /**
   * The author's own payload in an earlier `collect`, even if it is not in this device's view of that step. `undefined`
   * if the author sent nothing there, or equivocated.
   */
  readonly earlier: <L extends keyof Context>(label: L) => ContributedBy<Context[L]> | undefined;
}

/** The payload of one contribution to a collected value. */
type ContributedBy<Value> = Value extends Collected<infer P> ? P : never;

/** The extra context of a `payload` function that runs once for each receiver. @tier advanced */
export interface Addressee {
  /** Device id of the receiver. */
  readonly to: string;
}

/** The extra context of a function that runs once for each member of a family. @tier internal */
export interface EntropyForEach<Field extends string> {
  readonly entropy: MemberStreams<Field>["draw"];
}

/** The extra context of a `payload` function that has several receivers. @tier internal */
export interface EachReceiver extends Addressee, EntropyForEach<"to"> {}

/**
 * `Streams`, without those whose name is a constant. A computed name may well depend on the member in
 * `Field`, so the runtime checks those.
 */
interface MemberStreams<Field extends string> {
  draw<const Name extends Parameters<Streams["draw"]>>(
    this: void,
    ...name: Name
  ): [Variable<Name[number]>] extends [never]
    ? SameForAll<`every member would get these bytes: write entropy(purpose, ${Field}). If that is meant, write entropy(purpose, { shared: true })`>
    : RandomBytes;
}

/** The members of the union `Part` that are not string literals: only a literal makes a required key. */
type Variable<Part> = Part extends string
  ? Partial<Record<Part, unknown>> extends Record<Part, unknown>
    ? Part
    : never
  : Part;

/** Takes the place of a stream, so that the compiler prints `_Sentence` where it is used. */
interface SameForAll<_Sentence extends string> {
  readonly "~hint": never;
}
