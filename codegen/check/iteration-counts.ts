/**
 * Checks that only roles which observe every iteration of a loop read `turn` (the iteration number)
 * and `last` (values of the previous iteration) (AURA1808). This needs the functions' source text,
 * so only the generator can do it.
 *
 * A role counts iterations by its own steps. If it receives a message only in one branch of the
 * loop's body, it misses the iterations that take another, and its `turn` and `last` would be
 * wrong.
 */
import { datesOf } from "../../dsl/model/dates.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { knowledgeIn, knownTo } from "../../dsl/model/knowledge.ts";
import { allNodes } from "../../dsl/projection/script.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { readsOf } from "../read/reads.ts";
import { placeOfNode } from "../read/source.ts";
import type { ProjectedRole } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";
import { readAdvice } from "./read-advice.ts";

/**
 * Reports the functions in one role's script that misuse `turn` or `last`:
 * - the role does not observe every iteration, which its projected loop shows by having no
 *   `atMost`;
 * - `last` lists a step that the role never receives;
 * - a function that every device runs reads a `last` that lists a *view*, a value that can differ
 *   between devices.
 */
export function checkIterationReads({
  choreography: { global },
  role,
  body,
}: ProjectedRole<SourceChoreography>): readonly SourceProblem[] {
  const recursions = recursionsOf(global, body);
  const dates = datesOf(global);
  const knownLabels = labelsKnownTo(role, global);
  // Shared functions are in every role's script, so report them only for the first role.
  const isFirstRole = role === Object.keys(global.roles)[0];
  return allNodes(body).flatMap((node) => {
    const { label: step = "" } = node;
    const innermost = recursions.findLast(({ steps }) => steps.includes(step));
    if (innermost === undefined) return [];
    const { label, atMost, last = [], agreed = [] } = innermost;
    const until = "until" in node ? dates[node.until]?.until : undefined;
    return iterationReadsIn({ ...node, until }).flatMap(
      ({ name, place, isCommon }): readonly SourceProblem[] => {
        const problem = (what: string, todo: string) => {
          const where = { protocol: global.name, role, step, places: [place] as const };
          return [{ code: "AURA1808" as const, what, todo, ...where }];
        };
        if (atMost === undefined) {
          return problem(
            `'${role}' does not observe every iteration of 'rec ${label}', but this reads '${name}'`,
            `Send '${role}' an empty message in each iteration, or do not read '${name}'`,
          );
        }
        if (name !== "last") return [];
        const unknown = last.find((each) => !knownLabels.has(each));
        if (unknown !== undefined) {
          return problem(
            `'${role}' reads 'last', which lists '${unknown}', but does not receive that step`,
            `Do not read 'last', or send '${unknown}' to '${role}' too, which reveals it to that role`,
          );
        }
        // `agreed` lists the steps of `last` whose values are equal on all devices.
        const view =
          isCommon && isFirstRole ? last.find((each) => !agreed.includes(each)) : undefined;
        if (view === undefined) return [];
        return problem(
          `this shared computation reads 'last', which lists '${view}', a View that can differ between devices`,
          `${readAdvice(view, global.steps)}. In last, list that step in place of '${view}'`,
        );
      },
    );
  });
}

/** Returns the labels of all values that `role` knows at any point. */
function labelsKnownTo(role: string, global: SourceChoreography["global"]): ReadonlySet<string> {
  const { before, atEnd } = knowledgeIn(global);
  return new Set([...before.values(), atEnd].flatMap((known) => knownTo([role], known)));
}

/** A place where a function reads `turn` or `last`. */
interface IterationRead {
  readonly name: string;
  readonly place: SourceLocation;
  /**
   * True for a shared function: one that every device runs, and that must give all the same result.
   */
  readonly isCommon: boolean;
}

/**
 * The options whose function may be shared by all devices. A shared one is recognized by the
 * instruction's `given` field, which lists the values that it may read.
 */
const sharedOptions: ReadonlySet<string> = new Set(["action", "decide", "params"]);

/** Returns the places where the functions of the instruction `node` read `turn` or `last`. */
function iterationReadsIn(node: object): readonly IterationRead[] {
  return Object.entries<unknown>({ ...node }).flatMap(([option, code]) => {
    if (!isCode(code) || option === "event" || option === "choreography") return [];
    // The context is the second parameter of `accept`, after the payload.
    const reads = readsOf(code, option === "accept" ? 1 : 0);
    return ["turn", "last"].flatMap((name) => {
      const found = reads.names.get(name);
      // The functions that select a sender, a receiver or a date are always shared.
      const isCommon =
        ["only", "toOnly", "until"].includes(option) ||
        ("given" in node && sharedOptions.has(option));
      return found === undefined ? [] : [{ name, place: placeOfNode(found), isCommon }];
    });
  });
}
