/** Where a device stopped in its mailbox, so that a restart neither downloads nor uploads the history again. */
import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { integer, list, record, text } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";

export interface MailboxPosition {
  readonly cursor: string;
  /** The ledger at that time: the number of replicated events, and each member's last ones. */
  readonly size: number;
  readonly ends: readonly string[];
  /** Hashes of the events that the mailbox lacked. */
  readonly unposted: readonly string[];
}

export interface PositionStore<Position = MailboxPosition> {
  readonly load: () => Position | undefined;
  readonly save: (position: Position) => void;
}

export const MAX_UNPOSTED = 1024;
const hashes = list(text({ max: 64 }), { max: MAX_UNPOSTED });
export const mailboxPosition: Schema<MailboxPosition> = record<MailboxPosition>({
  cursor: text({ max: 64 }),
  size: integer(),
  ends: hashes,
  unposted: hashes,
});

export function positionOf(
  ledger: MemoryLedger,
  cursor: string,
  unposted: readonly string[],
): MailboxPosition {
  return { cursor, unposted, size: ledger.shared().size(), ends: endsOf(ledger) };
}

/** The events that the mailbox may lack now. Nothing if the ledger has changed in another way than by growing at its ends. */
export function unpostedSince(
  ledger: MemoryLedger,
  { size, ends, unposted }: MailboxPosition,
): readonly string[] | undefined {
  const added = new Set<string>();
  for (const end of endsOf(ledger)) {
    let event = ledger.find(end);
    while (event !== undefined && !ends.includes(event.hash) && !added.has(event.hash)) {
      added.add(event.hash);
      event = event.previous === undefined ? undefined : ledger.find(event.previous);
    }
  }
  return ledger.shared().size() === size + added.size ? [...unposted, ...added] : undefined;
}

function endsOf(ledger: MemoryLedger): readonly string[] {
  return ledger.state.constitution.members.flatMap(({ id }) => ledger.ends(id));
}
