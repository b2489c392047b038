/** How a kit's calls wait for its records to reach the relay. */
import type { Awaitable } from "../../../../dsl/model/action.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { kitsOf } from "../../account/kit-records.ts";
import { hasEverything } from "../member/status.ts";
import type { RelayConnection } from "../../network/account-relay.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { READING_RELAY } from "../../context/waits.ts";
import { noLogsError } from "../reading/relay-visit.ts";
import type { KitAtRelay } from "../../account/kit-records.ts";

/** The most epochs that a call waits. */
const UPLOAD_WAIT = 20;

export function stateAtRelay(open: DeviceContext, id: string): KitAtRelay {
  const kit = kitsOf(open.ledger).find((one) => one.id === id);
  return kit === undefined ? "unsent" : open.account.kits.atRelay(kit);
}

/** Returns true if the relay has all that the kit needs, or no upload would help. */
export function isUploadSettled(open: DeviceContext, id: string): Awaitable<boolean> {
  const context = open.account;
  const state = stateAtRelay(open, id);
  return (
    state === "diverged" || (state === "stored" && hasEverything(context, context.dataKeys, id))
  );
}

/** Waits for the condition while the relay is connected, and uploads the recovery set meanwhile without its usual delay. */
export async function untilUploaded(
  open: DeviceContext,
  condition: () => Awaitable<boolean>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { relay } = open;
  relay?.accountChannel.storedSets.flush();
  const mayStop = (): Awaitable<boolean> => {
    if (relay?.isConnected() !== true) return true;
    const { storedSets } = relay.accountChannel;
    // Each refusal wakes this wait, so the set's own backoff must pace the retries.
    if (!storedSets.isRefused) storedSets.flush();
    return condition();
  };
  return untilShown(open, mayStop, signal);
}

/** Waits briefly for the condition, and shows that in `status().pending`. */
export async function untilShown(
  open: DeviceContext,
  condition: () => Awaitable<boolean>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { time } = open;
  const mayStop = (): Awaitable<boolean> => open.isClosed || condition();
  const watch = (wake: () => void): (() => void) => {
    const stops = [open.watch(wake), open.reconciler.watch(wake)];
    return () => stops.forEach((stop) => stop());
  };
  const deadline = { time, epoch: time.epoch() + UPLOAD_WAIT };
  await waitUntil(mayStop, { watch, deadline, signal }).finally(
    open.reconciler.show(() => READING_RELAY),
  );
}

export function requireRelay({ relay }: DeviceContext): RelayConnection {
  if (relay?.client.logs?.() === undefined) throw noLogsError();
  return relay;
}
