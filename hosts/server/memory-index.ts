/** For a service without a store: finds the sessions of rooms, and remembers why the latest sessions were ended. */
import type { Refusal } from "./refusals.ts";
import { isOpen, tokensOf } from "./state/head.ts";
import type { Head } from "./state/head.ts";
import type { ServerSession } from "./session/server-session.ts";

const MAX_ENDINGS = 1000;

export class MemoryIndex {
  /** The ids of open sessions, by the name of their room. */
  readonly room = new Map<string, string>();
  /** The ids of rooms' sessions, by their clients' tokens. Any other session's id is its client's token. */
  readonly token = new Map<string, string>();
  /** By token, for clients that were offline at the end. */
  readonly endings = new Map<string, Refusal>();
  readonly #maxEndings: number;

  constructor(maxSessions: number) {
    this.#maxEndings = Math.min(maxSessions, MAX_ENDINGS);
  }

  update({ id, head, refusal }: ServerSession, before: Head | undefined): void {
    if (head.room !== undefined) this.#updateRoom(id, head.room.name, head, before);
    // A client that has left gets the same answer as after a restart.
    if (refusal === undefined || before?.ending || refusal.reason === "Disconnected") return;
    for (const { token } of head.seats) this.endings.set(token, refusal);
    for (const oldest of this.endings.keys()) {
      if (this.endings.size <= this.#maxEndings) break;
      this.endings.delete(oldest);
    }
  }

  #updateRoom(id: string, name: string, head: Head, before: Head | undefined): void {
    if (isOpen(head)) this.room.set(name, id);
    else if (this.room.get(name) === id) this.room.delete(name);
    if (head.seats === before?.seats && head.ending === undefined) return;
    for (const { token } of before ? tokensOf(before) : []) this.token.delete(token);
    if (head.ending === undefined)
      for (const { token } of tokensOf(head)) this.token.set(token, id);
  }
}
