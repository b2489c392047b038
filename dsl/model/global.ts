/**
 * The global type: a protocol seen from above, as plain data. `Code` is what stands for the
 * author's functions and events: live values in a running program, source text in the compiler.
 *
 * Every function over these nodes treats its cases in one order: broadcast, send, collect,
 * distribute, local, wait, check, choice, rec, again, parallel, call, acquire, release, abort.
 */
import { everyone } from "./role.ts";

/** A span or a count: a number, the name of a numeric parameter, or a function. */
export type AmountCode<Code> = number | string | Code;

/** What every step that puts an event on the ledger has. */
interface Communication<Code> {
  readonly label: string;
  readonly by: string;
  readonly event: Code;
  /** 0 with `until` or `interrupts`. */
  readonly within: AmountCode<Code>;
  /** `within` is the head's, and counts from when the author can act. */
  readonly isHeadWithin?: true;
  /** Computes the date of the deadline. */
  readonly until?: Code;
  /** The message begins a block of a race, and is open for as long as another block is. */
  readonly interrupts?: true;
  /** Whether a wait that reaches its deadline goes on without the event. */
  readonly onTimeout?: "absent";
  readonly accept?: Code;
  readonly payload: Code;
  /** Not called again after a restart. */
  readonly once?: true;
  /** Compensates the step if the session fails. It implies `once`. */
  readonly undo?: Code;
  readonly retry?: Code;
  /** A commit point: once it is sent, the steps that causally precede it are final. */
  readonly commits?: true;
}

/** What one device writes: that of a role, or one of a family. */
interface Single<Code> extends Communication<Code> {
  /** Names the member who writes, where `by` is a family: everyone computes it alike. */
  readonly only?: Code;
}

/** One role tells everyone. */
export interface Broadcast<Code> extends Single<Code> {
  readonly verb: "broadcast";
  /** Label of the collect of which it names the events that count. */
  readonly pins?: string;
  /** A majority of the family `by` decides, for everyone, whether the optional event counts. */
  readonly failover?: true;
}

/** One role tells one other, or each member of a family something of its own. */
export interface Send<Code> extends Single<Code> {
  readonly verb: "send";
  readonly to: string;
  /** Selects the one member of the family `to` that receives. */
  readonly toOnly?: Code;
  /** Whether only the receiver can read the payload. */
  readonly sealed?: true;
}

/** Each member of a family tells everyone; a wait takes `atLeast` distinct authors. */
export interface Collect<Code> extends Communication<Code> {
  readonly verb: "collect";
  /** Or `"all"`. */
  readonly atLeast: AmountCode<Code>;
}

/** Each member of a family tells each member of a family something of its own. */
export interface Distribute<Code> extends Communication<Code> {
  readonly verb: "distribute";
  readonly to: string;
  readonly atLeast: AmountCode<Code>;
  readonly sealed?: true;
}

/** A computation at one role, or at everyone. */
export interface Local<Code> {
  readonly verb: "local";
  readonly label: string;
  /** A role's name, or `"everyone"`. */
  readonly at: string;
  /** The collect that the computation combines so that every quorum gives the same value. */
  readonly combines?: string;
  /** The combination takes off what a device has for itself, as a blinding, which cancels out. */
  readonly unblinds?: true;
  readonly action: Code;
  /** Not called again after a restart. */
  readonly once?: true;
  /** Compensates the step if the session fails. It implies `once`. */
  readonly undo?: Code;
  readonly retry?: Code;
}

/** A sleep, at one role or at everyone. */
export interface Wait<Code> {
  readonly verb: "wait";
  readonly label: string;
  /** A role's name, or `"everyone"`. */
  readonly at: string;
  /** 0 with `until`. */
  readonly epochs: AmountCode<Code>;
  /** Computes the date at which the sleep ends. */
  readonly until?: Code;
  /** The family of which `atLeast` members end the session by leaving it meanwhile. */
  readonly vetoedBy?: string;
  readonly atLeast?: AmountCode<Code>;
}

/** A look, without waiting, whether the event of an earlier step is there. */
export interface Check {
  readonly verb: "check";
  readonly label: string;
  readonly at: string;
  /** Label of the earlier step. */
  readonly of: string;
}

/** One branch of a choice, or one block of a parallel: its first label and its steps. */
export interface Branch<Code> {
  readonly label: string;
  readonly steps: readonly GlobalStep<Code>[];
}

/** One role decides how it goes on, or everyone does from what all agree on. */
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

/** Steps that can be taken again, a bounded number of times. */
export interface Rec<Code> {
  readonly verb: "rec";
  readonly label: string;
  /** Most turns. */
  readonly atMost: AmountCode<Code>;
  /** Labels of the steps of which the next turn reads what they made known. */
  readonly last?: readonly string[];
  readonly steps: readonly GlobalStep<Code>[];
}

/** Back to the start of the recursion of this label. */
export interface Again {
  readonly verb: "again";
  readonly label: string;
}

/** Blocks that do not wait for each other. */
export interface Parallel<Code> {
  readonly verb: "parallel";
  /** First labels of the blocks: `"Ship || Bill"`. */
  readonly label: string;
  readonly blocks: readonly Branch<Code>[];
  /** The arbiter of a race: the role that records which block has ended first. */
  readonly first?: string;
  /** In a race, the head's `within`: the time that the arbiter has for its record. */
  readonly margin?: AmountCode<Code>;
}

