/**
 * Background work on data keys, the symmetric keys that encrypt the account's data. It *wraps*
 * every data key for every device (encrypts it to that device's public key), splits it among the
 * guardians, and generates a new one once the wrong parties could open the current one.
 */
import { oneByOne } from "../../../../runtime/event/one-by-one.ts";
import { EVENT_HASH } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import { voterIds } from "../calls.ts";
import { onClose, onlineMembers } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../follow-up.ts";
import { DataKeys } from "../secrets/data-keys.ts";
import type { DataKey, KeyKind, Step } from "../secrets/data-keys.ts";
import { hasPieces } from "../secrets/batches.ts";
import {
  SPLITS_DATA_KEYS,
  basisOf,
  dueVoucher,
  hasReached,
  mustReadRelayFirst,
  vouch,
} from "../secrets/escrow-sharing.ts";
import { Escrow } from "../secrets/escrow.ts";
import { OldEscrows } from "../secrets/old-escrow-steps.ts";
import { publishRecipientKey, recipientKeys } from "../secrets/recipients.ts";
import { ReleasedPieces, dueDataKeys } from "../secrets/released-pieces.ts";
import { awaitedUpgrades, stepToRetire } from "../secrets/retirement.ts";
import { Wraps } from "../secrets/wraps.ts";
import {
  SECRETS_SESSION,
  readRecords,
  retiresReplacedKeys,
  writeRecord,
} from "../secret-records.ts";
import { requireStanding } from "../refusal.ts";
import { guardiansOf } from "../sharing.ts";
import { ON_MEMBERS, ON_VOTERS } from "../follow-up.ts";
import { outdatedError } from "../../../../runtime/ledger/format-support.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import type { Voucher } from "../secrets/escrow-sharing.ts";

/**
 * Epochs that the other devices wait for the first online device to rotate the data key. Two new
 * keys would be safe, but waste space.
 */
const ROTATION_DELAY = 3;
/**
 * The most epochs that `settle` waits for a new data key and its escrows to reach the guardians.
 */
const SETTLE_WAIT = 10;

export class Rewrap {
  readonly keys: DataKeys;
  readonly escrow: Escrow;
  readonly #context: KeyContext;
  readonly #untilNoLoss: (signal: AbortSignal | undefined) => Promise<void>;
  readonly #wraps: Wraps;
  readonly #released: ReleasedPieces;
  readonly #oldEscrows: OldEscrows;
  /** Runs tasks one at a time, so that two calls cannot both generate a key. */
  readonly #serialized = oneByOne();
  /**
   * Counts completed runs. It is part of each work item's `subject`, so that new work does not
   * inherit the backoff of finished work.
   */
  #round = 1;
  /** True if the last pass has left the escrow alone, because the relay had not been read. */
  #awaitsRelay = false;
  /** Counts the events that can make a step due. */
  #changes = 0;
  /** The state in which no step was due. Each encryption and each session's start and end asks again. */
  #idleIn = "";

