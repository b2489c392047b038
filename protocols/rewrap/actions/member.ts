/** What each member keeps. */
import type { NoPayload } from "../../../dsl/model/event.ts";
import { requirePresent } from "../context.ts";
import type { Handed } from "../context.ts";

/** Keeps them, beside those that this device has. */
export async function keep(context: Handed): Promise<NoPayload> {
  const { params, participants, device, Hand } = context;
  requirePresent(context);
  // A guardian could hand out a key of its own, and read what is wrapped from then on.
  requirePresent(context, participants.keeper);
  await device.ring.add({ ...params, ...Hand });
  return {};
}
