/**
 * Copies of notes (signed records outside any protocol session) that must outlast their author,
 * such as those needed to recover the account.
 * When a device is removed, a replica keeps only the events that it can reach along the device's
 * hash chain from its last valid one. A replica with a gap in that chain therefore retracts the
 * earlier notes. A copy is signed by the member that keeps it, so it survives that removal.
 */
import type { FormerMember, Member } from "../account/constitution.ts";
import { EVENT_LIMITS, isSignedBy, readEvent } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import { bytes, list, record, text } from "../schema.ts";
import type { Ledger } from "./ledger.ts";
import { noteType } from "./notes.ts";
import type { Note, NoteAuthor, NoteType } from "./notes.ts";
import { batches } from "./sync/batches.ts";

/**
 * The payload of a note (a signed record outside any session) that holds copies of other notes, so
 * that they outlast their author's removal.
 */
export interface Copies {
  /** Hash of the latest constitution (membership configuration) that the copying member knows. */
  readonly constitution: string;
  /** The bytes of the signed notes that this member had not copied before. */
  readonly events: readonly Uint8Array[];
}

export const copies: NoteType<Copies> = noteType(
  "recovery-set",
  "KeepRecoverySet",
  record<Copies>({ constitution: text({ max: 64 }), events: list(bytes()) }),
);

/** The most bytes of events in one note of copies, which leaves room for its envelope. */
const COPY_BYTES = 48 * 1024;

/** Writes copies of the events. Without any, it writes an empty note, which still names the constitution. */
export function copyEvents(author: NoteAuthor, events: readonly SignedEvent[]): void {
  const constitution = author.ledger.state.constitution.hash;
  const encoded = events.map((event) => event.bytes);
  const all = batches(encoded, Infinity, COPY_BYTES, ({ length }) => length);
  for (const batch of all.length > 0 ? all : [[]])
    copies.write(author, { constitution, events: batch });
}

/** Returns the events of which these members keep copies. Their signatures are not checked. */
export function copiedBy(ledger: Ledger, members: readonly string[]): readonly SignedEvent[] {
  return copies
    .read(ledger)
    .filter(({ author }) => members.includes(author))
    .flatMap((copy) => copiedIn(copy).map(({ event }) => event));
}

/** A note that is known from the ledger itself, from members' copies, or from both. */
export interface KeptNote<Payload> {
  readonly note: Note<Payload>;
  /**
   * Whether the original note is admitted on this ledger, and not only another member's copy of it.
   */
  readonly isAdmitted: boolean;
  /** Ids of the members and removed devices that keep a copy of the note. */
  readonly keepers: readonly string[];
}

/**
 * A copy of a note that must outlast its author, and the verdict on its signature once that
 * author's key is known.
 */
interface Copied {
  readonly event: SignedEvent;
  isSigned?: boolean;
}

/** Caches the notes inside each `Copies` note, so that each is decoded and verified once. */
const parsed = new WeakMap<SignedEvent, readonly Copied[]>();

/**
 * Returns the current voters and the removed devices, whose notes and copies are trusted to
 * describe the account.
 */
export function currentAndFormerDevices({ state }: Ledger): readonly (Member | FormerMember)[] {
  const { voters, former } = state.constitution;
  return [...voters, ...former].filter(({ kind }) => kind === "device");
}

/**
 * Returns the notes of this type by the account's present and former devices, whether on the ledger
 * as originals or as members' copies.
 */
export function keptNotes<Payload>(
  ledger: Ledger,
  type: NoteType<Payload>,
): readonly KeptNote<Payload>[] {
  const signingKeys = new Map(
    currentAndFormerDevices(ledger).map(({ id, signingKey }) => [id, signingKey]),
  );
  const found = new Map<string, KeptNote<Payload> & { readonly keepers: string[] }>();
  for (const note of type.read(ledger))
    if (signingKeys.has(note.author)) found.set(note.hash, { note, isAdmitted: true, keepers: [] });
  for (const copy of copies.read(ledger)) {
    // Accept copies from any current member, and from former devices.
    if (!signingKeys.has(copy.author) && ledger.state.member(copy.author) === undefined) continue;
    for (const copied of copiedIn(copy)) {
      const { event: note } = copied;
      const key = signingKeys.get(note.author);
      if (key === undefined || copied.isSigned === false || !type.matches(note)) continue;
      copied.isSigned ??= note.account === ledger.account && isSignedBy(note, key);
      if (!copied.isSigned) continue;
      const { keepers } = getOrMake(found, note.hash, () => ({
        note,
        isAdmitted: false,
        keepers: [],
      }));
      if (!keepers.includes(copy.author)) keepers.push(copy.author);
    }
  }
  return [...found.values()];
}

function copiedIn(copy: Note<Copies>): readonly Copied[] {
  return getOrMake(parsed, copy, () =>
    copy.payload.events.flatMap((encoded) => {
      const reading = readEvent(encoded, EVENT_LIMITS);
      return reading.ok ? [{ event: reading.event }] : [];
    }),
  );
}
