/** Summaries of events. The wording is part of the receipt format: `checkReceipt` of every release compares it. */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import { counted, printable } from "../event/show.ts";
import { toHex } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { openedStep, readRecord, recordStep } from "../event/record.ts";
import { fromWire } from "../value/wire.ts";

/** What the event says, as one goes on after its author's name. */
export function eventInWords(
  event: SignedEvent,
  payload: unknown = fromWire(event.payload),
): string {
  const record = readRecord(event);
  const { kind, role } = recordStep(event.step) ?? {};
  if (event.step === openedStep) return "says what the session is";
  if (kind === "confirmed") return `has come to the end as ${role}`;
  if (record.kind === "completed") return `is done as ${role}`;
  if (record.kind === "aborted") return `gives up as ${role}: ${printable(record.reason)}`;
  if (record.kind === "cooldown") return `has all wait until epoch ${record.until}`;
  return valueInWords(payload);
}

/** A plain value; of a record, each field on its own. */
export function valueInWords(value: unknown): string {
  const fields = fieldsOf(value);
  if (fields === undefined) return inWords(value);
  const { to, sealed } = Object.fromEntries(fields);
  if (fields.length === 2 && typeof to === "string" && isBytes(sealed))
    return `${counted(sealed.length, "byte")} that only ${nameInWords(to)} can read`;
  if (fields.length === 0) return "nothing more";
  return fields.map(([name, each]) => `${nameInWords(name)}: ${inWords(each)}`).join(", ");
}

function nameInWords(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : quoted(name);
}

/** No text ends its own quotation, and goes on as if it were other fields. */
function quoted(text: string): string {
  return `“${printable(text).replaceAll(/[\p{Pi}\p{Pf}"\\]/gu, String.raw`\$&`)}”`;
}

const shownBytes = 8;

function inWords(value: unknown): string {
  if (isBytes(value)) {
    const digits = toHex(value.subarray(0, shownBytes));
    return value.length > shownBytes ? `${digits}… (${value.length} bytes)` : `0x${digits}`;
  }
  if (isDate(value)) return value.toISOString();
  if (Array.isArray(value)) return `[${value.map(inWords).join(", ")}]`;
  const fields = fieldsOf(value);
  if (fields !== undefined) return `{ ${valueInWords(value)} }`;
  return typeof value === "string" ? quoted(value) : String(value);
}

function fieldsOf(value: unknown): readonly (readonly [string, unknown])[] | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (Array.isArray(value) || isBytes(value) || isDate(value)) return undefined;
  return Object.entries(value);
}
