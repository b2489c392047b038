/**
 * Notices that another process's broadcasts are missing: it has died, is cut off, or has dropped some. Its clients'
 * notices are then missing too, and idle devices would take those clients for online.
 */
import { toHex } from "../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import type { Database } from "./store/database.ts";

/** No account's name is empty, so version 0.2 finds no listener for a heartbeat. */
const PREFIX = " heartbeat ";
const MOST_MISSED = 3;

export class Heartbeats {
  readonly #database: Pick<Database, "broadcast">;
  readonly #onGap: () => void;
  /** By the other processes' names, this process's beats since their last. */
  readonly #missed = new Map<string, number>();
  #name = newName();

  constructor(database: Pick<Database, "broadcast">, onGap: () => void) {
    this.#database = database;
    this.#onGap = onGap;
  }

  /** Call it every two seconds. */
  beat(): void {
    this.broadcast(PREFIX + this.#name);
    const before = this.#missed.size;
    for (const [name, missed] of this.#missed)
      if (missed < MOST_MISSED) this.#missed.set(name, missed + 1);
      else this.#missed.delete(name);
    if (this.#missed.size < before) this.#onGap();
  }

  /** After a loss this process takes a new name, so that the others see the old one fall silent. */
  broadcast(text: string): void {
    if (!this.#database.broadcast(text)) this.#name = newName();
  }

  /** Call it for each connection to the database: broadcasts may have been lost in both directions. */
  noteConnection(): void {
    this.#name = newName();
    this.broadcast(PREFIX + this.#name);
    this.#onGap();
  }

  /** Returns whether the broadcast was a heartbeat. */
  receive(text: string): boolean {
    if (!text.startsWith(PREFIX)) return false;
    // A new process must know of this one before their clients meet.
    if (!this.#missed.has(text)) this.broadcast(PREFIX + this.#name);
    this.#missed.set(text, 0);
    return true;
  }
}

function newName(): string {
  return toHex(systemEntropy(6));
}
