/**
 * Delivers the events of one ledger as a relay or server does: in a single order, and also to
 * devices that reconnect later.
 */
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { MemoryLedger } from "../../ledger/memory.ts";

/**
 * One device's progress in exchanging events with the mailbox. It survives the device's restarts.
 */
interface Connection {
  /** The replica that the device attached most recently. */
  ledger: MemoryLedger | undefined;
  /** The number of the log's events that the device has received. */
  position: number;
  /** The events that the device has written, but not yet uploaded. */
  readonly unsent: SignedEvent[];
  /** The last epoch in which the device uploaded events that it had written in an earlier epoch. */
  lateDelivery: number;
}

export class FleetMailbox {
  /** All uploaded events, in the order in which every device receives them. */
  readonly #log: SignedEvent[] = [];
  readonly #connections = new Map<string, Connection>();
  /** Called when a device has written an event, so that the fleet schedules `deliver`. */
  readonly #onWrite: () => void;

  constructor(onWrite: () => void) {
    this.#onWrite = onWrite;
  }

  /** Connects a device's replica to the mailbox. Call it each time that the device starts. */
  attach(device: string, ledger: MemoryLedger): void {
    const connection = getOrMake(this.#connections, device, (): Connection => ({
      ledger: undefined,
      position: 0,
      unsent: [],
      lateDelivery: -Infinity,
    }));
    if (connection.ledger === ledger) return;
    connection.ledger = ledger;
    ledger.subscribe((event) => {
      if (event.author !== device || connection.ledger !== ledger) return;
      connection.unsent.push(event);
      this.#onWrite();
    });
  }

  /**
   * Returns the last epoch in which the device uploaded events from an earlier epoch, or
   * `-Infinity`. A client counts its timeout for the server's reply from then.
   */
  lateDeliveryOf(device: string): number {
    return this.#connections.get(device)?.lateDelivery ?? -Infinity;
  }

  /**
   * Exchanges pending events between the connected devices. Returns true if any event was
   * delivered.
   */
  deliver(isConnected: (device: string) => boolean, now: number): boolean {
    const connected = [...this.#connections].flatMap(([device, connection]) =>
      isConnected(device) ? connection : [],
    );
    for (const connection of connected) {
      if (connection.unsent.some(({ epoch }) => epoch < now)) connection.lateDelivery = now;
      this.#log.push(...connection.unsent.splice(0));
    }
    const behind = connected.filter(({ position }) => position < this.#log.length);
    for (const connection of behind) {
      for (const { bytes } of this.#log.slice(connection.position))
        connection.ledger?.append(bytes);
      connection.position = this.#log.length;
    }
    return behind.length > 0;
  }
}
