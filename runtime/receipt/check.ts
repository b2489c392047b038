/**
 * Verifies a receipt from its own signed events, without a ledger and without trusting its maker.
 */
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { readRoster } from "../account/roster-encoding.ts";
import { fromHex } from "../crypto/hash.ts";
import { EVENT_LIMITS, readEvent } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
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
  return withCheckedDoubts(receiptOf(proof), proof.events);
}

function verifyReceipt(text: string): { readonly receipt: Receipt; readonly proof: Proof } {
  const given = parsed(text);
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
  const place = difference(rebuilt, given);
  const receipt = withCheckedDoubts(rebuilt, proof.events);
  if (place === undefined) return { receipt, proof };
  // Also accept a receipt that already has the warnings that a check adds. A receipt's `version`
  // is not the ledger's format: version 1 has a second wording, from devices on ledger format 1.
  const forms = [receipt, withAbsences(receipt, "devices")];
  if (isVersion1) forms.push(inFormat1Wording(rebuilt, proof.events));
  if (forms.some((form) => difference(form, given) === undefined)) return { receipt, proof };
  throw invalidReceipt(`the field ${place.join(" ")} does not match the signed events`);
}

/**
 * Adds the warnings that only a check reports: calls that the receipt leaves out, and roles that
 * did not take part.
 */
function withCheckedDoubts(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  return withAbsences(withMissingCalls(receipt, events), "roles");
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
function difference(one: unknown, other: unknown): readonly string[] | undefined {
  if (!isNested(one) || !isNested(other)) return Object.is(one, other) ? undefined : [];
  if (Array.isArray(one) !== Array.isArray(other)) return [];
  const own = new Map(Object.entries(one));
  const others = new Map(Object.entries(other));
  for (const key of new Set([...own.keys(), ...others.keys()])) {
    const place = own.has(key) && others.has(key) ? difference(own.get(key), others.get(key)) : [];
    if (place !== undefined) return [Array.isArray(one) ? String(Number(key) + 1) : key, ...place];
  }
  return undefined;
}

function isNested(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
