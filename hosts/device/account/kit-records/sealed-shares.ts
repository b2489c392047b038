/**
 * Selects the shares that devices have sealed to the account's kits. The shares of an earlier
 * sharing open the same key, so they are kept until every holder of the current one has sealed its own.
 */
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import type { PublicPackage } from "../../../../protocols/index.ts";
import {
  describedPackage,
  isSameDescription,
} from "../../../../protocols/resharing/certificate.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Constitution, Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { copyEvents, keptNotes } from "../../../../runtime/ledger/kept-notes.ts";
import type { KeptNote } from "../../../../runtime/ledger/kept-notes.ts";
import type { Note, NoteAuthor } from "../../../../runtime/ledger/notes.ts";
import { kitMembers, sealedShares } from "./notes.ts";
import type { SealedShare } from "./notes.ts";

export type HashedPackage = PublicPackage & { readonly hash: Uint8Array };

export interface KeptShare extends KeptNote<SealedShare> {
  readonly shared: HashedPackage;
}

const packages = new WeakMap<SignedEvent, HashedPackage | undefined>();

/** Returns the package that a note describes, unless it is malformed or lacks the note's author. */
export function packageIn(note: Note<SealedShare>): HashedPackage | undefined {
  return getOrMake(packages, note, () => {
    const { keyset, members, commitments } = note.payload;
    const shared = describedPackage(note.account, { keyset, members, commitments });
    return shared?.members.includes(note.author) === true
      ? { ...shared, hash: packageHash(shared) }
      : undefined;
  });
}

/** Returns the sealed shares that a present kit needs for the account's current keys. */
export function neededShares(ledger: Ledger): readonly KeptShare[] {
  const kits = kitMembers(ledger);
  const all = kits.length === 0 ? [] : keptNotes(ledger, sealedShares);
  return kits.flatMap(({ id }) =>
    ledger.state.constitution.keys.flatMap((key) => {
      const ofKey = all.filter(({ note: { payload } }) => {
        const [groupKey = new Uint8Array()] = payload.commitments;
        return (
          payload.to === id && payload.keyset === key.keyset && equalBytes(groupKey, key.groupKey)
        );
      });
      const current = withPackages(ofPackage(ofKey, key.packageHash));
      const isComplete = current[0]?.shared.members.every(
        (holder) =>
          ledger.state.member(holder) !== undefined &&
          current.some(({ note }) => note.author === holder),
      );
      return isComplete === true ? current : withPackages(ofKey);
    }),
  );
}

type Kept = readonly KeptNote<SealedShare>[];

function withPackages(notes: Kept): readonly KeptShare[] {
  return notes.flatMap((kept) => {
    const shared = packageIn(kept.note);
    return shared === undefined ? [] : { ...kept, shared };
  });
}

/**
 * Selects the notes that describe the package with this hash. Computing a package takes curve operations, so it
 * tries the newest notes first, and finds the others by their equal description.
 */
function ofPackage(notes: Kept, hash: Uint8Array): Kept {
  const match = notes
    .toSorted((a, b) => b.note.epoch - a.note.epoch)
    .find(({ note }) => equalBytes(packageIn(note)?.hash ?? new Uint8Array(), hash))?.note.payload;
  return match === undefined
    ? []
    : notes.filter(({ note }) => isSameDescription(note.payload, match));
}

/** Returns the names of the keys of which these shares include a threshold of one sharing. */
export function completeKeysets(shares: readonly KeptShare[]): readonly string[] {
  const complete = shares.filter(({ shared }) => {
    const same = shares.filter((other) => equalBytes(other.shared.hash, shared.hash));
    return new Set(same.map(({ note }) => note.author)).size >= shared.threshold;
  });
  return [...new Set(complete.map(({ shared }) => shared.keyset))];
}

/** Returns true if the share's author or one of its keepers is among these members. */
export function isKeptBy({ note, keepers }: KeptShare, members: readonly string[]): boolean {
  return [note.author, ...keepers].some((id) => members.includes(id));
}

/**
 * Copies the sealed shares that no voter of `next` has written or copied. Call it before adopting a
 * recovery, which can retract the lost devices' notes, and with them a key that only a kit still has.
 */
export function keepSealedShares(author: NoteAuthor, next: Constitution): void {
  const voters = next.voters.map(({ id }) => id);
  const unkept = neededShares(author.ledger).filter((share) => !isKeptBy(share, voters));
  if (unkept.length > 0 && voters.includes(author.device.id))
    copyEvents(
      author,
      unkept.map(({ note }) => note),
    );
}
