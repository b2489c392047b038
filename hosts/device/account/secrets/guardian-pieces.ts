/** A guardian's part in the escrow: it checks and copies its pieces, and releases them in a recovery. */
import { oneByOne } from "../../../../runtime/event/one-by-one.ts";
import { copyEvents } from "../../../../runtime/ledger/kept-notes.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";
import { askWhileWanted } from "../asking.ts";
import { ON_MEMBERS } from "../follow-up.ts";
import type { DueWork } from "../follow-up.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { isVetoed } from "../recovery/progress.ts";
import { confirmRecovery } from "../recovery/release.ts";
import { writeRecord } from "../secret-records.ts";
import { abortedBy, authorsOf } from "../session-log.ts";
import { batchesIn, pieceSubject } from "./batches.ts";
import type { Batch, PieceRecord } from "./batches.ts";
import { isPieceOf } from "./pieces.ts";
import { recipientKeyOf, sealTo, unseal } from "./recipients.ts";
import {
  awaitedBatches,
  hasRequested,
  recordsUpTo,
  releaseSubject,
  releasersOf,
  withholders,
} from "./released-pieces.ts";
import type { Cause } from "./released-pieces.ts";
import { abortReasons } from "../../../../protocols/recovery/account.ts";
import { abortsShowNoVeto } from "../../../../runtime/session/role/abort-reasons.ts";

export class GuardianPieces {
  readonly #context: KeyContext;
  /** The hashes of the records whose piece is wrong. */
  readonly #wrong = new Set<string>();
  /** The recoveries that the user has refused after their commit. */
  readonly #refused = new Set<string>();
  readonly #serialized = oneByOne();

  constructor(context: KeyContext) {
    this.#context = context;
    const { reconciler } = context;
    reconciler.add({ kind: "recovery-set", on: ON_MEMBERS, due: () => this.#dueCopies() });
    reconciler.add({ kind: "restore", on: ON_MEMBERS, due: () => this.#dueReleases() });
  }

  /** Releases every piece, if this guardian has agreed to deal in the attempt and its new device has joined. */
  async releaseIn(attempt: RecoveryAttempt): Promise<void> {
    await this.#serialized(() => this.#release(attempt, () => this.#unreleasedIn(attempt)));
  }

  /** The adoption can remove a device that has vetoed, and so retract its veto. */
  beforeAdopting(attempt: RecoveryAttempt): void {
    if (this.#hasSeenVeto(attempt)) this.#withhold(attempt, "veto");
  }

  #dueCopies(): readonly DueWork[] {
    const [first] = this.#uncopied();
    if (first === undefined) return [];
    const run = (): Promise<void> => this.#serialized(() => this.#copy());
    return [{ subject: `copy of ${first.id.slice(0, 16)}`, waitingFor: [], run }];
  }

  #uncopied(): readonly Batch[] {
    const { ledger, device } = this.#context;
    return batchesIn(ledger).filter(
      (batch) => !batch.keepers.includes(device.id) && this.#own(batch.records).length > 0,
    );
  }

  async #copy(): Promise<void> {
    const checked: PieceRecord[] = [];
    for (const batch of this.#uncopied()) {
      const found = await this.#open(batch, batch.records);
      if (found !== undefined) checked.push(found.record);
    }
    const notes = checked.map(({ note }) => note);
    if (notes.length > 0) copyEvents(this.#context, notes);
  }

  #own(records: readonly PieceRecord[]): readonly PieceRecord[] {
    const { device, standing } = this.#context;
    const own = records.filter(
      ({ note }) => note.payload.to === device.id && !this.#wrong.has(note.hash),
    );
    return own.length > 0 && standing().membership === "guardian" ? own : [];
  }

  async #open(
    batch: Batch,
    records: readonly PieceRecord[],
  ): Promise<{ readonly record: PieceRecord; readonly piece: Uint8Array } | undefined> {
    const context = this.#context;
    for (const record of this.#own(records)) {
      const { basis, sealed } = record.note.payload;
      const piece = await unseal(context, pieceSubject(batch.id, basis.height), sealed);
      if (isPieceOf(batch, context.device.id, piece)) return { record, piece };
      this.#wrong.add(record.note.hash);
    }
    return undefined;
  }

  #dueReleases(): readonly DueWork[] {
    const { recoveries, device, standing } = this.#context;
    if (standing().membership !== "guardian") return [];
    const work = recoveries.sessions
      .all()
      .filter((attempt) => this.#unreleasedIn(attempt).length > 0)
      .map((attempt) => ({
        subject: `pieces for ${attempt.id}`,
        waitingFor: [device.id],
        run: () => this.releaseIn(attempt),
      }));
    const [requested] = this.#requested();
    if (requested === undefined) return work;
    const subject = `piece of ${requested.id.slice(0, 16)}`;
    return [...work, { subject, waitingFor: [device.id], run: () => this.#answerRequest() }];
  }

  /** A key from after the endorsement may be the one that the devices have made because the attempt has failed. */
  #unreleasedIn(attempt: RecoveryAttempt): readonly Batch[] {
    const { ledger, recoveries, time } = this.#context;
    const isDealing =
      recoveries.sessions.isOpen(attempt, time.epoch()) &&
      recoveries.adopted(attempt) === undefined &&
      !isVetoed(ledger, attempt) &&
      recoveries
        .resharingsOf(attempt)
        .some((child) => authorsOf(ledger, child, "member", "Join").length > 0);
    const endorsedAt = isDealing ? this.#endorsedAt(attempt) : undefined;
    if (endorsedAt === undefined) return [];
    const earlier = batchesIn(ledger).filter(({ records }) =>
      records.some(({ note }) => note.epoch <= endorsedAt),
    );
    return this.#unreleased(attempt, earlier);
  }

  /** An endorsement shows that this guardian has approved, and has waited out the cooldown. */
  #endorsedAt({ id }: RecoveryAttempt): number | undefined {
    const { ledger, device } = this.#context;
    return endorsements
      .read(ledger)
      .find(({ author, payload }) => author === device.id && payload.session === id)?.epoch;
  }

  /** Returns the batches that the latest recovery's new device has asked for, and still lacks. */
  #requested(): readonly Batch[] {
    const context = this.#context;
    const recovery = context.recoveries.latest();
    if (recovery === undefined || this.#refused.has(recovery.attempt.id)) return [];
    if (!hasRequested(context, recovery)) return [];
    const { attempt } = recovery;
    if (this.#hasSeenVeto(attempt) || this.#hasWithheld(attempt, "veto")) return [];
    return this.#unreleased(attempt, awaitedBatches(context));
  }

  /** A guardian with a lower threshold than the escrow's can commit in spite of a veto. */
  #hasSeenVeto(attempt: RecoveryAttempt): boolean {
    const { ledger } = this.#context;
    return (
      isVetoed(ledger, attempt) &&
      !abortsShowNoVeto(abortReasons(ledger, attempt, "owner"), []) &&
      this.#endorsedAt(attempt) === undefined
    );
  }

  #hasWithheld(attempt: RecoveryAttempt, cause: Cause): boolean {
    const { ledger, device } = this.#context;
    return withholders(ledger, attempt, cause).includes(device.id);
  }

