/** Names that this entry point exported in format 0. See `docs/operate/upgrading-early.md`. */
export { sealEvent, signedMessage, writeFact } from "./events.ts";
export { watch } from "./watch.ts";
export type { Watcher } from "./watch.ts";
export type {
  /** @deprecated Use `Participants`. */
  Participants as SessionCast,
} from "../../dsl/model/role.ts";
export type {
  /** @deprecated Use `DeviceMember`. */
  DeviceMember as RosterDevice,
} from "../event/device.ts";
export type {
  /** @deprecated Use `StackFrame`. */
  StackFrame as Frame,
} from "../interpreter/instruction.ts";
export type {
  /** @deprecated Use `Knowledge`. */
  Knowledge as Standing,
} from "../interpreter/instruction.ts";
export type {
  /** @deprecated Use the types `InstructionResult` and `Ending`. */
  answers,
  /** @deprecated Use the types `InstructionResult` and `Ending`. */
  isEnding,
} from "../interpreter/interpreter.ts";
