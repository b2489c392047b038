/** Keeps every data key in escrow, and opens the escrows after a recovery. */
import type { Awaitable } from "../../../../dsl/action.ts";
import { packageHash } from "../../../../protocols/index.ts";
import type { KeyShare } from "../../../../protocols/index.ts";
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { equalBytes, labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { isElement } from "../../../../runtime/crypto/ristretto.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import type { GroupKey } from "../../../../runtime/index.ts";
import { keptNotes } from "../../../../runtime/ledger/kept-notes.ts";
import type { KeyContext } from "../key-change/context.ts";
import { guardiansOf } from "../sharing.ts";
import type { DataKey, DataKeys } from "./data-keys.ts";
import { decryptionShare, escrowOf, isWellFormed, openEscrow } from "./escrow.ts";
import type { Escrow } from "./escrow.ts";
import { recipientKeys, sealTo, unseal } from "./recipients.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";

/** Local work that is due. Once it has run, it is no longer due. */
export type Step = () => Awaitable<unknown>;

const escrows = secretNotes.EscrowedDataKey;
const FIELDS = ["groupKey", "ephemeral", "proof", "sealed"] as const;

export class EscrowSteps {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  readonly #expected = new Map<string, Escrow>();
  readonly #wellFormed = new Map<string, boolean>();
  /** The sets of decryption shares that have been combined. */
  readonly #tried = new Set<string>();

  constructor(context: KeyContext, keys: DataKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  /** To every entrusted key, since any one of them may be the only key that a recovery restores. */
  deposits(keys: readonly DataKey[]): readonly Step[] {
    const { ledger, packages } = this.#context;
    return ledger.state.constitution.keys
      .filter(
        (key) => packages.ofGuardians(key.keyset) !== undefined || this.#isBeingEntrusted(key),
      )
      .flatMap(({ groupKey }) => this.#depositsTo(groupKey, keys));
  }

  /** A guardian that comes online only to take its share must find the escrows then. */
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

  #depositsTo(groupKey: Uint8Array, keys: readonly DataKey[]): readonly Step[] {
    const published = this.#context.recoverySet.trusted(escrows).map(({ payload }) => payload);
    return keys.flatMap(({ id, key }) => {
      const escrow = getOrMake(this.#expected, id + toHex(groupKey), () =>
        escrowOf(id, key, groupKey),
      );
      const isSame = (other: Escrow): boolean =>
        other.id === id && FIELDS.every((field) => equalBytes(other[field], escrow[field]));
      return published.some(isSame)
        ? []
        : [() => writeRecord(this.#context, "EscrowedDataKey", escrow)];
    });
  }

  async withdrawals(): Promise<readonly Step[]> {
    const { ledger, keys } = this.#context;
    const held = new Set((await this.#keys.all()).map(({ id }) => id));
    const steps: Step[] = [];
    // One guardian's copy is enough: the key's id shows whether the escrow held it.
    for (const { note } of keptNotes(ledger, escrows)) {
      const escrow = note.payload;
      const named = ledger.state.constitution.keys.find(({ groupKey }) =>
        equalBytes(groupKey, escrow.groupKey),
      );
      if (held.has(escrow.id) || named === undefined) continue;
      const share = await keys.present(named.keyset);
      if (share !== undefined && getOrMake(this.#wellFormed, note.hash, () => isWellFormed(escrow)))
        steps.push(...this.#withdrawal(escrow, share));
    }
    return steps;
  }

  /** Exchanges decryption shares with the other holders, and combines them when there are enough. */
  #withdrawal(escrow: Escrow, share: KeyShare): readonly Step[] {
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
      this.#tried.add(attempt);
    };
    if (received.length + 1 >= threshold && !this.#tried.has(attempt)) return [combine];
    return [...recipientKeys(context)]
      .filter(
        ([id]) =>
          others.includes(id) && !exchanged.some(({ author, to }) => author === self && to === id),
      )
      .map(([to, recipient]) => async () => {
        const sealed = await sealTo(context, recipient, subject, decryptionShare(escrow, share));
        writeRecord(context, "DecryptionShare", { subject, to, sealed });
      });
  }
}
