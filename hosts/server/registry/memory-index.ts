/** For a service without a store: finds the sessions of rooms, remembers why the latest sessions were ended, and keeps ended workflows. */
import type { Refusal } from "../state/refusals.ts";
import { isOpen, isWorkflow, tokensOf } from "../state/head.ts";
import type { Head } from "../state/head.ts";
import type { ServerSession } from "../session/server-session.ts";
import { indexKeys } from "../state/lists.ts";
import type { HeadRow, Revision } from "../store/session-row.ts";
import type { KeyRange } from "../store/session-tables.ts";

interface Ended extends Revision {
  readonly users: Map<string, unknown>;
  readonly expires: number;
}

const MAX_ENDINGS = 1000;

export class MemoryIndex {
  /** The ids of open sessions, by the name of their room. */
  readonly room = new Map<string, string>();
  /** The ids of rooms' sessions, by their clients' tokens. Any other session's id is its client's token. */
  readonly token = new Map<string, string>();
  /** By token, for clients that were offline at the end. */
  readonly endings = new Map<string, Refusal>();
  readonly #ended = new Map<string, Ended>();
  readonly #maxEndings: number;

  constructor(maxSessions: number) {
    this.#maxEndings = Math.min(maxSessions, MAX_ENDINGS);
  }

  /** By id, the workflows that have ended within their retention. */
  ended(now: number): ReadonlyMap<string, Ended> {
    for (const [id, { expires }] of this.#ended) {
      if (expires > now) break;
      this.#ended.delete(id);
    }
    return this.#ended;
  }

  /** Call when the session leaves. */
  keep({ id, head, revision, context }: ServerSession): void {
    if (!isWorkflow(head) || head.reportedAt === undefined) return;
    const expires = head.reportedAt + context.seconds.retention;
    this.ended(context.time.epoch());
    this.#ended.set(id, { ...revision, users: context.users, expires });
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

/** As `SessionTables.indexed`. */
export function keysIn(
  rows: readonly HeadRow[],
  { above, below, isReversed, limit }: KeyRange,
): readonly { key: string; row: HeadRow }[] {
  return rows
    .flatMap((row) => indexKeys(row.id, row.head).map((key) => ({ key, row })))
    .filter(({ key }) => above < key && key < below)
    .toSorted((one, other) => (one.key < other.key === isReversed ? 1 : -1))
    .slice(0, limit);
}
