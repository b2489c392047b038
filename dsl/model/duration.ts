/** Deadlines and pauses in time units. */

/** A whole number of seconds, minutes, hours or days, such as `"30s"` or `"3d"`. @tier advanced */
export type Duration = `${bigint}${"s" | "m" | "h" | "d"}`;

const SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3600, d: 86_400 };

/** Converts a duration such as `"5m"` to seconds. Returns `undefined` for any other value. */
export function secondsOf(value: unknown): number | undefined {
  if (typeof value !== "string" || !/^-?\d+[smhd]$/.test(value)) return undefined;
  return Number(value.slice(0, -1)) * (SECONDS[value.slice(-1)] ?? 1);
}
