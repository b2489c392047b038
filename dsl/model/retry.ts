/**
 * The option `retry`, of a step or of an action that a role passes at run time, and its validation.
 */
import { secondsOf } from "./duration.ts";
import type { Duration } from "./duration.ts";

/** Calls an action again if it throws, with the same `idempotencyKey`, until its step or its session is over. @tier everyday */
export interface Retry {
  /** The maximum number of calls of the action, including the first. */
  readonly attempts: number;
  /**
   * The pause after the first failure, which doubles after each further one. A bare number counts
   * epochs (seconds by default), and must be below 100. Default: `"1s"`.
   */
  readonly delay?: Duration | number;
  /** The limit on the pause between attempts, at which `delay` stops doubling. */
  readonly maxDelay?: Duration | number;
  /** Returns true for an error that no further attempt can cure. */
  isFinal?(error: unknown): boolean;
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 1;
/**
 * The largest delay that can be written as a bare number. A larger one was probably meant as
 * milliseconds, and would outlast the step's deadline.
 */
const MAX_EPOCHS = 99;
const isValidDelay = (value: unknown): boolean =>
  typeof value === "number" ? isCount(value) && value <= MAX_EPOCHS : isCount(secondsOf(value));
const EXPECTED_DELAY = `a duration of at least "1s", as a whole number with s, m, h or d. A bare number counts epochs, not milliseconds, and is at most ${MAX_EPOCHS}`;

/**
 * For each field of `retry`, its validator and the description of a valid value for the error
 * message.
 */
const FIELDS: Readonly<Record<string, readonly [(value: unknown) => boolean, string]>> = {
  attempts: [isCount, "a whole number of at least 1, which includes the first call"],
  delay: [isValidDelay, EXPECTED_DELAY],
  maxDelay: [isValidDelay, EXPECTED_DELAY],
  isFinal: [(value) => typeof value === "function", "a function of the error"],
};

/**
 * Validates a `retry` option at run time. Returns the error for a wrong shape or an out-of-range
 * number, or `undefined`.
 */
export function retryFault(
  retry: unknown,
): { readonly what: string; readonly todo: string } | undefined {
  if (retry === undefined) return undefined;
  if (typeof retry !== "object" || retry === null)
    return { what: "retry is not an object", todo: 'Write retry: { attempts: 3, delay: "1s" }' };
  const names = Object.keys(FIELDS);
  const unknownOption = Object.keys(retry).find((name) => !names.includes(name));
  if (unknownOption !== undefined)
    return {
      what: `'${unknownOption}' is not an option of retry`,
      todo: `Use ${names.join(", ")}`,
    };
  for (const [name, [isValid, expected]] of Object.entries(FIELDS)) {
    const value: unknown = Reflect.get(retry, name);
    if (value === undefined ? name !== "attempts" : isValid(value)) continue;
    const state = value === undefined ? "missing" : "invalid";
    return { what: `retry.${name} is ${state}`, todo: `Write ${expected}` };
  }
  return undefined;
}
