/**
 * A synchronous view of an open device's data keys, the symmetric keys that encrypt the account's
 * documents. Each key has its own log at the relay, so this also tracks whether more keys are
 * expected: until they arrive, some documents may be unreadable.
 */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { KeyContext } from "../account/key-change/context.ts";
import { trustedBatches } from "../account/secrets/batches.ts";
import type { OldEscrow } from "../account/secrets/old-escrow.ts";
import { awaitedBatches } from "../account/secrets/released-pieces.ts";
import { dueSharing, isLost } from "../account/key-change/targets.ts";
import { voterIds } from "../account/calls.ts";
import { SECRETS_SESSION, readRecords } from "../account/secret-records.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { idsOfUsedLogs } from "./log-use.ts";
import { idsOf, liveMembers } from "../account/sharing.ts";

/**
 * Epochs to wait for a data key that the ledger mentions and this device lacks, before continuing
 * without it.
 */
const MISSING_KEY_WAIT_EPOCHS = 30;
/** Epochs that a device without any data key waits for one, before it generates an interim key. */
const FIRST_KEY_WAIT_EPOCHS = 5;

export class KeyRing {
  /** The data keys that this device has, as last loaded. */
  all: readonly DataKey[] = [];
  /** The ids of the data keys that may encrypt documents now. No removed device has them. */
  currentIds: readonly string[] = [];
  /** The ids of the devices that have a data key which this device lacks. */
  holders: readonly string[] = [];
  /**
   * The ids of the missing data keys that no device of the account is known to have, and whose logs
   * hold documents. An escrow may still open them, until `isComplete`.
   */
  lostIds: readonly string[] = [];
  readonly close: () => void;
  readonly #open: DeviceContext;
  readonly #wake: (epoch?: number) => void;
  /**
   * The number of loads of the data keys started, so that a load can tell that a later one has
   * overtaken it.
   */
  #loads = 0;
  /** The ids of the data keys that the ledger mentions and this device lacks, joined by commas. */
  #missingIds = "";
  /**
   * True if a missing data key will arrive eventually, from another device, from guardians or after a resharing.
   */
  #expectsMoreKeys = true;
  /** The number of data keys that the ledger had announced when the keys were last loaded. */
  #announcedCount = 0;
  /** The epoch in which the wait for the missing data keys began, or was last restarted. */
  #missingSince = -Infinity;
  /**
   * The epoch of the next attempt to generate an interim data key, a stand-in that lets edits be
   * saved until the account's keys arrive.
   */
  #interimAt: number | undefined;

