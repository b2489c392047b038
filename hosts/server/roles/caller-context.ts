/**
 * Roles run in the `AsyncLocalStorage` context of the call that has woken their session, where applications keep the request's
 * user or transaction. The promises of cached roles still carry the context of an earlier call, so they enter the new one here.
 */
import { AsyncResource } from "node:async_hooks";
import { drive } from "../../../runtime/task.ts";
import type { Pause, Task } from "../../../runtime/task.ts";

export class CallerContext {
  /** Absent until the session is taken from the cache. */
  #resource: AsyncResource | undefined;

  /** Runs the tasks of roles, as `Hosting.drive`. */
  readonly drive: typeof drive = (task, ...rest) => drive(this.#within(task), ...rest);

  readonly run = <Result>(work: () => Result): Result =>
    this.#resource === undefined ? work() : this.#resource.runInAsyncScope(work);

  /** Takes the context of the current call. */
  capture(): void {
    this.#resource = new AsyncResource("aura.session");
  }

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
