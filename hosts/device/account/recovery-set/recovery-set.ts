/**
 * Tracks whether the guardians have the *recovery set*, the data that a recovery needs besides
 * their shares. It consists of the membership and of notes that devices write, here called
 * *records*: the escrows of version 0.5, links to other accounts, recent counter and lock values, lowered
 * thresholds and relay moves.
 *
 * A guardian *acknowledges* the set by copying the records into a note of its own, which also names
 * its constitution. It copies its own pieces of the data keys in `secrets/guardian-pieces.ts`. `relay-contents.ts` lists the part that the relay stores.
 */
import { markNotes, skipNotes } from "../../../../protocols/ballot/high-marks.ts";
import { equalBytes, labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { EVENT_HASH } from "../../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import {
  copies,
  copyEvents,
  currentAndFormerDevices,
  keptNotes,
} from "../../../../runtime/ledger/kept-notes.ts";
import type { KeptNote } from "../../../../runtime/ledger/kept-notes.ts";
import type { Note, NoteAuthor, NoteType } from "../../../../runtime/ledger/notes.ts";
import { voterIds } from "../calls.ts";
import { onClose, onlineMembers } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { thresholdNotes } from "../lowered-threshold.ts";
import type { GuardianPackage, Packages } from "../packages.ts";
import type { DueWork } from "../follow-up.ts";
import { secretNotes } from "../secret-records.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { pendingSwitches, separatedSince } from "./relay-switches.ts";
import { kitConsents, kitMembers } from "../kit-records.ts";
import { ON_MEMBERS } from "../follow-up.ts";

/**
 * One record of the recovery set, with the devices that signed it (`authors`) and the members that
 * copied it (`keepers`).
 */
interface Entry {
  readonly note: SignedEvent;
  readonly authors: Set<string>;
  readonly keepers: Set<string>;
  /** The epoch at which the recovery set's record was first signed. */
  epoch: number;
}

/**
 * Notes that the account, or one device, has moved to another relay. They belong to the recovery
 * set, so a guardian's acknowledgement shows that it knows of the move.
 */
export const moveNotes: NoteType<{ readonly epoch: number }> = noteType(
  "keys",
  "RelayMoved",
  record({ epoch: integer({ min: 0 }) }),
);

const contentIds = new WeakMap<SignedEvent, string>();

export class RecoverySet {
  readonly #context: AccountContext;
  readonly #packages: Packages;
  /**
   * Caches the entries of the data that guardians need for a recovery, since the reconciler reads
   * them after every account event and few events change them.
   */
  #cached: { readonly constitution: string; readonly entries: readonly Entry[] } | undefined;

