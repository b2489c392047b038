/** The option `retention` of `serve`: its default, and the warning for a number that is meant in days. */

export const DEFAULT_RETENTION_SECONDS: number = 30 * 86_400;
/** Numbers from here on are taken as seconds without doubt. In days, it is over 27 years. */
const MAX_DAYS = 10_000;

/** Checks whether the option is a small number without a unit, other than whole hours. */
export function isLikelyDays(retention: unknown): retention is number {
  return typeof retention === "number" && retention < MAX_DAYS && retention % 3600 !== 0;
}

export function warnOfRetention(retention: unknown): void {
  if (!isLikelyDays(retention)) return;
  process.emitWarning(
    `serve has retention: ${retention}, so it deletes a session ${retention} seconds after its end. Pass "${retention}d" if you mean days, or "${retention}s" to keep it so.`,
    { code: "AURA_RETENTION_UNIT" },
  );
}
