/** What the options of several commands take. */
import { InvalidArgumentError } from "commander";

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

export const deviceCount: NumberParser = between(1, MAX_DEVICES);
export const portNumber: NumberParser = between(0, 65_535);
