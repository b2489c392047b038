/**
 * Runs noble's scrypt without freezing a page. `scryptAsync` pauses with `scheduler.yield` where
 * that exists, and otherwise with a timer. Each of the two needs a correction.
 */
import { scrypt, scryptAsync } from "@noble/hashes/scrypt.js";
import type { ScryptOpts } from "@noble/hashes/scrypt.js";
import { nextTask } from "../time/next-task.ts";

/** The Prioritized Task Scheduling API, which TypeScript 5.9 does not declare. */
interface Tasks {
  readonly yield?: unknown;
  postTask<Result>(task: () => Promise<Result>, options: { signal: AbortSignal }): Promise<Result>;
}

interface PriorityController extends AbortController {
  setPriority(priority: "user-visible" | "background"): void;
}

/** The browser APIs that this module uses. A worker has no `document`, and Safari no `scheduler`. */
interface Host {
  readonly scheduler?: Tasks;
  readonly TaskController?: new () => PriorityController;
  readonly document?: Pick<Document, "hidden">;
}

/** Runs scrypt in slices of `sliceMs`, and calls `onProgress` many times in each. */
type Run = (sliceMs: number, onProgress: () => void) => Promise<Uint8Array>;

const SLICE_MS = 10;
/** A timer takes at least 4 ms, so longer slices keep its overhead at a tenth. */
const TIMER_SLICE_MS = 40;

/** @throws the signal's reason */
export function slicedScrypt(
  secret: Uint8Array,
  salt: Uint8Array,
  cost: ScryptOpts,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const run: Run = (asyncTick, onProgress) =>
    scryptAsync(secret, salt, {
      ...cost,
      asyncTick,
      onProgress: () => {
        signal?.throwIfAborted();
        onProgress();
      },
    });
  const host: Host = globalThis;
  const { scheduler, TaskController } = host;
  return scheduler?.yield === undefined || TaskController === undefined
    ? onTimers(run, () => scrypt(secret, salt, cost))
    : onScheduler(run, scheduler, new TaskController());
}

/**
 * At normal priority, a task that has yielded resumes ahead of all timers and messages, and starves
 * them. At background priority, a busy page starves the task. So each slice lowers the priority,
 * and raises it again once the tasks that were queued meanwhile have run.
 */
function onScheduler(
  run: Run,
  scheduler: Tasks,
  controller: PriorityController,
): Promise<Uint8Array> {
  let isLowered = false;
  const raise = (): void => {
    isLowered = false;
    controller.setPriority("user-visible");
  };
  const giveWay = (): void => {
    if (isLowered) return;
    isLowered = true;
    controller.setPriority("background");
    void nextTask().then(raise);
  };
  return scheduler.postTask(() => run(SLICE_MS, giveWay), { signal: controller.signal });
}

/**
 * A hidden page gets one timer a second or fewer, and has no user to respond to. So once the page
 * is hidden, the derivation starts again without pauses.
 */
async function onTimers(run: Run, runBlocking: () => Uint8Array): Promise<Uint8Array> {
  const host: Host = globalThis;
  const hidden = new Error("the page is hidden");
  try {
    return await run(TIMER_SLICE_MS, () => {
      if (host.document?.hidden === true) throw hidden;
    });
  } catch (error) {
    if (error !== hidden) throw error;
    return runBlocking();
  }
}
