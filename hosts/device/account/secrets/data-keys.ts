/**
 * This device's data keys, the symmetric keys that encrypt the account's data. Each is *announced*
 * in a `NewDataKey` record on the ledger. An announcement names the key's *generation*, the period
 * between two removals of a device. A data key is *current* until a device is removed, a record
 * retires it, or the threshold key to which version 0.5 has escrowed it is replaced.
 *
 * The keys are stored locally as well as on the ledger, because removing a device can retract its
 * records.
 */
import { labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { loadValues, unguarded } from "../../../../runtime/event/erasable.ts";
import {
  bytes,
  fits,
  integer,
  list,
  oneOf,
  optional,
  record,
  text,
} from "../../../../runtime/schema.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import type { AccountContext } from "../context.ts";
import { readRecords, retiresReplacedKeys, writeRecord } from "../secret-records.ts";
import { idsOf } from "../sharing.ts";
import { recipientKeys } from "./recipients.ts";
import { isRecoveryKit } from "../../../../runtime/account/kit.ts";
import type { Awaitable } from "../../../../dsl/model/action.ts";

export const KEY_ID_BYTES = 16;

export interface DataKey {
  /** A hash of the key, in hex. */
  readonly id: string;
  readonly key: Uint8Array;
}

/** One piece of local work on data keys. Running it records its result, so that it is not due again. */
export type Step = () => Awaitable<unknown>;

/**
 * A device that must encrypt before it has the account's data key generates an `interim` key. Other
 * devices store and escrow such a key, but move no documents to it.
 */
export type KeyKind = "regular" | "interim";

/**
 * The data keys that an inviter gives a new device, so that the new device can decrypt without the
 * ledger or another device.
 */
interface Handover {
  readonly keys: readonly Uint8Array[];
  /**
   * The `NewDataKey` announcements of the current keys, which may not have reached the relay yet.
   */
  readonly current: readonly { readonly id: string; readonly generation: string }[];
  /** The inviter's `Basis.serial`, if it has pieces. Version 0.5 cannot join then. */
  readonly serial?: number;
}

const announcements = list(record({ id: text(), generation: text() }));
const optionalSerial = optional(integer({ min: 1 }));
const handover = record<Handover>({
  keys: list(bytes(32)),
  current: announcements,
  serial: optionalSerial,
});

/** The prefix that marks an interim key's `generation` in its announcement. */
const INTERIM_PREFIX = "interim ";
const KEYS_FILE = "data-keys";
const stored = record({ version: oneOf(2), keys: list(bytes(32)) });
const ANNOUNCEMENTS_FILE = "data-keys-handed";
const storedHanded = record<Omit<Handover, "keys"> & { readonly version: 2 }>({
  version: oneOf(2),
  current: announcements,
  serial: optionalSerial,
});
const damaged = {
  what: "this device's data keys are damaged",
  todo: "Move the data-keys file out of the device's keys folder. The device then reads its keys from the ledger again",
};

/**
 * The store of this device's data keys. Changes must not run concurrently, so `Rewrap` serializes
 * them.
 */
export class DataKeys {
  readonly #context: AccountContext;
  #keys: readonly DataKey[] | undefined;
  /**
   * The announcements (`NewDataKey` records) of current data keys that the inviting device handed
   * over. They stand in for the ledger's until it announces a key of the current generation.
   */
  #inviterAnnouncements: Handover["current"] = [];
  #inviterSerial = 0;

  constructor(context: AccountContext) {
    this.#context = context;
  }

  /** The keys as of the last call of `all`. */
  get loaded(): readonly DataKey[] {
    return this.#keys ?? [];
  }

  /**
   * The serial of the voucher that this device must know before it splits the keys that it was
   * handed. That ends with the next removal, after which the inviter's notes may be gone.
   */
  get requiredSerial(): number {
    const generation = this.#generationLabel("regular");
    const isSame = this.#inviterAnnouncements.some((one) => one.generation === generation);
    return isSame ? this.#inviterSerial : 0;
  }

  async all(): Promise<readonly DataKey[]> {
    if (this.#keys !== undefined) return this.#keys;
    const { erasable } = this.#context.device;
    const file = await loadValues(erasable, KEYS_FILE, stored, damaged);
    // Ignore a damaged file of data-key announcements, since the ledger has them too.
    const handed =
      file &&
      (await loadValues(erasable, ANNOUNCEMENTS_FILE, storedHanded, damaged).catch(
        () => undefined,
      ));
    this.#inviterAnnouncements = handed?.current ?? [];
    this.#inviterSerial = handed?.serial ?? 0;
    return (this.#keys ??= file?.keys.map(withKeyId) ?? []);
  }

  /**
   * Returns the ids of the data keys that may encrypt new data: those generated since the last
   * removal, except any that are retired or were escrowed to a replaced threshold key. The latter
   * applies only once `rotationBlockers` is empty.
   */
  currentIds(kind: KeyKind = "regular"): readonly string[] {
    const exposed = this.rotationBlockers().length > 0 ? [] : this.#idsEscrowedToReplacedKey(kind);
    const retired = readRecords(this.#context, "RetiredDataKeys").flatMap(({ ids }) => ids);
    const ended = new Set([...exposed, ...retired]);
    return this.#idsSinceLastRemoval(kind).filter((id) => !ended.has(id));
  }

  /**
   * Returns true if the key was generated after that device's removal. This device may not have
   * followed the removal yet, and must still neither wrap the key for it nor help it to open an
   * escrow. A current key is never withheld, so that a stolen voter cannot cut an honest one off.
   */
  isWithheld(id: string, device: string): boolean {
    return (
      readRecords(this.#context, "WithheldDataKey").some(
        (one) => one.id === id && one.isByVoter && one.from.includes(device),
      ) && !this.currentIds().includes(id)
    );
  }

  /** Returns the key's kind, or `undefined` if the ledger lacks the key's announcement. */
  kindOf({ id }: DataKey): KeyKind | undefined {
    const announced = readRecords(this.#context, "NewDataKey").find((one) => one.id === id);
    return announced && (announced.generation.startsWith(INTERIM_PREFIX) ? "interim" : "regular");
  }

  /**
   * Returns the devices that must upgrade before the data keys escrowed to a replaced key can be
   * retired. Version 0.5 applies this rule too, and devices that disagreed would keep moving the
   * documents back and forth.
   */
  rotationBlockers(): readonly string[] {
    if (this.#idsEscrowedToReplacedKey("regular").length === 0) return [];
    return [...recipientKeys(this.#context).keys()].filter(
      (id) => !retiresReplacedKeys(this.#context, id),
    );
  }

  #idsEscrowedToReplacedKey(kind: KeyKind): readonly string[] {
    const ids = this.#idsSinceLastRemoval(kind);
    return readRecords(this.#context, "EscrowedDataKey")
      .filter((escrow) => ids.includes(escrow.id) && this.#context.keys.isReplaced(escrow))
      .map(({ id }) => id);
  }

  /** Returns the ids of the data keys that a remaining device generated after the last removal. */
  #idsSinceLastRemoval(kind: KeyKind): readonly string[] {
    const current = this.#generationLabel(kind);
    const idsIn = (all: Handover["current"]): readonly string[] =>
      all.filter(({ generation }) => generation === current).map(({ id }) => id);
    const ids = idsIn(readRecords(this.#context, "NewDataKey").filter((one) => one.isByVoter));
    return ids.length > 0 ? ids : idsIn(this.#inviterAnnouncements);
  }

  /**
   * Encodes all data keys, and the announcements of the current ones, for a device that this one
   * has invited.
   */
  async handover(serial: number): Promise<Uint8Array> {
    const keys = (await this.all()).map(({ key }) => key);
    const generation = this.#generationLabel("regular");
    const current = this.currentIds().map((id) => ({ id, generation }));
    return encode({ keys, current, ...(serial > 0 && { serial }) });
  }

  /** Returns the data key to encrypt with: a current regular key, or else a current interim key. */
  async current(): Promise<DataKey | undefined> {
    const keys = await this.all();
    const among = (ids: readonly string[]): DataKey | undefined =>
      keys.find(({ id }) => ids.includes(id));
    return among(this.currentIds()) ?? among(this.currentIds("interim"));
  }

  /** Generates a data key, stores it, and announces it on the ledger. */
  async generate(kind: KeyKind): Promise<DataKey> {
    const generated = withKeyId(this.#context.device.random(32));
    await this.add(generated.id, generated.key);
    const from = this.removedIds();
    if (from.length > 0) writeRecord(this.#context, "WithheldDataKey", { id: generated.id, from });
    writeRecord(this.#context, "NewDataKey", {
      id: generated.id,
      generation: this.#generationLabel(kind),
    });
    return generated;
  }

  /** Stores a data key, unless it is already stored or does not hash to `id`. */
  async add(id: string, key: Uint8Array | undefined): Promise<void> {
    const before = await this.all();
    if (key?.length !== 32 || withKeyId(key).id !== id || before.some((own) => own.id === id))
      return;
    const keys = [...before, { id, key }];
    await saveDataKeys(
      this.#context.device,
      keys.map((own) => own.key),
    );
    this.#keys = keys;
    this.#context.home.onDataKey();
  }

  /**
   * Returns a label for the set of devices and kits removed so far. A data key that was announced under
   * another label predates a removal, so a removed device may know it.
   */
  #generationLabel(kind: KeyKind): string {
    const hash = toHex(labelled("aura/data-key/generation/v1", ...this.removedIds()));
    return kind === "interim" ? INTERIM_PREFIX + hash : hash;
  }

  /** Returns the devices and kits that had data keys, and have been removed. */
  removedIds(): readonly string[] {
    const { former } = this.#context.ledger.state.constitution;
    return idsOf(former.filter((one) => one.kind === "device" || isRecoveryKit(one))).toSorted();
  }
}

/** Stores the inviter's data keys on a device that has joined and has not been opened yet. */
export async function saveHandover(device: Device, encoded: Uint8Array): Promise<void> {
  const reading = readCbor(encoded, { maxBytes: encoded.length, maxDepth: 4 });
  // Ignore unreadable data keys from the inviter, since they also arrive through the ledger.
  if (!reading.ok || !fits(handover, reading.value)) return;
  const handed: Handover = reading.value;
  const { keys, ...rest } = handed;
  await saveDataKeys(device, keys);
  await unguarded(device.erasable).save(ANNOUNCEMENTS_FILE, encode({ version: 2, ...rest }));
}

async function saveDataKeys(device: Device, keys: readonly Uint8Array[]): Promise<void> {
  await unguarded(device.erasable).save(KEYS_FILE, encode({ version: 2, keys }));
}

export function withKeyId(key: Uint8Array): DataKey {
  return { id: toHex(labelled("aura/data-key/id/v1", key).subarray(0, KEY_ID_BYTES)), key };
}
