/** The language: what an author of a choreography imports. */

// To write a choreography.
export { choreography, type } from "./chain/choreography.ts";
export { event } from "./model/event.ts";
export { everyone, many, one } from "./model/role.ts";

// To write its actions.
export { accepted, rejected, uncounted } from "./model/action.ts";
export { ProtocolError } from "./errors/errors.ts";
export type { HistoryEntry, HistoryEntryOf } from "./application/history.ts";
export type { Prompt, PromptOf } from "./application/prompt.ts";
export type { AnswerIssue } from "./errors/errors.ts";
export type { ProtocolErrorReason } from "./errors/errors.ts";
// By way of types.ts: so the compiler has read it where it needs a name for the type of a chain.
export type {
  Agreed,
  Collected,
  Contribution,
  InputOf,
  Judged,
  PayloadOf,
  RandomBytes,
  Retry,
  RoleActions,
  Verdict,
  View,
} from "./types.ts";

// To write a local script by hand.
export type { LocalScript, Project } from "./types.ts";

// What generated files are written with, and judged by.
export { passedAction } from "./model/contract.ts";
export { Pinned } from "./model/pinned.ts";
export type { AmountsOf, Outlines, RoleProtocolOf } from "./application/protocol.ts";
export type { ActionsOf, ChangeIn, ProtocolOf, ScriptOf, Unchanged } from "./types.ts";

export * from "./deprecated.ts";
export type { ActionContext } from "./model/public-context.ts";
