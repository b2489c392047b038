/** Formats durations for display. This code also runs in the explorer page. */

const UNITS = [
  ["d", 86_400, Infinity],
  ["h", 3600, 24],
  ["m", 60, 60],
  ["s", 1, 60],
] as const;

/**
 * Formats a number of seconds like `7d` or `1h 30m`.
 * @param precision the number of units to show, starting from the largest
 */
export function durationText(seconds: number, precision: number = UNITS.length): string {
  if (seconds < 60) return `${Number(Math.max(seconds, 0).toFixed(3))}s`;
  return UNITS.filter(([, size]) => seconds >= size)
    .slice(0, precision)
    .flatMap(([unit, size, most]) => {
      const count = Math.floor(seconds / size) % most;
      return count === 0 ? [] : `${count}${unit}`;
    })
    .join(" ");
}
