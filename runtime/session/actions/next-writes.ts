/** Looks ahead from an action to the messages that it leads to. */
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite } from "../../../dsl/projection/script.ts";
import { dateAt } from "../../interpreter/dates.ts";
import { leading, remaining } from "../../interpreter/frames.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";

/**
 * Returns a getter for the date (`until`, an absolute deadline) of the message that the role's
 * current actions lead to. At a choice it is the latest date among the branches' messages, ignoring
 * branches that abort. Returns `undefined` if any of those messages has no date, or the date cannot
 * be computed yet.
 */
export function nextDate(state: InterpreterState): (() => number) | undefined {
  if (state.script.dates === undefined) return undefined;
  const names = nextWrites(state).map(({ until }) => until);
  const dates = names.filter((name) => name !== undefined);
  if (dates.length === 0 || dates.length < names.length) return undefined;
  // The date may depend on a value that every role computes. It is unknown while such a computation
  // is still ahead.
  const first = remaining(state.frames).find(
    (node) => node.instruction !== "Compute" || "given" in node,
  );
  if (first?.instruction === "Compute") return undefined;
  return () => Math.max(...dates.map((name) => dateAt(name, state)));
}

/** Returns the messages that the role can send next, if only actions precede them. */
export function nextWrites(state: InterpreterState): readonly EventWrite[] {
  return leading(
    remaining(state.frames).filter(({ instruction }) => instruction !== "Compute"),
  ).filter(isEventWrite);
}
