/**
 * Delivers the events of one ledger as a relay or server does: in a single order, and also to
 * devices that reconnect later.
 */
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { MemoryLedger } from "../../ledger/memory.ts";

interface Connection {
  ledger: MemoryLedger | undefined;
  /** The number of the log's events that the device has received. */
  position: number;
  /** The events that the device has written, but not yet uploaded. */
  readonly unsent: SignedEvent[];
  /** The last epoch in which the device uploaded events that it had written in an earlier epoch. */
  lateDelivery: number;
}

export class FleetMailbox {
  readonly #log: SignedEvent[] = [];
  readonly #readers = new Map<string, Connection>();
  readonly #onWrite: () => void;

  constructor(onWrite: () => void) {
    this.#onWrite = onWrite;
  }

  /** Connects a device's replica to the mailbox. Call it each time that the device starts. */
  attach(device: string, ledger: MemoryLedger): void {
    const reader = getOrMake(this.#readers, device, (): Connection => ({
      ledger: undefined,
      position: 0,
      unsent: [],
      lateDelivery: -Infinity,
    }));
    if (reader.ledger === ledger) return;
    reader.ledger = ledger;
    ledger.subscribe((event) => {
      if (event.author !== device || reader.ledger !== ledger) return;
      reader.unsent.push(event);
      this.#onWrite();
    });
  }

  lateDeliveryOf(device: string): number {
    return this.#readers.get(device)?.lateDelivery ?? -Infinity;
  }

  /**
   * Exchanges pending events between the connected devices. Returns true if any event was
   * delivered.
   */
  deliver(isConnected: (device: string) => boolean, now: number): boolean {
    const readers = [...this.#readers].flatMap(([device, reader]) =>
      isConnected(device) ? reader : [],
    );
    for (const reader of readers) {
      if (reader.unsent.some(({ epoch }) => epoch < now)) reader.lateDelivery = now;
      this.#log.push(...reader.unsent.splice(0));
    }
    const behind = readers.filter(({ position }) => position < this.#log.length);
    for (const reader of behind) {
      for (const { bytes } of this.#log.slice(reader.position)) reader.ledger?.append(bytes);
      reader.position = this.#log.length;
    }
    return behind.length > 0;
  }
}
