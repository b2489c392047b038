/** What the keeper says. */
import { ProtocolError } from "../../../dsl/index.ts";
import type { Addressee } from "../../../dsl/model/action.ts";
import { requirePresent } from "../context.ts";
import type { Named, RewrapContext } from "../context.ts";
import type { HandKeys, NameKey } from "../events.ts";
import { keyNamed, nameOfKey } from "../member-keys.ts";

/** Names the key of the present members: the one that there is, or a new one, which the keeper keeps first. */
export async function name(context: RewrapContext): Promise<NameKey> {
  const { params, device, entropy } = context;
  requirePresent(context);
  const keys = await device.ring.keys();
  if (keys?.constitution === params.constitution) return { name: nameOfKey(keys.present) };
  const present = entropy("key")(32);
  await device.ring.add({ ...params, present, earlier: [] });
  return { name: nameOfKey(present) };
}

/** Hands a member all keys that the keeper has. */
export async function hand(context: Named & Addressee): Promise<HandKeys> {
  const { self, device, Name, to } = context;
  requirePresent(context, to);
  const keys = await device.ring.keys();
  // Another may have come since, and have the lower name.
  const present = keyNamed(keys, Name.name);
  if (keys === undefined || present === undefined) {
    throw new ProtocolError({
      code: "Storage",
      what: "this device does not have the key any more that it has named",
      todo: "Let another device hand out the keys",
      where: { device: self },
    });
  }
  return { present, earlier: [keys.present, ...keys.earlier].filter((key) => key !== present) };
}
