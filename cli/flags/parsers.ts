/** Parsers for option values that several commands share. */
import { InvalidArgumentError } from "commander";
import { secondsOf } from "../../dsl/model/duration.ts";

export function naturalNumber(text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new InvalidArgumentError("Give a whole number.");
}

export const MAX_DEVICES = 64;
export const MAX_RUNS = 1_000_000;

type NumberParser = (text: string) => number;

export function between(min: number, max: number): NumberParser {
  return (text) => {
    const value = /^\d+$/.test(text.trim()) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Give a whole number from ${min} to ${max}.`);
  };
}

/** Returns a parser for a duration such as `10m`, which gives seconds. */
export function secondsUpTo(maxDays: number): NumberParser {
  return (text) => {
    const seconds = secondsOf(text.trim()) ?? 0;
    if (seconds >= 1 && seconds <= maxDays * 86_400) return seconds;
    throw new InvalidArgumentError(
      `Give a duration from 1s to ${maxDays}d, such as 90s, 10m, 12h or 2d.`,
    );
  };
}

export const deviceCount: NumberParser = between(1, MAX_DEVICES);
export const portNumber: NumberParser = between(0, 65_535);

/** Cleans up a pasted replay code by removing quotes, line breaks and a trailing full stop. */
export function replayCode(pasted: string): string {
  return pasted.replaceAll(/[^\w.-]/g, "").replace(/\.+$/, "");
}
