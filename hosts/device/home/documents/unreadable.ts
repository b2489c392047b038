/**
 * Reports document logs whose data key neither this device nor another one has, as after a recovery
 * in which the guardians held only a replaced key. Everything else keeps syncing.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { partsOf } from "../../account/device.ts";
import { writeRecord } from "../../account/secret-records.ts";
import type { OpenDevice } from "../lifecycle.ts";
import type { KeyRing } from "./key-ring.ts";

/** Epochs to wait before reporting, since a key's records can arrive one after another. */
const REPORT_AFTER = 5;

export class UnreadableLogs {
  error: ProtocolError | undefined;
  readonly #open: OpenDevice;
  readonly #keys: KeyRing;
  /** Schedules another call of `update`, at the given epoch. */
  readonly #wake: (epoch?: number) => void;
  #reportAt: number | undefined;

  constructor(open: OpenDevice, keys: KeyRing, wake: (epoch?: number) => void) {
    this.#open = open;
    this.#keys = keys;
    this.#wake = wake;
  }

  /** @param hasLedger true if the device has read the account's events, now or before a restart */
  update(hasLedger: boolean): void {
    if (this.#keys.lostIds.length === 0) {
      this.error = undefined;
      this.#reportAt = undefined;
      return;
    }
    if (!hasLedger || !this.#keys.isComplete) return;
    const now = this.#open.time.epoch();
    this.#reportAt ??= now + REPORT_AFTER;
    if (now < this.#reportAt) return this.#wake(this.#reportAt);
    this.error ??= new ProtocolError({
      code: "InvalidState",
      reason: "Unreadable",
      what: "documents or recent changes may be missing: a removed device had a data key that this device lacks, so what it sent under that key is unreadable",
      todo: "Bring the account's other devices online. If the removed device turns up, call documents(home).export() on it, and import the file here. After that, or to accept the loss, call dismissUnreadable(home), from aura-choreography/automerge",
      where: { device: this.#open.device.id },
    });
  }

  /** Ends the report on all devices. A log is still read if its key turns up. */
  dismiss(): void {
    if (this.error === undefined) return;
    const context = partsOf(this.#open.account);
    for (const id of this.#keys.lostIds) writeRecord(context, "AbandonedLog", { id });
  }
}
