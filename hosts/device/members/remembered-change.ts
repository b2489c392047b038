/**
 * Remembers that this device has missed a change of members. Only the relay's announcements show
 * that, so after a restart the device would otherwise call itself up to date until it has read them.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { list, record, text } from "../../../runtime/schema.ts";
import type { PositionStore } from "../disk/mailbox-position.ts";
import { positionStore } from "../disk/positions.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { hasReadRelay } from "../context/waits.ts";

/** The fields of the error, and the hash of the constitution for which it holds. */
interface StoredChange {
  readonly constitution: string;
  readonly what: string;
  readonly todo: string;
  readonly missing: readonly string[];
}

const schema = record<StoredChange>({
  constitution: text(),
  what: text(),
  todo: text(),
  missing: list(text()),
});

export class RememberedChange {
  readonly #open: DeviceContext;
  readonly #store: PositionStore<StoredChange>;

  constructor(open: DeviceContext) {
    this.#open = open;
    this.#store = positionStore(open.storage.store, "missed-change", schema);
  }

  /** Returns the last known error, for as long as the relay cannot be asked. */
  error(): ProtocolError | undefined {
    const open = this.#open;
    const stored = this.#store.load();
    if (stored?.constitution !== open.ledger.state.constitution.hash || !this.#isRelayUnread())
      return undefined;
    return open.error("InvalidState", stored.what, stored.todo, stored.missing);
  }

  /** Stores what the relay's announcements say now. */
  update(error: ProtocolError | undefined): void {
    const { ledger, isClosed } = this.#open;
    if (isClosed || this.#isRelayUnread() || (error ?? this.#store.load()) === undefined) return;
    const { what = "", todo = "", missing = [] } = error ?? {};
    const constitution = error === undefined ? "" : ledger.state.constitution.hash;
    this.#store.save({ constitution, what, todo, missing });
  }

  #isRelayUnread(): boolean {
    return !hasReadRelay(this.#open) || this.#open.relay?.accountChannel.isTryingKey === true;
  }
}