  /** @param untilNoLoss waits while this device knows of a lost member */
  constructor(
    context: KeyContext,
    untilNoLoss: (signal: AbortSignal | undefined) => Promise<void>,
  ) {
    this.#context = context;
    this.#untilNoLoss = untilNoLoss;
    this.keys = new DataKeys(context);
    this.#wraps = new Wraps(context, this.keys);
    this.#released = new ReleasedPieces(context, this.keys);
    this.#oldEscrows = new OldEscrows(context, this.keys);
    this.escrow = new Escrow(context, this.keys, this.#oldEscrows);
  }

  start(): void {
    const context = this.#context;
    const { reconciler, ledger, signal, packages, recoveries } = context;
    reconciler.add({
      kind: "rewrap",
      on: ON_VOTERS,
      due: () => this.#due(),
      // A recovery that expires after a release retires the data key.
      dueAt: () => recoveries.sessions.open(-Infinity).flatMap(({ expires }) => expires ?? []),
    });
    reconciler.add({ kind: "upgrade", on: ON_MEMBERS, due: () => dueUpgrades(context) });
    reconciler.add({ kind: "restore", on: ON_MEMBERS, due: () => dueDataKeys(context) });
    reconciler.add({
      kind: "recovery-set",
      on: ON_MEMBERS,
      // The guardians do this work.
      due: () => [],
      pending: () => this.escrow.awaitedAcknowledgements(),
    });
    const count = ({ session }: SignedEvent): void => {
      const isOfKeys =
        (packages.resharings.get(session) ?? recoveries.sessions.get(session)) !== undefined;
      if (isOfKeys || !EVENT_HASH.test(session)) this.#changes += 1;
      if (session === SECRETS_SESSION) reconciler.wake();
    };
    onClose(signal, ledger.subscribe(count));
    onClose(signal, ledger.onRetract(count));
  }

  /**
   * Call this when more of the relay's messages have been read. A new device generates no data key
   * before that, and an upgraded one chooses no guardians.
   */
  noteRelayProgress(): void {
    if (this.keys.currentIds().length === 0 || this.#awaitsRelay) this.#context.reconciler.wake();
  }

  /**
   * Returns the data key to encrypt with, generating one if needed. A key is wrapped for the other
   * devices and escrowed before it is used. A new device that has not read the relay yet may have
   * missed the account's key. It generates an `interim` key, which the other devices store but move
   * no documents to. A removed device can share no new key, so it keeps to its latest.
   * It waits while a device that is known to be lost has the key.
   */
  async currentKey(signal?: AbortSignal): Promise<DataKey> {
    await this.#untilNoLoss(signal);
    return this.#currentKey();
  }

  /** Returns the current key at once, unless it has yet to be shared or retired. It ignores a known loss. */
  keyAtHand(): DataKey | undefined {
    const ids = this.keys.currentIds();
    const key = this.keys.loaded.find(({ id }) => ids.includes(id));
    if (key === undefined || this.#context.standing().membership !== "voter") return undefined;
    return (this.#nextEscrowStep() ?? this.#wraps.stepsToWrap()[0]) ? undefined : key;
  }

  #currentKey(): Promise<DataKey> {
    return this.#serialized(async () => {
      if (this.#context.standing().membership === "removed") {
        const latest = (await this.keys.current()) ?? (await this.keys.all()).at(-1);
        if (latest !== undefined) return latest;
        requireStanding(this.#context, "encryption without a data key");
      }
      await this.#runPendingSteps();
      if (this.#context.standing().restoring === undefined && (await this.#needsRotation()))
        return this.#generate("regular");
      return (await this.keys.current()) ?? this.#generate("interim");
    });
  }

  /**
   * Waits briefly for the new data key and its escrows, and for the online guardians to acknowledge
   * them. Called after a change of keys or members, so that `status()` shows the result.
   */
  async settle(): Promise<void> {
    const context = this.#context;
    const { reconciler, recoverySet, ledger, time } = context;
    if (guardiansOf(ledger).length === 0 || context.standing().membership === "removed") return;
    const isSettled = async (): Promise<boolean> =>
      this.keys.currentIds().length > 0 &&
      (await this.#nextStep()) === undefined &&
      recoverySet.isDelivered() &&
      this.escrow.isDelivered();
    await reconciler.until(isSettled, { deadline: time.epoch() + SETTLE_WAIT });
  }

  /** Stores data keys that a kit's words have opened. */
  adopt(keys: readonly DataKey[]): Promise<void> {
    return this.#serialized(async () => {
      for (const { id, key } of keys) await this.keys.add(id, key);
    });
  }

  /** Encodes the data keys for a device that this one has invited. */
  handover(): Promise<Uint8Array> {
    const context = this.#context;
    return this.keys.handover(hasPieces(context.ledger) ? basisOf(context).serial : 0);
  }

  /**
   * On a device that is about to adopt a recovery: takes over the lost devices' notes on the escrow,
   * which their removal can retract.
   */
  beforeAdopting({ params }: RecoveryAttempt): Promise<void> {
    const context = this.#context;
    const next = (): Voucher | undefined => dueVoucher(context, params.packageHash);
    return this.#serialized(async () => {
      for (let voucher = next(); voucher !== undefined; voucher = next()) vouch(context, voucher);
      // A damaged file, which the background work reports, must not keep a lost device in the account.
      if ((await this.keys.all().catch(() => undefined)) === undefined) return;
      for (const step of this.#released.stepsToOpen()) await step();
      this.#released.keepUnopened();
    });
  }

  async find(id: string): Promise<DataKey | undefined> {
    return (await this.keys.all()).find((key) => key.id === id) ?? this.#wraps.findEarly(id);
  }

  /** Returns the other devices for which the ledger has a wrapped copy of this data key. */
  holdersOf(id: string): readonly string[] {
    const wrapped = readRecords(this.#context, "WrappedDataKey").filter((one) => one.id === id);
    return voterIds(this.#context).filter(
      (voter) => voter !== this.#context.device.id && wrapped.some(({ to }) => to === voter),
    );
  }

  async #due(): Promise<readonly DueWork[]> {
    const voters = voterIds(this.#context);
    const work: DueWork[] = [];
    const add = (name: string, task: () => Promise<void>): void => {
      const run = (): Promise<number> => task().then(() => (this.#round += 1));
      work.push({ subject: `${name} (round ${this.#round})`, waitingFor: [], run });
    };
    if ((await this.#nextStep()) !== undefined)
      add("data keys", () => this.#serialized(() => this.#runPendingSteps()));
    else if (await this.#needsRotation()) add("new data key", () => this.#rotate());
    const mustUpgrade = this.keys.rotationBlockers();
    if (mustUpgrade.length > 0)
      work.push({ subject: "upgrade for a new data key", waitingFor: mustUpgrade });
    const recipients = recipientKeys(this.#context);
    const waitingFor = voters.filter((id) => !recipients.has(id));
    return waitingFor.length === 0 ? work : [...work, { subject: "recipient keys", waitingFor }];
  }

  /**
   * Returns true if a new data key must be generated, because the account has no current one. A new
   * device may merely not have received that key, so it first reads the relay. It need not if it is
   * the account's only device, or if it has a regular key and the ledger announces every key that
   * it holds.
   */
  async #needsRotation(): Promise<boolean> {
    const context = this.#context;
    const held = await this.keys.all();
    if (this.keys.currentIds().length > 0) return false;
    const kinds = new Set(held.map((key) => this.keys.kindOf(key)));
    const knowsHistory = kinds.has("regular") && !kinds.has(undefined);
    const isAlone = voterIds(context).length === 1;
    return knowsHistory || isAlone || context.home.hasReadRelay();
  }

  async #generate(kind: KeyKind): Promise<DataKey> {
    const { restoring } = this.#context.standing();
    if (restoring !== undefined) throw restoring.error;
    const made = await this.keys.generate(kind);
    await this.#runPendingSteps();
    return made;
  }

  /**
   * Generates a new data key, unless another device does so first. Rotating before the first
   * `encrypt` means that data encrypted offline is readable even if its device never returns.
   */
  async #rotate(): Promise<void> {
    const recipients = recipientKeys(this.#context);
    const firstOnline = onlineMembers(this.#context).find((id) => recipients.has(id));
    const isNewDevice = (await this.keys.all()).length === 0 && voterIds(this.#context).length > 1;
    const delay = firstOnline === this.#context.device.id && !isNewDevice ? 0 : ROTATION_DELAY;
    const isRotated = (): boolean => this.keys.currentIds().length > 0;
    const { reconciler, time } = this.#context;
    if (!(await reconciler.until(isRotated, { deadline: time.epoch() + delay })))
      await this.#currentKey();
  }

  async #runPendingSteps(): Promise<void> {
    for (let step = await this.#nextStep(); step !== undefined; step = await this.#nextStep())
      await step();
  }

  /** Returns the next piece of work, or `undefined` if none is left. */
  async #nextStep(): Promise<Step | undefined> {
    const { signal, standing, ledger, home, recoveries, time } = this.#context;
    const keys = await this.keys.all();
    if (signal.aborted || standing().membership !== "voter") return undefined;
    const { hash } = ledger.state.constitution;
    const open = recoveries.sessions.open(time.epoch()).length;
    const state = [hash, this.#changes, keys.length, home.hasReadRelay(), open].join();
    const step = state === this.#idleIn ? undefined : await this.#findStep();
    if (step === undefined) this.#idleIn = state;
    return step;
  }

  /** A voucher precedes the wraps, which name it. */
  async #findStep(): Promise<Step | undefined> {
    const context = this.#context;
    if (!retiresReplacedKeys(context, context.device.id))
      return () => writeRecord(context, "RetiresReplacedKeys", {});
    if (!recipientKeys(context).has(context.device.id)) return () => publishRecipientKey(context);
    return (
      this.#wraps.stepsToUnwrap()[0] ??
      this.#released.stepsToOpen()[0] ??
      this.#nextEscrowStep() ??
      this.#wraps.stepsToWrap()[0] ??
      (await this.#oldEscrows.stepsToOpen())[0] ??
      this.#released.stepToRequest()
    );
  }

  /** A device that may not know the present guardians leaves the escrow alone. */
  #nextEscrowStep(): Step | undefined {
    const context = this.#context;
    this.#awaitsRelay = mustReadRelayFirst(context);
    if (this.#awaitsRelay || !hasReached(context, { height: 0, serial: this.keys.requiredSerial }))
      return undefined;
    const voucher = dueVoucher(context);
    if (voucher !== undefined) return () => vouch(context, voucher);
    return stepToRetire(context, this.keys) ?? this.escrow.stepsToSplit()[0];
  }
}

function dueUpgrades(context: KeyContext): readonly DueWork[] {
  const waitingFor = awaitedUpgrades(context);
  if (waitingFor.length === 0) return [];
  const feature = "an escrow of the data keys that no threshold key opens";
  const obstacle = outdatedError(feature, waitingFor, {}, SPLITS_DATA_KEYS);
  return [{ subject: "data keys", waitingFor, obstacle }];
}
