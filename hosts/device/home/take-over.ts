/** Hands a device over to another tab that has asked for it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isSuperseded } from "../../../runtime/platform/tab-database.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { closeTimeoutMs } from "../folder/options.ts";

export function takenOver(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "TakenOver",
    what: "another tab has taken this device over",
    todo: 'Continue there, or open it again with ifOpen: "wait" or "take-over"',
  });
}

/**
 * Wraps `onError`, so that it does not get the writes that fail because another page has opened the
 * device. The application hears of that once, as of any other take-over.
 */
export function unlessSuperseded(onError: (error: unknown) => void): (error: unknown) => void {
  const isConsequence = (error: unknown): boolean =>
    error instanceof ProtocolError && (isSuperseded(error.cause) || isConsequence(error.cause));
  return (error) => (isConsequence(error) ? undefined : onError(error));
}

/**
 * Calls `onTakeOver` and then closes the device. The application has `closeTimeout` to store its
 * own data, for which it may need the device. If the other tab has already opened the device, as
 * while this page was in the back/forward cache, the device is closing when `onTakeOver` runs.
 */
export async function handOver(open: DeviceContext, close: () => Promise<void>): Promise<void> {
  const { options, clock } = open;
  const { onError, onTakeOver = () => onError(takenOver()) } = options;
  if (open.closing.aborted) return;
  let cancel: (() => void) | undefined;
  const late = new Promise<void>((resolve) => {
    cancel = clock.at(clock.epoch() + closeTimeoutMs(options), resolve);
  });
  try {
    await Promise.race([late, Promise.resolve().then(onTakeOver).catch(onError)]);
  } finally {
    cancel?.();
    await close();
  }
}
