/** The signed event: the one thing that devices exchange. */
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
 * Who vouches for an event: a device or a guardian, with the key that the account binds to its id; or a device that
 * votes on something of the account, with its voting key.
 */
export type EventAuthorization =
  | { readonly kind: "device" }
  | { readonly kind: "guardian" }
  | ({
      readonly kind: "vote";
      /** Hex hash of the constitution under which it votes: the key is that of its height. */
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
  /** Which turn of a recursion wrote the step; 0 outside recursions. */
  readonly iteration: number;
  /** Id of the device or guardian. */
  readonly author: string;
  /** Counts the author's events in this session, from 0. */
  readonly nonce: number;
  /** Hex hash of the author's event before this one, in whatever session. Votes stand apart. */
  readonly previous?: string;
  /** Hex hashes of the events that the author had seen and that nothing seen followed. */
  readonly parents: readonly string[];
  /** The author's epoch when it wrote the event. */
  readonly epoch: number;
  /** Name of the event's declaration, for example `RecordDkdCommitment`. */
  readonly type: string;
  /** Plain canonical value; the declaration of the type says which. */
  readonly payload: unknown;
  readonly authorization: EventAuthorization;
}

/** @tier advanced */
export interface SignedEvent extends EventBody {
  /** Hex SHA-256 of `bytes`: the event's identity. */
  readonly hash: string;
  /** Canonical encoding of body and signature; {@link signatureOf} has the latter. */
  readonly bytes: Uint8Array;
}

export type EventReading =
  | { readonly ok: true; readonly event: SignedEvent }
  | { readonly ok: false; readonly fault: EnvelopeFault; readonly detail: string };

/** Why bytes are no event of this version. */
type EnvelopeFault = CborFault | "UnknownVersion";

export const EVENT_LIMITS: CborLimits = Object.freeze({ maxBytes: 64 * 1024, maxDepth: 16 });

const SIGNATURE_BYTES = 64;
const SIGNATURE_LABEL = "aura/event/signature/v1";
/** The key `signature` and the head of its value. */
const SIGNATURE_HEAD = encode({ signature: new Uint8Array(SIGNATURE_BYTES) }).slice(
  1,
  -SIGNATURE_BYTES,
);
const SIGNATURE_ENTRY_BYTES = SIGNATURE_HEAD.length + SIGNATURE_BYTES;
/** By hash, which is that of all that the verdict depends on but the key; some 200 bytes each. */
const verdicts = boundedCache<Verdict>(1 << 14);
/**
 * By their very bytes, not by a copy: the events that were made here, and the key by which they are known to
 * be signed. Whoever makes an event offers it to a ledger next, which need not read and verify it again.
 */
const made = new WeakMap<
  Uint8Array,
  { readonly event: SignedEvent; readonly signer: Uint8Array | undefined }
>();
const MEMBER_BYTES = {
  device: entryBytes({ kind: "device" }),
  guardian: entryBytes({ kind: "guardian" }),
} as const;

/**
 * Signs an event: Ed25519 over a labelled hash of the canonical encoding of everything else.
 *
 * @param body parents in any order
 * @param secretKey the author's signing key
 * @param keys the pair of the secret key: where given, the author's ledger does not verify the event
 * @throws ProtocolError `InvalidInput` for a body that no replica would read
 */
export function signEvent(
  body: EventBody,
  secretKey: Uint8Array,
  keys?: SignatureKeyPair,
): SignedEvent {
  const unsigned = encode(canonical(body));
  const message = messageOf(unsigned);
  const event = seal(body, unsigned, keys?.tag?.(message) ?? signatures.sign(secretKey, message));
  made.set(event.bytes, { event, signer: keys && new Uint8Array(keys.publicKey) });
  return event;
}

/** Puts the signature where {@link unsignedBytes} cuts it out. */
function seal(body: EventBody, unsigned: Uint8Array, signature: Uint8Array): SignedEvent {
  const at = unsigned.length - lengthOf(body.authorization);
  const bytes = new Uint8Array(unsigned.length + SIGNATURE_ENTRY_BYTES);
  bytes.set(unsigned);
  bytes.copyWithin(at + SIGNATURE_ENTRY_BYTES, at, unsigned.length);
  bytes.set(SIGNATURE_HEAD, at);
  bytes.set(signature, at + SIGNATURE_HEAD.length);
  bytes[0] = (bytes[0] ?? 0) + 1;
  const decoded = readCbor(bytes, EVENT_LIMITS);
  const reading = decoded.ok ? eventOf(decoded.value, eventHash(bytes), bytes) : decoded;
  if (reading.ok) return reading.event;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the event does not fit its envelope (${reading.detail})`,
    todo: "correct the field, or shorten the payload",
    where: { step: body.step, device: body.author },
  });
}

/**
 * Reads an event field by field. Says nothing about its signature: see {@link isSignedBy}.
 *
 * @param hash the {@link eventHash} of the bytes, where the caller has it
 */
export function readEvent(
  bytes: Uint8Array,
  limits: CborLimits,
  hash: string = eventHash(bytes),
): EventReading {
  const own = made.get(bytes)?.event;
  if (own?.hash === hash) return { ok: true, event: own };
  const reading = readCbor(bytes, limits);
  return reading.ok ? eventOf(reading.value, hash, new Uint8Array(bytes)) : reading;
}

/** Hex hash that identifies an event: SHA-256 of its bytes. */
export function eventHash(bytes: Uint8Array): string {
  return sha256Hex(bytes);
}

/** What became of a signature, and under which key. */
interface Verdict {
  readonly publicKey: Uint8Array;
  readonly isValid: boolean;
}

/**
 * Whether the event carries a valid signature of this public key. A process that plays many devices
 * meets every event many times, and verifies it once.
 */
export function isSignedBy(event: SignedEvent, publicKey: Uint8Array): boolean {
  const signer = made.get(event.bytes)?.signer;
  if (signer !== undefined && equalBytes(signer, publicKey)) return true;
  const verdict = verdicts.getOrMake(event.hash, () => verdictOn(event, publicKey));
  const isOfKey = equalBytes(verdict.publicKey, publicKey);
  return isOfKey ? verdict.isValid : verdictOn(event, publicKey).isValid;
}

/** For an event that this host has verified or signed, and then read from storage that it authenticates. */
export function assumeSigned(event: SignedEvent, signer: Uint8Array | undefined): void {
  made.set(event.bytes, { event, signer });
}

function verdictOn(event: SignedEvent, publicKey: Uint8Array): Verdict {
  const message = messageOf(unsignedBytes(event));
  return {
    publicKey: new Uint8Array(publicKey),
    isValid: signatures.verify(publicKey, message, signatureOf(event)),
  };
}

/** Each field is under the signature, so the account and session separate the domains. */
function messageOf(unsigned: Uint8Array): Uint8Array {
  return labelled(SIGNATURE_LABEL, unsigned);
}

function canonical(body: EventBody): EventBody {
  return body.parents.length < 2 ? body : { ...body, parents: [...new Set(body.parents)].sort() };
}

/** The signature, cut out of the event's bytes: 64 bytes, over a hash of {@link unsignedBytes}. @tier advanced */
export function signatureOf(event: SignedEvent): Uint8Array {
  const end = signatureEnd(event);
  return event.bytes.slice(end - SIGNATURE_BYTES, end);
}

/** Keys stand in order of length, so that only the authorization comes after the signature. */
function signatureEnd({ bytes, authorization }: SignedEvent): number {
  return bytes.length - lengthOf(authorization);
}

/**
 * The canonical encoding of the body, cut out of that of the event: the same map with one entry less.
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

/** Bytes of the entry of the authorization. */
function lengthOf(authorization: EventAuthorization): number {
  const { kind } = authorization;
  return kind === "vote" ? entryBytes(authorization) : MEMBER_BYTES[kind];
}

function entryBytes(authorization: EventAuthorization): number {
  return encode({ authorization }).length - 1;
}

type CborRecord = Readonly<Record<string, CborValue>>;

/** With `previous`, which may be missing. */
const FIELDS = 14;

/** Most parents of one event. A writer that sees more heads names any of them. */
export const MAX_PARENTS = 64;
/** Highest of any number in an event. */
export const MAX_COUNT = 2 ** 48 - 1;

export const DEVICE_ID = /^[a-z0-9][a-z0-9-]{0,31}$/;
export const SESSION_ID = /^[0-9a-f]{1,64}$/;
export const EVENT_HASH = /^[0-9a-f]{64}$/;
const NAME = /^[A-Za-z][A-Za-z0-9_.#-]{0,63}$/;
/** A segment has space for a label and, where each of a family has its own slot, a device id. */
const PATH = /^[A-Za-z][A-Za-z0-9_.#-]{0,127}(?:\/[A-Za-z][A-Za-z0-9_.#-]{0,127}){0,15}$/;

const MAX_TEXTS = 4096;
/** One copy for all events that have the text, with the pattern that it matched: of most fields there are few. */
const texts = new Map<unknown, { readonly text: string; readonly pattern: RegExp }>();

const DEVICE: EventAuthorization = Object.freeze({ kind: "device" });
const GUARDIAN: EventAuthorization = Object.freeze({ kind: "guardian" });

/**
 * The event, where each field is there, is what it has to be, and there is no other.
 *
 * @param value what the bytes stand for
 * @param hash that of the bytes
 */
function eventOf(value: CborValue, hash: string, bytes: Uint8Array): EventReading {
  if (!isRecord(value)) return refused("event", "not a map");
  const { version, iteration, nonce, previous, parents, epoch } = value;
  const { payload, authorization, signature } = value;
  if (version !== 1) return refused("version", "not 1", faultOf(version));
  const account = shared(value["account"], SESSION_ID);
  if (account === undefined) return refused("account", NO_ID);
  const session = shared(value["session"], SESSION_ID);
  if (session === undefined) return refused("session", NO_ID);
  const step = shared(value["step"], PATH);
  if (step === undefined) return refused("step", "not a step path");
  if (!isCount(iteration)) return refused("iteration", NO_COUNT);
  const author = shared(value["author"], DEVICE_ID);
  if (author === undefined) return refused("author", "not a device id");
  if (!isCount(nonce)) return refused("nonce", NO_COUNT);
  if (previous !== undefined && !isText(previous, EVENT_HASH)) return refused("previous", NO_HASH);
  if (!areParents(parents)) return refused("parents", NO_PARENTS);
  if (!isCount(epoch)) return refused("epoch", NO_COUNT);
  const type = shared(value["type"], NAME);
  if (type === undefined) return refused("type", "not an event name");
  if (payload === undefined) return refused("payload", "missing");
  const authorized = authorizationOf(authorization);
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

/** The shared copy of the value, if it is text that matches the pattern. */
function shared(value: CborValue | undefined, pattern: RegExp): string | undefined {
  const known = texts.get(value);
  if (known?.pattern === pattern) return known.text;
  if (!isText(value, pattern)) return undefined;
  if (known !== undefined) return known.text;
  if (texts.size >= MAX_TEXTS) texts.clear();
  texts.set(value, { text: value, pattern });
  return value;
}

/** Of a number that is not this version's. */
function faultOf(version: CborValue | undefined): EnvelopeFault {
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

function authorizationOf(value: CborValue | undefined): EventAuthorization | undefined {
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
