/** The journal has a payload in its wire form, but `undo` and `onOrphan` get what the action returned. */
import { isPlainObject } from "../../value/plain.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { fromWire } from "../../value/wire.ts";
import { errorText, innerText } from "./cause.ts";
import type { Journal } from "./journal.ts";

/** Starts the key of an answer. The name is that of earlier releases, which kept one only for `undo`. */
export const ANSWER = "undo answer ";
/** Marks a call whose step has ended without its answer. */
export const SKIPPED = "skipped ";
/** Of an answer that is not plain data, such as a database row, the fields that are. */
const FIELDS = "answer fields ";
const ERROR = "error ";
const ERROR_CAUSE = "error cause ";
const MAX_MESSAGE = 500;

/** It is durable after the journal's next flush. */
export function keepAnswer(journal: Journal, key: string, answer: unknown): void {
  const whole = snapshotOf(answer);
  if (typeof whole === "string") return journal.record(ANSWER + key, whole);
  const fields = Object.entries(Object.getOwnPropertyDescriptors(answer)).flatMap(
    ([name, { enumerable, value }]: [string, TypedPropertyDescriptor<unknown>]) =>
      enumerable === true && value !== undefined && typeof snapshotOf(value) === "string"
        ? [[name, value] as const]
        : [],
  );
  const part = snapshotOf(Object.fromEntries(fields));
  if (typeof part === "string") journal.record(FIELDS + key, part);
}

/** What the action returned in an earlier run. */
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

/** Stands for what the action threw in an earlier run. */
export function keptError(journal: Journal, key: string): Error {
  const cause = journal.recovered(ERROR_CAUSE + key) ?? "";
  return new Error(journal.recovered(ERROR + key), cause === "" ? {} : { cause });
}
