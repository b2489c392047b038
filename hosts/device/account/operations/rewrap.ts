/** The follow-up that gives every device every data key, rotates the key after a removal or `replaceKey`, and maintains the escrow. */
import { oneByOne } from "../../../../runtime/event/one-by-one.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { Call, voterIds } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../reconcile.ts";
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
import { guardiansOf } from "../sharing.ts";

/** Epochs for which the other devices leave a rotation to the first online one. Two new keys would only waste space. */
const ROTATION_DELAY = 3;
const SETTLE_WAIT = 10;

export class Rewrap {
  readonly keys: DataKeys;
  readonly #context: KeyContext;
  readonly #escrow: EscrowSteps;
  readonly #inTurn = oneByOne();
  /** Hashes of the wrapped keys that this device has tried to open. */
  readonly #opened = new Set<string>();
  /** Completed runs. Part of the subject, so that new work does not inherit the backoff of finished work. */
  #round = 1;

  constructor(context: KeyContext) {
    this.#context = context;
    this.keys = new DataKeys(context);
    this.#escrow = new EscrowSteps(context, this.keys);
  }

  start(): void {
    const { reconciler, ledger, signal } = this.#context;
    reconciler.add({ kind: "rewrap", due: () => this.#due() });
    const stop = ledger.subscribe(() => reconciler.wake(), { session: SECRETS_SESSION });
    anySignal([signal]).addEventListener("abort", stop, { once: true });
  }

  /** A rotation may have waited for the relay to be read. */
  noteRelayProgress(): void {
    if (this.keys.currentIds().length === 0) this.#context.reconciler.wake();
  }

  /** The key to encrypt with. Before it is used, it is on the ledger for the other devices and in escrow. */
  async currentKey(): Promise<DataKey> {
    return this.#inTurn(async () => {
      await this.#catchUp();
      if (this.#context.suspension() === undefined && (await this.#needsRotation()))
        return this.#generate("regular");
      return (await this.keys.current()) ?? this.#generate("interim");
    });
  }

  /**
   * After a change of keys or members: waits briefly for the new data key and its escrows, and for the online guardians
   * to acknowledge them, so that `status()` shows the result.
   */
  async settle(): Promise<void> {
    const context = this.#context;
    const { reconciler, recoverySet, ledger, device, time } = context;
    if (guardiansOf(ledger).length === 0 || ledger.state.member(device.id) === undefined) return;
    const isSettled = async (): Promise<boolean> =>
      this.keys.currentIds().length > 0 && (await this.isEscrowed()) && recoverySet.isDelivered();
    await reconciler.until(isSettled, { deadline: time.epoch() + SETTLE_WAIT });
  }

  /** Whether each data key of this device is in escrow. */
  async isEscrowed(): Promise<boolean> {
    return this.#escrow.deposits(await this.keys.all()).length === 0;
  }

  async find(id: string): Promise<DataKey | undefined> {
    return (await this.keys.all()).find((key) => key.id === id);
  }

  /** The other devices for which the ledger has this key. */
  holdersOf(id: string): readonly string[] {
    const wrapped = readRecords(this.#context, "WrappedDataKey").filter((one) => one.id === id);
    return voterIds(this.#context).filter(
      (voter) => voter !== this.#context.device.id && wrapped.some(({ to }) => to === voter),
    );
  }

  async #due(): Promise<readonly DueWork[]> {
    const voters = voterIds(this.#context);
    if (!voters.includes(this.#context.device.id)) return [];
    const work: DueWork[] = [];
    const add = (name: string, task: () => Promise<void>): void => {
      const run = (): Promise<number> => task().then(() => (this.#round += 1));
      work.push({ subject: `${name} (round ${this.#round})`, waitingFor: [], run });
    };
    if ((await this.#nextStep()) !== undefined)
      add("data keys", () => this.#inTurn(() => this.#catchUp()));
    else if (await this.#needsRotation()) add("new data key", () => this.#rotate());
    const outdated = this.keys.rotationBlockers();
    if (outdated.length > 0)
      work.push({ subject: "upgrade for a new data key", waitingFor: outdated });
    const recipients = recipientKeys(this.#context);
    const waitingFor = voters.filter((id) => !recipients.has(id));
    return waitingFor.length === 0 ? work : [...work, { subject: "recipient keys", waitingFor }];
  }

  /** A new device knows of no current key until it has read the ledger, which does not mean that the account has none. */
  async #needsRotation(): Promise<boolean> {
    const context = this.#context;
    const held = await this.keys.all();
    if (this.keys.currentIds().length > 0) return false;
    const kinds = new Set(held.map((key) => this.keys.kindOf(key)));
    const knowsHistory = kinds.has("regular") && !kinds.has(undefined);
    const isAlone = voterIds(context).length === 1;
    return knowsHistory || isAlone || context.hooks.isRelayUnread?.() !== true;
  }

  async #generate(kind: KeyKind): Promise<DataKey> {
    const suspension = this.#context.suspension();
    if (suspension !== undefined) throw suspension;
    const made = await this.keys.generate(kind);
    await this.#catchUp();
    return made;
  }

  /** Runs ahead of the first `encrypt`, so that data encrypted offline is readable even if its device never returns. */
  async #rotate(): Promise<void> {
    const recipients = recipientKeys(this.#context);
    const first = onlineMembers(this.#context).find((id) => recipients.has(id));
    const isNew = (await this.keys.all()).length === 0 && voterIds(this.#context).length > 1;
    const delay = first === this.#context.device.id && !isNew ? 0 : ROTATION_DELAY;
    const isRotated = (): boolean => this.keys.currentIds().length > 0;
    if (!(await new Call(this.#context, "key rotation").waitFor(isRotated, delay)))
      await this.currentKey();
  }

  async #catchUp(): Promise<void> {
    for (let step = await this.#nextStep(); step !== undefined; step = await this.#nextStep())
      await step();
  }

  async #nextStep(): Promise<Step | undefined> {
    const context = this.#context;
    const keys = await this.keys.all();
    if (context.signal.aborted || !voterIds(context).includes(context.device.id)) return undefined;
    if (!retiresReplacedKeys(context, context.device.id))
      return () => writeRecord(context, "RetiresReplacedKeys", {});
    if (!recipientKeys(context).has(context.device.id)) return () => publishRecipientKey(context);
    return (
      this.#unwraps(keys)[0] ??
      this.#wraps(keys)[0] ??
      this.#escrow.deposits(keys)[0] ??
      (await this.#escrow.withdrawals())[0]
    );
  }

  #unwraps(keys: readonly DataKey[]): readonly Step[] {
    const context = this.#context;
    const held = new Set(keys.map(({ id }) => id));
    return readRecords(context, "WrappedDataKey")
      .filter(
        ({ id, to, hash }) => to === context.device.id && !held.has(id) && !this.#opened.has(hash),
      )
      .map(({ id, sealed, hash }) => async () => {
        await this.keys.add(id, await unseal(context, id, sealed));
        this.#opened.add(hash);
      });
  }

  /** Also for this device, in case it is restored from an older backup. A removed device's work is done again. */
  #wraps(keys: readonly DataKey[]): readonly Step[] {
    const context = this.#context;
    const wrapped = readRecords(context, "WrappedDataKey").filter(({ isByVoter }) => isByVoter);
    const done = new Set(wrapped.map(({ id, to }) => `${id} ${to}`));
    return [...recipientKeys(context)].flatMap(([to, recipient]) =>
      keys
        .filter(({ id }) => !done.has(`${id} ${to}`))
        .map(({ id, key }) => async () => {
          const sealed = await sealTo(context, recipient, id, key);
          writeRecord(context, "WrappedDataKey", { id, to, sealed });
        }),
    );
  }
}
