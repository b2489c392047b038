/**
 * Journals an action's original answer or error for `undo` and `onOrphan`. The *replay entry*,
 * which is stored under the action's own key for a restarted role to continue with, does not
 * suffice: if the answer is a message's payload, it has only the wire form.
 */
import { isPlainObject } from "../../value/plain.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { fromWire } from "../../value/wire.ts";
import { errorText, innerText } from "./cause.ts";
import type { Journal } from "./journal.ts";

/**
 * The journal key prefix of an action's original answer, as opposed to its wire form. It mentions
 * `undo` for compatibility with stored journals.
 */
export const ANSWER = "undo answer ";
/** The key prefix that marks a call whose step ended without its answer. */
export const SKIPPED = "skipped ";
/**
 * The key prefix for the plain-data fields of an answer that is not plain data as a whole, such as
 * a database row.
 */
const FIELDS = "answer fields ";
const ERROR = "error ";
const ERROR_CAUSE = "error cause ";
const MAX_MESSAGE = 500;

/**
 * Journals an action's answer, or as much of it as is plain data. It is durable after the journal's
 * next flush.
 */
export function keepAnswer(journal: Journal, key: string, answer: unknown): void {
  const whole = snapshotOf(answer);
  if (typeof whole === "string") return journal.record(ANSWER + key, whole);
  const part = plainFields(answer);
  if (part !== undefined) journal.record(FIELDS + key, part);
}

/** Serializes those fields of an object that are plain data. */
export function plainFields(answer: unknown): string | undefined {
  const fields = Object.entries(Object.getOwnPropertyDescriptors(answer)).flatMap(
    ([name, { enumerable, value }]: [string, TypedPropertyDescriptor<unknown>]) =>
      enumerable === true && value !== undefined && typeof snapshotOf(value) === "string"
        ? [[name, value] as const]
        : [],
  );
  const part = snapshotOf(Object.fromEntries(fields));
  return typeof part === "string" ? part : undefined;
}

/**
 * Returns the answer that the action gave in an earlier run, or `undefined` if none is journalled.
 * If the original was not kept whole, it is approximated from the replay entry, plus the original's
 * plain fields if that entry is a payload.
 */
export function keptAnswer(
  journal: Journal,
  key: string,
): { readonly answer: unknown } | undefined {
  const whole = journal.recovered(ANSWER + key);
  if (whole !== undefined) return { answer: restore(whole) };
  const entry = journal.recovered(key);
  if (entry === undefined) return undefined;
  if (key.split(" ")[2] !== "payload") return { answer: restore(entry) };
  const sent = fromWire(restore(entry));
  const fields = restore(journal.recovered(FIELDS + key) ?? "null");
  return { answer: isPlainObject(sent) && isPlainObject(fields) ? { ...sent, ...fields } : sent };
}

/** Keeps the message of a failed attempt's error, and the text of its cause. It is durable after the journal's next flush. */
export function keepError(journal: Journal, key: string, error: unknown): void {
  const text: unknown = typeof error === "string" ? error : Reflect.get(Object(error), "message");
  const message = typeof text === "string" ? text.slice(0, MAX_MESSAGE) : "";
  journal.record(ERROR + key, message);
  journal.record(ERROR_CAUSE + key, message === "" ? errorText(error) : innerText(error));
}

/** Rebuilds an approximation of the error that the action threw in an earlier run. */
export function keptError(journal: Journal, key: string): Error {
  const cause = journal.recovered(ERROR_CAUSE + key) ?? "";
  return new Error(journal.recovered(ERROR + key), cause === "" ? {} : { cause });
}
