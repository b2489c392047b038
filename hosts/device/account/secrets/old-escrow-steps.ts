/**
 * Counts and opens the escrows that version 0.5 and earlier have written: data keys encrypted to a
 * threshold key that guardians can recover. After a recovery, the holders of that key exchange
 * partial decryptions to open each.
 */
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { equalBytes, labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { isElement } from "../../../../runtime/crypto/ristretto.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { GroupKey } from "../../../../runtime/index.ts";
import { keptNotes } from "../../../../runtime/ledger/kept-notes.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DataKeys, Step } from "./data-keys.ts";
import { decryptionShare, expectedEscrow, isWellFormed, openEscrow } from "./old-escrow.ts";
import type { OldEscrow } from "./old-escrow.ts";
import { recipientKeys, sealTo, unseal } from "./recipients.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";

const escrows = secretNotes.EscrowedDataKey;
const ESCROW_FIELDS = ["groupKey", "ephemeral", "proof", "sealed"] as const;

export class OldEscrows {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  /** The escrow that each data key must have, by data key id and group key. */
  readonly #expected = new Map<string, OldEscrow>();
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

  /** Returns true if each data key is escrowed to a current key that the guardians can recover now. */
  areAcknowledged(ids: readonly string[]): boolean {
    const { ledger, packages, recoverySet } = this.#context;
    const stored = ids.length === 0 ? [] : this.#stored();
    if (stored.length === 0) return ids.length === 0;
    const keys = ledger.state.constitution.keys
      .flatMap(({ keyset }) => packages.recoverable(keyset) ?? [])
      .filter((shared) => recoverySet.isAcknowledgedFor(shared));
    return ids.every((id) => keys.some((shared) => this.#isEscrowedTo(shared, id, stored)));
  }

  /**
   * A recovery restores every current key that the guardians hold. If they hold only replaced keys,
   * it restores one of those.
   */
  opensInAnyRecovery(id: string): boolean {
    const { ledger, packages } = this.#context;
    const held = ledger.state.constitution.keys.flatMap(
      ({ keyset }) => packages.held(keyset) ?? [],
    );
    const current = held.filter((shared) => packages.isOfCurrentKey(shared));
    const restored = current.length > 0 ? current : held;
    return (
      restored.length > 0 &&
      restored.every((shared) => this.#isEscrowedTo(shared, id, this.#stored()))
    );
  }

  #stored(): readonly OldEscrow[] {
    return this.#context.recoverySet.trusted(escrows).map(({ payload }) => payload);
  }

  /** A member that lacks the data key cannot verify its escrow. */
  #isEscrowedTo(
    { groupKey }: Pick<GroupKey, "groupKey">,
    id: string,
    among: readonly OldEscrow[],
  ): boolean {
    const stored = among.filter((one) => one.id === id && equalBytes(one.groupKey, groupKey));
    const key = this.#keys.loaded.find((one) => one.id === id)?.key;
    if (key === undefined || stored.length === 0) return stored.length > 0;
    const expected = getOrMake(this.#expected, id + toHex(groupKey), () =>
      expectedEscrow(id, key, groupKey),
    );
    return stored.some((escrow) =>
      ESCROW_FIELDS.every((field) => equalBytes(escrow[field], expected[field])),
    );
  }

  /**
   * Returns the next steps in opening the escrows of the data keys that this device lacks, if it
   * has a share of the threshold key that they are encrypted to.
   */
  async stepsToOpen(): Promise<readonly Step[]> {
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
        steps.push(...this.#stepsFor(escrow, share));
    }
    return steps;
  }

  /**
   * Returns this device's share of the key that an escrow is encrypted to. That can be a replaced
   * key, of which a device gets a share only in a recovery.
   */
  async #shareFor({ groupKey }: OldEscrow): Promise<KeyShare | undefined> {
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
  #stepsFor(escrow: OldEscrow, share: KeyShare): readonly Step[] {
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
