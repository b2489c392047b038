/** The data keys of an open device, without waiting, and whether more are on their way. */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import type { KeyContext } from "../../account/key-change/context.ts";
import type { Escrow } from "../../account/secrets/escrow.ts";
import { dueSharing, isLost } from "../../account/key-change/targets.ts";
import { voterIds } from "../../account/calls.ts";
import { partsOf } from "../../account/device.ts";
import { SECRETS_SESSION, readRecords } from "../../account/secret-records.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import type { OpenDevice } from "../lifecycle.ts";

/** Epochs after which a key that the ledger mentions is taken to be out of reach for now. */
const KEY_WAIT = 30;
/** Epochs for which a device without any key waits for one. */
const FIRST_KEY_WAIT = 5;

export class KeyRing {
  all: readonly DataKey[] = [];
  /** The keys for documents. No removed device has them. */
  currentIds: readonly string[] = [];
  /** The devices that have a key which this one lacks. */
  holders: readonly string[] = [];
  readonly close: () => void;
  readonly #open: OpenDevice;
  readonly #wake: (epoch?: number) => void;
  #loads = 0;
  #missing = "";
  #isExpected = true;
  /** The number of keys that the ledger had announced at the latest load. */
  #announced = 0;
  #missingSince = -Infinity;
  #interimAt: number | undefined;

  /** @param wake asks for the keys to be looked at, at once or in that epoch */
  constructor(open: OpenDevice, wake: (epoch?: number) => void) {
    this.#open = open;
    this.#wake = wake;
    const load = (): void => {
      // Not after the wait: a key must not stay current for a moment after a removal.
      this.currentIds = this.#usableIds();
      // The account reports a damaged key file, and no key is on its way then.
      this.#load().catch(() => {
        this.#announced = Infinity;
        wake();
      });
    };
    const stops = [open.watch(load), open.ledger.subscribe(load, { session: SECRETS_SESSION })];
    this.close = () => stops.forEach((stop) => stop());
    load();
  }

  /** Whether the device has every key that another device or a recovery can give it. */
  get isComplete(): boolean {
    return !this.#isExpected && !this.isAwaited;
  }

  /** Whether a key has been missing only for so long as one usually takes to arrive. */
  get isAwaited(): boolean {
    // A load lags behind the ledger, and a new device reads the whole ledger and its own empty log in one go.
    if (readRecords(partsOf(this.#open.account), "NewDataKey").length > this.#announced)
      return true;
    const due = this.#missingSince + KEY_WAIT;
    if (this.#missing === "" || this.#open.time.epoch() >= due) return false;
    this.#wake(due);
    return true;
  }

  /** An inviter of version 0.3 hands over no keys. While the other devices are offline, edits go under an interim key. */
  requireOne(): void {
    const { account, time } = this.#open;
    if (this.all.length > 0 || this.currentIds.length === 0) return;
    if (time.epoch() >= (this.#interimAt ??= time.epoch() + FIRST_KEY_WAIT)) {
      this.#interimAt = time.epoch() + KEY_WAIT;
      // The account reports a full disk and a restored folder.
      partsOf(account)
        .rewrap.currentKey()
        .catch(() => undefined);
    }
    this.#wake(this.#interimAt);
  }

  /** A device that can read the account's documents must not move them to an interim key. */
  #usableIds(): readonly string[] {
    const { dataKeys } = partsOf(this.#open.account);
    const hasOnlyInterim =
      this.all.length > 0 && this.all.every((key) => dataKeys.kindOf(key) === "interim");
    return dataKeys.currentIds(hasOnlyInterim ? "interim" : "regular");
  }

  async #load(): Promise<void> {
    const { account, time, ledger, device } = this.#open;
    const load = (this.#loads += 1);
    this.all = await partsOf(account).dataKeys.all();
    this.currentIds = this.#usableIds();
    const context = partsOf(account);
    const held = new Set(this.all.map(({ id }) => id));
    const voters = voterIds(context);
    const announced = readRecords(context, "NewDataKey");
    const elsewhere = [
      ...announced
        .filter(({ isByVoter }) => isByVoter)
        .map(({ id, author }) => ({ id, to: author })),
      ...readRecords(context, "WrappedDataKey").filter(({ to }) => voters.includes(to)),
    ].filter(({ id }) => !held.has(id));
    const escrowed = await openable(
      context,
      readRecords(context, "EscrowedDataKey").filter(({ id }) => !held.has(id)),
    );
    if (load !== this.#loads) return;
    this.#announced = announced.length;
    // After a recovery, an escrow opens once its key has been reshared, which can take days.
    const awaitsResharing = ledger.state.constitution.keys.some(
      ({ keyset, groupKey }) =>
        escrowed.some((one) => equalBytes(one.groupKey, groupKey)) &&
        dueSharing(context, keyset) !== undefined,
    );
    const missing = [...new Set([...elsewhere, ...escrowed].map(({ id }) => id))].join();
    if (this.#isExpected && elsewhere.length === 0) this.#missingSince = time.epoch();
    this.#isExpected = elsewhere.length > 0 || awaitsResharing;
    this.holders = voters.filter((id) => id !== device.id && elsewhere.some(({ to }) => to === id));
    if (missing !== this.#missing) {
      this.#missing = missing;
      this.#missingSince = time.epoch();
    }
    this.#wake();
  }
}

/** Leaves out the escrows to a key that was lost with its devices. */
async function openable(
  context: KeyContext,
  escrows: readonly Escrow[],
): Promise<readonly Escrow[]> {
  if (escrows.length === 0) return [];
  const keys = [
    ...context.ledger.state.constitution.keys.filter(({ keyset }) => !isLost(context, keyset)),
    ...(await context.shares.all()).map(({ publicPackage }) => publicPackage),
  ];
  return escrows.filter((one) => keys.some(({ groupKey }) => equalBytes(groupKey, one.groupKey)));
}

/** The device's keys, once those that are on their way have had time to arrive. */
export async function availableKeys(
  open: OpenDevice,
  signal: AbortSignal | undefined,
): Promise<Pick<KeyRing, "all" | "isComplete">> {
  const changes = new Notifier();
  const { time } = open;
  const ring = new KeyRing(open, (epoch) => epoch ?? changes.notify());
  const deadline = { time, epoch: time.epoch() + KEY_WAIT + 1 };
  const isOver = (): boolean => ring.isComplete || open.isClosed;
  await waitUntil(isOver, { watch: changes.watch, deadline, signal });
  ring.close();
  return { all: ring.all, isComplete: ring.isComplete };
}
