/** Summarises events and values as text. `checkReceipt` compares this text, so it is part of the receipt format. */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import { counted, printable } from "../event/show.ts";
import { toHex } from "../crypto/hash.ts";
import { KEY_STEP, isComputedPayload, isComputedStep } from "../event/computed.ts";
import type { ComputedPayload } from "../event/computed.ts";
import { CONTINUED } from "../event/continued.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { RaceLost, RaceWon, blockIn, isRuling } from "../event/race.ts";
import { openedStep, readRecord, recordStep } from "../event/record.ts";
import { VOTE, votedLabel } from "../event/vote.ts";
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
  const phrase = wording.version === 1 ? undefined : coordinationInWords(event);
  return phrase ?? valueInWords(payload, wording);
}

/**
 * Describes a record with which the runtime coordinates devices, such as a race's winner. Version 1
 * shows these as payloads. Returns `undefined` for any other event, and for a malformed record.
 */
function coordinationInWords({ step, type, payload }: SignedEvent): string | undefined {
  const block = isRuling(step) ? blockIn(payload) : undefined;
  if (block !== undefined && type === RaceWon.name)
    return `records that ${nameInWords(block)} won the race`;
  if (block !== undefined && type === RaceLost.name)
    return `records that ${nameInWords(block)} lost the race`;
  const voted = type === VOTE ? votedLabel(step) : undefined;
  if (voted !== undefined && typeof payload === "boolean")
    return `votes to continue ${payload ? "with" : "without"} ${nameInWords(voted)}`;
  if (type === CONTINUED && step.startsWith("continued."))
    return "continues in the loop's next segment";
  if (isComputedStep(step) && isComputedPayload(payload)) return computedInWords(step, payload);
  return undefined;
}

/** Describes a `SessionComputed` record. Its step tells which of that type's uses it has. */
function computedInWords(step: string, { hashes }: ComputedPayload): string {
  if (step === KEY_STEP) return "stores the session's key, encrypted";
  const [, subject = "", detail] = step.split(".");
  // Labels begin with a capital letter, and roles do not.
  if (/^[A-Z]/.test(subject))
    return `publishes hashes of the values that it computed before ${nameInWords(subject)}`;
  if (detail !== "calls") return "records its progress for the other roles";
  const calls = Object.entries(hashes).map(
    ([label, count]) => `${counted(Number(count), "call")} of ${nameInWords(label)}`,
  );
  return `has completed ${calls.join(", ")}`;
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
