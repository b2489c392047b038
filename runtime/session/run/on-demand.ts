/** The code of options that few scripts use. It takes values from the rest of the runtime only through `../bridge/`. */
export { provide } from "../bridge/runtime.ts";
export { awaitLock } from "./await-lock.ts";
export { StreamRun } from "./stream-run.ts";
export { nameSteps } from "../undo/steps.ts";
export { withUndo } from "../undo/undoing.ts";
export { runWithOptions } from "./call-options.ts";
export { awaitMajority } from "./failover.ts";
export { writeForGroup } from "./group-write.ts";
