/** The ledger notes about recovery kits, which every member reads. `docs/internals/protocols/kit.md` says what each is for. */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../runtime/crypto/hpke.ts";
import type { Constitution, Ledger, Member, SignedEvent } from "../../../runtime/index.ts";
import { copyEvents, keptNotes } from "../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import type { Note, NoteAuthor, NoteType } from "../../../runtime/ledger/notes.ts";
import { isRecoveryKit } from "../../../runtime/account/kit.ts";
import { bytes, deviceId, list, nothing, oneOf, record, text } from "../../../runtime/schema.ts";
import { packageHash } from "../../../runtime/crypto/key-package.ts";
import type { PublicPackage } from "../../../protocols/index.ts";
import { describedPackage, isSameDescription } from "../../../protocols/resharing/certificate.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { KeptNote } from "../../../runtime/ledger/kept-notes.ts";

/** What a kit signs when it is made, so that its words can later tell its account from a forged one. */
export interface KitCard {
  /** The hashes of the maker's roster, oldest first. The last, the *anchor*, has added the kit. */
  readonly roster: readonly Uint8Array[];
  /** The id of the device that has made the kit. */
  readonly maker: string;
  /** A hash of the board's key. */
  readonly board: Uint8Array;
  readonly address: Uint8Array;
  readonly sealingKey: Uint8Array;
}

/** The author's share of a key, sealed to the kit `to`, with the description of its public package. */
export interface SealedShare {
  readonly to: string;
  readonly keyset: string;
  readonly members: readonly string[];
  readonly commitments: readonly Uint8Array[];
  readonly sealed: Uint8Array;
}

const TOPIC = "kits";

export const kitCards: NoteType<KitCard> = noteType(
  TOPIC,
  "KitCard",
  record<KitCard>({
    roster: list(bytes(32)),
    maker: deviceId,
    board: bytes(32),
    address: bytes(32),
    sealingKey: bytes(SEALING_KEY_BYTES),
  }),
);

/** The kit writes this just before its words are returned. Without it, nobody has them. */
export const issuedKits = noteType(TOPIC, "KitIssued", nothing);

/** The author's user has agreed that the kit with this key gets the account's keys. */
export const kitConsents: NoteType<{ readonly signingKey: Uint8Array }> = noteType(
  TOPIC,
  "KitConsent",
  record({ signingKey: bytes(32) }),
);

export const sealedShares: NoteType<SealedShare> = noteType(
  TOPIC,
  "SealedShare",
  record<SealedShare>({
    to: deviceId,
    keyset: text({ max: 32 }),
    members: list(deviceId, { max: 64 }),
    commitments: list(bytes(32), { max: 64 }),
    sealed: bytes({ max: 2048 }),
  }),
);

/** A member's view of a recovery by a kit with a cooldown: it has `seen` the request, or decided on the commit. */
export interface KitVerdict {
  readonly session: string;
  readonly verdict: "seen" | "accepted" | "refused";
}

export const kitVerdicts: NoteType<KitVerdict> = noteType(
  TOPIC,
  "KitVerdict",
  record<KitVerdict>({ session: text({ max: 64 }), verdict: oneOf("seen", "accepted", "refused") }),
);

export const KITS_SESSION: string = kitCards.session;

export interface Kit extends Pick<Member, "id" | "signingKey"> {
  readonly card: Note<KitCard>;
}

/** Whether the relay has a kit's card, succession and recovery set. It cannot if the account has `diverged` from the kit. */
export type KitAtRelay = "stored" | "unsent" | "diverged";

/** Returns the members that are kits, whether or not they were completed. */
export function kitMembers({ state }: Ledger): readonly Member[] {
  return state.constitution.members.filter(isRecoveryKit);
}

/**
 * Returns the kits that have a card, and to which some device has consented. The id alone is not
 * enough, since a guardian that joined under version 0.4 could have chosen it.
 */
export function kitsOf(ledger: Ledger): readonly Kit[] {
  return kitMembers(ledger).flatMap(({ id, signingKey }) => {
    const card = kitCards.read(ledger).find(({ author }) => author === id);
    const hasConsent = keptNotes(ledger, kitConsents).some(({ note }) =>
      equalBytes(note.payload.signingKey, signingKey),
    );
    return card !== undefined && hasConsent ? { id, signingKey, card } : [];
  });
}

export function isIssued(ledger: Ledger, id: string): boolean {
  return issuedKits.read(ledger).some(({ author }) => author === id);
}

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

/**
 * Returns the sealed shares that a present kit needs for the account's current keys. The shares of an
 * earlier sharing open the same key, so they are kept until every holder of the current one has sealed its own.
 */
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
