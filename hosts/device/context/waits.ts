/** The waits before and after a call on an open device: for the relay, the end of a restore, an upgrade and the disk. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { UPGRADE_WAIT, releaseOf, requireRelease } from "../../../runtime/ledger/format-support.ts";
import { trySync } from "../../../runtime/ledger/try-sync.ts";
import { whenWritten } from "../../../runtime/platform/files.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { Account } from "../account/account.ts";
import { otherVoters } from "../account/calls.ts";
import type { PendingWork } from "../account/follow-up.ts";
import { mayHaveStarted } from "../disk/storage.ts";
import { throwIfCancelled } from "../folder/folder-mutex.ts";
import { isRead } from "../network/channel/account-channel.ts";
import type { DeviceContext } from "./device-context.ts";

/** Epochs that a call waits for a restored device to catch up. */
export const CATCH_UP_WAIT = 20;
/** Epochs after opening in which the first connection to the relay is expected. */
export const CONNECT_WAIT = 3;
/** Epochs that a call on a restored device waits for a new connection to the relay or a peer. */
const RECONNECT_WAIT = 2;
/** The pending entry of a call that waits for the relay, and for no member. */
export const READING_RELAY: PendingWork = {
  kind: "call",
  subject: "reading the account's events",
  waitingFor: [],
  error: "Waiting for the relay",
};

/** An account without a relay has nothing to read. */
export function hasReadRelay({ relay }: DeviceContext): boolean {
  return relay === undefined || isRead(relay.state());
}

/** Unlike an unreachable relay, one that is being read is worth waiting for. */
export function isReadingRelay(open: DeviceContext): boolean {
  return !hasReadRelay(open) && open.relay?.isConnected() === true;
}

/** Waits for the condition, the signal, the timeout or `close`. Returns whether the condition holds. */
export async function until(
  open: DeviceContext,
  condition: () => boolean,
  epochs: number,
  signal?: AbortSignal,
): Promise<boolean> {
  const { time } = open;
  await waitUntil(() => condition() || open.isClosed, {
    watch: (wake) => open.watch(wake),
    deadline: { time, epoch: time.epoch() + epochs },
    signal,
  });
  return condition();
}

/** Like `until`, for a call. `status().pending` has the described entry for as long as it waits. */
export async function callUntil(
  open: DeviceContext,
  condition: () => boolean,
  epochs: number,
  describe: () => PendingWork,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  if (condition()) return true;
  return until(open, condition, epochs, signal).finally(open.reconciler.show(describe));
}

/** Like `until`, for a call's condition that only the relay can bring about. */
export function untilRead(
  open: DeviceContext,
  condition: () => boolean,
  signal?: AbortSignal,
  epochs: number = CATCH_UP_WAIT,
): Promise<boolean> {
  return callUntil(open, condition, epochs, () => READING_RELAY, signal);
}

/**
 * Returns the account for a call, which then checks the device's standing. A restored device may
 * catch up at any moment, so this first waits for that, but only briefly while the relay or the
 * device that it needs is absent.
 */
export async function ready(open: DeviceContext, signal?: AbortSignal): Promise<Account> {
  if (open.standing().name === "left-behind") await untilRelayIsRead(open, signal);
  const isWritable = (): boolean => open.standing().name !== "restoring";
  const isConnected = (): boolean => open.relay?.isConnected() === true;
  const needsPeer = (): boolean => open.standing().restoring?.need === "another-device";
  const canCatchUp = (): boolean =>
    isWritable() || (isConnected() && (!needsPeer() || open.network.connected.length > 0));
  const describe = (): PendingWork => ({
    kind: "call",
    subject: "catching up",
    waitingFor: needsPeer() ? otherVoters(open) : [],
    ...present({ error: open.standing().restoring?.error.message }),
  });
  if (!isWritable() && !isConnected()) open.relay?.revive();
  if (await callUntil(open, canCatchUp, RECONNECT_WAIT, describe, signal))
    await callUntil(open, isWritable, CATCH_UP_WAIT, describe, signal);
  return accountAfterWait(open, signal);
}

/** Like `ready`, for a call that may need no write. It waits only while a restored device is reading its missed events. */
export async function readyToRead(open: DeviceContext, signal?: AbortSignal): Promise<Account> {
  const hasEvents = (): boolean => {
    const { name, restoring } = open.standing();
    return name !== "restoring" || restoring?.need !== "events";
  };
  await untilRead(open, hasEvents, signal);
  return accountAfterWait(open, signal);
}

