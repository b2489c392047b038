/**
 * An in-process mutex for each device folder. React's StrictMode and hot reloading open a device
 * again while its earlier `Home` is still opening or closing, which would fail on the folder's real
 * lock (a file lock, or its browser equivalent). The mutex makes such a call wait instead. It does
 * not wait for good: if the earlier `Home` stays open, the call proceeds, and gets the real lock's
 * error.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { flushMicrotasks } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { PLATFORM, platformOf } from "./platform.ts";
import type { PlatformOptions } from "./platform.ts";

/** The handle of a call that has passed the mutex. Call `end` to release it. */
export interface MutexGuard {
  /**
   * Marks the folder as *in use*: held for an unknown time, because its `Home` is open or waits for
   * another tab or process. Other calls wait for such a holder only for their grace period, and for
   * any other holder without a limit.
   */
  readonly setInUse: (isInUse: boolean) => void;
  readonly end: () => void;
}

export interface MutexWaitOptions {
  /**
   * Milliseconds to wait for the folder's mutex while its holder is in use. Defaults to `GRACE_MS`.
   */
  readonly grace?: number;
  readonly signal?: AbortSignal | undefined;
}

/** The state of the call that holds a folder's mutex. */
interface Holder {
  isInUse: boolean;
  /**
   * The number of the latest wait for this holder whose grace period has ended. Waits are numbered
   * by `waitCounter`, and all up to this one stop waiting.
   */
  overdue: number;
}

/**
 * Milliseconds to wait for an open `Home` to start closing, since a cleanup function may shut other
 * things down first.
 */
const GRACE_MS = 3000;
const holders = new Map<string, Holder>();
const changes = new Notifier();
let waitCounter = 0;

/**
 * Waits until the earlier calls on the folder have released the mutex, and takes it. If the holder
 * stays in use beyond the grace period, it returns without the mutex, and the caller runs into the
 * folder's real lock.
 * @throws ProtocolError `Aborted` if the signal fires
 */
export async function acquireFolderMutex(
  options: PlatformOptions & { readonly folder: string },
  { grace = GRACE_MS, signal }: MutexWaitOptions,
): Promise<MutexGuard> {
  const { folder } = options;
  const time = platformOf(options).clock;
  const own: Holder = { isInUse: false, overdue: 0 };
  for (let other = holders.get(folder); other !== undefined; other = holders.get(folder)) {
    const holder = other;
    const { isInUse } = other;
    const hasChanged = (): boolean => holders.get(folder) !== holder || holder.isInUse !== isInUse;
    if (isInUse && grace === 0) break;
    const call = (waitCounter += 1);
    // Timers due at nearly the same time fire in any order. To keep waiting calls in order, each
    // timer also ends the waits of earlier calls.
    const expire = (): void => {
      holder.overdue = Math.max(holder.overdue, call);
      changes.notify();
    };
    const cancel = isInUse ? time.at(time.epoch() + grace, expire, "deadline") : undefined;
    await waitUntil(() => hasChanged() || holder.overdue >= call, { watch: changes.watch, signal });
    cancel?.();
    if (signal?.aborted === true || (holder.overdue >= call && !hasChanged())) break;
    // Yield, so that the previous caller's next call goes first, as `createAccount` does after
    // `hasAccount`.
    await flushMicrotasks();
  }
  throwIfCancelled(signal);
  // A simulated device stands for a separate machine, so it never holds this process's mutex.
  if (!holders.has(folder) && options[PLATFORM] === undefined) holders.set(folder, own);
  return {
    setInUse: (isInUse) => {
      own.isInUse = isInUse;
      changes.notify();
    },
    end: () => {
      if (holders.get(folder) === own) holders.delete(folder);
      changes.notify();
    },
  };
}

export function throwIfCancelled(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true)
    throw new ProtocolError({
      code: "Aborted",
      reason: "Cancelled",
      what: "the call was cancelled",
      todo: "Call it again if it is still wanted",
    });
}
