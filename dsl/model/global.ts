/**
 * The global type as plain data: the syntax tree of a whole protocol, in the sense of multiparty
 * session types (Honda, Yoshida and Carbone, POPL 2008). `Code` represents the author's functions
 * and events, which are live values at run time and source text in the generator.
 *
 * Every function over these nodes lists its cases in the same order: broadcast, send, collect,
 * distribute, local, wait, check, choice, rec, again, parallel, call, acquire, release, abort.
 */
import { everyone } from "./role.ts";

/** A timeout or a count: a number, the name of a numeric parameter, or a function. @tier internal */
export type AmountCode<Code> = number | string | Code;

/** The fields of every step that writes an event to the ledger. */
interface Communication<Code> {
  readonly label: string;
  readonly by: string;
  readonly event: Code;
  /** The receivers' timeout. It is 0 if the step has `until` or `interrupts`. */
  readonly within: AmountCode<Code>;
  /** Set if `within` is the header's default, which counts from when the author can act. */
  readonly isHeadWithin?: true;
  /** Computes the date of the deadline. */
  readonly until?: Code;
  /**
   * Set if the message opens a block of a race and has no deadline of its own. It can arrive while
   * another block is running.
   */
  readonly interrupts?: true;
  /** With `"absent"`, receivers continue without the event at the deadline instead of aborting. */
  readonly onTimeout?: "absent";
  /** Each receiver's check of the event, which decides whether it counts. */
  readonly accept?: Code;
  readonly payload: Code;
  /** Set if the action is not called again after a restart. */
  readonly once?: true;
  /** Compensates the step if the session fails. It implies `once`. */
  readonly undo?: Code;
  readonly retry?: Code;
  /** A commit point: once it is sent, the steps that causally precede it are final. */
  readonly commits?: true;
  /** Set if the step or the header has `sealed: false`, so that bystanders may read the payload. */
  readonly isReadable?: true;
}

/** A message with one sender: a single-device role, or one member of a family. */
interface SingleSenderMessage<Code> extends Communication<Code> {
  /** Selects the member that sends, if `by` is a family. Every device computes the same member. */
  readonly only?: Code;
}

/** One role sends an event to everyone. @tier internal */
export interface Broadcast<Code> extends SingleSenderMessage<Code> {
  readonly verb: "broadcast";
  /** The label of the collect that this broadcast pins, by listing the events that count. */
  readonly pins?: string;
  /** A majority of the family `by` decides, for everyone, whether the optional event counts. */
  readonly failover?: true;
}

/** One role sends an event to another role, or a separate event to each member of a family. @tier internal */
export interface Send<Code> extends SingleSenderMessage<Code> {
  readonly verb: "send";
  readonly to: string;
  /** Selects the one member of the family `to` that receives. */
  readonly toOnly?: Code;
  /** Set if the payload is encrypted to the receiver. */
  readonly sealed?: true;
}

/**
 * Each member of a family sends an event to everyone. Receivers wait for `atLeast` distinct
 * authors.
 * @tier internal
 */
export interface Collect<Code> extends Communication<Code> {
  readonly verb: "collect";
  /** The number of distinct authors to wait for, or `"all"`. */
  readonly atLeast: AmountCode<Code>;
}

/** Each member of a family sends a separate event to each device of the role `to`. @tier internal */
export interface Distribute<Code> extends Communication<Code> {
  readonly verb: "distribute";
  readonly to: string;
  readonly atLeast: AmountCode<Code>;
  readonly sealed?: true;
}

/** A computation at one role, or at everyone. @tier internal */
export interface Local<Code> {
  readonly verb: "local";
  readonly label: string;
  /** A role's name, or `"everyone"`. */
  readonly at: string;
  /**
   * The label of a collect that the action combines in such a way that every quorum gives the same
   * value.
   */
  readonly combines?: string;
  /**
   * Set if the action also removes a device's private blinding, which cancels out of the result.
   */
  readonly unblinds?: true;
  readonly action: Code;
  /** Checks the action's answer, if the option `result` is a schema. */
  readonly schema?: Code;
  /** Set if the action is not called again after a restart. */
  readonly once?: true;
  /** Compensates the step if the session fails. It implies `once`. */
  readonly undo?: Code;
  readonly retry?: Code;
}

