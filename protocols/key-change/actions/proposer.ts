/** The proposer's steps. */
import type { KeyChangeContext } from "../context.ts";

export async function awaitConsent({ device, session, signal }: KeyChangeContext): Promise<true> {
  await device.awaitConsent(session, signal);
  return true;
}

export async function apply({ device, session, signal }: KeyChangeContext): Promise<true> {
  await device.apply(session, signal);
  return true;
}
