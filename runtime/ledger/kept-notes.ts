/**
 * Copies of notes that must outlast their author. A removal retracts each event of the removed device that a replica
 * cannot link to its last one, as after a long absence. A copy is a note of the member that keeps it, so it stays.
 */
import { EVENT_LIMITS, isSignedBy, readEvent } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../event/get-or-make.ts";
import { bytes, list, record, text } from "../schema.ts";
import type { Ledger } from "./ledger.ts";
import { noteType } from "./notes.ts";
import type { Note, NoteType } from "./notes.ts";

export interface Copies {
  /** Hash of the latest constitution that the author has. */
  readonly constitution: string;
  /** Signed notes that the author had not copied before. */
  readonly events: readonly Uint8Array[];
}

export const copies: NoteType<Copies> = noteType(
  "recovery-set",
  "KeepRecoverySet",
  record<Copies>({ constitution: text({ max: 64 }), events: list(bytes()) }),
);

export interface KeptNote<Payload> {
  readonly note: Note<Payload>;
  /** Whether the ledger has the note itself. */
  readonly isAdmitted: boolean;
  /** Ids of the members, present or former, that keep a copy. */
  readonly keepers: readonly string[];
}

const parsed = new WeakMap<SignedEvent, readonly SignedEvent[]>();

/** The notes that the account's present and former devices have signed, whether admitted or copied. */
export function keptNotes<Payload>(
  ledger: Ledger,
  type: NoteType<Payload>,
): readonly KeptNote<Payload>[] {
  const { voters, former } = ledger.state.constitution;
  const devices = [...voters, ...former].filter(({ kind }) => kind === "device");
  const keyOf = ({ author }: SignedEvent): Uint8Array | undefined =>
    devices.find(({ id }) => id === author)?.signingKey;
  const found = new Map<string, KeptNote<Payload> & { readonly keepers: string[] }>();
  for (const note of type.read(ledger))
    if (keyOf(note) !== undefined && note.authorization.kind === "device")
      found.set(note.hash, { note, isAdmitted: true, keepers: [] });
  for (const copy of copies.read(ledger)) {
    for (const note of copiedIn(copy).filter(type.matches)) {
      const key = note.account === ledger.account ? keyOf(note) : undefined;
      if (!found.has(note.hash) && key !== undefined && isSignedBy(note, key))
        found.set(note.hash, { note, isAdmitted: false, keepers: [] });
      const keepers = found.get(note.hash)?.keepers;
      if (keepers?.includes(copy.author) === false) keepers.push(copy.author);
    }
  }
  return [...found.values()];
}

function copiedIn(copy: Note<Copies>): readonly SignedEvent[] {
  return getOrMake(parsed, copy, () =>
    copy.payload.events.flatMap((event) => {
      const reading = readEvent(event, EVENT_LIMITS);
      return reading.ok ? [reading.event] : [];
    }),
  );
}
