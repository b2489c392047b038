/**
 * The disk of an open device, whose ledger defers the sync of its peers' session events. Every
 * other file of the device and every outgoing message passes through this disk, which syncs the
 * ledger first. So a power cut can only lose events on which neither depends, as if they had not
 * arrived yet, and the device receives them again.
 */
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { beforeEachChange } from "../../../runtime/platform/files.ts";
import type { AfterWriting, Disk, Files } from "../../../runtime/platform/files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { inSeconds } from "../../wire/seconds.ts";

const RETRY_SECONDS = 1;

export class LedgerFirstDisk implements Disk {
  readonly files: Files;
  readonly close: Disk["close"];
  /** Set once the ledger is open, which needs the key store on this disk. */
  ledger: Pick<Ledger, "syncDeferred"> | undefined;
  readonly #disk: Disk;
  readonly #time: TimeSource;
  readonly #onError: (error: unknown) => void;
  /**
   * The messages that wait for a failed sync to succeed. They cannot be dropped, since a
   * connection's messages must arrive in order.
   */
  readonly #held: (() => void)[] = [];
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;

  /** @param onError told when a failed sync begins to hold messages back */
  constructor(disk: Disk, clock: TimeSource, onError: (error: unknown) => void) {
    this.files = beforeEachChange(disk.files, () => this.ledger?.syncDeferred?.());
    this.close = disk.close;
    this.#disk = disk;
    this.#time = inSeconds(clock);
    this.#onError = onError;
  }

  readonly afterWriting: AfterWriting = (send, content) => {
    if (content === "presence") return this.#disk.afterWriting(send);
    if (this.#held.length > 0) return void this.#held.push(send);
    try {
      this.ledger?.syncDeferred?.();
    } catch (error) {
      this.#held.push(send);
      this.#retryLater();
      return this.#onError(error);
    }
    this.#disk.afterWriting(send);
  };

  readonly settle = async (): Promise<void> => {
    this.ledger?.syncDeferred?.();
    await this.#disk.settle();
  };

  /** Gives up the held messages, as the device closes. */
  stopRetrying(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  #retryLater(): void {
    if (!this.#isClosed)
      this.#cancelRetry = this.#time.at(this.#time.epoch() + RETRY_SECONDS, () => this.#retry());
  }

  #retry(): void {
    for (let [send] = this.#held; send !== undefined; [send] = this.#held) {
      try {
        this.ledger?.syncDeferred?.();
      } catch {
        return this.#retryLater();
      }
      try {
        this.#disk.afterWriting(send);
      } catch (error) {
        this.#onError(error);
      }
      this.#held.shift();
    }
  }
}
