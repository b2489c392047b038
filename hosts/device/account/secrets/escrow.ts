/** Writes the guardians' pieces of the data keys, and tells whether a recovery would get each key. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { voterIds } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { PendingWork } from "../follow-up.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Sharing } from "../options.ts";
import { MAX_SPLIT_KEYS, readRecords, writeRecord } from "../secret-records.ts";
import { idsOf, isReachable, isSameSharing } from "../sharing.ts";
import { pieceSubject, trustedBatches } from "./batches.ts";
import type { Batch } from "./batches.ts";
import type { DataKey, DataKeys, Step } from "./data-keys.ts";
import { basisOf, comingSharings, escrowSharing } from "./escrow-sharing.ts";
import type { OldEscrows } from "./old-escrow-steps.ts";
import { idOfSplit, splitKeys } from "./pieces.ts";
import { recipientKeyOf, sealTo } from "./recipients.ts";

/** It goes by the keys that `DataKeys` has loaded. */
export class Escrow {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  readonly #old: OldEscrows;
  /** Whether each batch is the right split of its keys, by its id. */
  readonly #verdicts = new Map<string, boolean>();

  constructor(context: KeyContext, keys: DataKeys, old: OldEscrows) {
    this.#context = context;
    this.#keys = keys;
    this.#old = old;
  }

