/**
 * Heartbeats between relay processes that share a database. They detect a *gap*: another process
 * has died, is cut off, or has dropped broadcasts. The notices that its clients have disconnected
 * are then lost too, and idle devices would keep treating those clients as online.
 */
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import type { Database } from "./store/database.ts";

/**
 * The prefix of a heartbeat. It reads as an empty account name, so it cannot be taken for a message
 * to an account.
 */
const PREFIX = " heartbeat ";
const MAX_MISSED = 3;

export class Heartbeats {
  readonly #database: Pick<Database, "broadcast">;
  readonly #onGap: () => void;
  /** For each other process, the number of this process's heartbeats since its last one. */
  readonly #missed = new Map<string, number>();
  #name = newName();

  constructor(database: Pick<Database, "broadcast">, onGap: () => void) {
    this.#database = database;
    this.#onGap = onGap;
  }

  /**
   * Sends a heartbeat, and reports a gap if another process has missed too many. Call it every two
   * seconds.
   */
  beat(): void {
    this.broadcast(PREFIX + this.#name);
    const before = this.#missed.size;
    for (const [name, missed] of this.#missed)
      if (missed < MAX_MISSED) this.#missed.set(name, missed + 1);
      else this.#missed.delete(name);
    if (this.#missed.size < before) this.#onGap();
  }

  /**
   * Broadcasts to the other processes. If the text is dropped, this process takes a new name, so
   * that the others see the old one fall silent and report a gap.
   */
  broadcast(text: string): void {
    if (!this.#database.broadcast(text)) this.#name = newName();
  }

  /**
   * Reports possibly lost broadcasts here and to the other relay processes. Call it for each
   * connection to the database, since they may have been lost in both directions.
   */
  noteConnection(): void {
    this.#name = newName();
    this.broadcast(PREFIX + this.#name);
    this.#onGap();
  }

  /** Handles a broadcast if it is a heartbeat, and returns whether it was. */
  receive(text: string): boolean {
    if (!text.startsWith(PREFIX)) return false;
    // Answer an unknown process at once, so that it monitors this one before their clients find
    // each other.
    if (!this.#missed.has(text)) this.broadcast(PREFIX + this.#name);
    this.#missed.set(text, 0);
    return true;
  }
}

function newName(): string {
  return toHex(systemEntropy(6));
}
