/** Encrypts each data key to each device and kit, and opens the copies for this device. */
import { concatBytes } from "../../../../runtime/crypto/hash.ts";
import { releaseOf } from "../../../../runtime/ledger/format-support.ts";
import { fits } from "../../../../runtime/schema.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { KeyContext } from "../key-change/context.ts";
import { kitsOf } from "../kit-records.ts";
import { basis, readRecords, writeRecord } from "../secret-records.ts";
import type { Basis } from "../secret-records.ts";
import { idsOf } from "../sharing.ts";
import { withKeyId } from "./data-keys.ts";
import type { DataKey, DataKeys, Step } from "./data-keys.ts";
import { SPLITS_DATA_KEYS, basisOf, hasReached } from "./escrow-sharing.ts";
import { recipientKeys, sealTo, unseal } from "./recipients.ts";

const KEY_BYTES = 32;
const NO_BASIS: Basis = { height: 0, serial: 0 };

export class Wraps {
  readonly #context: KeyContext;
  readonly #keys: DataKeys;
  /** The hashes of the wraps that this device has opened. */
  readonly #opened = new Set<string>();
  /** The keys whose sender knew more than this device does, by the hash of their wrap. */
  readonly #early = new Map<string, { readonly key: DataKey; readonly basis: Basis }>();

  constructor(context: KeyContext, keys: DataKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  /** Returns a key that this device can decrypt with, but has not stored yet. */
  findEarly(id: string): DataKey | undefined {
    return [...this.#early.values()].find(({ key }) => key.id === id)?.key;
  }

  /**
   * A device stores a key only once it knows as much as its sender did. One from which the relay
   * hides a removal, or a change of guardians, would otherwise pass the key on to the wrong party.
   */
  stepsToUnwrap(): readonly Step[] {
    const context = this.#context;
    const held = new Set(idsOf(this.#keys.loaded));
    return readRecords(context, "WrappedDataKey")
      .filter(({ id, to }) => to === context.device.id && !held.has(id))
      .flatMap(({ id, sealed, hash, isByVoter }): Step | [] => {
        if (!this.#opened.has(hash)) return () => this.#open(hash, id, sealed);
        const early = this.#early.get(hash);
        if (early === undefined) return [];
        // A removed device's vouchers may be gone.
        const needed = isByVoter ? early.basis : { ...early.basis, serial: 0 };
        return hasReached(context, needed) ? () => this.#keys.add(id, early.key.key) : [];
      });
  }

  async #open(hash: string, id: string, sealed: Uint8Array): Promise<void> {
    const plaintext = (await unseal(this.#context, id, sealed)) ?? new Uint8Array();
    const key = withKeyId(plaintext.slice(0, KEY_BYTES));
    if (key.id === id && key.key.length === KEY_BYTES)
      this.#early.set(hash, { key, basis: basisIn(plaintext) });
    this.#opened.add(hash);
  }

  /**
   * Returns a step for each data key that is not yet wrapped for some device. That includes this
   * device, which may be restored from an older backup. Wraps written by a removed device are
   * redone. A kit cannot report a wrong wrap, so every device makes its own for it.
   */
  stepsToWrap(): readonly Step[] {
    const context = this.#context;
    const { ledger, device } = context;
    const wrapped = readRecords(context, "WrappedDataKey").filter(({ isByVoter }) => isByVoter);
    const kits = new Map(kitsOf(ledger).map(({ id, card }) => [id, card.payload.sealingKey]));
    const done = new Set(
      wrapped
        .filter(({ to, author }) => !kits.has(to) || author === device.id)
        .map(({ id, to }) => `${id} ${to}`),
    );
    return [...recipientKeys(context), ...kits].flatMap(([to, recipient]) =>
      this.#keys.loaded
        .filter(({ id }) => !done.has(`${id} ${to}`) && !this.#keys.isWithheld(id, to))
        .map(({ id, key }) => async () => {
          const readsBasis = !kits.has(to) && releaseOf(ledger, to) >= SPLITS_DATA_KEYS;
          const plaintext = readsBasis ? concatBytes(key, encode(basisOf(context))) : key;
          const sealed = await sealTo(context, recipient, id, plaintext);
          writeRecord(context, "WrappedDataKey", { id, to, sealed });
        }),
    );
  }
}

function basisIn(plaintext: Uint8Array): Basis {
  const reading = readCbor(plaintext.subarray(KEY_BYTES), { maxBytes: 64, maxDepth: 2 });
  return reading.ok && fits(basis, reading.value) ? reading.value : NO_BASIS;
}
