/**
 * The built-in event of a pin. In a `collect`, each member of a family sends a message (its
 * contribution), and different devices may receive different subsets. A pin is a broadcast in which
 * one role fixes which contributions count, so that all devices use the same set.
 */
import type { Collected } from "./action.ts";
import { event } from "./event.ts";
import type { PayloadSchema } from "./event.ts";

/** The maximum number of devices in an account, and so of hashes in a pin. */
const maxHashes = 64;

const isHash = (value: unknown): boolean =>
  typeof value === "string" && /^[0-9a-f]{64}$/.test(value);

const hashes: PayloadSchema<readonly string[]> = {
  "~standard": {
    version: 1,
    vendor: "aura-choreography",
    validate: (value) =>
      Array.isArray(value) && value.length <= maxHashes && value.every(isHash)
        ? { value }
        : { issues: [{ message: `not at most ${maxHashes} hashes` }] },
  },
};

/** The event of a `broadcast` with `pins`: the hex hashes of the events that count. Generated scripts import it. @tier internal */
export const Pinned = event("Pinned", hashes, "device");

/**
 * Returns the payload function of a pin, which lists the hashes of the contributions that the
 * sender collected under `label`.
 */
export function hashesOf(label: string) {
  return (
    valuesByLabel: Readonly<Record<string, Collected<unknown> | undefined>>,
  ): readonly string[] => valuesByLabel[label]?.map(({ hash }) => hash) ?? [];
}
