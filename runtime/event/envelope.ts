/** Encodes, signs, decodes and verifies events, the only data that devices exchange. */
import { isBytes } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { boundedCache } from "../bounded-cache.ts";
import { equalBytes, labelled, sha256Hex } from "../crypto/hash.ts";
import { signatures } from "../crypto/signature.ts";
import type { SignatureKeyPair } from "../crypto/signature.ts";
import { type CborFault, type CborLimits, encode, readCbor } from "../value/cbor.ts";
import type { CborValue } from "../value/cbor.ts";
import { MAX_PATH } from "../crypto/voting-path.ts";
import type { HeightKey } from "../crypto/voting-key.ts";

/**
 * The kind of key that signs an event: a device's or guardian's signing key, or a device's voting
 * key for a vote on the account.
 */
export type EventAuthorization =
  | { readonly kind: "device" }
  | { readonly kind: "guardian" }
  | ({
      readonly kind: "vote";
      /**
       * Hex hash of the constitution under which the vote is cast. The vote is signed with the key
       * for that constitution's height.
       */
      readonly constitution: string;
    } & HeightKey);

/** Everything in an event but its signature. */
export interface EventBody {
  readonly version: 1;
  /** Hex id of the account. */
  readonly account: string;
  /** Hex id of the session. */
  readonly session: string;
  /** Path of the step, sub-protocols first: `Commit` or `Lock/Request`. */
  readonly step: string;
  /** The loop iteration in which the step was written; 0 outside loops. */
  readonly iteration: number;
  /** Id of the device or guardian. */
  readonly author: string;
  /** The author's sequence number in this session, from 0. */
  readonly nonce: number;
  /**
   * Hex hash of the author's previous event in any session, not counting its votes for
   * constitutions. Absent in its first event.
   */
  readonly previous?: string;
  /** Hex hashes of the latest events that the author had seen: the heads of its causal past. */
  readonly parents: readonly string[];
  /** The author's epoch when it wrote the event. */
  readonly epoch: number;
  /** Name of the event's declaration, for example `RecordDkdCommitment`. */
  readonly type: string;
  /** The payload as a plain CBOR value. The event type's declaration has its schema. */
  readonly payload: unknown;
  readonly authorization: EventAuthorization;
}

/** @tier advanced */
export interface SignedEvent extends EventBody {
  /** Hex SHA-256 of `bytes`: the event's identity. */
  readonly hash: string;
  /**
   * The canonical encoding of the body and signature. {@link signatureOf} extracts the signature.
   */
  readonly bytes: Uint8Array;
}

export type EventReading =
  | { readonly ok: true; readonly event: SignedEvent }
  | { readonly ok: false; readonly fault: EnvelopeFault; readonly detail: string };

/** The reasons why bytes cannot be decoded as an event. */
type EnvelopeFault = CborFault | "UnknownVersion";

export const EVENT_LIMITS: CborLimits = Object.freeze({ maxBytes: 64 * 1024, maxDepth: 16 });

const SIGNATURE_BYTES = 64;
const SIGNATURE_LABEL = "aura/event/signature/v1";
/**
 * The CBOR bytes that precede the signature in an event: the key `signature` and the byte string's
 * header.
 */
const SIGNATURE_HEADER = encode({ signature: new Uint8Array(SIGNATURE_BYTES) }).slice(
  1,
  -SIGNATURE_BYTES,
);
const SIGNATURE_ENTRY_BYTES = SIGNATURE_HEADER.length + SIGNATURE_BYTES;
/**
 * Caches signature verdicts by event hash, which covers everything but the public key. An entry
 * takes about 200 bytes.
 */
const verdicts = boundedCache<Verdict>(1 << 14);
/**
 * The events that this process created, keyed by the identity of their byte array, with the key
 * known to have signed each. A ledger can then admit its own device's events without decoding and
 * verifying them again.
 */
const createdHere = new WeakMap<
  Uint8Array,
  { readonly event: SignedEvent; readonly signer: Uint8Array | undefined }
>();
/** The encoded length of the `authorization` entry of a device's and of a guardian's event. */
const AUTHORIZATION_BYTES = {
  device: entryBytes({ kind: "device" }),
  guardian: entryBytes({ kind: "guardian" }),
} as const;

