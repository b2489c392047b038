/**
 * Converts options that take a number of epochs or a duration such as `"10m"`. An epoch is the
 * clock's unit of time, one second by default.
 */
import { secondsOf } from "../../dsl/model/duration.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { quotedInput } from "../../dsl/errors/quoted-input.ts";
import { nowOf } from "./time-source.ts";
import type { TimeSource } from "./time-source.ts";

/**
 * The longest allowed duration, a century. The limit keeps every deadline a safe integer on any
 * clock.
 */
export const MAX_SECONDS = 36_500 * 86_400;

/** The account's own deadlines count epochs of any length, and are fewer than this ahead. */
const MAX_OWN_EPOCHS = 2 ** 33;

/** Converts seconds to epochs, rounding up. */
export function epochsIn(seconds: number, { epochMs = 1000 }: TimeSource): number {
  return Math.ceil((seconds * 1000) / epochMs);
}

/**
 * Converts an option, given in epochs or as a duration, to whole epochs, rounding up.
 * @throws ProtocolError `InvalidInput` unless the result is an integer from `min` to `max`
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
        ? -1
        : Math.ceil((seconds * 1000) / epochMs);
  if (Number.isSafeInteger(epochs) && epochs >= min && epochs <= max) return epochs;
  const shortest = Math.max(0, Math.floor(((min - 1) * epochMs) / 1000) + 1);
  const numbers = typeof value === "string" ? "" : `. A number counts epochs of ${epochMs} ms`;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${quotedInput(value)}`,
    todo: `Pass a duration from ${durationText(shortest)} to ${durationText(longest)}, as a whole number with s, m, h or d${numbers}`,
  });
}

/**
 * Like `epochsOf`, for an option that deletes data, lets a recovery through or ends a credential. It
 * refuses a number, which may be meant in days or milliseconds.
 * @throws ProtocolError `InvalidInput`
 */
export function epochsOfDuration(...given: Parameters<typeof epochsOf>): number {
  const [option, value, { epochMs = 1000 }] = given;
  if (typeof value !== "number") return epochsOf(...given);
  const count = Number.isSafeInteger(value) && value > 0 ? value : 90;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${value}, which has no unit`,
    todo: `Pass a duration, such as "${count}d" for days or "${Math.ceil((count * epochMs) / 1000)}s" for seconds`,
  });
}

/**
 * Converts a deadline option to an absolute epoch. A number already is one, and a duration counts
 * from now.
 * @throws ProtocolError `InvalidInput` for an epoch over a century ahead, such as one in milliseconds
 */
export function deadlineOf<Absolute extends number | undefined>(
  option: string,
  value: Absolute | Duration,
  time: TimeSource,
): Absolute | number {
  if (typeof value === "string") return Math.ceil(nowOf(time)) + epochsOf(option, value, time);
  const latest = time.epoch() + Math.max(epochsIn(MAX_SECONDS, time), MAX_OWN_EPOCHS);
  if (value === undefined || !(value > latest)) return value;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${option} cannot be ${value}, which is over a century ahead in epochs of ${time.epochMs ?? 1000} ms`,
    todo: 'Pass a duration from now such as "1h", or leave it out',
  });
}

function durationText(seconds: number): string {
  return seconds % 86_400 === 0 ? `"${seconds / 86_400}d"` : `"${seconds}s"`;
}
