/**
 * The action of the `member` role in rewrap: a device that receives the data keys, with which an
 * account's devices encrypt secrets for each other. The role `keeper` sends them in `Hand`. A
 * *guardian* is a member of the account that helps to recover it, and is not one of its devices.
 */
import type { NoPayload } from "../../../dsl/model/event.ts";
import { requireCurrentDevice } from "../context.ts";
import type { Handed } from "../context.ts";

/** Adds the received data keys to this device's keyring. */
export async function keep(context: Handed): Promise<NoPayload> {
  const { params, participants, device, Hand } = context;
  requireCurrentDevice(context);
  // The keeper must be a device. A guardian could distribute a key of its own, and read everything
  // encrypted afterwards.
  requireCurrentDevice(context, participants.keeper);
  await device.ring.add({ ...params, ...Hand });
  return {};
}
