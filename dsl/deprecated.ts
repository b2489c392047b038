/**
 * Deprecated exports, kept so that code written for the earliest releases ("format 0") still
 * compiles. `docs/operate/upgrading-early.md` describes the migration.
 */
import type {
  LocalOptions as CurrentLocalOptions,
  WaitOptions as CurrentWaitOptions,
} from "./chain/options.ts";
import { ProtocolError } from "./errors/errors.ts";
import type { ProjectedNode } from "./projection/local.ts";
import type { Participants } from "./model/role.ts";
import type { SessionItem } from "./session/tree.ts";

export type {
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Abort,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AbortEvent,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AbortNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AbortPayload,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Accept,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Acquire,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Again,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AgainNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AgreedMark,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AnyAccept,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AnyEvent,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Authorization,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AwaitAbortNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  AwaitNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Awaitable,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Blame,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Branch,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Broadcast,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Call,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  CallNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Callee,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Chain,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Check,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  CheckNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Choice,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Choreography,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Collect,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  CommonContext,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ComputeNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  CurrentEpochNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Distribute,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ErrorPlace,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  EventType,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Everyone,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ForkNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  GlobalStep,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  GlobalType,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Halted,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Head,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  LedgerStateNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Local,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  LocalType,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  LoopNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Many,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  NoPayload,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  OfferNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  One,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Parallel,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ParseSession,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  PayloadSchema,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ProtocolErrorCode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ProtocolErrorInit,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Rec,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Rejection,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Release,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ReturnNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  RoleName,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Roles,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  SchemaIssue,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  SchemaResult,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Script,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ScriptBody,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ScriptBranches,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ScriptNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  SelectNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Send,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  StandardSchema,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ThresholdNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  TypeWitness,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  ViewMark,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  Wait,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  WaitNode,
  /** @deprecated Import it from `aura-choreography/dsl/types`. */
  WriteNode,
} from "./types.ts";
export type {
  /** @deprecated Use `SourceLocation` from `aura-choreography/dsl/types`. */
  SourceLocation as Place,
} from "./errors/errors.ts";
export {
  /** @deprecated Use `aura check`. */
  optionFault,
} from "./chain/build.ts";
export {
  /** @deprecated Use `aura check`. */
  checkGlobal,
} from "./check/check.ts";
export type {
  /** @deprecated Use `aura check`. */
  Part,
  /** @deprecated Use `aura check`. */
  Problem,
} from "./check/problem.ts";
export {
  /** @deprecated Use `aura explain`. */
  diagnostics,
  /** @deprecated Use `aura explain`. */
  isDiagnosticCode,
  /** @deprecated Use `aura explain`. */
  type Diagnostic,
  /** @deprecated Use `aura explain`. */
  type DiagnosticCode,
} from "./check/diagnostics.ts";
export type {
  /** @deprecated Use `aura check`. */
  Conflict,
  /** @deprecated Use `aura check`. */
  ConflictReason,
} from "./projection/conflict.ts";
export {
  /** @deprecated Use `aura generate`. */
  project,
  /** @deprecated Use `aura generate`. */
  projection,
} from "./projection/project.ts";
export type {
  /** @deprecated Use `aura generate`. */
  Projection,
} from "./projection/unfold.ts";
export type {
  /** @deprecated Use `aura generate`. */
  ProjectedBody,
  /** @deprecated Use `aura generate`. */
  ProjectedCall,
  /** @deprecated Use `aura generate`. */
  ProjectedNode,
  /** @deprecated Use `aura generate`. */
  ProjectedOffer,
} from "./projection/local.ts";
export {
  /** @deprecated Use `aura check`. */
  parseSession,
} from "./session/parse.ts";
export type {
  /** @deprecated Use `aura check`. */
  SessionAbort,
  /** @deprecated Use `aura check`. */
  SessionAgain,
  /** @deprecated Use `aura check`. */
  SessionBranch,
  /** @deprecated Use `aura check`. */
  SessionItem,
  /** @deprecated Use `aura check`. */
  SessionRec,
  /** @deprecated Use `aura check`. */
  SessionStep,
  /** @deprecated Use `aura check`. */
  SessionTree,
} from "./session/tree.ts";

/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedWrite<Code> = Extract<ProjectedNode<Code>, { instruction: "WriteToLedger" }>;
/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedAwait<Code> = Extract<ProjectedNode<Code>, { instruction: "AwaitEvent" }>;
/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedThreshold<Code> = Extract<
  ProjectedNode<Code>,
  { instruction: "AwaitThreshold" }
>;
/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedSelect<Code> = Extract<ProjectedNode<Code>, { instruction: "Branch" }>;
/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedLoop<Code> = Extract<ProjectedNode<Code>, { instruction: "Loop" }>;
/** @deprecated Use `aura generate`. @tier internal */
export type ProjectedFork<Code> = Extract<ProjectedNode<Code>, { instruction: "Fork" }>;
/** @deprecated Use `aura check`. @tier internal */
export type SessionChoice = Extract<SessionItem, { kind: "choice" }>;
/** @deprecated Use `aura check`. @tier internal */
export type SessionParallel = Extract<SessionItem, { kind: "parallel" }>;

/** @deprecated Use `Participants` from `aura-choreography/dsl/types`. @tier internal */
export type Cast<Ones extends string = string, Families extends string = never> = Participants<
  Ones,
  Families
>;
/** @deprecated Write the options in the call of `local`. @tier internal */
export type LocalOptions<At, Combines, Result, Context> = Pick<
  CurrentLocalOptions<At, Combines, never, Result, Context>,
  "at" | "action" | "combines"
>;
/** @deprecated Write the options in the call of `wait`. @tier internal */
export type WaitOptions<At, Span> = Pick<
  CurrentWaitOptions<At, Span, never, never>,
  "at" | "epochs"
>;
/** @deprecated Use `number`. @tier internal */
export type Epochs = number;

/**
 * @deprecated Write the number itself: `within: 5`.
 * @throws ProtocolError `InvalidDeclaration` unless `count` is a whole number, 0 or more
 * @tier internal
 */
export function epochs<const Count extends number>(count: Count): Count {
  if (Number.isSafeInteger(count) && count >= 0) return count;
  throw new ProtocolError({
    code: "InvalidDeclaration",
    what: `epochs(${count}) is not a duration`,
    todo: "Give a whole number of epochs, 0 or more",
  });
}
