/** Opens the pieces that guardians have released to a recovery's new device, and finds those that it still needs. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Ledger } from "../../../../runtime/index.ts";
import { copyEvents } from "../../../../runtime/ledger/kept-notes.ts";
import { voterIds } from "../calls.ts";
import type { DueWork } from "../follow-up.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { AdoptedRecovery, RecoveryAttempt } from "../recovery-log.ts";
import { readRecords, secretNotes, writeRecord } from "../secret-records.ts";
import type { SecretRecords } from "../secret-records.ts";
import { idsOf } from "../sharing.ts";
import { batchesIn, trustedBatches } from "./batches.ts";
import type { Batch, PieceRecord } from "./batches.ts";
import type { DataKeys, Step } from "./data-keys.ts";
import { isPieceOf, joinPieces } from "./pieces.ts";
import { unseal } from "./recipients.ts";

export type Cause = SecretRecords["WithheldPieces"]["cause"];

export class ReleasedPieces {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  /** The hashes of the releases that this device has opened. */
  readonly #opened = new Set<string>();
  /** The valid pieces, by batch and guardian. */
  readonly #pieces = new Map<string, Map<string, Uint8Array>>();

  constructor(context: KeyContext, keys: DataKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  stepsToOpen(): readonly Step[] {
    const { ledger, device } = this.#context;
    const releases = secretNotes.ReleasedPiece.read(ledger).filter(
      ({ hash, payload }) => payload.to === device.id && !this.#opened.has(hash),
    );
    const lacking = new Map(
      releases.length === 0 ? [] : this.#lacking().map((one) => [one.id, one]),
    );
    return releases.flatMap(({ author, hash, payload }) => {
      const batch = lacking.get(payload.batch);
      if (batch === undefined) return [];
      return async () => {
        await this.#take(batch, author, payload.sealed);
        this.#opened.add(hash);
      };
    });
  }

  /** Run it after all other steps, so that no guardian's user is asked for a key that this device has. */
  stepToRequest(): Step | undefined {
    const context = this.#context;
    const recovery = context.recoveries.latest();
    if (recovery?.newDevices.members.includes(context.device.id) !== true) return undefined;
    if (hasRequested(context, recovery) || awaitedBatches(context).length === 0) return undefined;
    return () => writeRecord(context, "AwaitsPieces", { recovery: recovery.attempt.id });
  }

  /** Copies the pieces that guardians may yet release, before the removal of their authors retracts them. */
  keepUnopened(): void {
    const { device } = this.#context;
    const notes = this.#lacking().flatMap(({ records, keepers: guardians }) =>
      records
        .filter(({ isAdmitted, keepers }) => isAdmitted && !keepers.includes(device.id))
        .map(({ note }) => note)
        .filter(({ payload }) => !guardians.includes(payload.to)),
    );
    if (notes.length > 0) copyEvents(this.#context, notes);
  }

  #lacking(): readonly Batch[] {
    const held = new Set(idsOf(this.#keys.loaded));
    return batchesIn(this.#context.ledger).filter(({ ids }) => ids.some((id) => !held.has(id)));
  }

  async #take(batch: Batch, guardian: string, sealed: Uint8Array): Promise<void> {
    const piece = await unseal(this.#context, releaseSubject(batch.id), sealed);
    if (!isPieceOf(batch, guardian, piece)) return;
    const pieces = getOrMake(this.#pieces, batch.id, () => new Map<string, Uint8Array>());
    if (pieces.set(guardian, piece).size < batch.threshold) return;
    const keys = joinPieces(batch, pieces);
    for (const [at, id] of batch.ids.entries()) await this.#keys.add(id, keys[at]);
  }
}

/**
 * Returns the batches that have a key which no present device has, and which more guardians can
 * still give to the latest recovery's new device.
 */
export function awaitedBatches(context: KeyContext): readonly Batch[] {
  const { ledger, recoveries } = context;
  const recovery = batchesIn(ledger).length === 0 ? undefined : recoveries.latest();
  const voters = voterIds(context);
  if (recovery?.newDevices.members.every((id) => voters.includes(id)) !== true) return [];
  const wraps = readRecords(context, "WrappedDataKey").filter(({ to }) => voters.includes(to));
  const held = new Set(idsOf(wraps));
  const releasers = releasersOf(ledger, recovery.attempt);
  return trustedBatches(context).filter(
    (batch) =>
      batch.ids.some((id) => !held.has(id)) &&
      batch.recipients.length >= batch.threshold &&
      batch.recipients.some((id) => releasers.get(batch.id)?.includes(id) !== true) &&
      recordsUpTo(context, recovery.attempt, batch).length > 0,
  );
}

/** Returns the wait for the new device to open its pieces, and then for the guardians that it asks. */
export function dueDataKeys(context: KeyContext): readonly DueWork[] {
  const awaited = awaitedBatches(context);
  const recovery = awaited.length === 0 ? undefined : context.recoveries.latest();
  if (recovery === undefined) return [];
  const releasers = releasersOf(context.ledger, recovery.attempt);
  const guardians = awaited.flatMap(({ id, recipients }) =>
    recipients.filter((one) => releasers.get(id)?.includes(one) !== true),
  );
  const waitingFor = hasRequested(context, recovery) ? guardians : recovery.newDevices.members;
  const work = { subject: "data keys", waitingFor: [...new Set(waitingFor)] };
  const refusing = withholders(context.ledger, recovery.attempt).filter((id) =>
    waitingFor.includes(id),
  );
  if (refusing.length === 0) return [work];
  const obstacle = new ProtocolError({
    code: "NotAdmitted",
    what: `the pieces of ${refusing.join(" and ")} are withheld, after a refusal or a device's veto`,
    todo: "Have a guardian call recover again",
  });
  return [{ ...work, obstacle }];
}

/** Returns the guardians that have refused to release pieces in the attempt, for this cause or for any. */
export function withholders(
  ledger: Ledger,
  { id }: RecoveryAttempt,
  cause?: Cause,
): readonly string[] {
  const notes = secretNotes.WithheldPieces.read(ledger).filter(
    ({ payload }) => payload.recovery === id && payload.cause === (cause ?? payload.cause),
  );
  return [...new Set(notes.map(({ author }) => author))].toSorted();
}

export function hasRequested(
  context: KeyContext,
  { attempt, newDevices }: AdoptedRecovery,
): boolean {
  return readRecords(context, "AwaitsPieces").some(
    ({ author, recovery }) => recovery === attempt.id && newDevices.members.includes(author),
  );
}

/** Returns the guardians that have released their piece in the attempt, by batch. */
export function releasersOf(
  ledger: Ledger,
  attempt: RecoveryAttempt,
): ReadonlyMap<string, readonly string[]> {
  const last = attempt.params.add.at(-1)?.device;
  const releasers = new Map<string, string[]>();
  for (const { author, payload } of secretNotes.ReleasedPiece.read(ledger))
    if (payload.recovery === attempt.id && payload.to === last)
      getOrMake(releasers, payload.batch, () => []).push(author);
  return releasers;
}

/**
 * Returns the batch's records from before the attempt. A guardian that has not heard of the new
 * device's later removal must not give it the keys that came after.
 */
export function recordsUpTo(
  { recoveries }: KeyContext,
  attempt: RecoveryAttempt,
  { records }: Batch,
): readonly PieceRecord[] {
  const height = (recoveries.adopted(attempt)?.base ?? recoveries.baseOf(attempt))?.height ?? -1;
  return records.filter(({ note }) => note.payload.basis.height <= height);
}

export function releaseSubject(batch: string): string {
  return `released piece of ${batch}`;
}
