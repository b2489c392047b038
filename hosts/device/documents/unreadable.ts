/**
 * Reports documents that a removed device has sent, and that this device cannot get: their data key
 * is lost, as after a recovery in which the guardians held only a replaced key, or the relay has
 * lost them. Everything else keeps syncing.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { switchesOf } from "../account/recovery-set/relay-switches.ts";
import { writeRecord } from "../account/secret-records.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { KeyRing } from "./key-ring.ts";
import { idsOfFormerUse } from "./log-use.ts";

/** Epochs to wait before reporting, since a key's records can arrive one after another. */
const REPORT_AFTER = 5;

interface UnreadableOptions {
  readonly open: DeviceContext;
  readonly keys: KeyRing;
  /** Returns true if the device has read every log that it has the key to, and has no document. */
  readonly hasFoundNothing: () => boolean;
  /** Schedules another call of `update`, at the given epoch. */
  readonly wake: (epoch?: number) => void;
}

export class UnreadableLogs {
  error: ProtocolError | undefined;
  readonly #options: UnreadableOptions;
  #reportAt: number | undefined;

  constructor(options: UnreadableOptions) {
    this.#options = options;
  }

  /** The ids of the data keys whose documents are missing. */
  get ids(): readonly string[] {
    const { open, keys, hasFoundNothing } = this.#options;
    // Once there is any document, an empty log proves nothing: its documents may have been moved.
    // After a switch, the relay is expected to be empty, and `FormerLogs` reports the previous one.
    const isEmptied = hasFoundNothing() && switchesOf(open.ledger, open.device.id).length === 0;
    const emptied = isEmptied ? idsOfFormerUse(open.account) : [];
    return [...new Set([...keys.lostIds, ...emptied])];
  }

  /** @param hasLedger true if the device has read the account's events, now or before a restart */
  update(hasLedger: boolean): void {
    const { open, keys, wake } = this.#options;
    if (this.ids.length === 0) {
      this.error = undefined;
      this.#reportAt = undefined;
      return;
    }
    if (!hasLedger || !keys.isComplete) return;
    const now = open.time.epoch();
    this.#reportAt ??= now + REPORT_AFTER;
    if (now < this.#reportAt) return wake(this.#reportAt);
    const cause =
      keys.lostIds.length > 0
        ? "had a data key that this device lacks, so what it sent under that key is unreadable"
        : "had begun to send some, and the relay has none, as after the loss of its database";
    this.error ??= new ProtocolError({
      code: "InvalidState",
      reason: "Unreadable",
      what: `documents or recent changes may be missing: a removed device ${cause}`,
      todo: "Bring the account's other devices online. If the removed device turns up, call documents(home).export() on it, and import the file here. After that, or to accept the loss, call dismissUnreadable(home), from aura-choreography/automerge",
      where: { device: open.device.id },
    });
  }

  /** Ends the report on all devices. A log is still read if its key or its contents turn up. */
  dismiss(): void {
    if (this.error === undefined) return;
    const context = this.#options.open.account;
    for (const id of this.ids) writeRecord(context, "AbandonedLog", { id });
  }
}
