/**
 * The rule that only the source shows: what everyone computes from a branch of a recursion, all have of the same
 * turn. Who cannot tell the turns apart may still know that branch from an earlier one, or have forgotten it.
 */
import { allSteps } from "../../dsl/model/global.ts";
import { agreedBy, knowledgeIn } from "../../dsl/model/knowledge.ts";
import type { KnownFacts } from "../../dsl/model/knowledge.ts";
import { unobservedLoops } from "../../dsl/projection/iterations.ts";
import { commonCode } from "./actions.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { readsOf } from "../read/reads.ts";
import { placeOfNode } from "../read/source.ts";
import type { ProjectedRole, SourceCode } from "../read/source.ts";

/** @param locals what each role of the choreography does */
export function checkHeard(
  { global }: SourceChoreography,
  locals: readonly ProjectedRole<SourceChoreography>[],
): readonly SourceProblem[] {
  const blurred = locals.flatMap(({ role, body }) =>
    unobservedLoops(global, body).map(({ label, steps }) => ({ role, label, steps })),
  );
  if (blurred.length === 0) return [];
  const { before } = knowledgeIn(global);
  return allSteps(global.steps).flatMap((step) =>
    commonCode(step).flatMap((code): readonly SourceProblem[] => {
      const who = "callee" in step ? Object.values(step.roles) : Object.keys(global.roles);
      for (const { name, place } of optionalIn(code, who, before.get(step) ?? new Map())) {
        const found = blurred.find(({ role, steps }) => who.includes(role) && steps.includes(name));
        if (found === undefined) continue;
        const { role, label } = found;
        return [
          {
            ...({ code: "AURA1808", protocol: global.name, role, step: step.label } as const),
            what: `'${role}' does not observe every iteration of 'rec ${label}', so its '${name}' may be stale, but this shared computation reads it`,
            todo: `Send '${role}' an event in each iteration, or let one role broadcast a value computed from '${name}'`,
            places: [place],
          },
        ];
      }
      return [];
    }),
  );
}

/** What `code` can read of branches that may not have been taken. */
function optionalIn(code: SourceCode, who: readonly string[], known: KnownFacts) {
  const { names, whole } = readsOf(code);
  return agreedBy(who, known).flatMap((name) => {
    const read = names.get(name);
    if (known.get(name)?.inBranch !== true || (read === undefined && !whole)) return [];
    return [{ name, place: read === undefined ? code.place : placeOfNode(read) }];
  });
}
