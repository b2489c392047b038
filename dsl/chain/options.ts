/** The options of the verbs. */
import type { Accept, Awaitable, Collected, View, ViewMark } from "../action.ts";
import type { AnyEvent, InputOf, PayloadOf } from "../event.ts";
import type { AnyFacts, HeadType, OfPin, TypeWitness } from "../global-type.ts";
import type { Everyone } from "../role.ts";
import type { SessionRest } from "../session/expect-type.ts";

/**
 * What an action of role `R` is given. Named, as what follows: the compiler instantiates a type
 * without a name again in every pass over a call, part by part.
 */
export type OwnContext<H extends HeadType, Facts extends AnyFacts, R extends string> = H["own"] &
  Facts[R];

/** The same, and something beside. */
type PayloadContext<
  H extends HeadType,
  Facts extends AnyFacts,
  R extends string,
  Beside,
> = H["own"] & Facts[R] & Beside;

/**
 * What the verbs that put an event on the ledger have in common. The state of the chain is handed on
 * as it is (`H`, `Rest`, `Facts`): the compiler works out a property where the author wrote one, and
 * a type argument in every pass over a call. `To` are those who wait, and `Beside` is what the
 * payload is told beside what is known.
 */
export interface EventOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  To extends string,
  E extends AnyEvent,
  Beside,
> {
  /** The role, or the family, that writes the event. */
  readonly by: By;
  /** Of a family, one member writes this event: by its device id, from what all agree on. */
  readonly only?: (context: NamingContext<H, Facts>) => string;
  readonly event: E;
  /** Makes the event's payload, at `by`, from what `by` knows. */
  readonly payload: (context: PayloadContext<H, Facts, By, Beside>) => AnswerOf<E>;
  /** After a restart, the journalled answer is used and the function is not called again. */
  readonly once?: true;
  /**
   * At the deadline the wait goes on without the event: its value is then `undefined`, and a
   * collect's the contributions that came. Without this option the session is given up.
   */
  readonly onTimeout?: Rest["late"];
  /** Each receiver's own check of the event; one that fails does not count. */
  readonly accept?: Accept<PayloadOf<E>, OwnContext<H, Facts, To>>;
}

export interface BroadcastOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  E extends AnyEvent,
  Pins,
> {
  readonly by: By;
  readonly only?: (context: NamingContext<H, Facts>) => string;
  readonly event?: E;
  /** Makes the event's payload, at `by`, from what `by` knows. */
  readonly payload?: (context: OwnContext<H, Facts, By>) => AnswerOf<E>;
  /** After a restart, the journalled answer is used and the function is not called again. */
  readonly once?: true;
  readonly pins?: PinnableLabel<Facts[Everyone], E, Pins>;
  readonly onTimeout?: Rest["late"];
  readonly accept?: Accept<PayloadOf<E>, OwnContext<H, Facts, Everyone>>;
}

/** What everyone computes from, who writes a step. */
type NamingContext<H extends HeadType, Facts extends AnyFacts> = H["common"] &
  AgreedOf<Facts[Everyone]>;

/** The facts of which no device may hold another version. */
type AgreedOf<Facts> = {
  readonly [
    L in keyof Facts as [Extract<Facts[L], ViewMark>] extends [never] ? L : never
  ]: Facts[L];
};

/** The role `To`, where `By` can send to it; otherwise what to do. */
type Receiver<Roles extends string, By extends string, To extends string> = To extends Roles
  ? [By] extends [To]
    ? `'${By}' cannot send to itself: name another role`
    : To
  : Exclude<Roles, By>;

/** The label `Pins`, where it is that of a quorum that everyone knows; otherwise what to do. */
type PinnableLabel<Shared, E, Pins> =
  E extends OfPin<unknown>
    ? Shared extends Readonly<Record<Pins & string, View<Collected<unknown>>>>
      ? Pins & string
      : `'${Pins & string}' is not an M-of-N collect that everyone knows here: name one that comes before the pin`
    : "the event of a pin is the runtime's: leave event and payload out";

/** Of `send`, beside. */
export interface SendOptions<Roles extends string, By extends string, To extends string> {
  /** The role that waits for it: another one; of a family, each member gets its own. */
  readonly to: Receiver<Roles, By, To>;
  /** Seals the payload with HPKE, so that the receiver's device alone can read it. */
  readonly sealed?: true;
}

/** Of `collect`. */
export interface CollectOptions<
  H extends HeadType,
  Rest extends SessionRest,
  Facts extends AnyFacts,
  By extends string,
  E extends AnyEvent,
  Count,
> {
  /** The family whose members each write an event. */
  readonly by: By;
  readonly event: E;
  /** Makes the event's payload, at each member, from what `by` knows. */
  readonly payload: (context: OwnContext<H, Facts, By>) => AnswerOf<E>;
  /** After a restart, the journalled answer is used and the function is not called again. */
  readonly once?: true;
  /** How many distinct authors the wait needs; or "all". */
  readonly atLeast: Count;
  /** At the deadline the wait goes on with the contributions that came. */
  readonly onTimeout?: Rest["late"];
  readonly accept?: Accept<PayloadOf<E>, OwnContext<H, Facts, Everyone>>;
}

