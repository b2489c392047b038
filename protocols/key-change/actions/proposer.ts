/**
 * Actions of the `proposer` role in a key change: waiting for the other devices' consent, and then
 * carrying the change out. Both delegate to the device's callbacks, and the session only makes them
 * resume after a restart.
 */
import type { KeyChangeContext } from "../context.ts";

export async function awaitConsent({ device, session, signal }: KeyChangeContext): Promise<true> {
  await device.awaitConsent(session, signal);
  return true;
}

export async function apply({ device, session, signal }: KeyChangeContext): Promise<true> {
  await device.apply(session, signal);
  return true;
}
