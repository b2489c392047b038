/** The action of the `member` role in rewrap: a device that receives the data keys. */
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
