/** Describes the open branches of a choice's prompt, so that any process can check an answer without running the role. */
import { isEventWrite } from "../../../dsl/projection/script.ts";
import { nodeOf } from "../../../runtime/interpreter/frames.ts";
import type { ScriptSession } from "../../../runtime/interpreter/instruction.ts";
import { openBranches } from "../../../runtime/interpreter/open-branches.ts";
import type { Place } from "../../../runtime/interpreter/reach.ts";
import { isAsk } from "../../../runtime/session/actions/asking.ts";
import type { Question } from "../../../runtime/session/actions/asking.ts";
import { isEmptyEvent } from "../../../runtime/session/actions/empty-message.ts";
import type { Route } from "../state/head.ts";

/** `undefined` unless the prompt is a choice's. */
export function routesOf({ step, state }: Question): readonly Route[] | undefined {
  return step.purpose === "branch" ? routesFrom(state, state.session) : undefined;
}

function routesFrom(place: Place, session: ScriptSession): readonly Route[] {
  const choice = nodeOf(place.frames)?.label ?? "";
  return openBranches(place, session).flatMap(({ name, first }): readonly Route[] => {
    const node = nodeOf(first.frames);
    const decision = { choice, branch: name };
    if (node?.instruction === "Branch" && isAsk(node.decide))
      return routesFrom(first, session).map((inner) => ({
        ...inner,
        decisions: [decision, ...inner.decisions],
      }));
    const write = node !== undefined && isEventWrite(node) ? node : undefined;
    if (isAsk(write?.payload)) return [{ decisions: [decision], payload: "asked" }];
    const isEmpty = write === undefined ? node?.instruction === "Abort" : isEmptyEvent(write.event);
    return [{ decisions: [decision], payload: isEmpty ? "empty" : "computed" }];
  });
}