/** A sleep, at one role or at everyone. @tier internal */
export interface Wait<Code> {
  readonly verb: "wait";
  readonly label: string;
  /** A role's name, or `"everyone"`. */
  readonly at: string;
  /** The duration of the sleep. It is 0 if the step has `until`. */
  readonly epochs: AmountCode<Code>;
  /** Computes the date at which the sleep ends. */
  readonly until?: Code;
  /**
   * A family that can veto: the session aborts if `atLeast` of its members cancel during the sleep.
   */
  readonly vetoedBy?: string;
  readonly atLeast?: AmountCode<Code>;
}

/** A non-blocking test of whether the event of an earlier step has arrived. @tier internal */
export interface Check {
  readonly verb: "check";
  readonly label: string;
  readonly at: string;
  /** The label of the earlier step whose event the `check` looks for. */
  readonly of: string;
}

/** One branch of a choice, or one block of a parallel: its first label and its steps. @tier internal */
export interface Branch<Code> {
  readonly label: string;
  readonly steps: readonly GlobalStep<Code>[];
}

/** A branching step. One role decides, or every device computes the decision from agreed values. @tier internal */
export interface Choice<Code> {
  readonly verb: "choice";
  /** First labels of the branches: `"Accept | Reject"`. */
  readonly label: string;
  /** A role's name, or `"everyone"`. */
  readonly by: string;
  /** Selects the member that decides, where `by` is a family. */
  readonly only?: Code;
  readonly decide: Code;
  readonly retry?: Code;
  readonly branches: readonly Branch<Code>[];
}

/** A loop with a bounded number of iterations. @tier internal */
export interface Rec<Code> {
  readonly verb: "rec";
  readonly label: string;
  /** The maximum number of iterations. */
  readonly atMost: AmountCode<Code>;
  /** The number of iterations in a segment, after which each role stores a checkpoint. */
  readonly checkpointEvery?: number;
  /** The labels whose values the next iteration reads as `last`. */
  readonly last?: readonly string[];
  readonly steps: readonly GlobalStep<Code>[];
}

/** A jump to the next iteration of the loop `label`. @tier internal */
export interface Again {
  readonly verb: "again";
  readonly label: string;
}

/** Blocks that run concurrently. @tier internal */
export interface Parallel<Code> {
  readonly verb: "parallel";
  /** First labels of the blocks: `"Ship || Bill"`. */
  readonly label: string;
  readonly blocks: readonly Branch<Code>[];
  /** The arbiter of a race: the role that records which block has ended first. */
  readonly first?: string;
  /** In a race, the time that the arbiter has to record the winner. It is the header's `within`. */
  readonly margin?: AmountCode<Code>;
}

/** Parallel blocks of which only the first to end counts. @tier internal */
export interface Race<Code> extends Parallel<Code> {
  readonly first: string;
}

/**
 * The parts of a nested choreography that are needed to check a call to it. Its steps determine its
 * duration and the locks that it uses.
 * @tier internal
 */
export type Callee = Pick<
  GlobalType<unknown>,
  "name" | "roles" | "keys" | "result" | "results" | "steps"
>;

/** The fields of every step that calls another choreography. */
interface Nested<Code> {
  readonly label: string;
  /** The callee as the author wrote it. `callee` is its parsed structure. */
  readonly choreography: Code;
  readonly callee: Callee;
  /** Maps each role of the callee to the caller's role that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  readonly params: Code;
  /** Set if the step or the header has `sealed: false`, so that bystanders may read the callee's payloads. */
  readonly isReadable?: true;
}