/**
 * Signs an event with Ed25519, over a domain-separated hash of the canonical encoding of its body.
 * @param body its parents may be in any order
 * @param secretKey the author's signing key
 * @param keys the key pair of `secretKey`. If given, a ledger in this process skips verifying the
 * event
 * @throws ProtocolError `InvalidInput` for a body that no replica would read
 */
export function signEvent(
  body: EventBody,
  secretKey: Uint8Array,
  keys?: SignatureKeyPair,
): SignedEvent {
  const unsigned = encode(withSortedParents(body));
  const message = hashToSign(unsigned);
  const event = withSignature(
    body,
    unsigned,
    keys?.tag?.(message) ?? signatures.sign(secretKey, message),
  );
  createdHere.set(event.bytes, { event, signer: keys && new Uint8Array(keys.publicKey) });
  return event;
}

/**
 * Inserts the signature into the encoded body, as the inverse of {@link unsignedBytes}, and
 * validates the result. The first byte is the CBOR map's header, so incrementing it adds one entry.
 */
function withSignature(body: EventBody, unsigned: Uint8Array, signature: Uint8Array): SignedEvent {
  const at = unsigned.length - authorizationLength(body.authorization);
  const bytes = new Uint8Array(unsigned.length + SIGNATURE_ENTRY_BYTES);
  bytes.set(unsigned);
  bytes.copyWithin(at + SIGNATURE_ENTRY_BYTES, at, unsigned.length);
  bytes.set(SIGNATURE_HEADER, at);
  bytes.set(signature, at + SIGNATURE_HEADER.length);
  bytes[0] = (bytes[0] ?? 0) + 1;
  const decoded = readCbor(bytes, EVENT_LIMITS);
  const reading = decoded.ok ? validateEvent(decoded.value, eventHash(bytes), bytes) : decoded;
  if (reading.ok) return reading.event;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the event does not fit its envelope (${reading.detail})`,
    todo: "correct the field, or shorten the payload",
    where: { step: body.step, device: body.author },
  });
}

/**
 * Decodes an event and validates its fields. It does not verify the signature: see
 * {@link isSignedBy}.
 * @param hash the {@link eventHash} of the bytes, if the caller has it already
 */
export function readEvent(
  bytes: Uint8Array,
  limits: CborLimits,
  hash: string = eventHash(bytes),
): EventReading {
  const own = createdHere.get(bytes)?.event;
  if (own?.hash === hash) return { ok: true, event: own };
  const reading = readCbor(bytes, limits);
  return reading.ok ? validateEvent(reading.value, hash, new Uint8Array(bytes)) : reading;
}

/** Hex hash that identifies an event: SHA-256 of its bytes. */
export function eventHash(bytes: Uint8Array): string {
  return sha256Hex(bytes);
}

/** A cached result of verifying an event's signature, with the key that was used. */
interface Verdict {
  readonly publicKey: Uint8Array;
  readonly isValid: boolean;
}

/**
 * Whether the event is validly signed by this public key. The verdict is cached, because a process
 * that simulates many devices sees each event many times.
 */
export function isSignedBy(event: SignedEvent, publicKey: Uint8Array): boolean {
  const signer = createdHere.get(event.bytes)?.signer;
  if (signer !== undefined && equalBytes(signer, publicKey)) return true;
  const verdict = verdicts.getOrMake(event.hash, () => verifySignature(event, publicKey));
  const isForSameKey = equalBytes(verdict.publicKey, publicKey);
  return isForSameKey ? verdict.isValid : verifySignature(event, publicKey).isValid;
}

/**
 * Marks an event as signed without verifying it. Only for events that this host verified or signed
 * earlier, and has read back from authenticated storage.
 */
export function assumeSigned(event: SignedEvent, signer: Uint8Array | undefined): void {
  createdHere.set(event.bytes, { event, signer });
}

function verifySignature(event: SignedEvent, publicKey: Uint8Array): Verdict {
  const message = hashToSign(unsignedBytes(event));
  return {
    publicKey: new Uint8Array(publicKey),
    isValid: signatures.verify(publicKey, message, signatureOf(event)),
  };
}

/**
 * Returns the hash that the author signs. It covers every field, so a signature is bound to its
 * account and session.
 */
function hashToSign(unsigned: Uint8Array): Uint8Array {
  return labelled(SIGNATURE_LABEL, unsigned);
}

function withSortedParents(body: EventBody): EventBody {
  return body.parents.length < 2 ? body : { ...body, parents: [...new Set(body.parents)].sort() };
}

/** The signature, cut out of the event's bytes: 64 bytes, over a hash of {@link unsignedBytes}. */
export function signatureOf(event: SignedEvent): Uint8Array {
  const end = signatureEnd(event);
  return event.bytes.slice(end - SIGNATURE_BYTES, end);
}

/**
 * Returns the offset at which the signature ends. Canonical CBOR sorts keys by length, so only
 * `authorization` follows it.
 */
function signatureEnd({ bytes, authorization }: SignedEvent): number {
  return bytes.length - authorizationLength(authorization);
}

/**
 * Returns the canonical encoding of an event's body, by cutting the signature entry out of its
 * bytes.
 */
export function unsignedBytes(event: SignedEvent): Uint8Array {
  const { bytes } = event;
  const end = signatureEnd(event);
  const start = end - SIGNATURE_ENTRY_BYTES;
  const unsigned = new Uint8Array(bytes.length - SIGNATURE_ENTRY_BYTES);
  unsigned.set(bytes.subarray(0, start));
  unsigned.set(bytes.subarray(end), start);
  unsigned[0] = (bytes[0] ?? 0) - 1;
  return unsigned;
}

/** Returns the encoded length of an event's `authorization` entry. */
function authorizationLength(authorization: EventAuthorization): number {
  const { kind } = authorization;
  return kind === "vote" ? entryBytes(authorization) : AUTHORIZATION_BYTES[kind];
}

function entryBytes(authorization: EventAuthorization): number {
  return encode({ authorization }).length - 1;
}

type CborRecord = Readonly<Record<string, CborValue>>;

/** The number of fields in an event, including the optional `previous`. */
const FIELDS = 14;

/** The maximum number of parents of an event. A writer that sees more heads picks any of them. */
export const MAX_PARENTS = 64;
/** The maximum value of an event's iteration, nonce and epoch. */
export const MAX_COUNT = 2 ** 48 - 1;

export const DEVICE_ID = /^[a-z0-9][a-z0-9-]{0,31}$/;
export const SESSION_ID = /^[0-9a-f]{1,64}$/;
export const EVENT_HASH = /^[0-9a-f]{64}$/;
const NAME = /^[A-Za-z][A-Za-z0-9_.#-]{0,63}$/;
/**
 * Matches a step path. Each part has room for a label and, in a step with a separate event per
 * receiver, that receiver's device id.
 */
const PATH = /^[A-Za-z][A-Za-z0-9_.#-]{0,127}(?:\/[A-Za-z][A-Za-z0-9_.#-]{0,127}){0,15}$/;

const MAX_TEXTS = 4096;
/**
 * Interns the string fields of events, which have few distinct values, together with the pattern
 * that each matched.
 */
const internedStrings = new Map<unknown, { readonly text: string; readonly pattern: RegExp }>();

const DEVICE: EventAuthorization = Object.freeze({ kind: "device" });
const GUARDIAN: EventAuthorization = Object.freeze({ kind: "guardian" });

/**
 * Validates a decoded CBOR value as an event. Every required field must be present and well formed,
 * and no other field is allowed.
 * @param value the decoded `bytes`
 * @param hash the hash of `bytes`
 */
function validateEvent(value: CborValue, hash: string, bytes: Uint8Array): EventReading {
  if (!isRecord(value)) return refused("event", "not a map");
  const { version, iteration, nonce, previous, parents, epoch } = value;
  const { payload, authorization, signature } = value;
  if (version !== 1) return refused("version", "not 1", versionFault(version));
  const account = interned(value["account"], SESSION_ID);
  if (account === undefined) return refused("account", NO_ID);
  const session = interned(value["session"], SESSION_ID);
  if (session === undefined) return refused("session", NO_ID);
  const step = interned(value["step"], PATH);
  if (step === undefined) return refused("step", "not a step path");
  if (!isCount(iteration)) return refused("iteration", NO_COUNT);
  const author = interned(value["author"], DEVICE_ID);
  if (author === undefined) return refused("author", "not a device id");
  if (!isCount(nonce)) return refused("nonce", NO_COUNT);
  if (previous !== undefined && !isText(previous, EVENT_HASH)) return refused("previous", NO_HASH);
  if (!areParents(parents)) return refused("parents", NO_PARENTS);
  if (!isCount(epoch)) return refused("epoch", NO_COUNT);
  const type = interned(value["type"], NAME);
  if (type === undefined) return refused("type", "not an event name");
  if (payload === undefined) return refused("payload", "missing");
  const authorized = parseAuthorization(authorization);
  if (authorized === undefined) return refused("authorization", "unknown kind");
  if (!isSignature(signature)) return refused("signature", "no 64 bytes");
  if (Object.keys(value).length > FIELDS - (previous === undefined ? 1 : 0))
    return refused("event", "unexpected field");
  const event: SignedEvent = {
    version,
    account,
    session,
    step,
    iteration,
    author,
    nonce,
    ...(previous !== undefined && { previous }),
    parents,
    epoch,
    type,
    payload,
    authorization: authorized,
    hash,
    bytes,
  };
  return { ok: true, event: Object.freeze(event) };
}

/** Returns the interned copy of a value if it is a string that matches the pattern. */
function interned(value: CborValue | undefined, pattern: RegExp): string | undefined {
  const known = internedStrings.get(value);
  if (known?.pattern === pattern) return known.text;
  if (!isText(value, pattern)) return undefined;
  if (known !== undefined) return known.text;
  if (internedStrings.size >= MAX_TEXTS) internedStrings.clear();
  internedStrings.set(value, { text: value, pattern });
  return value;
}

/**
 * Classifies an unsupported `version` field: an integer is an unknown version, and anything else is
 * malformed.
 */
function versionFault(version: CborValue | undefined): EnvelopeFault {
  return Number.isSafeInteger(version) ? "UnknownVersion" : "Malformed";
}

function refused(field: string, detail: string, fault: EnvelopeFault = "Malformed"): EventReading {
  return { ok: false, fault, detail: `${field}: ${detail}` };
}

const NO_ID = "not 1 to 64 hexadecimal digits";
const NO_HASH = "not 64 hexadecimal digits";
const NO_COUNT = `not an integer from 0 to ${MAX_COUNT}`;
const NO_PARENTS = `not at most ${MAX_PARENTS} hashes, each once, ascending`;

function isRecord(value: CborValue | undefined): value is CborRecord {
  if (typeof value !== "object" || value === null) return false;
  return !Array.isArray(value) && !isBytes(value);
}

function isText(value: unknown, pattern: RegExp): value is string {
  return typeof value === "string" && pattern.test(value);
}

function isCount(value: CborValue | undefined): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value <= MAX_COUNT;
}

function areParents(value: CborValue | undefined): value is readonly string[] {
  if (!Array.isArray(value) || value.length > MAX_PARENTS) return false;
  const hashes: readonly unknown[] = value;
  let last = "";
  for (const hash of hashes) {
    if (!isText(hash, EVENT_HASH) || hash <= last) return false;
    last = hash;
  }
  return true;
}

function isSignature(value: CborValue | undefined): value is Uint8Array {
  return isBytes(value) && value.length === SIGNATURE_BYTES;
}

function parseAuthorization(value: CborValue | undefined): EventAuthorization | undefined {
  if (!isRecord(value)) return undefined;
  const { kind, constitution, key, path } = value;
  const fields = Object.keys(value).length;
  if (kind === "device" && fields === 1) return DEVICE;
  if (kind === "guardian" && fields === 1) return GUARDIAN;
  if (kind !== "vote" || fields !== 4 || !isText(constitution, EVENT_HASH)) return undefined;
  if (!isHash(key) || !Array.isArray(path) || path.length > MAX_PATH) return undefined;
  const hashes: readonly unknown[] = path;
  if (!hashes.every(isHash)) return undefined;
  return Object.freeze({ kind, constitution, key, path: hashes });
}

function isHash(value: unknown): value is Uint8Array {
  return isBytes(value) && value.length === 32;
}
