/**
 * An authenticated, encrypted channel between two devices of an account, over an untrusted one.
 * Both ends send the same two handshake messages:
 *
 * - hello: an ephemeral sealing key.
 * - proof, sealed to the other's hello: a device id, 32 secret bytes, and a signature over both
 *   hellos.
 *
 * A man in the middle would have to forge a device's signature, or decrypt a message sealed to
 * another key. Traffic stays secret if a device's keys are stolen later, and against a future
 * quantum computer.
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

/** A secure channel to an authenticated device. */
export interface PeerLink {
  /** The peer's device id. */
  readonly peer: string;
  readonly channel: Channel;
}

export interface LinkOptions {
  readonly device: Device;
  /** The ledger whose constitution lists the account's members and their signing keys. */
  readonly ledger: Ledger;
  /** Aborts the handshake and closes the connection. */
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
/** The offset of the message counter within the nonce. */
const COUNTER_OFFSET = 4;

/**
 * Runs the handshake, in which both ends authenticate as members of the account.
 * @throws ProtocolError `NotAdmitted` if the other end is not a member or sends an invalid
 * handshake; `Aborted` if the signal fires first. The connection is then closed
 */
export async function secureChannel(
  channel: Channel,
  { device, ledger, signal }: LinkOptions,
): Promise<PeerLink> {
  const inbox = Inbox.of(channel);
  const stop = (): void => channel.close();
  signal?.addEventListener("abort", stop);
  if (signal?.aborted === true) stop();
  try {
    return await handshake(channel, inbox, { device, ledger });
  } catch (error) {
    stop();
    throw error;
  } finally {
    signal?.removeEventListener("abort", stop);
  }
}

async function handshake(
  channel: Channel,
  inbox: Inbox,
  { device, ledger }: LinkOptions,
): Promise<PeerLink> {
  const ephemeralSecret = device.random(32);
  const ownHello = await sealingKeyOf(ephemeralSecret);
  channel.send(ownHello);
  const peerHello = await inbox.next();
  if (peerHello.length !== SEALING_KEY_BYTES || equalBytes(ownHello, peerHello))
    throw newerMessage(HANDSHAKE, peerHello) ?? handshakeError("sent no valid handshake");
  const { account } = ledger;

  const unsigned = { id: device.id, secret: device.random(32) };
  const message = transcriptOf(account, ownHello, peerHello, unsigned);
  const mine = { ...unsigned, signature: signatures.sign(device.signing.secretKey, message) };
  const sealing = { recipient: peerHello, info: INFO, aad: lengthPrefixed(ownHello, peerHello) };
  channel.send(await seal({ ...sealing, plaintext: encode(mine), entropy: device.random(64) }));

  const sealed = {
    info: INFO,
    aad: lengthPrefixed(peerHello, ownHello),
    sealed: await inbox.next(),
  };
  const opened = await open(ephemeralSecret, sealed);
  const reading = readCbor(opened, LIMITS);
  ephemeralSecret.fill(0);
  if (!reading.ok || !fits(proof, reading.value))
    throw newerMessage(HANDSHAKE, opened) ?? handshakeError("sent no proof of identity");
  const theirs = reading.value;
  // Refuse this device's own id: an attacker could connect the device to itself, and a stolen copy
  // has its keys.
  if (theirs.id === device.id)
    throw handshakeError("is this device itself, or a copy of it", "DuplicateDevice");
  const key = ledger.state.member(theirs.id)?.signingKey;
  const heard = transcriptOf(account, peerHello, ownHello, theirs);
  if (key === undefined || !signatures.verify(key, heard, theirs.signature))
    throw handshakeError(`failed to authenticate as ${theirs.id}`);
  const keys = { out: deriveTrafficKey(mine, theirs), in: deriveTrafficKey(theirs, mine) };
  return { peer: theirs.id, channel: encrypted(channel, inbox, keys) };
}

/**
 * Returns the handshake transcript that a device signs: its own hello, the peer's hello, its id and
 * its secret.
 */
function transcriptOf(
  account: string,
  from: Uint8Array,
  to: Uint8Array,
  { id, secret }: Omit<Proof, "signature">,
): Uint8Array {
  return labelled(INFO, account, from, to, id, secret);
}

/** Derives the encryption key for one direction of the channel. */
function deriveTrafficKey(from: Proof, to: Proof): Uint8Array {
  const ids = lengthPrefixed(from.id, to.id);
  return hkdf(concatBytes(from.secret, to.secret), ids, INFO, 32);
}

/**
 * Encrypts a channel, with a message counter as the nonce. Replayed and reordered messages are
 * dropped.
 */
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
    if (message === undefined || counterInNonce(nonce) <= heard) return;
    heard = counterInNonce(nonce);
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

/** Decrypts a message. Returns `undefined` if it was altered or is not from the peer. */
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
  new DataView(nonce.buffer).setBigUint64(COUNTER_OFFSET, number);
  return nonce;
}

function counterInNonce(nonce: Uint8Array): bigint {
  return new DataView(nonce.buffer).getBigUint64(COUNTER_OFFSET);
}

function handshakeError(what: string, reason?: "DuplicateDevice"): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason,
    what: `the other end of a connection ${what}`,
    todo: "Connect only to devices of this account; a new device must be admitted first",
  });
}
