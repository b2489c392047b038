/**
 * Encrypts the params in a session's origin, the description whose hash is the session's id. One
 * *session secret* gives a key to a session and to each of its calls and segments. See
 * `docs/internals/session-encryption.md`.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { keyedHash, sivDecrypt, sivEncrypt } from "../crypto/siv.ts";
import { encode, readCbor } from "../value/cbor.ts";
import type { CborLimits } from "../value/cbor.ts";

/**
 * The canonical encoding of the values that define a session. Its hash is the session id. `kind` is
 * `opened` for a top-level session, and `called` for a nested one.
 * @tier advanced
 */
export interface SessionOrigin {
  readonly kind: "opened" | "called";
  readonly bytes: Uint8Array;
}

export const ORIGIN_LIMITS: CborLimits = Object.freeze({ maxBytes: 256 * 1024, maxDepth: 32 });

/**
 * Precedes the digest in an encrypted origin. Whatever cannot decrypt it, as version 0.5 cannot,
 * therefore finds no matching script, and never runs the session.
 */
const ENCRYPTED = "encrypted:";

/** The fields that encryption changes. `params` is in wire form. */
interface Content {
  readonly digest: string;
  readonly params: unknown;
}

/** A receipt or evidence has only the key, which opens no other session. */
type Access = { readonly secret: Uint8Array } | { readonly key: Uint8Array };

interface Decrypted extends Content {
  readonly key: Uint8Array;
  readonly secret: Uint8Array | undefined;
}

/** Kept beside the origins, because applications log and store a `Session`. */
const decrypted = new WeakMap<SessionOrigin, Decrypted>();

const encryptedShape = v.looseObject({
  digest: v.pipe(v.string(), v.startsWith(ENCRYPTED)),
  params: v.custom<Uint8Array>(isBytes),
});
const plaintextShape = v.strictObject({ params: v.unknown() });
const NO_AAD = new Uint8Array();

/** Encodes an origin. With a session secret, its params are encrypted. */
export function encodeOrigin(
  kind: SessionOrigin["kind"],
  fields: Content & Readonly<Record<string, unknown>>,
  secret: Uint8Array | undefined,
): SessionOrigin {
  if (secret === undefined) return Object.freeze({ kind, bytes: encode(fields) });
  const { params, ...rest } = fields;
  const visible = { ...rest, digest: ENCRYPTED + fields.digest };
  const key = keyFrom(secret, kind, visible);
  const bytes = encode({ ...visible, params: sivEncrypt(key, NO_AAD, encode({ params })) });
  const origin = Object.freeze({ kind, bytes });
  decrypted.set(origin, { digest: fields.digest, params, key, secret });
  return origin;
}

/** Returns a copy of an encrypted origin that can be read, or `undefined` if the key is not its own. */
export function decryptOrigin(
  { kind, bytes }: SessionOrigin,
  access: Access,
): SessionOrigin | undefined {
  const fields = encryptedFields(bytes);
  if (fields === undefined) return undefined;
  const { params: ciphertext, ...visible } = fields;
  const secret = "secret" in access ? access.secret : undefined;
  const key = "key" in access ? access.key : keyFrom(access.secret, kind, visible);
  const plaintext = sivDecrypt(key, NO_AAD, ciphertext);
  const reading = plaintext && readCbor(plaintext, ORIGIN_LIMITS);
  if (reading?.ok !== true || !v.is(plaintextShape, reading.value)) return undefined;
  const origin = Object.freeze({ kind, bytes });
  const digest = visible.digest.slice(ENCRYPTED.length);
  decrypted.set(origin, { digest, params: reading.value.params, key, secret });
  return origin;
}

/** Returns the digest and params of an encrypted origin that can be read. */
export function plaintextOf(origin: SessionOrigin): Content | undefined {
  return decrypted.get(origin);
}

/** Returns the key of an encrypted session that can be read. */
export function keyOf(origin: SessionOrigin | undefined): Uint8Array | undefined {
  return origin && decrypted.get(origin)?.key;
}

/** Whether the origin is encrypted, and its key is not at hand. */
export function lacksKey(origin: SessionOrigin): boolean {
  return !decrypted.has(origin) && isEncrypted(origin);
}

const encryptedOrigins = new WeakMap<SessionOrigin, boolean>();

export function isEncrypted(origin: SessionOrigin): boolean {
  const answer =
    decrypted.has(origin) ||
    (encryptedOrigins.get(origin) ?? encryptedFields(origin.bytes) !== undefined);
  encryptedOrigins.set(origin, answer);
  return answer;
}

/**
 * Returns the secret under which a session's calls and segments are encrypted, or `undefined` if
 * the session is not encrypted.
 * @throws ProtocolError `InvalidState` if the secret is not at hand
 */
export function secretOf(origin: SessionOrigin): Uint8Array | undefined {
  const secret = decrypted.get(origin)?.secret;
  if (secret === undefined && isEncrypted(origin)) throw noKeyError();
  return secret;
}

export function noKeyError(): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: "the session is encrypted, and this device lacks its key",
    todo: "Use a participant, or one of the account's devices once it has been online. Pass the session as you got it, and not a deep copy",
  });
}

function keyFrom(secret: Uint8Array, kind: SessionOrigin["kind"], visible: object): Uint8Array {
  return keyedHash(secret, "aura/session/key/v1", kind, encode(visible));
}

function encryptedFields(bytes: Uint8Array): v.InferOutput<typeof encryptedShape> | undefined {
  const reading = readCbor(bytes, ORIGIN_LIMITS);
  return reading.ok && v.is(encryptedShape, reading.value) ? reading.value : undefined;
}
