/**
 * Verifies a receipt, the readable account of a session, from its own signed events, without a
 * ledger and without trusting its maker. A valid receipt can still carry warnings about things that
 * it cannot prove. They are the strings in its `doubts` field.
 */
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { readRoster } from "../account/roster-encoding.ts";
import { fromHex } from "../crypto/hash.ts";
import { EVENT_LIMITS, readEvent } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { isPlainObject } from "../value/plain.ts";
import { withAbsences } from "./absences.ts";
import { withMissingCalls } from "./missing-calls.ts";
import { invalidReceipt, receiptOf } from "./receipt.ts";
import type { Proof, Receipt } from "./receipt.ts";
import { currentWording, version1Wording } from "./wording.ts";
import { refuseNewer } from "../format.ts";
import { inFormat1Wording } from "./format1-wording.ts";

const hex = v.string();
const shape = v.object({
  version: v.picklist([1, 2]),
  proof: v.object({ roster: hex, votes: v.array(hex), events: v.array(hex) }),
});

/**
 * Verifies a receipt: rebuilds it from the signed events in its proof, and compares the result with
 * the given text.
 * @param text the receipt as JSON
 * @returns the receipt. If the session completed, `doubts` also names each family whose members all
 * signed nothing or aborted, and each completed call that the receipt leaves out
 * @throws ProtocolError `NotAdmitted` for the first check that fails; `Outdated` for a newer format
 * @tier advanced
 */
export function checkReceipt(text: string): Receipt {
  return verifyReceipt(text).receipt;
}

/**
 * Verifies a receipt as {@link checkReceipt} does, and returns it in the current version. Use it to
 * display receipts of earlier releases in the current wording.
 *
 * @tier advanced
 */
export function upgradeReceipt(text: string): Receipt {
  const { receipt, proof } = verifyReceipt(text);
  if (receipt.version === currentWording.version) return receipt;
  return withCheckWarnings(receiptOf(proof), proof.events);
}

/**
 * Returns the receipt as rebuilt from its proof, with the check's warnings added, and the decoded
 * proof. Throws unless the text matches the rebuilt receipt.
 */
function verifyReceipt(text: string): { readonly receipt: Receipt; readonly proof: Proof } {
  const given = parsed(text);
  if (given === undefined && isPlainObject(text)) throw notTextError();
  refuseNewer("the receipt", given, currentWording.version);
  const reading = v.safeParse(shape, given);
  if (!reading.success) throw invalidReceipt("the file is not a receipt of a supported version");
  const { roster, votes, events } = reading.output.proof;
  const proof = {
    roster: decodeRosterHex(roster),
    votes: votes.map((one, at) => decodeEventHex(one, `vote ${at + 1}`)),
    events: events.map((one, at) => decodeEventHex(one, `event ${at + 1}`)),
  };
  const isVersion1 = reading.output.version === 1;
  const rebuilt = receiptOf(proof, isVersion1 ? version1Wording : currentWording);
  const place = firstDifference(rebuilt, given);
  const receipt = withCheckWarnings(rebuilt, proof.events);
  if (place === undefined) return { receipt, proof };
  // Also accept a receipt that was saved after a check had added its warnings to `doubts`: either
  // this file's, or the stricter ones of a device host, which name every device that did not
  // complete.
  const acceptedForms = [receipt, withAbsences(receipt, "devices")];
  // Version 1 receipts exist with two sets of texts, because release 0.1 (format 1) worded some
  // differently.
  if (isVersion1) acceptedForms.push(inFormat1Wording(rebuilt, proof.events));
  if (acceptedForms.some((form) => firstDifference(form, given) === undefined))
    return { receipt, proof };
  throw invalidReceipt(`the field ${place.join(" ")} does not match the signed events`);
}

/**
 * Adds to `doubts` the warnings that a receipt's maker does not write: completed calls that the
 * receipt leaves out, and roles in which no device took part.
 */
function withCheckWarnings(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  return withAbsences(withMissingCalls(receipt, events), "roles");
}

function notTextError(): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: "the receipt was passed as an object",
    todo: "Pass its JSON text: JSON.stringify(receipt)",
  });
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function decodeRosterHex(digits: string) {
  try {
    return readRoster(fromHex(digits));
  } catch (error) {
    if (error instanceof ProtocolError) throw invalidReceipt("its account roster is malformed");
    throw error;
  }
}

function decodeEventHex(digits: string, name: string): SignedEvent {
  if (!/^(?:[0-9a-f]{2})+$/.test(digits)) throw invalidReceipt(`${name} is malformed`);
  const reading = readEvent(fromHex(digits), EVENT_LIMITS);
  if (!reading.ok) throw invalidReceipt(`${name} is malformed (${reading.detail})`);
  return reading.event;
}

/**
 * Returns the path to the first difference between two plain values, or `undefined` if they are
 * equal. List positions count from 1.
 */
function firstDifference(one: unknown, other: unknown): readonly string[] | undefined {
  if (!isNested(one) || !isNested(other)) return Object.is(one, other) ? undefined : [];
  if (Array.isArray(one) !== Array.isArray(other)) return [];
  const own = new Map(Object.entries(one));
  const others = new Map(Object.entries(other));
  for (const key of new Set([...own.keys(), ...others.keys()])) {
    const place =
      own.has(key) && others.has(key) ? firstDifference(own.get(key), others.get(key)) : [];
    if (place !== undefined) return [Array.isArray(one) ? String(Number(key) + 1) : key, ...place];
  }
  return undefined;
}

function isNested(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
