/** The device's reconciler as an account's operations use it. Their work, listeners and waits end with the account. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { FollowUp, PendingWork } from "./follow-up.ts";
import type { Reconciler } from "./reconcile.ts";
import type { DeviceStanding } from "./standing.ts";

export interface AccountReconciler extends Pick<
  Reconciler,
  "show" | "shown" | "wake" | "retry" | "watch"
> {
  readonly add: (followUp: FollowUp) => void;
  /** Lists the account's due work, and the waits added with `show`. */
  readonly pending: () => Promise<readonly PendingWork[]>;
  /**
   * Waits for a condition, checking it each time that the reconciler wakes.
   * @returns false if the deadline comes first
   * @throws ProtocolError `Aborted` if the signal fires or the device closes first
   */
  readonly until: (condition: () => Awaitable<boolean>, options?: WaitOptions) => Promise<boolean>;
}

interface WaitOptions {
  readonly deadline?: number;
  readonly signal?: AbortSignal | undefined;
}

interface AccountLife {
  readonly time: TimeSource;
  /** Fires when the account closes or is suspended. */
  readonly stopped: AbortSignal;
  readonly standing: () => DeviceStanding;
}

/** A device has one account at a time, so this drops the work of the one before. */
export function accountReconciler(
  reconciler: Reconciler,
  { time, stopped, standing }: AccountLife,
): AccountReconciler {
  reconciler.dropAccount();
  const changes = new Notifier();
  const unwatch = reconciler.watch(() => changes.notify());
  stopped.addEventListener("abort", () => {
    unwatch();
    changes.notify();
  });
  return {
    add: (followUp) => reconciler.add(followUp, "account"),
    show: (describe) => reconciler.show(describe),
    shown: () => reconciler.shown(),
    pending: async () => [...(await reconciler.pending("account")), ...reconciler.shown()],
    wake: () => reconciler.wake(),
    retry: () => reconciler.retry(),
    watch: changes.watch,
    until: (condition, { deadline = Infinity, signal } = {}) => {
      const check = (): Awaitable<boolean> => {
        if (stopped.aborted) throw stoppedError(standing());
        if (signal?.aborted === true)
          throw aborted(
            "Cancelled",
            "the call was cancelled",
            "Call it again if it is still wanted",
          );
        return condition();
      };
      return waitUntil(check, {
        watch: changes.watch,
        deadline: { time, epoch: deadline },
        signal,
      });
    },
  };
}

function stoppedError({ name, restoring }: DeviceStanding): ProtocolError {
  if (restoring !== undefined && name !== "closed") return restoring.error;
  return aborted(
    "Paused",
    "the device was closed",
    "Open it again: unfinished work then continues",
  );
}

function aborted(reason: "Paused" | "Cancelled", what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Aborted", reason, what, todo });
}
