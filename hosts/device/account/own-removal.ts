/**
 * Ends a waiting call when this device is removed from the account, since the other members then
 * stop answering it.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { lossReports, lossesIn } from "../../../runtime/membership/loss.ts";
import { anySignal, isSignal } from "../../../runtime/time/signals.ts";
import type { AccountContext } from "./context.ts";

/**
 * Runs the work with a signal that also fires if this device is removed meanwhile.
 *
 * @param name the subject of the error message, for example "signing"
 * @throws ProtocolError `InvalidState` if the work fails after that removal
 */
export async function unlessRemoved<Result>(
  context: AccountContext,
  name: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { ledger, device, reconciler } = context;
  const removal = new AbortController();
  const check = (): void => {
    if (isRemoved(context)) removal.abort();
  };
  // Do not abort a call that starts after the removal, since it may need no other member.
  const stops = isRemoved(context)
    ? []
    : [reconciler.watch(check), ledger.subscribe(check, { session: lossReports.session })];
  const given = signal ?? removal.signal;
  try {
    // A polyfilled `AbortSignal` cannot be combined with another, so it is passed on unchanged.
    return await work(isSignal(given) ? anySignal([given, removal.signal]) : given);
  } catch (cause) {
    if (!removal.signal.aborted) throw cause;
    throw new ProtocolError({
      code: "InvalidState",
      what: `${name} cannot finish here: ${device.id} was removed`,
      todo: "Use one of the account's remaining devices",
      where: { device: device.id },
      cause,
    });
  } finally {
    for (const stop of stops) stop();
  }
}

/**
 * Returns true if this device has been removed. Normally the constitution on its ledger then omits
 * it. After a recovery, or after the other devices have reported it lost, that constitution may
 * still list it, so those cases are checked separately.
 */
function isRemoved({ ledger, device, hooks }: AccountContext): boolean {
  return (
    ledger.state.member(device.id) === undefined ||
    lossesIn(ledger).some(
      ({ outcome }) => outcome?.constitution.former.some(({ id }) => id === device.id) === true,
    ) ||
    hooks.isReplaced?.() === true
  );
}
