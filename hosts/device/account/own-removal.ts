/** Ends a waiting call when its own device is removed, since the other members no longer answer it. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import type { AccountContext } from "./context.ts";
import { idsOf } from "./sharing.ts";

/**
 * Runs the work with a signal that also fires if this device is removed meanwhile.
 *
 * @param name the subject of the error message, for example "signing"
 * @throws ProtocolError `InvalidState` if the work fails after that removal
 */
export async function unlessRemoved<Result>(
  { ledger, device }: AccountContext,
  name: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const removal = new AbortController();
  const isMember = (): boolean => ledger.state.member(device.id) !== undefined;
  const wasMember = isMember();
  const unsubscribe = ledger.subscribe(() => {
    if (wasMember && !isMember()) removal.abort();
  });
  try {
    return await work(signal ? anySignal([signal, removal.signal]) : removal.signal);
  } catch (cause) {
    if (!removal.signal.aborted) throw cause;
    throw new ProtocolError({
      code: "InvalidState",
      what: `${name} cannot finish here: ${device.id} was removed`,
      todo: `Use one of the account's devices: ${idsOf(ledger.state.constitution.voters).join(", ")}`,
      where: { device: device.id },
      cause,
    });
  } finally {
    unsubscribe();
  }
}
