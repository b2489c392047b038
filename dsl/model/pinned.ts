/** Pins: one role says which contributions to a collect count, and from then on they are the same for everyone. */
import type { Collected } from "./action.ts";
import { event } from "./event.ts";
import type { PayloadSchema } from "./event.ts";

/** An account has no more devices. */
const most = 64;

const isHash = (value: unknown): boolean =>
  typeof value === "string" && /^[0-9a-f]{64}$/.test(value);

const hashes: PayloadSchema<readonly string[]> = {
  "~standard": {
    version: 1,
    vendor: "aura-choreography",
    validate: (value) =>
      Array.isArray(value) && value.length <= most && value.every(isHash)
        ? { value }
        : { issues: [{ message: `not at most ${most} hashes` }] },
  },
};

/** The event of a `broadcast` with `pins`: the hex hashes of the events that count. Generated scripts import it. */
export const Pinned = event("Pinned", hashes, "device");

/** The payload of a step that pins what its role has collected under `label`. */
export function hashesOf(label: string) {
  return (known: Readonly<Record<string, Collected<unknown> | undefined>>): readonly string[] =>
    known[label]?.map(({ hash }) => hash) ?? [];
}