/** A step that runs a nested choreography in its own session. @tier internal */
export interface Call<Code> extends Nested<Code> {
  readonly verb: "call";
  /**
   * With `"absent"`, an abort of the callee gives the value `undefined` instead of aborting the
   * caller.
   */
  readonly onAbort?: "absent";
  /** For each of the caller's roles, the function that computes its `device` in the callee. */
  readonly inputs?: Readonly<Record<string, Code>>;
  /**
   * The family whose members each get a session of their own. The call's other roles wait for
   * `atLeast` of those sessions.
   */
  readonly each?: string;
  readonly atLeast?: AmountCode<Code>;
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
}

/**
 * Returns the caller's roles that learn the value of a call: all that take part, except the family
 * in `each`.
 * @tier internal
 */
export function collectorsOf({
  roles,
  each,
}: Pick<Call<unknown>, "roles" | "each">): readonly string[] {
  return Object.values(roles).filter((role) => role !== each);
}

/** Returns the values of all of a step's options, including the functions in a call's `inputs`. @tier internal */
export function optionsIn(step: GlobalStep<unknown>): readonly unknown[] {
  const inputs = step.verb === "call" ? Object.values(step.inputs ?? {}) : [];
  return [...Object.values<unknown>({ ...step }), ...inputs];
}

/** A nested choreography that takes an operation lock. @tier internal */
export interface Acquire<Code> extends Nested<Code> {
  readonly verb: "acquire";
  readonly lock: string;
}

/** A nested choreography that releases an operation lock. @tier internal */
export interface Release<Code> extends Nested<Code> {
  readonly verb: "release";
  readonly lock: string;
}

/** One role aborts the session. @tier internal */
export interface Abort<Code> {
  readonly verb: "abort";
  readonly label: "abort";
  readonly by: string;
  /** A sentence without a full stop. It is written to the ledger, so it must hold no secret. */
  readonly reason: string;
  readonly within: AmountCode<Code>;
  readonly isHeadWithin?: true;
}

/** @tier internal */
export type GlobalStep<Code> =
  | Broadcast<Code>
  | Send<Code>
  | Collect<Code>
  | Distribute<Code>
  | Local<Code>
  | Wait<Code>
  | Check
  | Choice<Code>
  | Rec<Code>
  | Again
  | Parallel<Code>
  | Call<Code>
  | Acquire<Code>
  | Release<Code>
  | Abort<Code>;

/** @tier internal */
export interface GlobalType<Code> {
  readonly name: string;
  readonly roles: Readonly<Record<string, "one" | "many">>;
  /** The session type, in its text notation: `"Order . Confirm"`. */
  readonly session: string;
  /** The names of the threshold keys that the session uses, sorted. Absent if it uses none. */
  readonly keys?: readonly string[];
  /** The event that a device writes when it aborts the session. */
  readonly abort: Code;
  readonly steps: readonly GlobalStep<Code>[];
  /**
   * The label of the step whose value is the session's result. Absent if the session returns
   * nothing.
   */
  readonly result?: string;
  /**
   * In place of `result`, the private results: for each role that has one, the label of its value.
   * A device that plays several of these roles gets the first one's.
   */
  readonly results?: Readonly<Record<string, string>>;
}

/** @tier internal */
export type Steps<Code> = readonly GlobalStep<Code>[];

/** The branches, blocks or body inside `step`, in order. @tier internal */
export function partsOf<Code>(step: GlobalStep<Code>): readonly Branch<Code>[] {
  switch (step.verb) {
    case "choice":
      return step.branches;
    case "rec":
      return [{ label: step.label, steps: step.steps }];
    case "parallel":
      return step.blocks;
    default:
      return [];
  }
}

/** Wraps `steps` as a branch or a block, named by the first label in its session notation. @tier internal */
export function branchOf<Code>(steps: Steps<Code>): Branch<Code> {
  return { label: firstLabel(steps), steps };
}

