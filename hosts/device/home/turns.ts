/**
 * An in-process queue that serializes the calls on one folder. It is needed because React's
 * StrictMode and hot reloading open a device again while its earlier `Home` is still opening or
 * closing.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { flushMicrotasks } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { HomeFolder } from "./folder.ts";
import { PLATFORM, platformOf } from "./platform.ts";

export interface Turn {
  /**
   * Marks whether the folder may be held for a long time, because its `Home` is open or waits for
   * another tab or process.
   */
  readonly setInUse: (isInUse: boolean) => void;
  readonly end: () => void;
}

export interface Patience {
  readonly grace?: number;
  readonly signal?: AbortSignal | undefined;
}

interface Holder {
  isInUse: boolean;
  /** Waiting calls with a sequence number up to this one have exceeded their grace period. */
  overdue: number;
}

/**
 * Milliseconds to wait for an open `Home` to start closing, since a cleanup function may shut other
 * things down first.
 */
const GRACE = 3000;
const holders = new Map<string, Holder>();
const changes = new Notifier();
let calls = 0;

/**
 * Waits for the earlier calls on the folder. If a `Home` stays in use beyond the grace period, the
 * caller continues and runs into the folder's lock.
 * @throws ProtocolError `Aborted` if the signal fires
 */
export async function takeTurn(
  options: HomeFolder,
  { grace = GRACE, signal }: Patience,
): Promise<Turn> {
  const { folder } = options;
  const time = platformOf(options).clock;
  const own: Holder = { isInUse: false, overdue: 0 };
  for (let other = holders.get(folder); other !== undefined; other = holders.get(folder)) {
    const holder = other;
    const { isInUse } = other;
    const hasChanged = (): boolean => holders.get(folder) !== holder || holder.isInUse !== isInUse;
    if (isInUse && grace === 0) break;
    const call = (calls += 1);
    // Timers due at nearly the same time fire in any order, so each also ends the waits of earlier
    // calls.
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
  // Do not register a simulated device, which stands for a separate machine.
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
