/**
 * Signed statements. A group signs a message together with its account, purpose and expiry, so a
 * signature cannot be reused for another purpose, and one that is completed too late is worthless.
 */
import { lengthPrefixed } from "../../runtime/crypto/hash.ts";
import { signatures } from "../../runtime/crypto/signature.ts";

/** A message that an account signs, bound to a purpose and an expiry. @tier everyday */
export interface Statement {
  /** Hex id of the account that signs. */
  readonly account: string;
  /** Separates the uses of the key, for example `login` or `invoice`. */
  readonly purpose: string;
  /** The bytes to sign. */
  readonly message: Uint8Array;
  /** The Unix time in seconds from which the statement is no longer valid. */
  readonly until: number;
}

/** Checks an Ed25519 signature. */
export type VerifyEd25519 = (
  publicKey: Uint8Array,
  message: Uint8Array,
  signature: Uint8Array,
) => boolean;

/**
 * Returns the bytes that are signed: the label `aura/statement/v1`, the account, the purpose, the
 * message and the expiry in decimal digits, each prefixed by its length as four big-endian bytes.
 * @tier advanced
 */
export function statementBytes({ account, purpose, message, until }: Statement): Uint8Array {
  return lengthPrefixed("aura/statement/v1", account, purpose, message, String(until));
}

/**
 * Checks a statement's signature and expiry. Build the statement from the values that you expect:
 * your own challenge as the message, and the account and purpose in question.
 * @param publicKey the group's Ed25519 key
 * @param now Unix time, in seconds
 * @param verify an Ed25519 verifier; defaults to this package's own
 * @tier everyday
 */
export function verifyStatement(
  statement: Statement,
  signature: Uint8Array,
  publicKey: Uint8Array,
  now: number,
  verify: VerifyEd25519 = signatures.verify,
): boolean {
  return now < statement.until && verify(publicKey, statementBytes(statement), signature);
}
