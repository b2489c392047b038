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
import { withExtent } from "./extent.ts";
import { withFalseRoles } from "./false-roles.ts";
import { ENCRYPTED_VERSION, decryptWith } from "./keys.ts";
import { withMissingCalls } from "./missing-calls.ts";
import { invalidReceipt, receiptOf } from "./receipt.ts";
import type { Proof, Receipt } from "./receipt.ts";
import { requireKnownSigners } from "./signers.ts";
import { currentWording, version1Wording } from "./wording.ts";
import { versionOf } from "../format.ts";
import { newerMessage } from "../value/newer-message.ts";
import { inFormat1Wording } from "./format1-wording.ts";

const hex = v.string();
const withDoubts = v.object({ doubts: v.array(v.string()) });
const shape = v.object({
  version: v.picklist([1, 2, ENCRYPTED_VERSION]),
  proof: v.object({
    roster: hex,
    votes: v.array(hex),
    events: v.array(hex),
    keys: v.optional(v.record(hex, hex)),
  }),
});

interface CheckOptions {
  /**
   * Public signing keys that you know, in hex, by device id. The receipt must agree with them. They
   * are needed for the devices whose membership it cannot prove, as after a manual override.
   */
  readonly keys?: Readonly<Record<string, string>>;
}

/**
 * Verifies a receipt: rebuilds it from the signed events in its proof, and compares the result with
 * the given text.
 * @param text the receipt as JSON
 * @returns the receipt. Its `doubts` also name the calls and the segments of a loop that it leaves
 * out, and each family that had no part in a completed session
 * @throws ProtocolError `NotAdmitted` for the first check that fails, or for a device in `unproved`
 * whose key is not in `keys`; `Outdated` for a receipt that is too new
 * @tier advanced
 */
export function checkReceipt(text: string, { keys = {} }: CheckOptions = {}): Receipt {
  const { receipt } = verifyReceipt(text);
  requireKnownSigners(receipt, keys);
  return receipt;
}

/**
 * Verifies a receipt as {@link checkReceipt} does, and returns it in the current version. Use it to
 * display receipts of earlier releases in the current wording.
 *
 * @tier advanced
 */
export function upgradeReceipt(text: string, { keys = {} }: CheckOptions = {}): Receipt {
  const { receipt, proof } = verifyReceipt(text);
  requireKnownSigners(receipt, keys);
  if (receipt.version >= currentWording.version) return receipt;
  return withCheckWarnings(receiptOf(proof), proof.events);
}

/**
 * Returns the receipt as rebuilt from its proof, with the check's warnings added, and the decoded
 * proof. Throws unless the text matches the rebuilt receipt. The caller must check `unproved`.
 */
export function verifyReceipt(text: string): { readonly receipt: Receipt; readonly proof: Proof } {
  const given = parsed(text);
  if (given === undefined && isPlainObject(text)) throw notTextError();
  if (versionOf(given) > ENCRYPTED_VERSION) throw tooNewError(`format version ${versionOf(given)}`);
  const reading = v.safeParse(shape, given);
  if (!reading.success) throw invalidReceipt("the file is not a receipt of a supported version");
  // `JSON.parse` keeps the last of two equal keys, while a person reads the first.
  if (keyCount(text) !== keyCount(JSON.stringify(given)))
    throw invalidReceipt("it has a field twice");
  const { roster, votes, events, keys } = reading.output.proof;
  const proof = {
    roster: decodeRosterHex(roster),
    votes: votes.map((one, at) => decodeEventHex(one, `vote ${at + 1}`)),
    events: decryptWith(
      events.map((one, at) => decodeEventHex(one, `event ${at + 1}`)),
      keys,
    ),
  };
  const isVersion1 = reading.output.version === 1;
  const rebuilt = receiptOf(proof, isVersion1 ? version1Wording : currentWording);
  const receipt = withCheckWarnings(rebuilt, proof.events);
  // A receipt may have been saved after a check had added its warnings: those of this release, the
  // fewer of an earlier one, or the stricter ones of a device host.
  const { doubts } = withAbsences(receipt, "devices");
  const added = doubts.filter((doubt) => !rebuilt.doubts.includes(doubt));
  const asMade = withoutDoubts(given, added);
  const place = firstDifference(rebuilt, asMade);
  // Version 1 receipts exist with two sets of texts, because release 0.1 (format 1) worded some
  // differently.
  const isOfFormat1 = (): boolean =>
    isVersion1 && firstDifference(inFormat1Wording(rebuilt, proof.events), given) === undefined;
  if (place === undefined || isOfFormat1()) return { receipt, proof };
  throw invalidReceipt(`the field ${place.join(" ")} does not match the signed events`);
}

/** Adds to `doubts` the warnings that a receipt's maker does not write. */
export function withCheckWarnings(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  const withGaps = withExtent(withMissingCalls(receipt, events), events);
  return withAbsences(withFalseRoles(withGaps, events), "roles");
}

function withoutDoubts(given: unknown, doubts: readonly string[]): unknown {
  return v.is(withDoubts, given)
    ? { ...given, doubts: given.doubts.filter((doubt) => !doubts.includes(doubt)) }
    : given;
}

function tooNewError(part: string): ProtocolError {
  return new ProtocolError({
    code: "Outdated",
    what: `the receipt is too new to check: a newer version of aura-choreography wrote it (${part})`,
    todo: "Upgrade aura-choreography, and check it again",
  });
}

function notTextError(): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: "the receipt was passed as an object",
    todo: "Pass its JSON text: JSON.stringify(receipt)",
  });
}

function keyCount(json: string): number {
  const strings = json.match(/"[^"\\]*(?:\\.[^"\\]*)*"\s*:?/g) ?? [];
  return strings.filter((each) => each.endsWith(":")).length;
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
    if (!(error instanceof ProtocolError)) throw error;
    throw error.code === "Outdated"
      ? tooNewError("its account roster")
      : invalidReceipt("its account roster is malformed");
  }
}

function decodeEventHex(digits: string, name: string): SignedEvent {
  if (!/^(?:[0-9a-f]{2})+$/.test(digits)) throw invalidReceipt(`${name} is malformed`);
  const bytes = fromHex(digits);
  const reading = readEvent(bytes, EVENT_LIMITS);
  if (reading.ok) return reading.event;
  if (newerMessage(name, bytes) !== undefined) throw tooNewError(name);
  throw invalidReceipt(`${name} is malformed (${reading.detail})`);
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
