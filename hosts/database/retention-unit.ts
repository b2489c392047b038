/** Warns of a `retention` option of `serve` or of a relay that is probably meant in days. */
import { warn } from "../../runtime/warning.ts";

/** Numbers from here on are taken as seconds without doubt. In days, it is over 27 years. */
const MAX_DAYS = 10_000;

/** Checks whether the option is a small number without a unit, other than whole hours. */
export function isLikelyDays(retention: unknown): retention is number {
  return typeof retention === "number" && retention < MAX_DAYS && retention % 3600 !== 0;
}

/** @param subject names the host and what it deletes, as in "serve deletes an ended session" */
export function warnOfRetention(retention: unknown, subject: string): void {
  if (!isLikelyDays(retention)) return;
  warn(
    `With retention: ${retention}, ${subject} after ${retention} seconds. Pass "${retention}d" if you mean days, or "${retention}s" to keep it so.`,
    { code: "AURA_RETENTION_UNIT" },
  );
}
