/**
 * Actions of the `keeper` role in rewrap: the device that distributes the data keys. A *data key*
 * is the symmetric key with which an account's devices encrypt secrets for each other. Each
 * constitution (membership configuration) gets a new one, so that a removed device cannot read
 * later secrets. A key's `name` is its public id, and `device.ring` is the device's store of keys.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import type { Addressee } from "../../../dsl/model/action.ts";
import { requireCurrentDevice } from "../context.ts";
import type { Named, RewrapContext } from "../context.ts";
import type { HandKeys, NameKey } from "../events.ts";
import { keyNamed, nameOfKey } from "../member-keys.ts";

/**
 * Publishes the id of the current constitution's data key, after generating and storing one if
 * there is none.
 */
export async function name(context: RewrapContext): Promise<NameKey> {
  const { params, device, entropy } = context;
  requireCurrentDevice(context);
  const keys = await device.ring.keys();
  if (keys?.constitution === params.constitution) return { name: nameOfKey(keys.present) };
  const present = entropy("key")(32);
  await device.ring.add({ ...params, present, earlier: [] });
  return { name: nameOfKey(present) };
}

/**
 * Returns the payload that is encrypted to the member `to`: the announced data key as `present`,
 * and the other keys of this device's keyring as `earlier`.
 */
export async function hand(context: Named & Addressee): Promise<HandKeys> {
  const { self, device, Name, to } = context;
  requireCurrentDevice(context, to);
  const keys = await device.ring.keys();
  // Look up the announced key by id, because a concurrent session may since have made another key
  // current.
  const present = keyNamed(keys, Name.name);
  if (keys === undefined || present === undefined) {
    throw new ProtocolError({
      code: "Storage",
      what: "this device no longer has the key that it announced",
      todo: "Let another device distribute the keys",
      where: { device: self },
    });
  }
  return { present, earlier: [keys.present, ...keys.earlier].filter((key) => key !== present) };
}
