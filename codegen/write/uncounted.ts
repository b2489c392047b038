/**
 * Finds the loops whose iterations a role cannot count, because it has no step in some of them. An
 * inline action that reads `turn` (the iteration number) there is rejected (AURA1808). An action
 * that is passed at run time is not in the source, so the protocol's type omits `turn` from its
 * context instead.
 */
import { isPassed } from "../../dsl/model/contract.ts";
import { allSteps, calleesIn, optionsIn } from "../../dsl/model/global.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { projection } from "../../dsl/projection/project.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { SourceChoreography } from "../read/choreography.ts";

/**
 * Returns the second type argument of `ProtocolOf`, a union of `"PROTOCOL ROLE LOOP"` strings, or
 * an empty list if none is needed.
 */
export function uncountedLoops({ global, instance }: SourceChoreography): readonly string[] {
  const named = { ...global, name: instance?.declaredName ?? global.name };
  const loops = new Set(isContract(global) ? withCallees(named).flatMap(uncountedIn) : []);
  return loops.size === 0 ? [] : [[...loops].map((loop) => JSON.stringify(loop)).join(" | ")];
}

/**
 * Returns whether `global` is a contract: it, or a choreography that it calls, leaves out an action
 * for a role to pass at run time.
 */
export function isContract(global: GlobalType<unknown>): boolean {
  return withCallees(global).some(({ steps }) =>
    allSteps(steps).some((step) => optionsIn(step).some(isPassed)),
  );
}

function withCallees(global: GlobalType<unknown>): readonly GlobalType<unknown>[] {
  return [global, ...calleesIn(global.steps).map((callee) => ({ ...global, ...callee }))];
}

/**
 * Returns `"PROTOCOL ROLE LOOP"` for each role of `global` and each loop whose iterations that role
 * cannot count. Callees are not searched.
 */
function uncountedIn(
  global: GlobalType<unknown> & { readonly declaredName?: string },
): readonly string[] {
  const { name, declaredName = name } = global;
  return Object.keys(global.roles).flatMap((role) =>
    recursionsOf(global, projection(global, role).body ?? []).flatMap(({ label, atMost }) =>
      atMost === undefined ? `${declaredName} ${role} ${label}` : [],
    ),
  );
}
