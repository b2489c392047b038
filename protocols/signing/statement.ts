/**
 * What a group signs: never bare bytes, but a statement that says whose it is, what it is for and how long it is good.
 * So what is signed for one purpose is of no use for another, and a share that comes late completes nothing that
 * still counts.
 */
import { lengthPrefixed } from "../../runtime/crypto/hash.ts";
import { signatures } from "../../runtime/crypto/signature.ts";

/** A message that an account signs, bound to a purpose and an expiry. */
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
 * The bytes that are signed: the label `aura/statement/v1`, the account, the purpose, the message and the time in
 * decimal digits, each after its length in four bytes, the highest first.
 */
export function statementBytes({ account, purpose, message, until }: Statement): Uint8Array {
  return lengthPrefixed("aura/statement/v1", account, purpose, message, String(until));
}

/**
 * Whether the group has signed a statement that is still good. Outsiders call it with what they expect: their own
 * challenge as the message, and the account and purpose that they ask about.
 *
 * @param publicKey the group's Ed25519 key
 * @param now Unix time, in seconds
 * @param verify any Ed25519; this package's own where not given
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
