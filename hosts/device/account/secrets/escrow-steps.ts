/**
 * Makes encrypted data survive the loss of all devices. An *escrow* is a data key encrypted to the
 * public half of a threshold key that guardians can recover, and published on the ledger. After a
 * recovery, the new devices hold shares of that threshold key, and exchange partial decryptions to
 * open each escrow.
 */
import type { Awaitable } from "../../../../dsl/model/action.ts";
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { equalBytes, labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { isElement } from "../../../../runtime/crypto/ristretto.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { GroupKey } from "../../../../runtime/index.ts";
import { keptNotes } from "../../../../runtime/ledger/kept-notes.ts";
import type { KeyContext } from "../key-change/context.ts";
import { isLost } from "../key-change/targets.ts";
import { guardiansOf } from "../sharing.ts";
import type { DataKey, DataKeys } from "./data-keys.ts";
import { decryptionShare, createEscrow, isWellFormed, openEscrow } from "./escrow.ts";
import type { Escrow } from "./escrow.ts";
import { recipientKeys, sealTo, unseal } from "./recipients.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";

/**
 * One piece of local work, such as publishing an escrow. Running it records its result, so that
 * `EscrowSteps` does not return it again.
 */
export type Step = () => Awaitable<unknown>;

const escrows = secretNotes.EscrowedDataKey;
const ESCROW_FIELDS = ["groupKey", "ephemeral", "proof", "sealed"] as const;

/**
 * Returns true if a recovery now would obtain this data key, or if no recovery is possible anyway.
 * While it is false, the copies of data under earlier data keys must be kept.
 */
export function isRecoverableWith(context: KeyContext, dataKeyId: string): boolean {
  const { ledger, packages, recoverySet } = context;
  const held = ledger.state.constitution.keys.flatMap(({ keyset }) => packages.held(keyset) ?? []);
  const current = held.filter((shared) => packages.isOfCurrentKey(shared));
  const escrowsOfKey = recoverySet
    .trusted(escrows)
    .filter(({ payload }) => payload.id === dataKeyId);
  // A recovery restores every current key that the guardians hold. If they hold only replaced keys,
  // it restores one of those, so check all of them.
  return (current.length > 0 ? current : held).every(({ groupKey }) =>
    escrowsOfKey.some(({ payload }) => equalBytes(payload.groupKey, groupKey)),
  );
}

/**
 * Works out which escrows this device must write (`stepsToEscrow`) or help to open (`stepsToOpenEscrows`), and
 * returns that work as steps for the caller to run.
 */
export class EscrowSteps {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  /**
   * The escrow that each data key must have (its encryption to a recoverable threshold key), by
   * data key id and group key. Escrows are deterministic, so a published one is checked by
   * comparing it with this.
   */
  readonly #expected = new Map<string, Escrow>();
  /** Caches whether each escrow's proof is valid, by the hash of its note. */
  readonly #proofValidity = new Map<string, boolean>();
  /**
   * Identifies the sets of decryption shares that have already been combined, so that a failed set
   * is not tried again.
   */
  readonly #triedShareSets = new Set<string>();

  constructor(context: KeyContext, keys: DataKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  /**
   * Returns the steps that publish the missing escrows. Each data key is escrowed to every key that
   * guardians hold, since any one of those may be the only key that a recovery restores.
   */
  stepsToEscrow(keys: readonly DataKey[]): readonly Step[] {
    const { ledger, packages } = this.#context;
    return ledger.state.constitution.keys
      .filter(
        (key) => packages.ofGuardians(key.keyset) !== undefined || this.#isBeingEntrusted(key),
      )
      .filter(({ keyset }) => !isLost(this.#context, keyset))
      .flatMap(({ groupKey }) => this.#missingEscrowsTo(groupKey, keys));
  }

  /**
   * Returns true while this device is dealing the key to guardians. The escrows must exist by then,
   * since a guardian may come online only to take its share.
   */
  #isBeingEntrusted({ packageHash: hash }: GroupKey): boolean {
    const { packages, ledger, device, time } = this.#context;
    return packages.resharings
      .open(time.epoch())
      .some(
        ({ leader, params, participants }) =>
          leader === device.id &&
          equalBytes(params.packageHash, hash) &&
          membersOf(participants, "member").every((id) => guardiansOf(ledger).includes(id)),
      );
  }

  #missingEscrowsTo(groupKey: Uint8Array, keys: readonly DataKey[]): readonly Step[] {
    const published = this.#context.recoverySet.trusted(escrows).map(({ payload }) => payload);
    return keys.flatMap(({ id, key }) => {
      const escrow = getOrMake(this.#expected, id + toHex(groupKey), () =>
        createEscrow(id, key, groupKey),
      );
      const isExpectedEscrow = (other: Escrow): boolean =>
        other.id === id && ESCROW_FIELDS.every((field) => equalBytes(other[field], escrow[field]));
      return published.some(isExpectedEscrow)
        ? []
        : [() => writeRecord(this.#context, "EscrowedDataKey", escrow)];
    });
  }

  /**
   * Returns the next steps in opening the escrows of the data keys that this device lacks, if it
   * has a share of the threshold key that they are encrypted to.
   */
  async stepsToOpenEscrows(): Promise<readonly Step[]> {
    const { ledger } = this.#context;
    const held = new Set((await this.#keys.all()).map(({ id }) => id));
    const steps: Step[] = [];
    // Accept an escrow that only one guardian has copied, since the opened key is verified against
    // its id.
    for (const { note } of keptNotes(ledger, escrows)) {
      const escrow = note.payload;
      const share = held.has(escrow.id) ? undefined : await this.#shareFor(escrow);
      if (
        share !== undefined &&
        getOrMake(this.#proofValidity, note.hash, () => isWellFormed(escrow))
      )
        steps.push(...this.#stepsToOpen(escrow, share));
    }
    return steps;
  }

  /**
   * Returns this device's share of the key that an escrow is encrypted to. That can be a replaced
   * key, of which a device gets a share only in a recovery.
   */
  async #shareFor({ groupKey }: Escrow): Promise<KeyShare | undefined> {
    const { ledger, keys, shares } = this.#context;
    const named = ledger.state.constitution.keys.find((key) => equalBytes(key.groupKey, groupKey));
    if (named !== undefined) return keys.currentShare(named.keyset);
    const all = keys.isReplaced({ groupKey }) ? await shares.all() : [];
    return all.findLast(({ publicPackage }) => equalBytes(publicPackage.groupKey, groupKey));
  }

  /**
   * Returns the next steps in opening an escrow (a data key encrypted to a threshold key):
   * combining the decryption shares if there are enough, or else sending this device's share to the
   * other holders.
   */
  #stepsToOpen(escrow: Escrow, share: KeyShare): readonly Step[] {
    const context = this.#context;
    const self = context.device.id;
    const { publicPackage } = share;
    const { members, threshold } = publicPackage;
    const subject = toHex(
      labelled("aura/escrow/share/v1", escrow.proof, packageHash(publicPackage)),
    );
    const exchanged = readRecords(context, "DecryptionShare").filter(
      (one) => one.subject === subject,
    );
    const others = members.filter((id) => id !== self);
    const received = others.flatMap(
      (id) => exchanged.find(({ author, to }) => author === id && to === self) ?? [],
    );
    const attempt = [subject, ...received.map(({ hash }) => hash)].join();
    const combine = async (): Promise<void> => {
      const values = [
        { identifier: memberNumber(publicPackage, self), element: decryptionShare(escrow, share) },
      ];
      for (const { author, sealed } of received) {
        const element = await unseal(context, subject, sealed);
        if (element !== undefined && isElement(element))
          values.push({ identifier: memberNumber(publicPackage, author), element });
      }
      await this.#keys.add(escrow.id, openEscrow(escrow, values, threshold));
      this.#triedShareSets.add(attempt);
    };
    if (received.length + 1 >= threshold && !this.#triedShareSets.has(attempt)) return [combine];
    return [...recipientKeys(context)]
      .filter(
        ([id]) =>
          others.includes(id) &&
          !this.#keys.isWithheld(escrow.id, id) &&
          !exchanged.some(({ author, to }) => author === self && to === id),
      )
      .map(([to, recipient]) => async () => {
        const sealed = await sealTo(context, recipient, subject, decryptionShare(escrow, share));
        writeRecord(context, "DecryptionShare", { subject, to, sealed });
      });
  }
}
