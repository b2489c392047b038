/** The entry point of the language, which the author of a choreography imports. */

// For writing a choreography.
export { choreography, type } from "./chain/choreography.ts";
export { event } from "./model/event.ts";
export { everyone, many, one } from "./model/role.ts";

// For writing actions.
export { accepted, rejected, uncounted } from "./model/action.ts";
export { ProtocolError } from "./errors/errors.ts";
export type { HistoryEntry, HistoryEntryOf } from "./application/history.ts";
export type { Prompt, PromptOf } from "./application/prompt.ts";
export type { AnswerIssue } from "./errors/errors.ts";
export type { ProtocolErrorReason } from "./errors/errors.ts";
// Exported through types.ts, so that the compiler has loaded that module when a declaration file
// must name a chain's type.
export type {
  ActionContext,
  Agreed,
  Collected,
  Contribution,
  HeldKey,
  Judged,
  PayloadOf,
  PublicPackage,
  RandomBytes,
  Retry,
  RoleActions,
  SharedKey,
  Verdict,
  View,
} from "./types.ts";

// Used by generated files.
export { passedAction } from "./model/contract.ts";
export { Pinned } from "./model/pinned.ts";
export { boundedLoop } from "./model/stream.ts";
export type { AmountsOf, Outlines, RoleProtocolOf } from "./application/protocol.ts";
export type { ActionsOf, ChangeIn, ProtocolOf, ScriptOf, Unchanged } from "./types.ts";