  #withhold(attempt: RecoveryAttempt, cause: Cause): void {
    if (!this.#hasWithheld(attempt, cause))
      writeRecord(this.#context, "WithheldPieces", { recovery: attempt.id, cause });
  }

  async #answerRequest(): Promise<void> {
    const context = this.#context;
    const { ledger, signal, recoveries } = context;
    const recovery = recoveries.latest();
    if (recovery === undefined) return;
    const { attempt, base } = recovery;
    const requested = (): readonly Batch[] =>
      recoveries.latest() === recovery ? this.#requested() : [];
    const isLate = (): boolean => requested().length === 0;
    // An approval that this guardian has withdrawn does not count.
    const hasLeft =
      abortedBy(ledger, attempt, "guardian").includes(context.device.id) &&
      this.#endorsedAt(attempt) === undefined;
    const question = hasLeft ? `${attempt.id}-again` : attempt.id;
    const isWanted = await askWhileWanted({ ledger, signal, isLate }, (asking) =>
      confirmRecovery(context, question, recoveries.request(attempt, base), asking),
    );
    if (isWanted === true) await this.#serialized(() => this.#release(attempt, requested));
    if (isWanted !== false) return;
    this.#refused.add(attempt.id);
    this.#withhold(attempt, "user");
  }

  #unreleased(attempt: RecoveryAttempt, among: readonly Batch[]): readonly Batch[] {
    const { ledger, device } = this.#context;
    if (among.length === 0 || this.#recipients(attempt).length === 0) return [];
    const releasers = releasersOf(ledger, attempt);
    return among.filter(
      (batch) =>
        releasers.get(batch.id)?.includes(device.id) !== true &&
        this.#own(recordsUpTo(this.#context, attempt, batch)).length > 0,
    );
  }

  /** A new device of version 0.5 has no key before it has a vote. */
  #recipients({ params }: RecoveryAttempt): readonly (readonly [string, Uint8Array])[] {
    const { ledger } = this.#context;
    const found = params.add.flatMap(({ device, signingKey }) => {
      const key = recipientKeyOf(ledger, device, signingKey);
      return key === undefined ? [] : [[device, key] as const];
    });
    return found.length === params.add.length ? found : [];
  }

  /** The copy comes first, because the removal of a record's author can retract the original. */
  async #release(attempt: RecoveryAttempt, due: () => readonly Batch[]): Promise<void> {
    const context = this.#context;
    if (due().length > 0) await this.#copy();
    for (const batch of due()) {
      const found = await this.#open(batch, recordsUpTo(context, attempt, batch));
      if (found === undefined) continue;
      for (const [to, recipient] of this.#recipients(attempt)) {
        const sealed = await sealTo(context, recipient, releaseSubject(batch.id), found.piece);
        writeRecord(context, "ReleasedPiece", {
          recovery: attempt.id,
          batch: batch.id,
          to,
          sealed,
        });
      }
    }
  }
}
