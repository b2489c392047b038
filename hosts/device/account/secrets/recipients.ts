/**
 * Encrypts to a device's long-term key with HPKE (RFC 9180), so that sender and recipient need not
 * be online together. One-time keys would add no forward secrecy here, because a device keeps every
 * data key.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { lengthPrefixed } from "../../../../runtime/crypto/hash.ts";
import { open, seal, sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import type { AccountContext } from "../context.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";
import type { Device, Ledger } from "../../../../runtime/index.ts";
import { isSignedBy } from "../../../../runtime/event/envelope.ts";

const info = "aura/rewrap/v2";

/** Returns the HPKE public keys that the account's voters have published, by device id. */
export function recipientKeys(context: AccountContext): ReadonlyMap<string, Uint8Array> {
  const published = readRecords(context, "RecipientKey").filter(({ isByVoter }) => isByVoter);
  return new Map(published.map(({ author, key }) => [author, key]));
}

/**
 * Returns the first HPKE key of any member.
 * @param signingKey must have signed it, since the devices of failed recoveries can share a name
 */
export function recipientKeyOf(
  ledger: Ledger,
  member: string,
  signingKey?: Uint8Array,
): Uint8Array | undefined {
  return secretNotes.RecipientKey.read(ledger)
    .filter((note) => note.author === member && (!signingKey || isSignedBy(note, signingKey)))
    .toSorted((a, b) => a.nonce - b.nonce)[0]?.payload.key;
}

export async function publishRecipientKey(context: AccountContext): Promise<void> {
  writeRecord(context, "RecipientKey", { key: await sealingKeyOf(recipientSecret(context)) });
}

/**
 * Encrypts to a recipient's HPKE key. Returns an empty array if that key is invalid, so that one
 * bad key does not stop the work for other devices.
 * @param subject names the plaintext, for example by a data key's id. It is authenticated, and
 * `unseal` needs the same value
 */
export async function sealTo(
  { ledger, device }: { readonly ledger: Ledger; readonly device: Pick<Device, "random"> },
  recipient: Uint8Array,
  subject: string,
  plaintext: Uint8Array,
): Promise<Uint8Array> {
  const aad = lengthPrefixed(ledger.account, subject);
  const sealing = seal({ recipient, info, aad, plaintext, entropy: device.random(64) });
  return (await sealing.catch(ignoreInvalid)) ?? new Uint8Array();
}

/**
 * Decrypts the output of `sealTo` with this device's key. Returns `undefined` if the ciphertext is
 * invalid, or was made for another `subject`.
 */
export function unseal(
  context: AccountContext,
  subject: string,
  sealed: Uint8Array,
): Promise<Uint8Array | undefined> {
  return unsealWith(recipientSecret(context), context.ledger.account, subject, sealed);
}

/** Like `unseal`, with another recipient's secret. */
export function unsealWith(
  secret: Uint8Array,
  account: string,
  subject: string,
  sealed: Uint8Array,
): Promise<Uint8Array | undefined> {
  return open(secret, { info, aad: lengthPrefixed(account, subject), sealed }).catch(ignoreInvalid);
}

/**
 * Derives this device's HPKE secret from its signing key, so that every backup of the device has
 * it.
 */
function recipientSecret({ device }: AccountContext): Uint8Array {
  return hkdf(device.signing.secretKey, "aura/recipient-key/v1", device.id, 32);
}

function ignoreInvalid(error: unknown): undefined {
  if (!(error instanceof ProtocolError)) throw error;
}
