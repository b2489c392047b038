/**
 * Waits for a user's function. That can take long, for example if it prompts a person, so the role keeps receiving
 * meanwhile and stops waiting once the answer is no longer needed.
 */
import type { Awaitable } from "../../dsl/action.ts";
import { aMoment, isPromise, settled } from "../task.ts";
import type { Task } from "../task.ts";
import { waitFor } from "./watch.ts";
import type { Watch } from "./watch.ts";

/** Calls the function. Its signal is created on first use. */
type Run<Value> = (signal: () => AbortSignal) => Awaitable<Value>;

/**
 * The function's signal fires when it has answered or is no longer needed. Anything that it returns or throws after
 * that is ignored.
 *
 * @param needed ends when the answer is no longer needed
 * @returns the answer, or the result of `needed`
 * @throws what the function throws while it is needed
 */
export function* answerOf<Value, Over>(
  run: Run<Value>,
  needed: Watch<Over, Over>,
): Task<{ readonly answer: Value } | { readonly over: Over }> {
  let controller: AbortController | undefined;
  let onChange = (): void => undefined;
  const returned = run(() => {
    if (controller === undefined) {
      controller = new AbortController();
      onChange();
    }
    return controller.signal;
  });
  if (!isPromise(returned)) {
    controller?.abort();
    return { answer: returned };
  }
  let answer: { readonly take: () => Value } | undefined;
  const fail = (error: unknown): void => {
    const take = (): never => {
      throw error;
    };
    answer = { take };
  };
  const done = returned.then((value) => void (answer = { take: () => value }), fail);
  // An immediate answer is used even if the step is already over.
  yield* settled(Promise.race([done, aMoment()]));
  const end = yield* waitFor({
    ...needed,
    check: () => {
      if (answer !== undefined) return answer;
      const over = needed.check();
      return over === undefined ? undefined : { over };
    },
    atDeadline: () => ({ over: needed.atDeadline() }),
    listen: (wake) => {
      onChange = wake;
      void done.then(wake);
      return () => undefined;
    },
    // A function that has not read its signal is taken to be computing, not waiting for input.
    isBusy: () => controller === undefined,
  });
  controller?.abort();
  return "take" in end ? { answer: end.take() } : end;
}