/** Blocks of which only the first to end counts. */
export interface Race<Code> extends Parallel<Code> {
  readonly first: string;
}

/**
 * What must be known of a nested choreography to check its call: its steps too, for the time that
 * they take and the locks that they use.
 */
export type Callee = Pick<GlobalType<unknown>, "name" | "roles" | "result" | "steps">;

interface Nested<Code> {
  readonly label: string;
  readonly choreography: Code;
  readonly callee: Callee;
  /** Role of the callee → role here that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  readonly params: Code;
}

/** A nested choreography. */
export interface Call<Code> extends Nested<Code> {
  readonly verb: "call";
  /** Whether an abort of the callee is an absent value, and not an abort here. */
  readonly onAbort?: "absent";
  /** By role here, what computes its `device` in the callee. */
  readonly inputs?: Readonly<Record<string, Code>>;
  /** The family whose members each get a session of their own. The other players wait for `atLeast` of those. */
  readonly each?: string;
  readonly atLeast?: AmountCode<Code>;
  readonly within?: AmountCode<Code>;
  readonly onTimeout?: "absent";
}

/** The roles that learn the value of a call. With `each`, those that take part in all of its sessions. */
export function collectorsOf({
  roles,
  each,
}: Pick<Call<unknown>, "roles" | "each">): readonly string[] {
  return Object.values(roles).filter((role) => role !== each);
}

/** The author's functions, events and amounts in a step. */
export function optionsIn(step: GlobalStep<unknown>): readonly unknown[] {
  const inputs = step.verb === "call" ? Object.values(step.inputs ?? {}) : [];
  return [...Object.values<unknown>({ ...step }), ...inputs];
}

/** A nested choreography that takes an operation lock. */
export interface Acquire<Code> extends Nested<Code> {
  readonly verb: "acquire";
  readonly lock: string;
}

/** A nested choreography that gives an operation lock back. */
export interface Release<Code> extends Nested<Code> {
  readonly verb: "release";
  readonly lock: string;
}

/** One role gives the session up. */
export interface Abort<Code> {
  readonly verb: "abort";
  readonly label: "abort";
  readonly by: string;
  /** A sentence without its full stop; it is on the ledger, so it holds no secret. */
  readonly reason: string;
  readonly within: AmountCode<Code>;
  readonly isHeadWithin?: true;
}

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

export interface GlobalType<Code> {
  readonly name: string;
  readonly roles: Readonly<Record<string, "one" | "many">>;
  readonly session: string;
  /** The event that a device writes when it gives the session up. */
  readonly abort: Code;
  readonly steps: readonly GlobalStep<Code>[];
  /** Label of the session's result; a session without one has done its work by its end. */
  readonly result?: string;
}

export type Steps<Code> = readonly GlobalStep<Code>[];

/** The branches, blocks or body inside `step`, in order. */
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

/** `steps` as a branch or a block: it is named by the first label that its notation shows. */
export function branchOf<Code>(steps: Steps<Code>): Branch<Code> {
  return { label: firstLabel(steps), steps };
}

function firstLabel<Code>([first]: Steps<Code>): string {
  if (first?.verb === "rec") return firstLabel(first.steps);
  return first === undefined ? "" : (partsOf(first)[0]?.label ?? first.label);
}

/** All steps, each before those inside it. */
export function allSteps<Code>(steps: Steps<Code>): readonly GlobalStep<Code>[] {
  return steps.flatMap((step) => [
    step,
    ...partsOf(step).flatMap((part) => allSteps<Code>(part.steps)),
  ]);
}

/** The choreographies that `steps` call, and those that these call. */
export function calleesIn(steps: Steps<unknown>): readonly Callee[] {
  return allSteps(steps).flatMap((step) =>
    "callee" in step ? [step.callee, ...calleesIn(step.callee.steps)] : [],
  );
}

/** The role that a step is of: who writes, computes, sleeps, looks or decides; `everyone` too. */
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

/** The steps that put an event on the ledger. */
export type EventStep<Code> = Extract<
  GlobalStep<Code>,
  { verb: "broadcast" | "send" | "collect" | "distribute" }
>;

export function isEventStep<Code>(step: GlobalStep<Code>): step is EventStep<Code> {
  return ["broadcast", "send", "collect", "distribute"].includes(step.verb);
}

/** The roles that wait for the event of `step`; the members of a family wait for each other. */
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

/** Whether some way through `step` comes to its end. */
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

/** Whether a step may be missing: its wait or its callee's abort ends with no value. */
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

/** The roles that `at` stands for. */
export function rolesAt(at: string, roles: readonly string[]): readonly string[] {
  return at === everyone ? roles : [at];
}

/** What roles a choreography, or one that it calls, declares. */
export type RolesOf = Pick<GlobalType<unknown>, "name" | "roles">;

/** The kind of a declared role; names that objects have are no roles. */
export function roleKind(role: string, { roles }: RolesOf): "one" | "many" | undefined {
  return Object.hasOwn(roles, role) ? roles[role] : undefined;
}
