/**
 * Encrypts and decrypts the payloads of an encrypted session's events. A completion or an abort
 * keeps its form, because every replica derives the session's status from it, also without the key.
 */
import { base64 } from "@scure/base";
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import { lengthPrefixed } from "../crypto/hash.ts";
import { sivDecrypt, sivEncrypt } from "../crypto/siv.ts";
import { encode, readCbor } from "../value/cbor.ts";
import type { CborValue } from "../value/cbor.ts";
import { KEY_STEP } from "./computed.ts";
import { EVENT_LIMITS } from "./envelope.ts";
import type { EventBody, SignedEvent } from "./envelope.ts";
import { keyOf } from "./origin-keys.ts";
import type { SessionOrigin } from "./origin-keys.ts";
import { MAX_REASON_LENGTH, openedStep, readRecord, recordStep } from "./record.ts";

type Content = Pick<EventBody, "session" | "author" | "step" | "iteration" | "type" | "payload">;

/** The text that stands for a reason in a completion or an abort. */
const HIDDEN = "Encrypted";
/** The envelope takes one level of nesting. */
const PAYLOAD_LIMITS = Object.freeze({ ...EVENT_LIMITS, maxDepth: EVENT_LIMITS.maxDepth - 1 });
/** Cuts a text into pieces that fit a record. */
const PIECES = new RegExp(`.{1,${MAX_REASON_LENGTH}}`, "g");

const encryptedShape = v.strictObject({ encrypted: v.custom<Uint8Array>(isBytes) });
const endShape = v.looseObject({
  reason: v.optional(v.string()),
  blamed: v.array(
    v.strictObject({ device: v.string(), reason: v.string(), evidence: v.array(v.string()) }),
  ),
});
type End = v.InferOutput<typeof endShape>;
const reasonsShape = v.array(v.pipe(v.string(), v.maxLength(MAX_REASON_LENGTH)));

/** Returns the payload as the ledger holds it. */
export function encryptPayload(key: Uint8Array, content: Content): unknown {
  const { step, payload } = content;
  // These two hold nothing but ciphertext and what every member must read.
  if (step === openedStep || step === KEY_STEP) return payload;
  const encrypt = (value: unknown): Uint8Array => sivEncrypt(key, aadOf(content), encode(value));
  const end = endIn(content);
  if (end === undefined) return { encrypted: encrypt(payload) };
  if (end.reason === undefined && end.blamed.length === 0) return payload;
  const reasons = [end.reason ?? "", ...end.blamed.map(({ reason }) => reason)];
  const evidence = [...(base64.encode(encrypt(reasons)).match(PIECES) ?? [])];
  const hidden = withReasons(end, []);
  return { ...hidden, blamed: [...hidden.blamed, { device: "", reason: "", evidence }] };
}

/** Whether an entry of `blamed` accuses nobody, and holds the record's encrypted reasons instead. */
export function holdsReasons({ device }: Blame): boolean {
  return device === "";
}

/** A cheap test that spares most events of other sessions the search for a key. */
export function mayBeEncrypted({ step, payload }: SignedEvent): boolean {
  if (step === openedStep) return true;
  if (typeof payload !== "object" || payload === null) return false;
  if ("encrypted" in payload) return true;
  return "blamed" in payload && Array.isArray(payload.blamed) && payload.blamed.length > 0;
}

/**
 * Returns the event with its plaintext payload, or unchanged if it does not decrypt. Its `bytes`
 * and `hash` stay those that its author signed.
 * @param origin the origin of the event's session, from `decryptOrigin` or `encodeOrigin`
 */
export function decryptEvent(event: SignedEvent, origin: SessionOrigin | undefined): SignedEvent {
  const key = keyOf(origin);
  if (key === undefined) return event;
  const isOpening = event.step === openedStep && readRecord(event).kind === "opened";
  const payload = isOpening ? origin : decryptPayload(key, event);
  return payload === undefined ? event : Object.freeze({ ...event, payload });
}

function decryptPayload(key: Uint8Array, event: SignedEvent): unknown {
  const decrypt = (ciphertext: Uint8Array | undefined): CborValue | undefined => {
    const plaintext = ciphertext && sivDecrypt(key, aadOf(event), ciphertext);
    const reading = plaintext && readCbor(plaintext, PAYLOAD_LIMITS);
    return reading?.ok === true ? reading.value : undefined;
  };
  if (v.is(encryptedShape, event.payload)) {
    const payload = decrypt(event.payload.encrypted);
    // A record that only readers with the key could see would give them another outcome.
    const isRecord = payload !== undefined && endIn({ ...event, payload }) !== undefined;
    return isRecord || event.step === openedStep ? undefined : payload;
  }
  const end = readRecord(event).kind === "malformed" ? undefined : endIn(event);
  const last = end?.blamed.at(-1);
  if (end === undefined || last === undefined || !holdsReasons(last)) return undefined;
  const reasons = decrypt(fromBase64(last.evidence.join("")));
  if (!v.is(reasonsShape, reasons)) return undefined;
  return withReasons({ ...end, blamed: end.blamed.slice(0, -1) }, reasons);
}

/** Returns the payload of a completion or an abort. */
function endIn({ step, payload }: Pick<Content, "step" | "payload">): End | undefined {
  const kind = recordStep(step)?.kind;
  const isEnd = kind === "completed" || kind === "aborted";
  return isEnd && v.is(endShape, payload) ? payload : undefined;
}

/** @param reasons the record's own reason, and then that of each accusation. A missing one is hidden */
function withReasons(end: End, [own = HIDDEN, ...reasons]: readonly string[]): End {
  return {
    ...end,
    ...(end.reason !== undefined && { reason: own }),
    blamed: end.blamed.map((blame, at) => ({ ...blame, reason: reasons[at] ?? HIDDEN })),
  };
}

function fromBase64(text: string): Uint8Array | undefined {
  try {
    return base64.decode(text);
  } catch {
    return undefined;
  }
}

function aadOf({ session, author, step, iteration, type }: Content): Uint8Array {
  return lengthPrefixed(session, author, step, String(iteration), type);
}
