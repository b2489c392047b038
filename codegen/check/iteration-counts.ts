/** The rule that only the source shows: a role counts the turns that it is told of, and no others. */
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

/** What the functions of a role read of turns that it cannot tell apart, and of what it was not told in them. */
export function checkTurns({
  choreography: { global },
  role,
  body,
}: ProjectedRole<SourceChoreography>): readonly SourceProblem[] {
  const recursions = recursionsOf(global, body);
  const dates = datesOf(global);
  const told = toldTo(role, global);
  // What everyone computes is in the script of every role: at the first it is judged.
  const isFirst = role === Object.keys(global.roles)[0];
  return allNodes(body).flatMap((node) => {
    const { label: step = "" } = node;
    const innermost = recursions.findLast(({ steps }) => steps.includes(step));
    if (innermost === undefined) return [];
    const { label, atMost, last = [], agreed = [] } = innermost;
    const until = "until" in node ? dates[node.until]?.until : undefined;
    return countingIn({ ...node, until }).flatMap(
      ({ name, place, isCommon }): readonly SourceProblem[] => {
        const problem = (what: string, todo: string) => {
          const where = { protocol: global.name, role, step, places: [place] as const };
          return [{ code: "AURA1808" as const, what, todo, ...where }];
        };
        if (atMost === undefined) {
          return problem(
            `'${role}' does not observe every iteration of 'rec ${label}', but this reads '${name}'`,
            `Send '${role}' an event in each iteration, or do not read '${name}'`,
          );
        }
        if (name !== "last") return [];
        const unknown = last.find((each) => !told.has(each));
        if (unknown !== undefined) {
          return problem(
            `'${role}' reads 'last', which lists '${unknown}', but does not receive that step`,
            `Send it to '${role}' too, or do not read 'last'`,
          );
        }
        const view = isCommon && isFirst ? last.find((each) => !agreed.includes(each)) : undefined;
        if (view === undefined) return [];
        return problem(
          `this shared computation reads 'last', which lists '${view}', a View that can differ between devices`,
          `Let one role broadcast a value computed from '${view}', and name that in last`,
        );
      },
    );
  });
}

/** Labels of all that a role is ever told. */
function toldTo(role: string, global: SourceChoreography["global"]): ReadonlySet<string> {
  const { before, atEnd } = knowledgeIn(global);
  return new Set([...before.values(), atEnd].flatMap((known) => knownTo([role], known)));
}

/** A function that reads the turn, or the one before. */
interface Counting {
  readonly name: string;
  readonly place: SourceLocation;
  /** Everyone computes it alike. */
  readonly isCommon: boolean;
}

/** Functions that everyone runs, where a node says what they are given. */
const commonOptions: ReadonlySet<string> = new Set(["action", "decide", "params"]);

/** Where the functions of `node` read the turn, or the one before. */
function countingIn(node: object): readonly Counting[] {
  return Object.entries<unknown>({ ...node }).flatMap(([option, code]) => {
    if (!isCode(code) || option === "event" || option === "choreography") return [];
    // A check is given the payload first.
    const reads = readsOf(code, option === "accept" ? 1 : 0);
    return ["turn", "last"].flatMap((name) => {
      const found = reads.names.get(name);
      const isCommon =
        ["only", "toOnly", "until"].includes(option) ||
        ("given" in node && commonOptions.has(option));
      return found === undefined ? [] : [{ name, place: placeOfNode(found), isCommon }];
    });
  });
}
