/** Finds the streams whose end would undo or report the side effects of earlier iterations. */
import { isCommitPoint } from "../dsl/check/commits.ts";
import { allSteps, isEventStep, ownerOf, receiversOf, rolesAt } from "../dsl/global.ts";
import type { GlobalStep, GlobalType, Steps } from "../dsl/global.ts";
import { UNTIL_CANCELLED } from "../dsl/stream.ts";
import type { SourceCode } from "./read/source.ts";
import type { Risk } from "./risks.ts";

/** A step of one role. Inside calls too, roles have their names in the stream's own choreography. */
interface RoleStep {
  readonly step: GlobalStep<unknown>;
  readonly role: string;
  readonly receivers: readonly string[];
}

export function commitRisks({ steps, roles }: GlobalType<SourceCode>): readonly Risk[] {
  return allSteps(steps).flatMap((step): readonly Risk[] => {
    if (step.verb !== "rec" || step.atMost !== UNTIL_CANCELLED) return [];
    const inside = roleSteps(step.steps, Object.keys(roles), (role) => role);
    const covered = coveredRoles(inside);
    const effect = inside.find(
      (each) => ("once" in each.step || "undo" in each.step) && !covered.has(each.role),
    );
    if (effect === undefined) return [];
    const [committer] = covered;
    const [cause, todo] =
      committer === undefined
        ? [
            "the stream has no commit point",
            "Give the message that completes an iteration commits: true",
          ]
        : [
            `no message leads from '${effect.role}' to a commit point`,
            `Let '${effect.role}' send '${committer}' a message after that step`,
          ];
    const what = `${cause}, so a cancellation or failure undoes or reports '${effect.step.label}' of earlier iterations too`;
    return [{ code: "AURA1431", step, what, todo }];
  });
}

/**
 * The senders of commit points, then the roles from which messages lead to one. The order of the steps does not
 * matter, because a chain can continue in the next iteration.
 */
function coveredRoles(steps: readonly RoleStep[]): ReadonlySet<string> {
  const covered = new Set(steps.filter(({ step }) => isCommitPoint(step)).map(({ role }) => role));
  for (const receiver of covered)
    for (const { role, receivers } of steps) if (receivers.includes(receiver)) covered.add(role);
  return covered;
}

function roleSteps(
  steps: Steps<unknown>,
  roles: readonly string[],
  outerName: (role: string) => string,
): readonly RoleStep[] {
  return allSteps(steps).flatMap((step) => {
    if ("callee" in step)
      return roleSteps(step.callee.steps, Object.keys(step.roles), (role) =>
        outerName(step.roles[role] ?? role),
      );
    const owner = ownerOf(step);
    if (owner === undefined) return [];
    const receivers = isEventStep(step) ? receiversOf(step, roles).map(outerName) : [];
    return rolesAt(owner, roles).map((role) => ({ step, role: outerName(role), receivers }));
  });
}
