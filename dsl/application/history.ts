/**
 * The types of a session's message history. They are computed from the steps of its contract, a
 * choreography whose roles pass their actions at run time.
 */
import type { AnyEvent, PayloadOf } from "../model/event.ts";
import type { ProtocolFromGeneratedFolder } from "../model/hints.ts";
import type { PassedTo } from "../model/actions-option.ts";
import type { ActionsOfRole, StepsOfContract } from "../projection/actions-type.ts";

/**
 * The state of a message in a session's history. A message "counts" if its receiver continues with
 * it. Only `counted` is final acceptance.
 *
 * - `early`: `service.answer` has stored it, and its step has not been reached. Only a service
 *   lists it.
 * - `sent`: no receiver's verdict is known here.
 * - `provisional`: it has counted in a race's block or an optional call that is still open.
 * - `discarded`: that block has lost, or that call has failed.
 * - `uncounted`: it was refused, or came too late.
 * - `disputed`: one receiving role has counted it, and another has continued without it.
 */
export type MessageStatus =
  | "early"
  | "sent"
  | "counted"
  | "provisional"
  | "discarded"
  | "uncounted"
  | "disputed";

/** One message of a session. @tier everyday */
export interface HistoryEntry<
  Step extends string = string,
  Value = unknown,
  Role extends string = string,
> {
  /** The sender's role. For a step inside a call, this is the caller's name for that role. */
  readonly role: Role;
  /** The step's label. Inside a call it follows the call's label, as in `"Pay.Bill"`. */
  readonly step: Step;
  /**
   * The iteration of the innermost loop around the step, as its action reads it. In a call
   * without a loop of its own, it is the call's iteration. Outside any loop it is 0. No message
   * records a choice by `everyone`, so after one it is inferred, and can be too low.
   */
  readonly turn: number;
  /**
   * The time at which the message was sent, by the sender's clock, in whole seconds. For an `early`
   * entry it is when `answer` stored it, and changes once its step takes it. If you need a fixed
   * time, put it in the payload.
   */
  readonly at: Date;
  /**
   * The payload, as its schema outputs it, so a `secret` field is still a `Secret`. It is
   * `undefined` for a sealed message that this host cannot decrypt.
   */
  readonly value: Value;
  /** Whether the message has counted: see docs/reference/sessions.md#history. */
  readonly status: MessageStatus;
  /** The sender's id among the session's participants. */
  readonly author: string;
  /** The receiver's id, if the message is for one member of a family. */
  readonly to?: string;
}

/** The entries that `Role` can get in the contract `P`, the type of a generated protocol: a union that narrows on `step`. @tier everyday */
export type HistoryEntryOf<
  P extends ProtocolFromGeneratedFolder,
  Role extends keyof PassedTo<P> = keyof PassedTo<P>,
> = HistoryIn<Pick<PassedTo<P>, Role>>;

/**
 * The union of the history entries for the messages that the roles in `Actions` send or receive.
 * @tier internal
 */
export type HistoryIn<Actions> = unknown extends Actions
  ? HistoryEntry
  : [keyof Actions] extends [never]
    ? HistoryEntry
    : { [R in keyof Actions]-?: KnownTo<NonNullable<Actions[R]>> }[keyof Actions];

/**
 * The history entries of one role, found through the type of that role's `actions`, which carries
 * the role's name and the contract.
 */
type KnownTo<OfRole> =
  OfRole extends ActionsOfRole<infer Role, infer G>
    ? unknown extends G
      ? HistoryEntry
      : EntriesOf<G, Role, "", never>
    : HistoryEntry;

/**
 * The history entries of `Role` in the contract `G`. Inside a call, `Outer` maps the callee's roles
 * to those of the outermost contract. At the top level it is `never`.
 */
type EntriesOf<G, Role, Prefix extends string, Outer> = EntryAt<
  StepsOfContract<G>["sites"],
  StepsOfContract<G>["declared"],
  Role,
  Prefix,
  Outer
>;

/**
 * The history entry for one occurrence of a step (`Site`), or `never` if `Role` neither sends nor
 * receives it. `Beside` is a message's option names, or a call's callee. `Declared` maps labels to
 * events, and `Prefix` is the path of the enclosing calls, such as `"Pay."`.
 */
type EntryAt<Site, Declared, Role, Prefix extends string, Outer> = Site extends {
  readonly step: infer Step extends { readonly label: string; readonly by: unknown };
  readonly beside: infer Beside;
}
  ? Step extends { readonly verb: "call"; readonly roles: infer Players }
    ? InCall<Beside, Players, Role, `${Prefix}${Step["label"]}.`, Outer>
    : SendsOrReceives<Step, Role> extends true
      ? HistoryEntry<
          `${Prefix}${Step["label"]}`,
          | PayloadOf<Extract<Declared[Step["label"] & keyof Declared], AnyEvent>>
          | ("sealed" extends Beside ? undefined : never),
          OuterName<Step["by"], Outer>
        >
      : never
  : never;

/** `true` if `Step` is a message that `Role` sends or receives. */
type SendsOrReceives<Step, Role> = Step extends { readonly verb: "broadcast" | "collect" }
  ? true
  : Step extends { readonly by: infer By; readonly to: infer To }
    ? Role extends By | To
      ? true
      : false
    : false;

/**
 * The history entries of `Role` inside a call, where `Players` maps the callee's roles to the
 * caller's. They are untyped unless the callee is a contract, since only then does the call's type
 * keep its steps.
 */
type InCall<Callee, Players, Role, Prefix extends string, Outer> = {
  [As in keyof Players]: Players[As] extends Role
    ? unknown extends Callee
      ? HistoryEntry<`${Prefix}${string}`, unknown, OuterName<Players[keyof Players], Outer>>
      : EntriesOf<Callee, As, Prefix, { [R in keyof Players]: OuterName<Players[R], Outer> }>
    : never;
}[keyof Players];

/** The name that the callee's `Role` has in the outermost contract. */
type OuterName<Role, Outer> = ([Outer] extends [never] ? Role : Outer[Role & keyof Outer]) & string;
