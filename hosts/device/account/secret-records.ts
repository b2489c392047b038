/**
 * The types of the ledger notes through which an account's devices share secrets. A *data key* is a
 * symmetric key that encrypts the account's data, and is replaced when a device is removed. Its
 * *escrow* is a copy encrypted to a threshold key, which guardians can recover if all devices are
 * lost.
 */
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import type { NoteType } from "../../../runtime/ledger/notes.ts";
import { bytes, deviceId, integer, list, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import { voterIds } from "./calls.ts";
import type { AccountContext } from "./context.ts";

export interface SecretRecords {
  /**
   * Announces that the author's release handles `replaceKey` fully: it stops using the data keys
   * that were escrowed to the replaced threshold key, and can follow a recovery that uses such a
   * key. Version 0.2 does neither.
   */
  readonly RetiresReplacedKeys: Readonly<Record<string, never>>;
  /** The author's long-term HPKE public key. */
  readonly RecipientKey: { readonly key: Uint8Array };
  /**
   * Announces that the author generated the data key with this id. `generation` is a hash of the
   * devices removed by then, with a prefix if the key's `KeyKind` is `interim`.
   */
  readonly NewDataKey: { readonly id: string; readonly generation: string };
  /** A data key, encrypted to the `RecipientKey` of the device `to`. */
  readonly WrappedDataKey: {
    readonly id: string;
    readonly to: string;
    readonly sealed: Uint8Array;
  };
  /** A data key, encrypted to a threshold key that a recovery restores. */
  readonly EscrowedDataKey: {
    readonly id: string;
    readonly groupKey: Uint8Array;
    readonly ephemeral: Uint8Array;
    readonly proof: Uint8Array;
    readonly sealed: Uint8Array;
  };
  /**
   * The author's partial decryption of an escrow, sealed to the device `to`. `subject` identifies
   * the escrow and the key package.
   */
  readonly DecryptionShare: {
    readonly subject: string;
    readonly to: string;
    readonly sealed: Uint8Array;
  };
  /** A link with another account, encrypted under a data key. */
  readonly StoredLink: { readonly serial: number; readonly ciphertext: Uint8Array };
  /**
   * Announces that the author has moved the documents out of the relay log that is encrypted under
   * this data key.
   */
  readonly RetiredLog: { readonly id: string };
  /** The account is leaving the relay at this encrypted URL without all its documents. See `FormerRelay`. */
  readonly UncopiedRelay: {
    readonly id: string;
    readonly sealed: Uint8Array;
    readonly leftAt: number;
    readonly removed: readonly string[];
  };
  /**
   * The documents have been fetched from the former relay that the `UncopiedRelay` note with this
   * id names.
   */
  readonly FetchedRelay: { readonly id: string };
}

const id = text({ matches: /^[0-9a-f]{32}$/ });
const sealed = bytes({ max: 2048 });

const schemas: { readonly [Type in keyof SecretRecords]: Schema<SecretRecords[Type]> } = {
  RetiresReplacedKeys: record({}),
  RecipientKey: record({ key: bytes(SEALING_KEY_BYTES) }),
  NewDataKey: record({ id, generation: text() }),
  WrappedDataKey: record({ id, to: deviceId, sealed }),
  EscrowedDataKey: record({
    id,
    groupKey: bytes(32),
    ephemeral: bytes(32),
    proof: bytes(64),
    sealed,
  }),
  DecryptionShare: record({ subject: text(), to: deviceId, sealed }),
  StoredLink: record({ serial: integer({ min: 0 }), ciphertext: sealed }),
  RetiredLog: record({ id }),
  UncopiedRelay: record({ id, sealed, leftAt: integer(), removed: list(deviceId) }),
  FetchedRelay: record({ id }),
};

function secretNoteType<Type extends keyof SecretRecords>(
  type: Type,
): NoteType<SecretRecords[Type]> {
  return noteType<SecretRecords[Type]>("secrets", type, schemas[type]);
}

export const secretNotes: {
  readonly [Type in keyof SecretRecords]: NoteType<SecretRecords[Type]>;
} = {
  RetiresReplacedKeys: secretNoteType("RetiresReplacedKeys"),
  RecipientKey: secretNoteType("RecipientKey"),
  NewDataKey: secretNoteType("NewDataKey"),
  WrappedDataKey: secretNoteType("WrappedDataKey"),
  EscrowedDataKey: secretNoteType("EscrowedDataKey"),
  DecryptionShare: secretNoteType("DecryptionShare"),
  StoredLink: secretNoteType("StoredLink"),
  RetiredLog: secretNoteType("RetiredLog"),
  UncopiedRelay: secretNoteType("UncopiedRelay"),
  FetchedRelay: secretNoteType("FetchedRelay"),
};

/** The ledger session of the notes through which an account's devices share secrets. */
export const SECRETS_SESSION: string = secretNotes.RecipientKey.session;

interface NoteOrigin {
  readonly author: string;
  readonly hash: string;
  /** True if the author is still a voter, and false once it has been removed. */
  readonly isByVoter: boolean;
}

/**
 * Returns the records of one type that current voters and removed members wrote. Those of current
 * guardians and non-voting devices are ignored.
 */
export function readRecords<Type extends keyof SecretRecords>(
  context: AccountContext,
  type: Type,
): readonly (SecretRecords[Type] & NoteOrigin)[] {
  const { ledger } = context;
  const voters = voterIds(context);
  const authors = new Set([
    ...voters,
    ...ledger.state.constitution.former.map((member) => member.id),
  ]);
  return secretNotes[type]
    .read(ledger)
    .filter(({ author, authorization }) => authors.has(author) && authorization.kind === "device")
    .map(({ author, hash, payload }) => ({
      ...payload,
      author,
      hash,
      isByVoter: voters.includes(author),
    }));
}

/**
 * Returns true if the device has announced that its release stops using the data keys escrowed to a
 * replaced threshold key.
 */
export function retiresReplacedKeys({ ledger }: AccountContext, device: string): boolean {
  return secretNotes.RetiresReplacedKeys.read(ledger).some(({ author }) => author === device);
}

export function writeRecord<Type extends keyof SecretRecords>(
  context: AccountContext,
  type: Type,
  payload: SecretRecords[Type],
): void {
  secretNotes[type].write(context, payload);
}
