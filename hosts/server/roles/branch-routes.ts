/**
 * A person who is prompted for a choice may answer with a branch's first message, which implies the
 * choice. This file lists the *routes* that allow this: for each branch that can still be taken,
 * the decisions that lead to its first message. They are stored with the prompt, so that any
 * process can check an answer without running the role.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import { nodeOf } from "../../../runtime/interpreter/frames.ts";
import type { InterpreterState } from "../../../runtime/interpreter/instruction.ts";
import { branchClosesAt, openBranches } from "../../../runtime/interpreter/open-branches.ts";
import type { Place } from "../../../runtime/interpreter/reach.ts";
import { isAsk } from "../../../runtime/session/actions/asking.ts";
import type { PromptRequest } from "../../../runtime/session/actions/asking.ts";
import { isEmptyEvent } from "../../../runtime/session/actions/empty-message.ts";
import type { Route } from "../state/manifest.ts";

/**
 * Returns the routes from a choice to the first messages of the branches that can still be taken,
 * or `undefined` if the prompt is not for a choice.
 */
export function routesOf({ step, state }: PromptRequest): readonly Route[] | undefined {
  return step.purpose === "branch" ? routesFrom(state, state) : undefined;
}

/**
 * Lists the routes from the choice at `place`, descending into a branch that begins with another
 * prompted choice. A route's `payload` says where its message's value comes from: a person
 * (`asked`), nowhere (`empty`) or a function (`computed`).
 */
function routesFrom(place: Place, state: InterpreterState): readonly Route[] {
  const choice = nodeOf(place.frames)?.label ?? "";
  return openBranches(place, state.session).flatMap((branch): readonly Route[] => {
    const { name, first } = branch;
    const node = nodeOf(first.frames);
    const decision = { choice, branch: name };
    if (node?.instruction === "Branch" && isAsk(node.decide))
      return routesFrom(first, state).map((inner) => ({
        ...inner,
        decisions: [decision, ...inner.decisions],
      }));
    const write = node !== undefined && isEventWrite(node) ? node : undefined;
    const route = { decisions: [decision], ...present({ until: branchClosesAt(branch, state) }) };
    if (isAsk(write?.payload)) return [{ ...route, payload: "asked" }];
    const isEmpty = write === undefined ? node?.instruction === "Abort" : isEmptyEvent(write.event);
    return [{ ...route, payload: isEmpty ? "empty" : "computed" }];
  });
}