  /**
   * Returns the steps that write the missing pieces. Those for a dealing's guardians go along with
   * this device's shares, since a guardian may come online only to take its share.
   */
  stepsToSplit(): readonly Step[] {
    const context = this.#context;
    return [escrowSharing(context) ?? [], comingSharings(context, context.device.id)]
      .flat()
      .filter(isReachable)
      .flatMap((sharing) => this.#missingPieces(sharing));
  }

  /** Returns true if a threshold of guardians has acknowledged what it needs for every data key. */
  isComplete(): boolean {
    return this.areAcknowledged(this.#ids());
  }

  areAcknowledged(ids: readonly string[]): boolean {
    const acknowledged = this.#acknowledgedIds();
    return this.#old.areAcknowledged(ids.filter((id) => !acknowledged.has(id)));
  }

  /**
   * Returns true if a recovery now would obtain this data key, or if no recovery is possible anyway.
   * While it is false, the copies of data under earlier data keys must be kept.
   */
  isRecoverableWith(id: string): boolean {
    const { ledger, packages } = this.#context;
    const { keys, guardians } = ledger.state.constitution;
    const canRecover =
      keys.some(({ keyset }) => packages.held(keyset) !== undefined) || isReachable(guardians);
    const hasKey = ({ ids, recipients, threshold }: Batch): boolean =>
      ids.includes(id) && recipients.length >= threshold;
    return !canRecover || this.#validBatches().some(hasKey) || this.#old.opensInAnyRecovery(id);
  }

  /** Returns the epoch since which the guardian has lacked a piece, or `undefined` if it has all. */
  neededSince(guardian: string): number | undefined {
    const { ledger, recoverySet, time } = this.#context;
    const sharing = escrowSharing(this.#context);
    if (!isReachable(sharing) || !sharing.members.includes(guardian)) return undefined;
    const all = this.#validBatches().filter((batch) => isSameSharing(batch, sharing));
    const kept = new Set(
      all.flatMap(({ ids, keepers }) => (keepers.includes(guardian) ? ids : [])),
    );
    const lacking = this.#ids().filter((id) => !kept.has(id));
    if (recipientKeyOf(ledger, guardian) === undefined)
      return this.#old.areAcknowledged(lacking)
        ? undefined
        : Math.min(recoverySet.lastAcknowledgedAt(guardian), time.epoch());
    const epochs = all
      .filter(({ ids }) => ids.some((id) => lacking.includes(id)))
      .flatMap(({ records }) => records.filter(({ note }) => note.payload.to === guardian))
      .map(({ note }) => note.epoch);
    return epochs.length === 0 ? undefined : Math.min(...epochs, time.epoch());
  }

  /** Returns true unless an online guardian has yet to copy a piece. */
  isDelivered(): boolean {
    const context = this.#context;
    return onlineMembers(context)
      .filter((id) => recipientKeyOf(context.ledger, id) !== undefined)
      .every((id) => this.neededSince(id) === undefined);
  }

  /** Returns the wait for the guardians without which some data key would not come back, unless the recovery set lists them. */
  awaitedAcknowledgements(): readonly PendingWork[] {
    const members = escrowSharing(this.#context)?.members ?? [];
    if (members.length === 0 || this.isComplete()) return [];
    const listed = this.#context.recoverySet.awaitedGuardians();
    const waitingFor = members.filter(
      (id) => !listed.includes(id) && this.neededSince(id) !== undefined,
    );
    return waitingFor.length === 0
      ? []
      : [{ kind: "recovery-set", subject: "pieces of the data keys", waitingFor }];
  }

  #acknowledgedIds(): ReadonlySet<string> {
    const { recoverySet } = this.#context;
    const current = new Map<string, boolean>();
    const isCurrent = (id: string): boolean =>
      getOrMake(current, id, () => recoverySet.hasAcknowledged(id));
    return new Set(
      this.#validBatches()
        .filter(({ keepers, threshold }) => keepers.filter(isCurrent).length >= threshold)
        .flatMap(({ ids }) => ids),
    );
  }

  /** Returns the ids of the keys that some present device has. */
  #ids(): readonly string[] {
    const context = this.#context;
    const voters = voterIds(context);
    const all = [
      ...this.#keys.loaded,
      ...readRecords(context, "NewDataKey").filter(({ isByVoter }) => isByVoter),
      ...readRecords(context, "WrappedDataKey").filter(({ to }) => voters.includes(to)),
    ];
    return [...new Set(idsOf(all))];
  }

  /** A member without a vote has no keys to check the batches with. */
  #validBatches(): readonly Batch[] {
    const all = trustedBatches(this.#context);
    if (all.length === 0 || this.#context.standing().membership !== "voter") return all;
    return all.filter((batch) => this.#verdicts.get(batch.id) ?? this.#check(batch));
  }

  #check(batch: Batch): boolean {
    const keys = this.#keysOf(batch);
    if (keys.length < batch.ids.length) return false;
    const isValid = idOfSplit(splitKeys(keys, batch).split) === batch.id;
    this.#verdicts.set(batch.id, isValid);
    return isValid;
  }

  #keysOf({ ids }: Batch): readonly DataKey[] {
    return ids.flatMap((id) => this.#keys.loaded.find((key) => key.id === id) ?? []);
  }

  /**
   * Only its guardian can check a sealed piece. So until that one has copied a record, each device
   * writes its own.
   */
  #missingPieces(sharing: Sharing): readonly Step[] {
    const { ledger, device } = this.#context;
    const guardians = sharing.members.filter((id) => recipientKeyOf(ledger, id) !== undefined);
    const unsplit = new Map(this.#keys.loaded.map((key) => [key.id, key]));
    const steps: Step[] = [];
    const begun = this.#validBatches()
      .filter((batch) => isSameSharing(batch, sharing))
      .toSorted((a, b) => b.keepers.length - a.keepers.length || b.ids.length - a.ids.length);
    for (const batch of begun) {
      if (batch.ids.filter((id) => unsplit.delete(id)).length === 0) continue;
      const own = batch.records.filter(({ note }) => note.author === device.id);
      for (const to of guardians)
        if (!batch.keepers.includes(to) && own.every(({ note }) => note.payload.to !== to))
          steps.push(() => this.#writePiece(this.#keysOf(batch), batch, to));
    }
    const sorted = [...unsplit.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
    for (const keys of batches(sorted, MAX_SPLIT_KEYS))
      steps.push(...guardians.map((to) => () => this.#writePiece(keys, sharing, to)));
    return steps;
  }

  async #writePiece(keys: readonly DataKey[], sharing: Sharing, to: string): Promise<void> {
    const context = this.#context;
    const basis = basisOf(context);
    const { split, pieces } = splitKeys(keys, sharing);
    const recipient = recipientKeyOf(context.ledger, to) ?? new Uint8Array();
    const piece = pieces[split.members.indexOf(to)] ?? new Uint8Array();
    const subject = pieceSubject(idOfSplit(split), basis.height);
    const sealed = await sealTo(context, recipient, subject, piece);
    writeRecord(context, "EscrowPiece", { split, basis, to, sealed });
  }
}
