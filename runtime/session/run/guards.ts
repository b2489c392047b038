/**
 * Run-time checks before each instruction. They follow from the script's structure, so generated
 * scripts need no annotations.
 *
 * - A pin, which broadcasts the contributions that a `collect` has counted, is rejected if it lists
 *   fewer than the quorum.
 * - An action inside a lock waits for that lock.
 * - An action is wrapped to track whether it reads sealed or timing-dependent values.
 */
import { nodeAfter, nodeOf } from "../../interpreter/frames.ts";
import type {
  Ending,
  Instruction,
  InstructionResult,
  InterpreterState,
} from "../../interpreter/instruction.ts";
import { instructionOf } from "../../interpreter/request.ts";
import { shortPin } from "../../interpreter/short-pin.ts";
import type { Task } from "../../task.ts";
import { awaitLock } from "../calls/await-lock.ts";
import type { Stages } from "./stages.ts";

/**
 * An instruction that the host performs and answers with a result, unlike one that ends the role.
 */
export type Request = Exclude<Instruction, Ending>;

/**
 * Applies the run-time checks that precede an instruction. Returns the instruction to perform, or a
 * result to use in its place.
 */
export function* guard(
  stages: Stages,
  state: InterpreterState,
  instruction: Request,
): Task<{ readonly request: Request } | { readonly result: InstructionResult }> {
  if (instruction.kind === "Compute") expectGroupEvents(stages, state);
  const result = shortPin({ state, instruction });
  if (result !== undefined) return { result };
  if (instruction.kind !== "Compute") return { request: instruction };
  const { label, action } = instruction;
  const { calls, views } = stages;
  for (const [section, iteration] of calls.gate?.(state, label) ?? []) {
    const error = yield* awaitLock(section, iteration, stages.env, stages.abort.waitAt(label));
    if (error !== undefined) return { result: { kind: "Failed", error } };
  }
  const node = nodeOf(state.frames);
  // A call with `each` computes its params later, for each member.
  if (node && "each" in node) return { result: { kind: "Computed", value: undefined } };
  // Detect whether the call's params derive from a sealed value.
  if (node?.instruction === "RunSubProtocol")
    return { request: { ...instruction, action: calls.sealedParams.track(label, action) } };
  // A step without `given` is evaluated by this role alone. Its action may read a View: a value
  // that depends on message timing, and so can differ between devices. Its result is then one too.
  if (node?.instruction === "Compute" && node.given === undefined)
    return { request: { ...instruction, action: views.track(label, action) } };
  return { request: instruction };
}

/**
 * Starts receiving the other members' contributions to a `collect` before this member computes its
 * own, if they need the account's group signature. A contribution is signed only once enough
 * members have judged it and sent signature shares, so a member must judge the others' while its
 * own is still unsigned.
 */
function expectGroupEvents({ collectors, options }: Stages, state: InterpreterState): void {
  const write = nodeOf(state.frames);
  if (write?.instruction !== "WriteToLedger" || write.event.authorization === "device") return;
  const next = nodeAfter(state.frames);
  if (next?.instruction !== "AwaitThreshold" || next.label !== write.label) return;
  const wait = instructionOf(next, state);
  if (wait?.kind === "AwaitThreshold") collectors.of(wait.wanted);
  options.drafts?.wake();
}
