/**
 * Decides whether to undo or report an answer that a server has stored for a prompt, but that no
 * role will take, such as a payment's webhook after its step has timed out. A prompt is a step
 * whose action is `ask`, so that its answer comes from outside.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { Facts } from "../../interpreter/instruction.ts";
import { nodesAt } from "../../interpreter/reach.ts";
import { isAsk } from "../actions/asking.ts";
import { reversalOf } from "./fate.ts";
import type { Fate } from "./fate.ts";
import type { UndoableStep } from "./steps.ts";

export interface UnusedAnswer {
  /** The sender's idempotency key for the answer. */
  readonly key?: string | undefined;
  /**
   * The reason why the answer is unused:
   *
   * - `late`: its step has ended without any answer.
   * - `further`: its step already has another answer, which may describe the same side effect.
   * - `abandoned`: it was late, and the host has stopped retrying its `undo`.
   */
  readonly unused?: "late" | "further" | "abandoned" | undefined;
  /**
   * Set if the answer must not reach `undo`: it may describe the side effect of another step, or no
   * schema could check it.
   */
  readonly isReportOnly?: true | undefined;
}

/** The options of a prompt's step that say how to handle its unused answer. */
export interface AnsweredStep {
  /** True if the step is declared with `once`, meaning that it has a side effect. */
  readonly once: boolean;
  readonly undo?: UndoableStep["undo"] | undefined;
  /**
   * True if the `undo` is *inline*: written in the choreography, rather than passed in `actions`.
   * An inline `undo` takes the step's context.
   */
  readonly isInline?: boolean;
}

/**
 * Returns `"undo"` for a late answer that has an idempotency key, and `"report"` for any other
 * unused answer.
 */
export function fateOfUnused({ key, unused, isReportOnly }: UnusedAnswer): Fate["kind"] {
  const mayUndo = key !== undefined && unused === "late" && isReportOnly !== true;
  const undo = mayUndo ? "available" : "unavailable";
  return reversalOf({ status: "answered", undo }).kind;
}

/**
 * Finds the side-effect options of the step at `path`.
 * @param bound the script with the role's actions
 */
export function answeredStep(script: Script, bound: Script, path: readonly string[]): AnsweredStep {
  const nodes = nodesAt(bound, path);
  const once = nodes.some((node) => "once" in node && node.once);
  // Use only the `undo` of a prompt. If the step's action is a function, its `undo` expects that
  // function's answer, not a stored one.
  const undos = nodes.filter((node) => Object.values(node).some(isAsk)).map(undoOf);
  const [undo] = undos;
  const isInline = nodesAt(script, path).some((node) => undoOf(node) === undo);
  // Use no `undo` if branches that share the label have different inline ones, because the answer
  // names no branch.
  return isInline && new Set(undos).size > 1 ? { once } : { once, undo, isInline };
}

function undoOf(node: ScriptNode): AnsweredStep["undo"] {
  return "undo" in node ? node.undo : undefined;
}

/** Thrown when an inline `undo` reads a value that a late answer does not have. */
export class MissingValue extends ProtocolError {}

/**
 * Matches the context fields that only a running role has: step values, whose labels are
 * capitalized, and session data.
 */
const ROLE_FIELDS = /^([A-Z].*|params|participants|turn|last|to|entropy|account)$/;

/**
 * Builds the context of an inline `undo` for a late answer. The role may never have reached the
 * step, so reading its other values throws.
 */
export function lateContext(known: Facts): Facts {
  return new Proxy(known, {
    get: (_, name): unknown => {
      if (name in known || !ROLE_FIELDS.test(String(name))) return Reflect.get(known, name);
      throw new MissingValue({
        code: "ActionFailed",
        what: `an inline undo has read ${String(name)}, which a late answer lacks, so the answer becomes an orphan`,
        todo: "Pass the step's undo in actions, as { run: ask, undo }",
      });
    },
  });
}