  constructor(context: AccountContext, packages: Packages) {
    this.#context = context;
    this.#packages = packages;
    const { ledger, reconciler, signal } = context;
    reconciler.add({ kind: "recovery-set", on: ON_MEMBERS, due: () => this.#due() });
    reconciler.add({ kind: "relay", on: ON_MEMBERS, due: () => pendingSwitches(context) });
    const invalidate = ({ session }: SignedEvent): void => {
      if (!EVENT_HASH.test(session)) this.#cached = undefined;
      if (session === copies.session) reconciler.wake();
    };
    onClose(signal, ledger.subscribe(invalidate));
    onClose(signal, ledger.onRetract(invalidate));
  }

  /**
   * Returns the notes of this type that can be trusted: those that this ledger admitted itself, and
   * those known from copies made by a device, a kit or a threshold of guardians. One guardian's copy is
   * not enough, since it could be of a note that the thief of a removed device signed.
   */
  trusted<Payload>(type: NoteType<Payload>): readonly Note<Payload>[] {
    return this.#trusted(type).map(({ note }) => note);
  }

  /**
   * Returns true if the guardian has copied the current recovery set (the data that a recovery
   * needs besides key shares), and uses the same relay as this device.
   */
  hasAcknowledged(id: string): boolean {
    const { ledger } = this.#context;
    return (
      separatedSince(this.#context, id) === undefined &&
      this.#acknowledgedConstitutions(id).includes(ledger.state.constitution.hash) &&
      this.#entries().every(({ keepers }) => keepers.has(id))
    );
  }

  /**
   * Returns true if a threshold of the package's holders have acknowledged the current recovery
   * set.
   */
  isAcknowledgedFor(shared: GuardianPackage): boolean {
    const holders = this.#packages.holdersOf(shared);
    return holders.filter((id) => this.hasAcknowledged(id)).length >= shared.threshold;
  }

  /** Returns true if the constitution names guardians, and a threshold of them have acknowledged the set. */
  isAcknowledgedByNamed(): boolean {
    const { members = [], threshold = 1 } = this.#context.ledger.state.constitution.guardians ?? {};
    return members.filter((id) => this.hasAcknowledged(id)).length >= threshold;
  }

  /** Returns the guardians that have yet to acknowledge the set, of each sharing that lacks a threshold. */
  awaitedGuardians(): readonly string[] {
    const { keys, guardians: named } = this.#context.ledger.state.constitution;
    const awaited = keys
      .flatMap(({ keyset }) => this.#packages.recoverable(keyset) ?? [])
      .filter((shared) => !this.isAcknowledgedFor(shared))
      .flatMap((shared) => this.#packages.holdersOf(shared))
      .concat(this.isAcknowledgedByNamed() ? [] : (named?.members ?? []))
      .filter((id) => !this.hasAcknowledged(id));
    return [...new Set(awaited)];
  }

  /**
   * Returns the epoch of the oldest change that the guardian has not acknowledged, or `undefined`
   * if it is up to date.
   */
  behindSince(id: string): number | undefined {
    if (this.hasAcknowledged(id)) return undefined;
    const { ledger, time } = this.#context;
    const separated = separatedSince(this.#context, id);
    if (separated !== undefined) return Math.min(separated, time.epoch());
    const known = this.#acknowledgedConstitutions(id).flatMap(
      (hash) => ledger.state.past(hash) ?? [],
    );
    const height = Math.max(this.#heightOfJoining(id) - 1, ...known.map((one) => one.height));
    const votes = ledger.events({
      session: ledger.account,
      type: "AdoptConstitution",
      iteration: height + 1,
    });
    const records = this.#entries().filter(({ keepers }) => !keepers.has(id));
    const missed = known.length === 0 && votes.length > 0 ? votes : [...votes, ...records];
    // A membership change made without a vote leaves no event to take the epoch from, so fall back
    // to the guardian's last acknowledgement.
    const epochs =
      missed.length > 0 ? missed.map(({ epoch }) => epoch) : [this.lastAcknowledgedAt(id)];
    return epochs.reduce((oldest, epoch) => Math.min(oldest, epoch), time.epoch());
  }

  /** Returns the epoch of the guardian's latest acknowledgement, or 0 if it has none. */
  lastAcknowledgedAt(id: string): number {
    const own = copies.read(this.#context.ledger).filter(({ author }) => author === id);
    return own.reduce((latest, { epoch }) => Math.max(latest, epoch), 0);
  }

  /**
   * Returns true if every online guardian has acknowledged the current recovery set. Guardians that
   * have never acknowledged one are ignored, since their version may be too old.
   */
  isDelivered(): boolean {
    const online = onlineMembers(this.#context);
    return guardiansOf(this.#context.ledger)
      .filter((id) => online.includes(id) && this.#acknowledgedConstitutions(id).length > 0)
      .every((id) => this.hasAcknowledged(id));
  }

  /** Copies the records in a kit's name, as a guardian would have done before the recovery. */
  copyAs(kit: NoteAuthor): void {
    const uncopied = this.#entries()
      .filter(({ keepers }) => !keepers.has(kit.device.id))
      .map(({ note }) => note);
    if (uncopied.length > 0) copyEvents(kit, uncopied);
  }

  #acknowledgedConstitutions(id: string): readonly string[] {
    return copies
      .read(this.#context.ledger)
      .filter(({ author }) => author === id)
      .map(({ payload }) => payload.constitution);
  }

  /** Returns the height of the earliest known constitution that lists this member. */
  #heightOfJoining(id: string): number {
    const { state } = this.#context.ledger;
    let first = state.constitution;
    for (let at = state.past(first.hash); at !== undefined; at = state.past(at.previous ?? ""))
      if (idsOf(at.members).includes(id)) first = at;
    return first.height;
  }

  #trusted<Payload>(type: NoteType<Payload>): readonly KeptNote<Payload>[] {
    const { ledger } = this.#context;
    const { keys, guardians: named } = ledger.state.constitution;
    const sufficient = idsOf([...currentAndFormerDevices(ledger), ...kitMembers(ledger)]);
    const guardians = guardiansOf(ledger);
    const reachGuardianThreshold = (keepers: readonly string[]): boolean =>
      [named, ...keys.map(({ keyset }) => this.#packages.ofGuardians(keyset))].some(
        (sharing) =>
          keepers.filter((id) => guardians.includes(id)).length >= (sharing?.threshold ?? Infinity),
      );
    return keptNotes(ledger, type).filter(
      ({ isAdmitted, keepers }) =>
        isAdmitted ||
        keepers.some((id) => sufficient.includes(id)) ||
        reachGuardianThreshold(keepers),
    );
  }

  #entries(): readonly Entry[] {
    const { ledger, signal } = this.#context;
    const { hash: constitution } = ledger.state.constitution;
    // A closed or suspended device has no subscriptions to invalidate the cache, so it always reads
    // afresh.
    if (this.#cached?.constitution !== constitution || signal.aborted)
      this.#cached = { constitution, entries: this.#readEntries() };
    return this.#cached.entries;
  }

  #readEntries(): readonly Entry[] {
    // Include the key of the guardians' package: escrows to a replaced key stay in the set until
    // the guardians have the new key.
    const keys = this.#context.ledger.state.constitution.keys.flatMap((key) => [
      key,
      this.#packages.ofGuardians(key.keyset) ?? key,
    ]);
    const escrows = this.#trusted(secretNotes.EscrowedDataKey).filter(({ note }) =>
      keys.some(({ groupKey }) => equalBytes(groupKey, note.payload.groupKey)),
    );
    const consents = this.#trusted(kitConsents).filter(({ note }) =>
      kitMembers(this.#context.ledger).some(({ signingKey }) =>
        equalBytes(signingKey, note.payload.signingKey),
      ),
    );
    const entries = new Map<string, Entry>();
    for (const { note, keepers } of [
      ...escrows,
      ...consents,
      ...this.#trusted(secretNotes.StoredLink),
      ...this.#trusted(skipNotes),
      ...this.#trusted(markNotes),
      ...this.#trusted(thresholdNotes),
      ...this.#trusted(moveNotes),
    ]) {
      const entry = getOrMake(entries, contentIdOf(note), () => ({
        note,
        authors: new Set<string>(),
        keepers: new Set<string>(),
        epoch: note.epoch,
      }));
      entry.authors.add(note.author);
      for (const id of keepers) entry.keepers.add(id);
      entry.epoch = Math.min(entry.epoch, note.epoch);
    }
    return [...entries.values()];
  }

  /**
   * Returns the notes needed for a recovery that this member must copy. A guardian copies every
   * one, and a device copies those that no current device has signed or copied.
   */
  #recordsToCopy(): readonly SignedEvent[] {
    const { device } = this.#context;
    const { membership } = this.#context.standing();
    const voters = voterIds(this.#context);
    const needsDeviceCopy = ({ authors, keepers }: Entry): boolean =>
      membership === "voter" && voters.every((id) => !authors.has(id) && !keepers.has(id));
    const isGuardian = membership === "guardian";
    return this.#entries()
      .filter((entry) => (isGuardian ? !entry.keepers.has(device.id) : needsDeviceCopy(entry)))
      .map(({ note }) => note);
  }

  /**
   * Returns this member's due work: copying the records that a recovery needs, and a pending entry
   * for the guardians that have yet to acknowledge them for some key.
   */
  #due(): readonly DueWork[] {
    const { ledger, device } = this.#context;
    const { hash } = ledger.state.constitution;
    const work: DueWork[] = [];
    const uncopied = this.#recordsToCopy();
    const isGuardian = guardiansOf(ledger).includes(device.id);
    // The work's `subject` changes with the records to copy, so that new work does not inherit a
    // backoff.
    const subject = `copy of ${(uncopied[0]?.hash ?? hash).slice(0, 16)}`;
    const copy = async (): Promise<void> => copyEvents(this.#context, this.#recordsToCopy());
    if (
      uncopied.length > 0 ||
      (isGuardian && !this.#acknowledgedConstitutions(device.id).includes(hash))
    )
      work.push({ subject, waitingFor: [], run: copy });
    const waitingFor = this.awaitedGuardians();
    if (waitingFor.length > 0) work.push({ subject: "acknowledgements", waitingFor });
    return work;
  }
}

/**
 * Returns an id under which equal notes for a recovery are merged, whichever device signed them.
 * Notes that skip counter or lock values are counted per author, so their id includes the author.
 */
function contentIdOf(note: SignedEvent): string {
  return getOrMake(contentIds, note, () => {
    const author = skipNotes.matches(note) ? note.author : "";
    return toHex(labelled("aura/recovery-set/record/v1", note.type, author, encode(note.payload)));
  });
}
