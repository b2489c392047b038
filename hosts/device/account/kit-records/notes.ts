/** The ledger notes about recovery kits. `docs/internals/protocols/kit.md` says what each is for. */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { SEALING_KEY_BYTES } from "../../../../runtime/crypto/hpke.ts";
import type { Ledger, Member } from "../../../../runtime/index.ts";
import { keptNotes } from "../../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import type { Note, NoteType } from "../../../../runtime/ledger/notes.ts";
import { isRecoveryKit } from "../../../../runtime/account/kit.ts";
import { bytes, deviceId, list, nothing, oneOf, record, text } from "../../../../runtime/schema.ts";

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
