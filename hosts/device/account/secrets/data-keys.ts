/** The data keys that this device has. They are also stored locally, because removing a device can retract its records. */
import { labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { loadValues } from "../../../../runtime/event/erasable.ts";
import { bytes, list, oneOf, record } from "../../../../runtime/schema.ts";
import type { AccountContext } from "../context.ts";
import { readRecords, retiresReplacedKeys, writeRecord } from "../secret-records.ts";
import { recipientKeys } from "./recipients.ts";

export const KEY_ID_BYTES = 16;

export interface DataKey {
  /** Hex. A hash of the key. */
  readonly id: string;
  readonly key: Uint8Array;
}

const FILE = "data-keys";
const stored = record({ version: oneOf(2), keys: list(bytes(32)) });
const damaged = {
  what: "this device's data keys are damaged",
  todo: "Move the data-keys file out of the device's keys folder. The device then reads its keys from the ledger again",
};

/** Changes must not overlap: `Rewrap` makes them one at a time. */
export class DataKeys {
  /** Called when a key has been stored. */
  onAdd: (() => void) | undefined;
  readonly #context: AccountContext;
  #keys: readonly DataKey[] | undefined;

  constructor(context: AccountContext) {
    this.#context = context;
  }

  async all(): Promise<readonly DataKey[]> {
    if (this.#keys !== undefined) return this.#keys;
    const file = await loadValues(this.#context.device.erasable, FILE, stored, damaged);
    return (this.#keys ??= file?.keys.map(identified) ?? []);
  }

  /** Ids of the keys that neither a removed device nor the thief of a replaced key can know. */
  currentIds(): readonly string[] {
    const exposed = this.rotationBlockers().length > 0 ? [] : this.#exposed();
    return this.#sinceRemoval().filter((id) => !exposed.includes(id));
  }

  /**
   * The devices that must upgrade before the keys that a replaced key opens are retired. They would keep moving the
   * documents back to such a key.
   */
  rotationBlockers(): readonly string[] {
    if (this.#exposed().length === 0) return [];
    return [...recipientKeys(this.#context).keys()].filter(
      (id) => !retiresReplacedKeys(this.#context, id),
    );
  }

  #exposed(): readonly string[] {
    const ids = this.#sinceRemoval();
    return readRecords(this.#context, "EscrowedDataKey")
      .filter((escrow) => ids.includes(escrow.id) && this.#context.keys.isReplaced(escrow))
      .map(({ id }) => id);
  }

  /** A remaining device generated them after the last removal. */
  #sinceRemoval(): readonly string[] {
    const current = this.#generation();
    return readRecords(this.#context, "NewDataKey")
      .filter(({ isByVoter, generation }) => isByVoter && generation === current)
      .map(({ id }) => id);
  }

  /** The key to encrypt with. */
  async current(): Promise<DataKey | undefined> {
    const keys = await this.all();
    const ids = this.currentIds();
    return keys.find(({ id }) => ids.includes(id));
  }

  async generate(): Promise<DataKey> {
    const made = identified(this.#context.device.random(32));
    await this.add(made.id, made.key);
    writeRecord(this.#context, "NewDataKey", { id: made.id, generation: this.#generation() });
    return made;
  }

  /** Stores the key if it is the one that the id names. */
  async add(id: string, key: Uint8Array | undefined): Promise<void> {
    const before = await this.all();
    if (key?.length !== 32 || identified(key).id !== id || before.some((own) => own.id === id))
      return;
    const keys = [...before, { id, key }];
    await this.#context.device.erasable.save(
      FILE,
      encode({ version: 2, keys: keys.map((own) => own.key) }),
    );
    this.#keys = keys;
    this.onAdd?.();
  }

  #generation(): string {
    const { former } = this.#context.ledger.state.constitution;
    const removed = former.filter(({ kind }) => kind === "device").map(({ id }) => id);
    return toHex(labelled("aura/data-key/generation/v1", ...removed.toSorted()));
  }
}

function identified(key: Uint8Array): DataKey {
  return { id: toHex(labelled("aura/data-key/id/v1", key).subarray(0, KEY_ID_BYTES)), key };
}
