/**
 * Adds two facts that the ledger does not show to the history that `run.history()` returns: the
 * messages with which each wait continued, and the plaintext of sealed messages.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { Instruction, InstructionResult, Wanted } from "../../interpreter/instruction.ts";
import { receivingRole } from "../history/steps.ts";
import type { Stages } from "./stages.ts";

/**
 * Records an instruction's result in the run's history. Call it for every instruction, including
 * one that failed.
 */
export function noteForHistory(
  stages: Stages,
  instruction: Instruction,
  result: InstructionResult,
): void {
  const { ledger, session, script, device } = stages.env;
  const history = stages.options.progress?.history;
  if (history === undefined) return;
  if (instruction.kind === "WriteToLedger" && result.kind === "Written") {
    const { label, to, iteration, sealedTo } = instruction;
    const step = to === undefined ? label : addressedStep(label, to);
    const slot = { session: session.id, step, iteration, authors: [device.id] };
    // Remember the plaintext of this role's sealed message, of which the ledger has only the
    // ciphertext.
    const sealed = sealedTo === undefined ? [] : ledger.events(slot);
    history.note(
      session.id,
      sealed.map(({ hash }) => [hash, result.payload]),
    );
    return;
  }
  // Ignore a family member's failed wait, because the rest of its family may still count the
  // message.
  if (result.kind === "Failed" && session.participants[script.role] !== device.id) return;
  const events = eventsIn(result);
  for (const { label, iteration, sealed } of endedWaits(instruction, result)) {
    history.note(session.id, sealed ? events.map(({ hash, payload }) => [hash, payload]) : []);
    // A wait is required if the role needs all of the step's messages, and is not in a race.
    const isRequired =
      receivingRole(script, label)?.isPartial === false && !stages.env.blocks.get(label);
    const wait = { session: session.id, role: script.role, label, isRequired };
    const authors = events.map(({ author }) => author);
    history.count({ ...wait, device: device.id, iteration, authors }, ledger);
  }
}

/**
 * Returns the waits that an instruction has ended. A `check` of a step that this role has performed
 * is included, because it can accept a message that came too late for its wait. A successful choice
 * ends none, because the chosen branch's first step has its own wait.
 */
function endedWaits(instruction: Instruction, result: InstructionResult): readonly Wanted[] {
  if (instruction.kind === "AwaitBranch" && result.kind === "Failed")
    return instruction.alternatives.map(({ wanted }) => wanted);
  if (instruction.kind === "CheckForEvent")
    return instruction.isPerformed ? [instruction.wanted] : [];
  return "wanted" in instruction ? [instruction.wanted] : [];
}

function eventsIn(result: InstructionResult): readonly Contribution<unknown>[] {
  if (result.kind === "CollectedEvents") return result.events;
  return result.kind === "Event" && result.event !== undefined ? [result.event] : [];
}
