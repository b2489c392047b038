/**
 * Looks ahead in a role's script from a running action (the user's function for a step) to the
 * messages that follow it. Their deadlines limit how long the action or its prompt may take.
 */
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite } from "../../../dsl/projection/script.ts";
import { dateAt } from "../../interpreter/dates.ts";
import { leading, remaining } from "../../interpreter/frames.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";

/**
 * Returns a getter for the date of the role's next message: the epoch of its absolute deadline,
 * `until`. If a choice comes first, it is the latest date among the messages that begin its
 * branches. Returns `undefined` if any of those messages has no date, or the date cannot be
 * computed yet.
 */
export function nextDate(state: InterpreterState): (() => number) | undefined {
  if (state.script.dates === undefined) return undefined;
  const untilNames = nextWrites(state).map(({ until }) => until);
  const dates = untilNames.filter((name) => name !== undefined);
  if (dates.length === 0 || dates.length < untilNames.length) return undefined;
  // A date may depend on a step that every role computes, which is a `Compute` node with `given`.
  // It is unknown while such a step precedes the next message.
  const first = remaining(state.frames).find(
    (node) => node.instruction !== "Compute" || "given" in node,
  );
  if (first?.instruction === "Compute") return undefined;
  return () => Math.max(...dates.map((name) => dateAt(name, state)));
}

/**
 * Returns the messages that the role can send next, skipping its actions (`Compute` nodes). At a
 * choice there is one for each branch that begins with a message. Empty if another instruction,
 * such as a wait, comes first.
 */
export function nextWrites(state: InterpreterState): readonly EventWrite[] {
  return leading(
    remaining(state.frames).filter(({ instruction }) => instruction !== "Compute"),
  ).filter(isEventWrite);
}