function firstLabel<Code>([first]: Steps<Code>): string {
  if (first?.verb === "rec") return firstLabel(first.steps);
  return first === undefined ? "" : (partsOf(first)[0]?.label ?? first.label);
}

/** Returns all steps, including nested ones, in pre-order. @tier internal */
export function allSteps<Code>(steps: Steps<Code>): readonly GlobalStep<Code>[] {
  return steps.flatMap((step) => [
    step,
    ...partsOf(step).flatMap((part) => allSteps<Code>(part.steps)),
  ]);
}

/** Returns the choreographies that `steps` call, directly or indirectly. @tier internal */
export function calleesIn(steps: Steps<unknown>): readonly Callee[] {
  return allSteps(steps).flatMap((step) =>
    "callee" in step ? [step.callee, ...calleesIn(step.callee.steps)] : [],
  );
}

/**
 * Returns the role that performs `step`, which may be `everyone`. Loops, jumps, parallels and calls
 * have none.
 * @tier internal
 */
export function ownerOf<Code>(step: GlobalStep<Code>): string | undefined {
  switch (step.verb) {
    case "broadcast":
    case "send":
    case "collect":
    case "distribute":
    case "choice":
    case "abort":
      return step.by;
    case "local":
    case "wait":
    case "check":
      return step.at;
    default:
      return undefined;
  }
}

/** The steps that put an event on the ledger. @tier internal */
export type EventStep<Code> = Extract<
  GlobalStep<Code>,
  { verb: "broadcast" | "send" | "collect" | "distribute" }
>;

/** @tier internal */
export function isEventStep<Code>(step: GlobalStep<Code>): step is EventStep<Code> {
  return ["broadcast", "send", "collect", "distribute"].includes(step.verb);
}

/** The roles that wait for the event of `step`; the members of a family wait for each other. @tier internal */
export function receiversOf<Code>(
  step: EventStep<Code>,
  roles: readonly string[],
): readonly string[] {
  switch (step.verb) {
    case "broadcast":
      return roles.filter((role) => role !== step.by || step.only !== undefined);
    case "send":
    case "distribute":
      return [step.to];
    case "collect":
      return roles;
  }
}

/** Returns whether some path through `step` reaches its end, instead of jumping or aborting. @tier internal */
export function goesOn<Code>(step: GlobalStep<Code>): boolean {
  switch (step.verb) {
    case "again":
    case "abort":
      return false;
    case "choice":
      return step.branches.some((branch) => branch.steps.every(goesOn));
    case "rec":
      return step.steps.every(goesOn);
    case "parallel":
      return step.blocks[step.first === undefined ? "every" : "some"]((block) =>
        block.steps.every(goesOn),
      );
    default:
      return true;
  }
}

/**
 * Returns whether a step is optional: a timeout, or an abort of its callee, lets the session
 * continue without its value.
 * @tier internal
 */
export function canBeMissing<Code>(step: GlobalStep<Code>): boolean {
  switch (step.verb) {
    case "broadcast":
    case "send":
    case "collect":
    case "distribute":
      return step.onTimeout === "absent";
    case "call":
      return (step.each === undefined ? step.onAbort : step.onTimeout) === "absent";
    default:
      return false;
  }
}

/** Expands `at` to a list of roles: all of `roles` for `everyone`, and otherwise `at` alone. @tier internal */
export function rolesAt(at: string, roles: readonly string[]): readonly string[] {
  return at === everyone ? roles : [at];
}

/** The name, and the declared roles and keys, of a choreography or a callee. @tier internal */
export type RolesOf = Pick<GlobalType<unknown>, "name" | "roles" | "keys">;

/**
 * Returns the kind of a declared role, or `undefined`. Inherited property names such as `toString`
 * are not roles.
 * @tier internal
 */
export function roleKind(role: string, { roles }: RolesOf): "one" | "many" | undefined {
  return Object.hasOwn(roles, role) ? roles[role] : undefined;
}
