/**
 * Runs a session's roles in the `AsyncLocalStorage` context of the call that woke it, where
 * applications keep the request's user or transaction. Cached roles still carry an earlier call's
 * context in their promises, so they must enter the new one explicitly.
 */
import { AsyncResource } from "node:async_hooks";
import { drive } from "../../../runtime/task.ts";
import type { Pause, Task } from "../../../runtime/task.ts";

export class CallerContext {
  /** The context of the call that revived the session. Absent until it is taken from the cache. */
  #resource: AsyncResource | undefined;

  /** Implements `Hosting.drive` by running each step of a role's task in the captured context. */
  readonly drive: typeof drive = (task, ...rest) => drive(this.#within(task), ...rest);

  /** Runs `work` in the captured context, or in the current one if none has been captured. */
  readonly run = <Result>(work: () => Result): Result =>
    this.#resource === undefined ? work() : this.#resource.runInAsyncScope(work);

  /** Captures the async context of the current call. */
  capture(): void {
    this.#resource = new AsyncResource("aura.session");
  }

  /** Wraps a task so that each of its steps, and its cleanup, runs in the captured context. */
  *#within<Result>(task: Task<Result>): Task<Result> {
    const steps: Iterator<Pause, Result, void> = task;
    try {
      for (;;) {
        const next = this.run(() => steps.next());
        if (next.done === true) return next.value;
        yield next.value;
      }
    } finally {
      this.run(() => steps.return?.());
    }
  }
}
