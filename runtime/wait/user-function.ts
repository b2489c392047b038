/**
 * Waits for a user's function. That can take long, for example if it prompts a person, so the role keeps receiving
 * meanwhile and stops waiting once the answer is no longer needed.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { flushMicrotasks, isPromise, settled } from "../task.ts";
import type { Task } from "../task.ts";
import { waitFor } from "./watch.ts";
import type { Watch } from "./watch.ts";

/** Calls the user's function. Its abort signal is created on first use. */
type Run<Value> = (signal: () => AbortSignal) => Awaitable<Value>;

/** The outcome of the user's function. */
type Settled<Value> =
  | { readonly status: "answered"; readonly answer: Value }
  | { readonly status: "threw"; readonly error: unknown };

/**
 * Calls a user's function, and waits until it settles or its answer is not needed any more. Its
 * signal fires in both cases.
 * @param cutoff a wait that ends, with a value of type `Over`, when the answer is not needed any
 * more
 * @param onLate receives the function's outcome if that comes later, or after the task was dropped
 * @param onPending called if the function does not answer at once
 * @returns the function's outcome, or the result of `cutoff` under the status `over`
 */
export function* awaitUserFunction<Value, Over>(
  run: Run<Value>,
  cutoff: Watch<Over, Over>,
  onLate?: (end: Settled<Value>) => void,
  onPending?: () => void,
): Task<Settled<Value> | { readonly status: "over"; readonly over: Over }> {
  let controller: AbortController | undefined;
  let onChange = (): void => undefined;
  let isAbortDue = false;
  let returned: Awaitable<Value>;
  try {
    returned = run(() => {
      if (controller === undefined) {
        controller = new AbortController();
        // The wait may have ended already. If not, wake it, because `isBusy` has just changed.
        if (isAbortDue) controller.abort();
        else onChange();
      }
      return controller.signal;
    });
  } catch (error) {
    return { status: "threw", error };
  }
  if (!isPromise(returned)) {
    controller?.abort();
    return { status: "answered", answer: returned };
  }
  let result: Settled<Value> | undefined;
  let status: "waiting" | "taken" | "over" = "waiting";
  const done = Promise.resolve(returned).then(
    (answer) => (result = { status: "answered", answer }),
    (error: unknown) => (result = { status: "threw", error }),
  );
  try {
    // Let an already settled promise deliver its answer, which is used even if `cutoff` has ended.
    yield* settled(Promise.race([done, flushMicrotasks()]));
    if (result === undefined) onPending?.();
    const end = yield* waitFor({
      ...cutoff,
      check: () => {
        if (result !== undefined) return result;
        const over = cutoff.check();
        return over === undefined ? undefined : ({ status: "over", over } as const);
      },
      atDeadline: () => ({ status: "over", over: cutoff.atDeadline() }) as const,
      listen: (wake) => {
        onChange = wake;
        void done.then(wake);
        return () => undefined;
      },
      call: returned,
      // A function that has not read its signal is taken to be computing, not waiting for input.
      isBusy: () => controller === undefined,
    });
    status = end.status === "over" ? "over" : "taken";
    return end;
  } finally {
    // A simulated crash drops the task while it waits. Do not fire the signal then, because its
    // listeners are user code.
    isAbortDue = status !== "waiting" || cutoff.signals.some(({ aborted }) => aborted);
    if (isAbortDue) controller?.abort();
    if (status !== "taken") void done.then(onLate);
  }
}
