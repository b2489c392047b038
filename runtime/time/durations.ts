/** Converts options that take a number of epochs or a duration such as `"10m"`. */
import { secondsOf } from "../../dsl/model/duration.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { nowOf } from "./time-source.ts";
import type { TimeSource } from "./time-source.ts";

/** A century. It keeps a deadline a safe integer on any clock. */
export const MAX_SECONDS = 36_500 * 86_400;

/** Rounded up. */
export function epochsIn(seconds: number, { epochMs = 1000 }: TimeSource): number {
  return Math.ceil((seconds * 1000) / epochMs);
}

/**
 * The option's value in epochs, rounded up.
 *
 * @throws ProtocolError `InvalidInput` unless that is a whole number from `min` to `max`
 */
export function epochsOf(
  option: string,
  value: unknown,
  { epochMs = 1000 }: TimeSource,
  { min = 1, max = Number.MAX_SAFE_INTEGER }: { readonly min?: number; readonly max?: number } = {},
): number {
  const longest = Math.min(Math.floor((max * epochMs) / 1000), MAX_SECONDS);
  const seconds = secondsOf(value) ?? Infinity;
  const epochs =
    typeof value === "number"
      ? value
      : seconds > longest
        ? 0
        : Math.ceil((seconds * 1000) / epochMs);
  if (Number.isSafeInteger(epochs) && epochs >= min && epochs <= max) return epochs;
  const shortest = Math.floor(((min - 1) * epochMs) / 1000) + 1;
  const numbers = typeof value === "string" ? "" : `. A number counts epochs of ${epochMs} ms`;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${typeof value === "number" ? value : JSON.stringify(String(value))}`,
    todo: `Pass a duration from ${written(shortest)} to ${written(longest)}, as a whole number with s, m, h or d${numbers}`,
  });
}

/** The epoch of a deadline. A number is that epoch already, and a duration counts from now. */
export function deadlineOf<Absolute extends number | undefined>(
  option: string,
  value: Absolute | Duration,
  time: TimeSource,
): Absolute | number {
  return typeof value === "string" ? Math.ceil(nowOf(time)) + epochsOf(option, value, time) : value;
}

function written(seconds: number): string {
  return seconds % 86_400 === 0 ? `"${seconds / 86_400}d"` : `"${seconds}s"`;
}
