/** Summarises events and values as text. `checkReceipt` compares this text, so it is part of the receipt format. */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import { counted, printable } from "../event/show.ts";
import { toHex } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { openedStep, readRecord, recordStep } from "../event/record.ts";
import { fromWire } from "../value/wire.ts";
import { currentWording } from "./wording.ts";
import type { Wording } from "./wording.ts";

/**
 * Describes an event in a phrase that follows its author's name. The runtime's own records, such as
 * an opening or an abort, have fixed phrases, and any other event shows its `payload`.
 */
export function eventInWords(
  event: SignedEvent,
  wording: Wording = currentWording,
  payload: unknown = fromWire(event.payload),
): string {
  const record = readRecord(event);
  const { kind, role = "" } = recordStep(event.step) ?? {};
  if (event.step === openedStep) return wording.opened;
  if (kind === "confirmed") return wording.confirmed(role);
  if (record.kind === "completed") return wording.completed(role);
  if (record.kind === "aborted") return wording.aborted(role, printable(record.reason));
  if (record.kind === "cooldown") return wording.cooldown(record.until);
  return valueInWords(payload, wording);
}

/** Formats a plain value for a receipt. An object's fields are listed one by one. */
export function valueInWords(value: unknown, wording: Wording = currentWording): string {
  const fields = fieldsOf(value);
  if (fields === undefined) return inWords(value, wording);
  const { to, sealed } = Object.fromEntries(fields);
  // A payload that is encrypted to one device has exactly the fields `to` and `sealed`.
  if (fields.length === 2 && typeof to === "string" && isBytes(sealed))
    return `${counted(sealed.length, "byte")} that only ${nameInWords(to)} can read`;
  if (fields.length === 0) return wording.empty;
  return fields.map(([name, each]) => `${nameInWords(name)}: ${inWords(each, wording)}`).join(", ");
}

function nameInWords(name: string): string {
  return /^[\w.-]+$/.test(name) ? name : quoted(name);
}

/**
 * Quotes text and escapes its quotation marks, so that it cannot end the quotation and pose as
 * other fields.
 */
function quoted(text: string): string {
  return `“${printable(text).replaceAll(/[\p{Pi}\p{Pf}"\\]/gu, String.raw`\$&`)}”`;
}

const shownBytes = 8;

function inWords(value: unknown, wording: Wording): string {
  if (isBytes(value)) {
    const digits = toHex(value.subarray(0, shownBytes));
    return value.length > shownBytes ? `${digits}… (${value.length} bytes)` : `0x${digits}`;
  }
  if (isDate(value)) return value.toISOString();
  if (Array.isArray(value)) return `[${value.map((each) => inWords(each, wording)).join(", ")}]`;
  const fields = fieldsOf(value);
  if (fields?.length === 0) return wording.emptyObject;
  if (fields !== undefined) return `{ ${valueInWords(value, wording)} }`;
  return typeof value === "string" ? quoted(value) : String(value);
}

function fieldsOf(value: unknown): readonly (readonly [string, unknown])[] | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  if (Array.isArray(value) || isBytes(value) || isDate(value)) return undefined;
  return Object.entries(value);
}
