/**
 * The ledger records through which devices share secrets. They are in a reserved session that nobody opens, so they are
 * never compacted, and guardians and devices of earlier releases store and forward them.
 */
import { labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import { signEvent } from "../../../runtime/event/envelope.ts";
import type { EventBody } from "../../../runtime/event/envelope.ts";
import { present } from "../../../dsl/present.ts";
import { requireAdmitted } from "../../../runtime/membership/cast-vote.ts";
import { bytes, deviceId, fits, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import { voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";

export const SECRETS_SESSION: string = toHex(labelled("aura/secrets/v1"));

export interface SecretRecords {
  /** The author's long-term HPKE public key. */
  readonly RecipientKey: { readonly key: Uint8Array };
  /** The author generated this data key. `generation` identifies the devices that had been removed by then. */
  readonly NewDataKey: { readonly id: string; readonly generation: string };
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
  /** The author's part in opening an escrow. `subject` identifies the escrow and the key package. */
  readonly DecryptionShare: {
    readonly subject: string;
    readonly to: string;
    readonly sealed: Uint8Array;
  };
  /** A link with another account, encrypted under a data key. */
  readonly StoredLink: { readonly ciphertext: Uint8Array };
}

const id = text({ matches: /^[0-9a-f]{32}$/ });
const sealed = bytes({ max: 2048 });

const schemas: { readonly [Type in keyof SecretRecords]: Schema<SecretRecords[Type]> } = {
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
  StoredLink: record({ ciphertext: sealed }),
};

interface Origin {
  readonly author: string;
  readonly hash: string;
  /** False once the author has been removed. */
  readonly isByVoter: boolean;
}

/** The records by present and removed devices, in causal order. Guardians and devices without a vote have no say. */
export function readRecords<Type extends keyof SecretRecords>(
  context: AccountContext,
  type: Type,
): readonly (SecretRecords[Type] & Origin)[] {
  const { ledger } = context;
  const voters = voterIds(context);
  const authors = [...voters, ...ledger.state.constitution.former.map((member) => member.id)];
  const schema: Schema<SecretRecords[Type]> = schemas[type];
  return ledger
    .events({ session: SECRETS_SESSION, type, authors, authorization: "device" })
    .flatMap(({ author, hash, payload }) =>
      fits(schema, payload)
        ? [{ ...payload, author, hash, isByVoter: voters.includes(author) }]
        : [],
    );
}

export function writeRecord<Type extends keyof SecretRecords>(
  { ledger, device, time }: AccountContext,
  type: Type,
  payload: SecretRecords[Type],
): void {
  const nonce = ledger.nextNonce(device.id, SECRETS_SESSION);
  const body: EventBody = {
    version: 1,
    account: ledger.account,
    session: SECRETS_SESSION,
    step: type,
    iteration: nonce,
    author: device.id,
    nonce,
    ...present({ previous: ledger.ends(device.id)[0] }),
    parents: ledger
      .events({ session: SECRETS_SESSION, type })
      .slice(-1)
      .map(({ hash }) => hash),
    epoch: time.epoch(),
    type,
    payload,
    authorization: { kind: "device" },
  };
  requireAdmitted(ledger, signEvent(body, device.signing.secretKey, device.signing));
}