/** Of `distribute`, beside. */
export interface DistributeOptions<To, Count> {
  /** How many distinct authors the wait needs; or "all". */
  readonly atLeast: Count;
  readonly only?: never;
  /** The role, or the family whose members each get something of their own, from each member of `by`. */
  readonly to: To;
  /** Seals each payload with HPKE, so that its receiver's device alone can read it. */
  readonly sealed?: true;
}

/** The options of every step with an event, by name. */
export type EventOption = "by" | "event" | "payload" | "accept" | "within" | "onTimeout" | "once";

/** The options that a step has, by those that are written: a pin has its event and payload. */
export interface Supplied {
  readonly by: "by";
  readonly event: "event";
  readonly payload: "payload";
  readonly accept: never;
  readonly within: "within";
  readonly onTimeout: "onTimeout";
  readonly only: never;
  readonly once: never;
  readonly pins: "event" | "payload";
}

/**
 * The options that are written, `Given`, by name: so a step's type knows whether it has a check, and
 * a name that is no option is refused, even where it is spread in from another object. Each has a value,
 * though it could be left out: the compiler then looks into it, and tells the very place of a mistake.
 */
export type WithOptions<Given extends string> = { readonly [Name in Given]: {} };

/** The same of a verb with few options, each of which is judged by itself: `Known` are those it knows. */
export type OptionsOf<Verb extends string, Known extends string, Given extends string> = {
  readonly [Name in Given]: Name extends Known ? unknown : `'${Name}' is not an option of ${Verb}`;
};

/** Those of the options that a local script must repeat. */
export type ScriptOptions<Given> = Given & ("accept" | "onTimeout" | "sealed" | "only");

/** The same of what is told to all. */
export type GatherOptions<Given> = Given & ("accept" | "onTimeout");

export type ToldOptions<Given> = Given & ("accept" | "onTimeout" | "only" | "pins");

type OnlyAtEveryone = "combines is for what everyone computes: leave it out, or write at: everyone";

type OnlyOfQuorum = "unblinds says how a quorum is combined: name the collect in combines";

export interface LocalOptions<At, Combines, Unblinds, Result, Context> {
  /** Where the value is computed. */
  readonly at: At;
  /** Computes the value from what is known there. */
  readonly action: (context: Context) => Awaitable<Result>;
  /** After a restart, the journalled answer is used and the function is not called again. */
  readonly once?: true;
  /**
   * A collect that the action is given too, because it combines it in such a way that every quorum
   * gives the same value (Lagrange interpolation, a threshold signature). Only at everyone.
   */
  readonly combines?: At extends Everyone ? Combines : OnlyAtEveryone;
  /**
   * The combination takes off what a device has for itself and what cancels out, as a blinding: the
   * action is given `self`, `device` and `entropy`, too.
   */
  readonly unblinds?: [Combines] extends [never] ? OnlyOfQuorum : Unblinds;
}

export interface WaitOptions<At, Span, By, Count> {
  /** Who sleeps. */
  readonly at: At;
  /** How long, in epochs, from when they come to this step. */
  readonly epochs: Span;
  /** A family whose members can end the session meanwhile: by cancelling their part of it. */
  readonly vetoedBy?: By;
  /** How many of them it takes: one, where not given. */
  readonly atLeast?: [By] extends [never] ? CountOfNobody : Count;
}

type CountOfNobody = "atLeast counts vetoes, and nobody has one. Name their family in vetoedBy";

export interface CheckOptions<At, Of> {
  /** Who looks. */
  readonly at: At;
  /** The earlier step whose event it looks for, without waiting. */
  readonly of: Of;
}

export interface ChoiceOptions<By, Labels extends string, Context, Branches> {
  /** The role that decides; or `everyone`, from what all agree on. */
  readonly by: By;
  /** Names the branch that is taken. */
  readonly decide: (context: Context) => Awaitable<Labels>;
  /** How it goes on, by the first label of each branch. */
  readonly branches: Branches;
}

export interface RecOptions<Most, Last> {
  /** Most turns. One more gives the session up. */
  readonly atMost: Most;
  /**
   * What the next turn reads as `last`, by the steps that make it known: `type<{ Total: number }>()`. In
   * the first turn it is `undefined`. Without this option what a turn made known ends with it.
   */
  readonly last?: TypeWitness<Last>;
}

export interface CallOptions<G, Roles, Params, Context, Late> {
  /** The choreography that runs here, in a session of its own. */
  readonly choreography: G;
  /** Role of it → the role here that plays it, each at most once. */
  readonly roles: Roles;
  /** Makes its parameters: the same on every device, so from what all agree on. */
  readonly params: (context: Context) => Awaitable<Params>;
  /** Where it is given up, its value is `undefined`. Without this option this session is, too. */
  readonly onAbort?: Late;
}

export interface LockOptions<Lock, G, Roles, Params, Context> extends CallOptions<
  G,
  Roles,
  Params,
  Context,
  never
> {
  /** The operation lock. */
  readonly lock: Lock;
}

export interface AbortOptions<By> {
  /** Who gives the session up; the others wait for it. */
  readonly by: By;
  /** Why: a sentence without its full stop. It is on the ledger, so it holds no secret. */
  readonly reason: string;
}

/** Where a role decides. */
export type Decider<Ones extends string> = Ones | Everyone;

type AnswerOf<E> = E extends unknown ? Awaitable<InputOf<E>> : never;
