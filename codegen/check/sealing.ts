/** Checks that the author has said who may read each payload that has a bystander (AURA1831, AURA1832). */
import { hasBystanders } from "../../dsl/check/bystanders.ts";
import { allSteps, isEventStep } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { SourceCode } from "../read/source.ts";

type Fault = Pick<SourceProblem, "code" | "what" | "todo">;
type Roles = GlobalType<unknown>["roles"];

export function checkSealing({
  global,
  places,
  headerPlace,
}: SourceChoreography): readonly SourceProblem[] {
  return allSteps(global.steps).flatMap((step): readonly SourceProblem[] => {
    const fault = messageFault(step, global) ?? callFault(step, global.roles);
    if (fault === undefined) return [];
    const place = places.get(step) ?? headerPlace;
    return [{ ...fault, protocol: global.name, step: step.label, places: [place] }];
  });
}

function messageFault(
  step: GlobalStep<SourceCode>,
  global: GlobalType<SourceCode>,
): Fault | undefined {
  if (!("to" in step) || !isExposed(step) || !hasBystanders(global)) return undefined;
  return {
    code: "AURA1831",
    what: `${bystanders(global.roles, [step.by, step.to], [step.by, step.to])} can read this message to '${step.to}'`,
    todo: "Add sealed: true. If they may read it, write sealed: false, here or in the header",
  };
}

function callFault(step: GlobalStep<SourceCode>, roles: Roles): Fault | undefined {
  if (!("callee" in step)) return undefined;
  const each = step.verb === "call" && step.each !== undefined ? [step.each] : [];
  const outside = bystanders(roles, Object.values(step.roles), each);
  const [first] = exposedIn([step]);
  if (outside === "" || first === undefined) return undefined;
  return {
    code: "AURA1832",
    what: `${outside} can read the message '${first.label}' of ${first.protocol}, from outside this call`,
    todo: "Make that a send or distribute with sealed: true. If they may read it, add sealed: false here or to a header",
  };
}

/**
 * Names the participants that a step is not for, or returns `""` if there are none.
 * @param split the roles whose members do not all get the same events
 */
function bystanders(roles: Roles, players: readonly string[], split: readonly string[]): string {
  const names = Object.entries(roles).flatMap(([role, kind]) => {
    if (!players.includes(role)) return [`'${role}'`];
    return kind === "many" && split.includes(role) ? [`the other members of '${role}'`] : [];
  });
  return new Intl.ListFormat("en-GB").format(names);
}

/** Lists the exposed messages of the calls among `steps`, and of `steps` themselves if they belong to `protocol`. */
function exposedIn(
  steps: Steps<unknown>,
  protocol = "",
): readonly { readonly protocol: string; readonly label: string }[] {
  return allSteps(steps).flatMap((step) => {
    if ("callee" in step)
      return step.isReadable ? [] : exposedIn(step.callee.steps, step.callee.name);
    return isExposed(step) ? [{ protocol, label: step.label }] : [];
  });
}

/** Returns true for a message with an unsealed payload that its author has not opened to bystanders. A pin has only hashes. */
function isExposed(step: GlobalStep<unknown>): boolean {
  if (!isEventStep(step) || step.isReadable || "sealed" in step || "pins" in step) return false;
  return !("isEmpty" in Object(step.payload));
}