/**
 * Like `ready`, but first reads the account's events from the relay. A guardian then knows the
 * current membership, and a device whose restore went undetected finds its own later votes.
 */
export async function readyAfterReading(
  open: DeviceContext,
  signal?: AbortSignal,
): Promise<Account> {
  await untilRelayIsRead(open, signal);
  return ready(open, signal);
}

/** A cancelled call must not fail for a standing that the rest of its wait might have ended. */
function accountAfterWait(open: DeviceContext, signal: AbortSignal | undefined): Account {
  open.requireOpen();
  if (["restoring", "left-behind"].includes(open.standing().name)) throwIfCancelled(signal);
  return open.account;
}

/**
 * Gives a device that has just opened time to connect, until `isEnough` holds. One that is left
 * behind gets time to read the relay.
 */
export function untilConnected(
  open: DeviceContext,
  isEnough: () => boolean,
  signal: AbortSignal | undefined,
): Promise<void> {
  return open.standing().name === "left-behind"
    ? untilRelayIsRead(open, signal)
    : whileConnecting(open, isEnough, signal);
}

/**
 * An unreachable relay delays this only just after opening. A device that is left behind waits
 * here too, since the proof that it lacks may have reached the relay while it was closed.
 */
async function untilRelayIsRead(
  open: DeviceContext,
  signal: AbortSignal | undefined,
): Promise<void> {
  await whileConnecting(open, () => open.relay?.isConnected() !== false, signal);
  await untilRead(open, () => !isReadingRelay(open), signal);
}

async function whileConnecting(
  open: DeviceContext,
  isEnough: () => boolean,
  signal: AbortSignal | undefined,
): Promise<void> {
  const epochs = open.openedAt + CONNECT_WAIT - open.time.epoch();
  if (epochs > 0) await untilRead(open, isEnough, signal, epochs);
}

/**
 * Gives a restored device time to catch up when it opens, and then waits briefly until the relay
 * has the events that it wrote. Tells `onError` if the device stays read-only.
 */
export async function untilRestored(open: DeviceContext): Promise<void> {
  if (!(await until(open, () => open.standing().name !== "restoring", CATCH_UP_WAIT)))
    return open.reporting(() => requireWritable(open));
  const { storedSets } = open.relay?.accountChannel ?? {};
  if (open.wasRestored && storedSets !== undefined)
    await until(open, () => storedSets.isComplete, CONNECT_WAIT);
}

export function requireWritable(open: DeviceContext): void {
  const { restoring } = open.standing();
  if (restoring !== undefined) throw restoring.error;
}

/**
 * Requires that all these members have advertised `release`. They get time for that, since one that
 * has just joined advertises only when it first connects.
 * @param subject the call's name in `status().pending` and in the error
 * @throws ProtocolError `Outdated`; `Aborted` if the signal fires first
 */
export async function awaitRelease(
  open: DeviceContext,
  subject: string,
  ids: readonly string[],
  release: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { ledger, device } = open;
  const behind = (): string[] => ids.filter((id) => releaseOf(ledger, id) < release);
  const describe = (): PendingWork => ({ kind: "call", subject, waitingFor: behind() });
  if (await callUntil(open, () => behind().length === 0, UPGRADE_WAIT, describe, signal)) return;
  open.requireOpen();
  if (signal?.aborted === true)
    throw open.aborted(
      "Cancelled",
      `${subject} was cancelled`,
      "Call it again if it is still needed",
    );
  requireRelease(ledger, ids, release, subject, { device: device.id });
}

/**
 * Awaits an operation and its writes. A disk failure is rethrown as `MayHaveStarted`, since other
 * devices, or this one after a restart, can still complete the operation.
 */
export async function mayComplete<T>(open: DeviceContext, operation: Promise<T>): Promise<T> {
  try {
    const result = await whenWritten(open.storage.disk.files, operation);
    open.ledger.syncDeferred?.();
    return result;
  } catch (error) {
    trySync(open.ledger);
    const isStorage = error instanceof ProtocolError && error.code === "Storage";
    // A restored device refuses before it writes anything.
    if (!isStorage || error.reason !== undefined || open.standing().restoring !== undefined)
      throw error;
    throw mayHaveStarted(error, "the operation may have started, and may still complete");
  }
}
