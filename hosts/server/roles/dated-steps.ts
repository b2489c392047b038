/** Finds the steps at which the time of an early answer matters. A path has the calls around a step, and then its label. */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody } from "../../../dsl/projection/script.ts";
import { leading } from "../../../runtime/interpreter/frames.ts";
import { nodesAt } from "../../../runtime/interpreter/reach.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";

/** Whether the role's message has a date, or is an interrupt and so may race one. */
export function mayHaveDate(script: Script, path: readonly string[]): boolean {
  return nodesAt(script, path)
    .filter(isEventWrite)
    .some(({ until, interrupts }) => (until ?? interrupts) !== undefined);
}

/** Whether the step is an interrupt in a race that this role's `wait` ends at a date. */
export function racesDate(script: Script, [label = "", ...rest]: readonly string[]): boolean {
  if (rest.length > 0)
    return nodesAt(script, [label]).some(
      (node) => node.instruction === "RunSubProtocol" && racesDate(node.script, rest),
    );
  const isInterrupt = (block: ScriptBody): boolean =>
    leading(block).some((node) => node.label === label && "interrupts" in node);
  return scriptFacts(script)
    .nodes.filter(isRaceNode)
    .map(({ blocks }) => Object.values(blocks))
    .some((blocks) => blocks.some(isInterrupt) && blocks.some(isDatedWait));
}

function isDatedWait([first, ...rest]: ScriptBody): boolean {
  return first?.instruction === "WaitEpochs" && "until" in first && rest.length === 0;
}
