/**
 * A channel between two devices of an account over one that anybody may read and alter. Both ends do the same:
 *
 *     hello   a sealing key, made for this connection
 *     proof   sealed to the other's hello: a device id, 32 secret bytes, and a signature over both hellos
 *
 * Whoever comes between the two has to sign for a device, or to open what was sealed to another's key. What was said
 * stays secret when a device's keys are stolen later, and from a later quantum computer.
 */
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, equalBytes, labelled, lengthPrefixed } from "../../crypto/hash.ts";
import { hkdf } from "../../crypto/kdf.ts";
import { SEALING_KEY_BYTES, open, seal, sealingKeyOf } from "../../crypto/hpke.ts";
import { signatures } from "../../crypto/signature.ts";
import { encode, readCbor } from "../../value/cbor.ts";
import type { Device } from "../../event/device.ts";
import type { Ledger } from "../ledger.ts";
import { bytes, fits, record, text } from "../../schema.ts";
import type { Channel } from "./channel.ts";
import { Inbox } from "./inbox.ts";
import { newerMessage } from "../../value/newer-message.ts";

/** A connection to a device that has proved to be it. */
export interface Link {
  /** Device id. */
  readonly peer: string;
  readonly channel: Channel;
}

export interface LinkOptions {
  readonly device: Device;
  /** Says which devices there are, and by which keys they are known. */
  readonly ledger: Ledger;
  /** Gives up, and closes the connection. */
  readonly signal?: AbortSignal;
}

interface Proof {
  readonly id: string;
  readonly secret: Uint8Array;
  readonly signature: Uint8Array;
}

const proof = record<Proof>({ id: text({ max: 64 }), secret: bytes(32), signature: bytes(64) });
const LIMITS = { maxBytes: 512, maxDepth: 2 };
const INFO = "aura/link/v1";
const HANDSHAKE = "the peer's handshake";
const NONCE_BYTES = 12;
/** In the nonce, the number of the message stands so far from the beginning. */
const NUMBER_AT = 4;

/**
 * Proves to the other end which device this is, and finds out which one that is.
 *
 * @throws ProtocolError `NotAdmitted` where the other end is no device of the account, or says nothing of use;
 *   `Aborted` where the signal fires first. The connection is closed then
 */
export async function secureChannel(
  channel: Channel,
  { device, ledger, signal }: LinkOptions,
): Promise<Link> {
  const inbox = Inbox.of(channel);
  const stop = (): void => channel.close();
  signal?.addEventListener("abort", stop);
  if (signal?.aborted === true) stop();
  try {
    return await greet(channel, inbox, { device, ledger });
  } catch (error) {
    stop();
    throw error;
  } finally {
    signal?.removeEventListener("abort", stop);
  }
}

async function greet(
  channel: Channel,
  inbox: Inbox,
  { device, ledger }: LinkOptions,
): Promise<Link> {
  const opening = device.random(32);
  const own = await sealingKeyOf(opening);
  channel.send(own);
  const other = await inbox.next();
  if (other.length !== SEALING_KEY_BYTES || equalBytes(own, other))
    throw newerMessage(HANDSHAKE, other) ?? stranger("sent no valid handshake");
  const { account } = ledger;

  const unsigned = { id: device.id, secret: device.random(32) };
  const message = spoken(account, own, other, unsigned);
  const mine = { ...unsigned, signature: signatures.sign(device.signing.secretKey, message) };
  const letter = { recipient: other, info: INFO, aad: lengthPrefixed(own, other) };
  channel.send(await seal({ ...letter, plaintext: encode(mine), entropy: device.random(64) }));

  const sealed = { info: INFO, aad: lengthPrefixed(other, own), sealed: await inbox.next() };
  const opened = await open(opening, sealed);
  const reading = readCbor(opened, LIMITS);
  opening.fill(0);
  if (!reading.ok || !fits(proof, reading.value))
    throw newerMessage(HANDSHAKE, opened) ?? stranger("sent no proof of identity");
  const theirs = reading.value;
  // Somebody in between can connect a device with itself, and a thief's copy of it knows its keys.
  if (theirs.id === device.id)
    throw stranger("is this very device, or a copy of it", "DuplicateDevice");
  const key = ledger.state.member(theirs.id)?.signingKey;
  const heard = spoken(account, other, own, theirs);
  if (key === undefined || !signatures.verify(key, heard, theirs.signature))
    throw stranger(`failed to authenticate as ${theirs.id}`);
  const keys = { out: keyOf(mine, theirs), in: keyOf(theirs, mine) };
  return { peer: theirs.id, channel: encrypted(channel, inbox, keys) };
}

/** What a device signs: that it has said the first hello to whoever said the second, and has drawn the secret. */
function spoken(
  account: string,
  from: Uint8Array,
  to: Uint8Array,
  { id, secret }: Omit<Proof, "signature">,
): Uint8Array {
  return labelled(INFO, account, from, to, id, secret);
}

/** The key of what goes from one to the other. */
function keyOf(from: Proof, to: Proof): Uint8Array {
  const ids = lengthPrefixed(from.id, to.id);
  return hkdf(concatBytes(from.secret, to.secret), ids, INFO, 32);
}

/** Each message goes under a number of its own. One that comes twice, or after a later one, is lost. */
function encrypted(
  channel: Channel,
  sealed: Inbox,
  keys: { readonly in: Uint8Array; readonly out: Uint8Array },
): Channel {
  let sent = 0n;
  let heard = 0n;
  const inbox = new Inbox();
  channel.onClose(() => inbox.close());
  sealed.onMessage((received) => {
    const nonce = received.slice(0, NONCE_BYTES);
    const message = decrypted(keys.in, nonce, received.subarray(NONCE_BYTES));
    if (message === undefined || numberOf(nonce) <= heard) return;
    heard = numberOf(nonce);
    inbox.receive(message);
  });
  return inbox.channel({
    send: (message) => {
      sent += 1n;
      const nonce = nonceOf(sent);
      channel.send(concatBytes(nonce, chacha20poly1305(keys.out, nonce).encrypt(message)));
    },
    close: () => channel.close(),
  });
}

/** Nothing where it was altered, or is no message of the other end. */
function decrypted(key: Uint8Array, nonce: Uint8Array, sealed: Uint8Array): Uint8Array | undefined {
  if (nonce.length < NONCE_BYTES) return undefined;
  try {
    return chacha20poly1305(key, nonce).decrypt(sealed);
  } catch {
    return undefined;
  }
}

function nonceOf(number: bigint): Uint8Array {
  const nonce = new Uint8Array(NONCE_BYTES);
  new DataView(nonce.buffer).setBigUint64(NUMBER_AT, number);
  return nonce;
}

function numberOf(nonce: Uint8Array): bigint {
  return new DataView(nonce.buffer).getBigUint64(NUMBER_AT);
}

function stranger(what: string, reason?: "DuplicateDevice"): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason,
    what: `the other end of a connection ${what}`,
    todo: "Connect only to devices of this account; a new device must be admitted first",
  });
}
