/**
 * The answer of an action of the author's. It can take long, for the action may ask a person: meanwhile the role
 * hears the others, and goes on without it where it is not wanted any more.
 */
import type { Awaitable } from "../../dsl/action.ts";
import { aMoment, isPromise, settled } from "../task.ts";
import type { Task } from "../task.ts";
import { lookUntil } from "../session/receive/quorum.ts";
import type { Looking } from "../session/receive/quorum.ts";

/** Runs an action, which can ask for its signal. */
type Run<Value> = (signal: () => AbortSignal) => Awaitable<Value>;

/**
 * Runs the action with a signal of its own, which fires once the answer is there, or not wanted any more. What the
 * action does after that is nobody's business.
 *
 * @param wanting until when the answer is wanted
 * @returns the answer, or why it is not wanted
 * @throws what the action throws while it is wanted
 */
export function* answerOf<Value, Over>(
  run: Run<Value>,
  wanting: Looking<Over, Over>,
): Task<{ readonly answer: Value } | { readonly over: Over }> {
  let controller: AbortController | undefined;
  let onAsked = (): void => undefined;
  const given = run(() => {
    if (controller === undefined) {
      controller = new AbortController();
      onAsked();
    }
    return controller.signal;
  });
  if (!isPromise(given)) {
    controller?.abort();
    return { answer: given };
  }
  let answer: { readonly take: () => Value } | undefined;
  const fail = (error: unknown): void => {
    const take = (): never => {
      throw error;
    };
    answer = { take };
  };
  const done = given.then((value) => void (answer = { take: () => value }), fail);
  // An answer that is at hand is given, though the step be over.
  yield* settled(Promise.race([done, aMoment()]));
  const end = yield* lookUntil({
    ...wanting,
    look: () => {
      if (answer !== undefined) return answer;
      const over = wanting.look();
      return over === undefined ? undefined : { over };
    },
    late: () => ({ over: wanting.late() }),
    listen: (hear) => {
      onAsked = hear;
      void done.then(hear);
    },
    // Where it has not asked for its signal it works, and does not wait for the world.
    isBusy: () => controller === undefined,
  });
  controller?.abort();
  return "take" in end ? { answer: end.take() } : end;
}
