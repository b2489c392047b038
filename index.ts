/** The names that an application needs. The subpath exports have the rest. */
export {
  Home,
  createAccount,
  hasAccount,
  joinAccount,
  needsPassphrase,
} from "./hosts/device/index.ts";
export type { OpenHomeOptions, Policy } from "./hosts/device/index.ts";
export { choreography, event, everyone, many, one, type } from "./dsl/index.ts";
export { ProtocolError, accepted, rejected, uncounted } from "./dsl/index.ts";
export type {
  HistoryEntry,
  HistoryEntryOf,
  Prompt,
  PromptOf,
  ProtocolErrorReason,
  Retry,
  RoleActions,
} from "./dsl/index.ts";
export { ask, localAgents, wallClock } from "./runtime/index.ts";