  /** @param wake schedules a sync step, at once or in the given epoch */
  constructor(open: DeviceContext, wake: (epoch?: number) => void) {
    this.#open = open;
    this.#wake = wake;
    const load = (): void => {
      // Update the current key ids before the asynchronous load, so that an old key does not stay
      // current for a moment after a device's removal.
      this.currentIds = this.#usableIds();
      // Stop expecting more data keys if the load fails. The account itself reports a damaged key
      // file.
      this.#load().catch(() => {
        this.#announcedCount = Infinity;
        wake();
      });
    };
    const stops = [open.watch(load), open.ledger.subscribe(load, { session: SECRETS_SESSION })];
    this.close = () => stops.forEach((stop) => stop());
    load();
  }

  /** True if the device has every data key that another device or a recovery can give it. */
  get isComplete(): boolean {
    return !this.#expectsMoreKeys && !this.isAwaited;
  }

  /**
   * The members on which the missing data keys depend: the devices that have them, or else the
   * holders and guardians that can open their escrows.
   */
  get senders(): readonly string[] {
    const { ledger, device } = this.#open;
    if (this.isComplete || this.holders.length > 0) return this.holders;
    return idsOf(liveMembers(ledger)).filter((id) => id !== device.id);
  }

  /**
   * True while the device should wait for a data key: the ledger has announced one since the last
   * load, or one has been missing for less than `MISSING_KEY_WAIT_EPOCHS`. In the second case,
   * reading this schedules a wake-up for the end of the wait.
   */
  get isAwaited(): boolean {
    // The last load of the keys may predate a new key's announcement, as when a new device reads
    // the whole ledger and its own empty log at once.
    if (readRecords(this.#open.account, "NewDataKey").length > this.#announcedCount) return true;
    const due = this.#missingSince + MISSING_KEY_WAIT_EPOCHS;
    if (this.#missingIds === "" || this.#open.time.epoch() >= due) return false;
    this.#wake(due);
    return true;
  }

  /**
   * Generates a stand-in (*interim*) data key if this device has no key and the account's keys do
   * not arrive in time, so that edits can be saved. A join that version 0.3 stored has no keys, and
   * the other devices may be offline.
   */
  generateInterimIfOverdue(): void {
    const { account, time } = this.#open;
    if (this.all.length > 0 || this.currentIds.length === 0) return;
    if (time.epoch() >= (this.#interimAt ??= time.epoch() + FIRST_KEY_WAIT_EPOCHS)) {
      this.#interimAt = time.epoch() + MISSING_KEY_WAIT_EPOCHS;
      // Ignore a failure, since the account already reports a full disk or a restored folder.
      account.rewrap.currentKey().catch(() => undefined);
    }
    this.#wake(this.#interimAt);
  }

  /**
   * Returns the ids of the current data keys. Interim keys, the stand-ins that a device without a
   * key generates, count only if the device has no others, since it must not move the account's
   * documents to one.
   */
  #usableIds(): readonly string[] {
    const { dataKeys } = this.#open.account;
    const hasOnlyInterim =
      this.all.length > 0 && this.all.every((key) => dataKeys.kindOf(key) === "interim");
    return dataKeys.currentIds(hasOnlyInterim ? "interim" : "regular");
  }

  /**
   * Reloads the stored keys, and works out which keys the ledger mentions that this device lacks,
   * and which devices could send them.
   */
  async #load(): Promise<void> {
    const { account, time, ledger, device } = this.#open;
    const load = (this.#loads += 1);
    this.all = await account.dataKeys.all();
    this.currentIds = this.#usableIds();
    const context = account;
    const held = new Set(this.all.map(({ id }) => id));
    const voters = voterIds(context);
    const announced = readRecords(context, "NewDataKey");
    const heldByOthers = [
      ...announced
        .filter(({ isByVoter }) => isByVoter)
        .map(({ id, author }) => ({ id, to: author })),
      ...readRecords(context, "WrappedDataKey").filter(({ to }) => voters.includes(to)),
    ].filter(({ id }) => !held.has(id));
    const escrows = readRecords(context, "EscrowedDataKey").filter(({ id }) => !held.has(id));
    const escrowed = await openableEscrows(context, escrows);
    if (load !== this.#loads) return;
    this.#announcedCount = announced.length;
    this.lostIds = idsOfUsedLogs(context).filter(
      (id) => !held.has(id) && heldByOthers.every((one) => one.id !== id),
    );
    // After a recovery, an escrow of version 0.5 can be opened only once its threshold key has been
    // reshared, which can take days.
    const awaitsResharing = ledger.state.constitution.keys.some(
      ({ keyset, groupKey }) =>
        escrowed.some((one) => equalBytes(one.groupKey, groupKey)) &&
        dueSharing(context, keyset) !== undefined,
    );
    const inPieces = trustedBatches(context)
      .filter(({ recipients, threshold }) => recipients.length >= threshold)
      .flatMap(({ ids }) => ids.filter((id) => !held.has(id)));
    const awaitsPieces = awaitedBatches(context).some(({ ids }) => ids.some((id) => !held.has(id)));
    const missing = [...new Set([...idsOf([...heldByOthers, ...escrowed]), ...inPieces])].join();
    // Restart the wait for missing keys while a resharing is awaited and when it ends, since
    // decrypting their escrowed copies only begins then.
    if (this.#expectsMoreKeys && heldByOthers.length === 0) this.#missingSince = time.epoch();
    this.#expectsMoreKeys = heldByOthers.length > 0 || awaitsResharing || awaitsPieces;
    this.holders = voters.filter(
      (id) => id !== device.id && heldByOthers.some(({ to }) => to === id),
    );
    if (missing !== this.#missingIds) {
      this.#missingIds = missing;
      this.#missingSince = time.epoch();
    }
    this.#wake();
  }
}

/**
 * Returns the escrows of version 0.5 (data keys encrypted to a threshold key) that can still be opened, omitting
 * those whose threshold key was lost with its devices.
 */
async function openableEscrows(
  context: KeyContext,
  escrows: readonly OldEscrow[],
): Promise<readonly OldEscrow[]> {
  if (escrows.length === 0) return [];
  const keys = [
    ...context.ledger.state.constitution.keys.filter(({ keyset }) => !isLost(context, keyset)),
    ...(await context.shares.all()).map(({ publicPackage }) => publicPackage),
  ];
  return escrows.filter((one) => keys.some(({ groupKey }) => equalBytes(groupKey, one.groupKey)));
}

/**
 * Returns the device's data keys, after waiting a while for those that are still expected.
 * @param onWait receives a function that names the members on which the missing keys depend
 */
export async function availableKeys(
  open: DeviceContext,
  signal: AbortSignal | undefined,
  onWait: (senders: () => readonly string[]) => void,
): Promise<Pick<KeyRing, "all" | "isComplete">> {
  const changes = new Notifier();
  const { time } = open;
  // Ignore timed wake-ups, since the wait below has its own deadline.
  const ring = new KeyRing(open, (epoch) => epoch ?? changes.notify());
  const deadline = { time, epoch: time.epoch() + MISSING_KEY_WAIT_EPOCHS + 1 };
  const mayStopWaiting = (): boolean => ring.isComplete || open.isClosed;
  onWait(() => ring.senders);
  await waitUntil(mayStopWaiting, { watch: changes.watch, deadline, signal });
  ring.close();
  return { all: ring.all, isComplete: ring.isComplete };
}
