/**
 * Checks that a function which every device runs does not read a possibly stale value from a branch
 * in a loop (AURA1808). A role that gets no message in some iterations cannot tell them apart, so
 * it may hold the branch's value from an earlier iteration, or none.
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

/**
 * Returns a problem for each shared function that reads a branch's value which may be stale for
 * some role.
 * @param locals the projection of each role of the choreography
 */
export function checkBranchValues(
  { global }: SourceChoreography,
  locals: readonly ProjectedRole<SourceChoreography>[],
): readonly SourceProblem[] {
  const unobserved = locals.flatMap(({ role, body }) =>
    unobservedLoops(global, body).map(({ label, steps }) => ({ role, label, steps })),
  );
  if (unobserved.length === 0) return [];
  const { before } = knowledgeIn(global);
  return allSteps(global.steps).flatMap((step) =>
    commonCode(step).flatMap((code): readonly SourceProblem[] => {
      const roles = "callee" in step ? Object.values(step.roles) : Object.keys(global.roles);
      for (const { name, place } of branchValuesReadBy(
        code,
        roles,
        before.get(step) ?? new Map(),
      )) {
        const found = unobserved.find(
          ({ role, steps }) => roles.includes(role) && steps.includes(name),
        );
        if (found === undefined) continue;
        const { role, label } = found;
        return [
          {
            ...({ code: "AURA1808", protocol: global.name, role, step: step.label } as const),
            what: `'${role}' does not observe every iteration of 'rec ${label}', so its '${name}' may be stale, but this shared computation reads it`,
            todo: `Send '${role}' an empty message in each iteration, or let one role broadcast a value computed from '${name}', which the others must then trust`,
            places: [place],
          },
        ];
      }
      return [];
    }),
  );
}

/**
 * Returns the values from inside a branch that `code` may read, among those on which the `roles`
 * agree. If the context escapes the analysis (`whole`), all of them count as read.
 */
function branchValuesReadBy(code: SourceCode, roles: readonly string[], known: KnownFacts) {
  const { names, whole } = readsOf(code);
  return agreedBy(roles, known).flatMap((name) => {
    const read = names.get(name);
    if (known.get(name)?.inBranch !== true || (read === undefined && !whole)) return [];
    return [{ name, place: read === undefined ? code.place : placeOfNode(read) }];
  });
}
