/**
 * Exports every type that a choreography's inferred type refers to. Authors do not write these
 * names, but the compiler needs them to emit declarations for a project that exports
 * choreographies.
 */
export type * from "./model/action.ts";
export type * from "./model/amount.ts";
export type * from "./errors/errors.ts";
export type * from "./model/event.ts";
export type * from "./model/global.ts";
export type * from "./model/global-type.ts";
export type {
  HeldKey,
  HeldKeys,
  NoShare,
  PublicPackage,
  SharedKey,
  SharedKeys,
  WithoutShare,
} from "./model/keys.ts";
export type * from "./model/role.ts";
export type * from "./model/secret.ts";
export type { CallMarks } from "./model/call-marks.ts";
export type { MemberResults } from "./chain/call-options.ts";
export type * from "./chain/chain.ts";
export type * from "./chain/facts.ts";
export type * from "./chain/halted.ts";
export type * from "./chain/locks.ts";
export type * from "./chain/parts.ts";
export type { ExposedByCall, WithSealing } from "./chain/sealing.ts";
export type { RacedLabels } from "./chain/race.ts";
export type { HistoryIn } from "./application/history.ts";
export type * from "./model/actions-option.ts";
export type { PromptsIn, ValuesIn } from "./application/prompt.ts";
export type * from "./application/protocol.ts";
export type * from "./projection/actions-type.ts";
export type { ActionsOf, ChangeIn, ScriptOf, Unchanged } from "./projection/current-type.ts";
export type { Project } from "./projection/project-type.ts";
export type * from "./projection/script.ts";
export type { LocalScript } from "./projection/script-type.ts";
export type * from "./session/expect-type.ts";
export type * from "./session/tree-type.ts";
export type { ActionsByRole, KnownAtStep, OneActionPerStep } from "./application/versions-type.ts";
export type { Retry } from "./model/retry.ts";
export type { Duration } from "./model/duration.ts";
