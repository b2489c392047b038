/** What the generator refuses, and live code does not show: here everyone reads all that it is given. */
import { allSteps } from "../../dsl/model/global.ts";
import { agreedBy, knowledgeIn } from "../../dsl/model/knowledge.ts";
import { project } from "../dsl/project.ts";
import { unobservedLoops } from "../../dsl/projection/iterations.ts";
import { everyone } from "../../dsl/model/role.ts";
import type { Global } from "./steps.ts";

/** Whether everyone computes from what some role can have of another turn. */
export function isBlurred(global: Global): boolean {
  const roles = Object.keys(global.roles);
  const blurred = new Set(
    roles.flatMap((role) =>
      unobservedLoops(global, project(global, role)).flatMap(({ steps }) => steps),
    ),
  );
  if (blurred.size === 0) return false;
  const { before } = knowledgeIn(global);
  return allSteps(global.steps).some((step) => {
    const isCommon =
      "only" in step ||
      "toOnly" in step ||
      (step.verb === "local" && step.at === everyone) ||
      (step.verb === "choice" && step.by === everyone);
    const known = before.get(step);
    if (!isCommon || known === undefined) return false;
    return agreedBy(roles, known).some(
      (label) => known.get(label)?.inBranch === true && blurred.has(label),
    );
  });
}
