/**
 * Background work on data keys, the symmetric keys that encrypt the account's data. It *wraps*
 * every data key for every device (encrypts it to that device's public key), rotates the key after
 * a removal or `replaceKey`, and *escrows* the keys (encrypts them to the threshold keys that
 * guardians can recover).
 */
import { oneByOne } from "../../../../runtime/event/one-by-one.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { voterIds } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../follow-up.ts";
import { DataKeys } from "../secrets/data-keys.ts";
import type { DataKey, KeyKind } from "../secrets/data-keys.ts";
import { EscrowSteps } from "../secrets/escrow-steps.ts";
import type { Step } from "../secrets/escrow-steps.ts";
import { publishRecipientKey, recipientKeys, sealTo, unseal } from "../secrets/recipients.ts";
import {
  SECRETS_SESSION,
  readRecords,
  retiresReplacedKeys,
  writeRecord,
} from "../secret-records.ts";
import { requireStanding } from "../refusal.ts";
import { guardiansOf } from "../sharing.ts";
import { kitsOf } from "../kit-records.ts";
import { ON_VOTERS } from "../follow-up.ts";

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
  readonly #context: KeyContext;
  readonly #escrow: EscrowSteps;
  /** Runs tasks one at a time, so that two calls cannot both generate a key. */
  readonly #serialized = oneByOne();
  /** Hashes of the wrapped (encrypted) data keys that this device has tried to decrypt. */
  readonly #triedWraps = new Set<string>();
  /**
   * Counts completed runs. It is part of each work item's `subject`, so that new work does not
   * inherit the backoff of finished work.
   */
  #round = 1;

  constructor(context: KeyContext) {
    this.#context = context;
    this.keys = new DataKeys(context);
    this.#escrow = new EscrowSteps(context, this.keys);
  }

  start(): void {
    const { reconciler, ledger, signal } = this.#context;
    reconciler.add({ kind: "rewrap", on: ON_VOTERS, due: () => this.#due() });
    const stop = ledger.subscribe(() => reconciler.wake(), { session: SECRETS_SESSION });
    anySignal([signal]).addEventListener("abort", stop, { once: true });
  }

  /**
   * Call this when more of the relay's messages have been read. A new device generates no data key
   * before that, so this wakes the background work if there is still no current key.
   */
  noteRelayProgress(): void {
    if (this.keys.currentIds().length === 0) this.#context.reconciler.wake();
  }

  /**
   * Returns the data key to encrypt with, generating one if needed. A key is wrapped for the other
   * devices and escrowed before it is used. A new device that has not read the relay yet may have
   * missed the account's key. It generates an `interim` key, which the other devices store but move
   * no documents to. A removed device can share no new key, so it keeps to its latest.
   */
  async currentKey(): Promise<DataKey> {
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
      this.keys.currentIds().length > 0 && (await this.isEscrowed()) && recoverySet.isDelivered();
    await reconciler.until(isSettled, { deadline: time.epoch() + SETTLE_WAIT });
  }

  /** Stores data keys that a kit's words have opened. */
  adopt(keys: readonly DataKey[]): Promise<void> {
    return this.#serialized(async () => {
      for (const { id, key } of keys) await this.keys.add(id, key);
    });
  }

  /** Returns true if every data key of this device has been escrowed. */
  async isEscrowed(): Promise<boolean> {
    return this.#escrow.stepsToEscrow(await this.keys.all()).length === 0;
  }

  async find(id: string): Promise<DataKey | undefined> {
    return (await this.keys.all()).find((key) => key.id === id);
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
      await this.currentKey();
  }

  async #runPendingSteps(): Promise<void> {
    for (let step = await this.#nextStep(); step !== undefined; step = await this.#nextStep())
      await step();
  }

  /**
   * Returns the next piece of work, or `undefined` if none is left. In order: announce that this
   * device's version handles `replaceKey`, publish its public key, open the keys wrapped for it,
   * wrap keys for the devices, write escrows, and open escrows.
   */
  async #nextStep(): Promise<Step | undefined> {
    const context = this.#context;
    const keys = await this.keys.all();
    if (context.signal.aborted || context.standing().membership !== "voter") return undefined;
    if (!retiresReplacedKeys(context, context.device.id))
      return () => writeRecord(context, "RetiresReplacedKeys", {});
    if (!recipientKeys(context).has(context.device.id)) return () => publishRecipientKey(context);
    return (
      this.#unwrapSteps(keys)[0] ??
      this.#wrapSteps(keys)[0] ??
      this.#escrow.stepsToEscrow(keys)[0] ??
      (await this.#escrow.stepsToOpenEscrows())[0]
    );
  }

  #unwrapSteps(keys: readonly DataKey[]): readonly Step[] {
    const context = this.#context;
    const held = new Set(keys.map(({ id }) => id));
    return readRecords(context, "WrappedDataKey")
      .filter(
        ({ id, to, hash }) =>
          to === context.device.id && !held.has(id) && !this.#triedWraps.has(hash),
      )
      .map(({ id, sealed, hash }) => async () => {
        await this.keys.add(id, await unseal(context, id, sealed));
        this.#triedWraps.add(hash);
      });
  }

  /**
   * Returns a step for each data key that is not yet wrapped for some device. That includes this
   * device, which may be restored from an older backup. Wraps written by a removed device are
   * redone. A kit cannot report a wrong wrap, so every device makes its own for it.
   */
  #wrapSteps(keys: readonly DataKey[]): readonly Step[] {
    const context = this.#context;
    const wrapped = readRecords(context, "WrappedDataKey").filter(({ isByVoter }) => isByVoter);
    const kits = new Map(
      kitsOf(context.ledger).map(({ id, card }) => [id, card.payload.sealingKey]),
    );
    const done = new Set(
      wrapped
        .filter(({ to, author }) => !kits.has(to) || author === context.device.id)
        .map(({ id, to }) => `${id} ${to}`),
    );
    return [...recipientKeys(context), ...kits].flatMap(([to, recipient]) =>
      keys
        .filter(({ id }) => !done.has(`${id} ${to}`) && !this.keys.isWithheld(id, to))
        .map(({ id, key }) => async () => {
          const sealed = await sealTo(context, recipient, id, key);
          writeRecord(context, "WrappedDataKey", { id, to, sealed });
        }),
    );
  }
}
