/** Decides whether a receipt's signers are who it says, by its votes or by keys that the reader knows. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { printable } from "../event/show.ts";
import { invalidReceipt } from "./receipt.ts";
import type { Receipt } from "./receipt.ts";

/** Public signing keys in hex, by device id. */
export type KnownKeys = Readonly<Record<string, string>>;

/**
 * Returns the ids of the members whose keys neither the receipt's votes nor `keys` confirm.
 * @throws ProtocolError `NotAdmitted` if the receipt gives a device of `keys` another key, or has none of those devices
 */
export function unknownSigners({ members, unproved }: Receipt, keys: KnownKeys): readonly string[] {
  const known = new Map(Object.entries(keys));
  const other = members.find(({ id, key }) => (known.get(id)?.toLowerCase() ?? key) !== key);
  if (other !== undefined)
    throw invalidReceipt(`its key for ${other.id} differs from the key that was passed`);
  const unknown = unproved.filter((id) => !known.has(id));
  if (unknown.length === 0 && known.size > 0 && !members.some(({ id }) => known.has(id)))
    throw new ProtocolError({
      code: "NotAdmitted",
      what: printable(
        `the passed keys confirm nothing: the receipt has only ${members.map(({ id }) => id).join(", ")}`,
      ),
      todo: "Check the spelling of the ids. If it is right, the receipt is not from those devices",
    });
  return unknown;
}

/** Throws unless the receipt's votes or `keys` confirm the key of each of its members. */
export function requireKnownSigners(receipt: Receipt, keys: KnownKeys): void {
  const unknown = unknownSigners(receipt, keys);
  if (unknown.length === 0) return;
  const entries = unknown.map((id) => `${JSON.stringify(id)}: KEY`).join(", ");
  throw new ProtocolError({
    code: "NotAdmitted",
    what: printable(
      `unverified signers: the receipt does not prove the key of ${unknown.join(", ")}, so anybody could have made it`,
    ),
    todo: printable(
      `Do not trust it, unless you know the keys, as from \`members\` of a receipt that your own device made. Then pass { keys: { ${entries} } }`,
    ),
  });
}
