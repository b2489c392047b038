/**
 * A device's saved position in the mailbox, the relay's log of the account's events. With it, a
 * restart neither downloads nor uploads the history again.
 */
import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { integer, list, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";

export interface MailboxPosition {
  /** The relay's cursor up to which the mailbox has been read. */
  readonly cursor: string;
  /** The number of replicated events in the ledger when the mailbox position was saved. */
  readonly size: number;
  /** The hashes of each member's last events when the mailbox position was saved. */
  readonly ends: readonly string[];
  /** Hashes of the events that had not yet been posted to the mailbox. */
  readonly unposted: readonly string[];
}

export interface PositionStore<Position = MailboxPosition> {
  readonly load: () => Position | undefined;
  readonly save: (position: Position) => void;
}

/**
 * The most hashes in each list of a position. While more events are unposted, no position is saved.
 */
export const MAX_UNPOSTED = 1024;
const hashes = list(text({ max: 64 }), { max: MAX_UNPOSTED });
export const mailboxPosition: Schema<MailboxPosition> = record<MailboxPosition>({
  cursor: text({ max: 64 }),
  size: integer(),
  ends: hashes,
  unposted: hashes,
});

/** Builds the position to save for the ledger's current state. */
export function positionOf(
  ledger: MemoryLedger,
  cursor: string,
  unposted: readonly string[],
): MailboxPosition {
  return { cursor, unposted, size: ledger.shared().size(), ends: lastEventHashes(ledger) };
}

/**
 * Returns the hashes of the events that the mailbox may lack, given a saved position. Returns
 * `undefined` if the ledger has changed other than by appending to the members' chains.
 */
export function unpostedSince(
  ledger: MemoryLedger,
  { size, ends, unposted }: MailboxPosition,
): readonly string[] | undefined {
  // Find the events added since the save, by walking each member's hash chain back to a saved end.
  // If they do not account for the ledger's new size, it has changed in some other way too.
  const added = new Set<string>();
  for (const end of lastEventHashes(ledger)) {
    let event = ledger.find(end);
    while (event !== undefined && !ends.includes(event.hash) && !added.has(event.hash)) {
      added.add(event.hash);
      event = event.previous === undefined ? undefined : ledger.find(event.previous);
    }
  }
  return ledger.shared().size() === size + added.size ? [...unposted, ...added] : undefined;
}

function lastEventHashes(ledger: MemoryLedger): readonly string[] {
  return ledger.state.constitution.members.flatMap(({ id }) => ledger.ends(id));
}
