/**
 * Copies of notes (signed records outside any protocol session) that must outlast their author,
 * such as those that a recovery needs. A removal retracts each event of the removed device that a
 * replica cannot link to its last one, as after a long absence. A copy is signed by the member that
 * keeps it, so it is not retracted.
 */
import type { FormerMember, Member } from "../account/constitution.ts";
import { EVENT_LIMITS, isSignedBy, readEvent } from "../event/envelope.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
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
  /** Whether the original note is admitted on this ledger, and not only a copy. */
  readonly isAdmitted: boolean;
  /** Ids of the members and removed devices that keep a copy. */
  readonly keepers: readonly string[];
}

/** A copied event, and the verdict on its signature once its author's key is known. */
interface Copied {
  readonly event: SignedEvent;
  isSigned?: boolean;
}

const parsed = new WeakMap<SignedEvent, readonly Copied[]>();

/**
 * Returns the current voters and the removed devices, whose notes and copies are trusted to
 * describe the account.
 */
export function currentAndFormerDevices({ state }: Ledger): readonly (Member | FormerMember)[] {
  const { voters, former } = state.constitution;
  return [...voters, ...former].filter(({ kind }) => kind === "device");
}

/** The notes that the account's present and former devices have signed, whether admitted or copied. */
export function keptNotes<Payload>(
  ledger: Ledger,
  type: NoteType<Payload>,
): readonly KeptNote<Payload>[] {
  const keys = new Map(
    currentAndFormerDevices(ledger).map(({ id, signingKey }) => [id, signingKey]),
  );
  const found = new Map<string, KeptNote<Payload> & { readonly keepers: string[] }>();
  for (const note of type.read(ledger))
    if (keys.has(note.author)) found.set(note.hash, { note, isAdmitted: true, keepers: [] });
  for (const copy of copies.read(ledger)) {
    if (!keys.has(copy.author) && ledger.state.member(copy.author) === undefined) continue;
    for (const copied of copiedIn(copy)) {
      const { event: note } = copied;
      const key = keys.get(note.author);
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
