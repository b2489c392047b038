/**
 * `aura sessions --keys`: counts the stored sessions that are encrypted under each server key, and
 * so cannot be read without it.
 */
import type { ServerKey } from "../../hosts/server/store/server-keys.ts";
import type { KeyCount, ServiceReader } from "../../hosts/server/store/store-reader.ts";
import { printable } from "../../runtime/event/show.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { aligned } from "../terminal/table.ts";
import type { GivenKey } from "./access.ts";

interface KeyUse extends KeyCount {
  /** The places where the secret key was found. Empty if it is missing. */
  readonly sources: readonly string[];
}

/**
 * Returns the number of open and ended sessions under each server key, including keys that no
 * session needs.
 * @param given the keys from the environment and `--key-file`
 * @param stored the key kept in the store itself, if any
 */
export async function keyUses(
  services: readonly ServiceReader[],
  given: readonly GivenKey[],
  stored: ServerKey | undefined,
): Promise<readonly KeyUse[]> {
  const known = stored === undefined ? given : [...given, { ...stored, source: "the store" }];
  const totals = new Map(known.map(({ publicKey }) => [publicKey, { open: 0, ended: 0 }]));
  for (const service of services)
    for await (const { publicKey, open, ended } of service.keyCounts()) {
      const total = getOrMake(totals, publicKey, () => ({ open: 0, ended: 0 }));
      total.open += open;
      total.ended += ended;
    }
  return [...totals].map(([publicKey, total]) => ({
    publicKey,
    ...total,
    sources: known.filter((key) => key.publicKey === publicKey).map(({ source }) => source),
  }));
}

export function keyTable(uses: readonly KeyUse[]): readonly string[] {
  const rows = uses.map(({ publicKey, open, ended, sources }) => [
    printable(publicKey),
    String(open),
    String(ended),
    (sources.join(", ") || "missing") + (open + ended === 0 ? " (no session needs it)" : ""),
  ]);
  return aligned([["PUBLIC KEY", "OPEN", "ENDED", "SECRET KEY"], ...rows]);
}
