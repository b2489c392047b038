/**
 * A task that pauses with `scheduler.yield`, as noble's do, resumes ahead of all timers and messages, and starves them.
 * At background priority, a busy page would starve the task. So its priority is low only until the queued tasks have run.
 */
import { nextTask } from "./next-task.ts";

/** The Prioritized Task Scheduling API, which Node and Safari lack, and TypeScript 5.9 does not declare. */
interface Host {
  readonly scheduler?: {
    postTask<Result>(
      task: () => Promise<Result>,
      options: { signal: AbortSignal },
    ): Promise<Result>;
  };
  readonly TaskController?: new () => AbortController & {
    setPriority(priority: "user-visible" | "background"): void;
  };
}

/** Runs work whose next pause, once it has called `giveWay`, lets a page's timers and messages run. */
export function givingWay<Result>(work: (giveWay: () => void) => Promise<Result>): Promise<Result> {
  const globals: object = globalThis;
  const host: Host = globals;
  const { scheduler, TaskController } = host;
  if (scheduler === undefined || TaskController === undefined) return work(() => undefined);
  const controller = new TaskController();
  let raising: Promise<void> | undefined;
  const raise = (): void => {
    raising = undefined;
    controller.setPriority("user-visible");
  };
  const giveWay = (): void => {
    controller.setPriority("background");
    raising ??= nextTask().then(raise);
  };
  return scheduler.postTask(() => work(giveWay), { signal: controller.signal });
}
