/** The names that an application needs. The subpath exports have the rest. */
export {
  Home,
  checkPartyReceipt,
  contact,
  createAccount,
  hasAccount,
  joinAccount,
  needsPassphrase,
  readCard,
  recoverAccount,
} from "./hosts/device/index.ts";
export type { HomeStatus, OpenHomeOptions, Policy, SecretStore } from "./hosts/device/index.ts";
export { choreography, event, everyone, many, one, type } from "./dsl/index.ts";
export { ProtocolError, accepted, rejected, uncounted } from "./dsl/index.ts";
export type {
  Agreed,
  HeldKey,
  HistoryEntry,
  HistoryEntryOf,
  Prompt,
  PromptOf,
  ProtocolErrorReason,
  PublicPackage,
  Retry,
  RoleActions,
  SharedKey,
  View,
} from "./dsl/index.ts";
export { verifyStatement } from "./protocols/signing/statement.ts";
export {
  ask,
  doubtOf,
  isRecoveryKit,
  keyFingerprint,
  localAgents,
  loggingTo,
  spansTo,
  wallClock,
  withVersions,
} from "./runtime/index.ts";
export type { Orphan } from "./runtime/index.ts";
