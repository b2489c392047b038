/**
 * Tracks who holds shares of each threshold key. A *key package* is the public side of one sharing:
 * its holders and their commitments. A key has one package among the devices, and another among the
 * guardians, made by a *dealing* (a resharing session to them).
 *
 * The constitution has only the hash of the first and nothing about the second. This file reads
 * both from resharing sessions, and copies them into notes, which survive compaction. No author is
 * trusted: a devices' package is verified by its hash, and a guardians' package by the certificate
 * of its dealing.
 *
 * The *constitution* is the account's current membership configuration, *guardians* are the members
 * that hold shares only for a recovery, and a *note* is a signed ledger record outside any session.
 * `keyset` is a key's name, which stays the same when `replaceKey` gives it a new public key
 * (`groupKey`).
 */
import { resharingProtocol } from "../../../protocols/index.ts";
import { packageHash } from "../../../runtime/crypto/key-package.ts";
import type { PublicPackage, ResharingParams } from "../../../protocols/index.ts";
import { earlierKeys } from "../../../protocols/kept-shares.ts";
import {
  certificateOf,
  certifiedPackage,
  describedPackage,
  isSameDescription,
  packageCertificate,
  packageDescription,
} from "../../../protocols/resharing/certificate.ts";
import type { PackageCertificate } from "../../../protocols/resharing/certificate.ts";
import { resharingParams } from "../../../protocols/resharing/context.ts";
import { equalBytes, labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { membersOf, rolesPlayedBy } from "../../../runtime/event/session.ts";
import { show } from "../../../runtime/event/show.ts";
import { currentAndFormerDevices } from "../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import { bytes, deviceId, integer, list, record } from "../../../runtime/schema.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { onClose } from "./context.ts";
import type { AccountContext } from "./context.ts";
import type { DueWork } from "./follow-up.ts";
import { SessionLog } from "./session-log.ts";
import type { LoggedSession } from "./session-log.ts";
import { guardiansOf, idsOf, isSameSharing, withoutFormer } from "./sharing.ts";
import { isRecoveryKit } from "../../../runtime/account/kit.ts";
import { neededShares } from "./kit-records.ts";
import { ON_MEMBERS } from "./follow-up.ts";

/** The content of a note that records a package dealt to guardians. */
interface GuardianRecord {
  /** The guardians' public key package, with the proofs that they have their shares. */
  readonly certificate: PackageCertificate;
  /**
   * Orders the sharings of one key among the guardians. The one with the highest serial is current.
   */
  readonly serial: number;
  /** Guardians who belonged to the account when the key was dealt, and were given no share. */
  readonly excluded: readonly string[];
}

/** A verified package of shares that guardians hold. */
export interface GuardianPackage extends PublicPackage, GuardianRecord {
  readonly hash: Uint8Array;
  /**
   * Identifies the dealing that produced this package. The hash cannot: dealing a key twice to one
   * guardian with threshold 1 (1-of-1) gives the same package.
   */
  readonly id: Uint8Array;
  /**
   * Maps each member that has recorded this key package on the ledger to the serial number that it
   * recorded. Serials order a key's packages.
   */
  readonly recordedBy: ReadonlyMap<string, number>;
}

type HashedPackage = PublicPackage & { readonly hash: Uint8Array };

const deviceRecords = noteType("keys", "RecordPackage", packageDescription);
const guardianRecords = noteType(
  "keys",
  "RecordGuardianPackage",
  record<GuardianRecord>({
    certificate: packageCertificate,
    serial: integer({ min: 0, max: 2 ** 52 }),
    excluded: list(deviceId, { max: 64 }),
  }),
);
/**
 * Notes in which a guardian reports that it has lost its share of a package, for example by
 * restoring a backup.
 */
const missingShares = noteType(
  "keys",
  "ReportMissingShare",
  record<{ readonly id: Uint8Array }>({ id: bytes(32) }),
);

export const PACKAGES_SESSION: string = guardianRecords.session;

/**
 * Looks up each key's packages, records new ones on the ledger, and erases a guardian's obsolete
 * shares.
 */
export class Packages {
  readonly resharings: SessionLog<ResharingParams>;
  readonly #context: AccountContext;
  /**
   * Caches the results of verifying packages, which takes elliptic-curve operations. Keyed by note
   * hash or by content.
   */
  readonly #checked = new Map<string, HashedPackage | undefined>();
  /** Caches each resharing's certificate, by session id. */
  readonly #certificates = new Map<string, PackageCertificate | undefined>();
  /** Caches the results of `find`, by package hash. */
  readonly #found = new Map<string, PublicPackage | undefined>();
  #guardianPackages: readonly GuardianPackage[] | undefined;

  constructor(context: AccountContext) {
    this.#context = context;
    const { ledger, reconciler, signal } = context;
    const protocol = resharingProtocol.name;
    this.resharings = new SessionLog(context, {
      protocol,
      params: resharingParams,
      leader: "proposer",
    });
    const stop = ledger.subscribe(({ session, type }) => {
      const isRelevant =
        session === guardianRecords.session ||
        type === "AdoptConstitution" ||
        this.resharings.get(session) !== undefined;
      if (!isRelevant) return;
      this.#guardianPackages = undefined;
      reconciler.wake();
    });
    onClose(signal, stop);
    reconciler.add({ kind: "record", on: ON_MEMBERS, due: () => this.#dueRecords() });
    reconciler.add({
      kind: "erase",
      on: [...ON_MEMBERS, "removed"],
      due: () => this.#dueErasures(),
    });
  }

  /**
   * Returns the devices' key package (the public side of one sharing of a key) with this hash, from
   * ledger notes or from a finished resharing.
   */
  find(hash: Uint8Array): PublicPackage | undefined {
    const found =
      this.#found.get(toHex(hash)) ??
      this.#findInNotes(hash) ??
      this.#findInResharings(hash) ??
      this.#findInSealedShares(hash);
    this.#found.set(toHex(hash), found);
    return found;
  }

  /** The shares that are sealed to a kit describe their package, and outlast their authors' removal. */
  #findInSealedShares(hash: Uint8Array): PublicPackage | undefined {
    return neededShares(this.#context.ledger).find(({ shared }) => equalBytes(shared.hash, hash))
      ?.shared;
  }

  #findInResharings(hash: Uint8Array): PublicPackage | undefined {
    const { ledger } = this.#context;
    const wanted = show({ packageHash: hash });
    return this.resharings
      .all()
      .filter(({ id }) =>
        ledger
          .events({ session: id, step: "Finalize" })
          .some(({ payload }) => show(payload) === wanted),
      )
      .map((session) => this.#certificateOf(session))
      .map((certificate) => certificate && this.#verify(certificate.session, certificate))
      .find((shared) => shared !== undefined && equalBytes(shared.hash, hash));
  }

  /**
   * Returns the devices' current package of a key. For a key generated by version 0.1, it is
   * unknown until one of the holders upgrades.
   */
  ofDevices(keyset: string): PublicPackage | undefined {
    const entry = this.#context.keys.entryOf(keyset);
    return entry && this.find(entry.packageHash);
  }

  /**
   * Returns the guardians' latest package of a key. Right after `replaceKey`, that package still
   * belongs to the old key.
   */
  ofGuardians(keyset: string): GuardianPackage | undefined {
    const { keys } = this.#context;
    return this.#allOfGuardians()
      .filter((one) => one.keyset === keyset)
      .filter(
        (one) =>
          this.isOfCurrentKey(one) || (this.#isOfReplacedKey(one) && this.isVouchedByDevice(one)),
      )
      .toSorted((a, b) => keys.ageOf(b) - keys.ageOf(a))
      .at(-1);
  }

  /**
   * Returns the guardians' latest package of a key, if a threshold of them still hold their shares
   * and so can recover the account.
   */
  held(keyset: string): GuardianPackage | undefined {
    const shared = this.ofGuardians(keyset);
    return shared && this.holdersOf(shared).length >= shared.threshold ? shared : undefined;
  }

  /**
   * Like `held`, but only if the package belongs to the account's current key and not to a replaced
   * one.
   */
  recoverable(keyset: string): GuardianPackage | undefined {
    const shared = this.held(keyset);
    return shared && this.isOfCurrentKey(shared) ? shared : undefined;
  }

  /**
   * Returns the guardians in this sharing of a key that are still members and have not reported
   * their share missing.
   */
  holdersOf(shared: GuardianPackage): readonly string[] {
    const { ledger } = this.#context;
    const missing = missingShares
      .read(ledger)
      .filter(({ payload }) => equalBytes(payload.id, shared.id));
    return withoutFormer(ledger, shared).members.filter((id) =>
      missing.every(({ author }) => author !== id),
    );
  }

  /**
   * Returns true if the guardians have been dealt a newer package than the one with this hash. The
   * key itself may be the same.
   */
  hasNewerPackage(hash: Uint8Array): boolean {
    const old = this.#allOfGuardians().find((one) => equalBytes(one.hash, hash));
    const current = old && this.ofGuardians(old.keyset);
    return current !== undefined && !equalBytes(current.hash, hash);
  }

  /**
   * Returns true if the package shares the account's current key, and not one that `replaceKey` has
   * retired.
   */
  isOfCurrentKey({ keyset, groupKey }: PublicPackage): boolean {
    const entry = this.#context.keys.entryOf(keyset);
    return entry !== undefined && equalBytes(entry.groupKey, groupKey);
  }

  /**
   * Writes the public package of a key that the devices share to the ledger as a note, unless it is
   * already recorded.
   */
  record(shared: PublicPackage): void {
    const { keyset, members, commitments } = shared;
    const notes = deviceRecords.read(this.#context.ledger);
    if (!notes.some(({ payload }) => isSameDescription(payload, shared)))
      deviceRecords.write(this.#context, { keyset, members, commitments });
  }

  /**
   * Returns true if one of the account's devices recorded the package or led its dealing. For a
   * replaced key the certificate is not enough, since the key's thief can certify any package.
   */
  isVouchedByDevice({ recordedBy, certificate }: GuardianPackage): boolean {
    const devices = idsOf(currentAndFormerDevices(this.#context.ledger));
    return (
      devices.some((id) => recordedBy.has(id)) || this.dealtByDeviceAt(certificate) !== undefined
    );
  }

  /** Returns the epoch of the package's dealing, if the ledger shows that one of the account's devices has led it. */
  dealtByDeviceAt(certificate: PackageCertificate): number | undefined {
    const { ledger } = this.#context;
    const session = this.resharings.get(certificate.session);
    if (session === undefined || !idsOf(currentAndFormerDevices(ledger)).includes(session.leader))
      return undefined;
    const dealt = this.#certificateOf(session);
    if (dealt === undefined || !equalBytes(encode(dealt), encode(certificate))) return undefined;
    return ledger.events({ session: session.id, step: "Propose", authors: [session.leader] })[0]
      ?.epoch;
  }

  /**
   * Returns true if the certificate is valid, and for a key that the account has or had.
   * @param note the hash of the note that has it
   */
  isCertified(note: string, certificate: PackageCertificate): boolean {
    const shared = this.#verify(note, certificate);
    return shared !== undefined && (this.isOfCurrentKey(shared) || this.#isOfReplacedKey(shared));
  }

  /** Returns true if `ofGuardians` has ranked this package. */
  isKnown(certificate: PackageCertificate): boolean {
    return this.#withCertificate(certificate) !== undefined;
  }

  /** Compares the commitments too, since a forger can name any session. */
  #withCertificate(wanted: PackageCertificate): GuardianPackage | undefined {
    return this.#allOfGuardians().find(
      ({ certificate }) =>
        certificate.session === wanted.session && isSameDescription(certificate, wanted),
    );
  }

  #isOfReplacedKey({ keyset, groupKey }: PublicPackage): boolean {
    return earlierKeys(this.#context.ledger.state).some(
      (key) => key.keyset === keyset && equalBytes(key.groupKey, groupKey),
    );
  }

  /**
   * Computing a note's package takes curve operations. So it tries the newest notes first, and for a
   * current package only those of its key.
   */
  #findInNotes(hash: Uint8Array): PublicPackage | undefined {
    const { ledger } = this.#context;
    const key = ledger.state.constitution.keys.find((one) => equalBytes(one.packageHash, hash));
    const notes = deviceRecords
      .read(ledger)
      .filter(({ payload }) => key === undefined || payload.keyset === key.keyset);
    for (const note of notes.toSorted((a, b) => b.epoch - a.epoch)) {
      const shared = this.#verifyCached(note.hash, () =>
        describedPackage(ledger.account, note.payload),
      );
      if (shared !== undefined && equalBytes(shared.hash, hash)) return shared;
    }
    return undefined;
  }

  #verifyCached(id: string, check: () => PublicPackage | undefined): HashedPackage | undefined {
    if (!this.#checked.has(id)) {
      const shared = check();
      this.#checked.set(id, shared && { ...shared, hash: packageHash(shared) });
    }
    return this.#checked.get(id);
  }

  #verify(source: string, certificate: PackageCertificate): HashedPackage | undefined {
    const { account } = this.#context.ledger;
    return this.#verifyCached(source, () =>
      this.#verifyCached(show(certificate), () => certifiedPackage(account, certificate)),
    );
  }

  #certificateOf(session: LoggedSession<ResharingParams>): PackageCertificate | undefined {
    const certificate =
      this.#certificates.get(session.id) ?? certificateOf(this.#context.ledger, session);
    this.#certificates.set(session.id, certificate);
    return certificate;
  }

  #areGuardians(ids: readonly string[]): boolean {
    const { members, former } = this.#context.ledger.state.constitution;
    // The words of a kit give every key, so a thief could certify a package for that kit alone.
    const all = [...members, ...former].filter((one) => !isRecoveryKit(one));
    return ids.every((id) => all.some((one) => one.id === id && one.kind === "guardian"));
  }

  /** Returns all verified packages that were dealt to guardians, oldest first. */
  #allOfGuardians(): readonly GuardianPackage[] {
    if (this.#guardianPackages !== undefined) return this.#guardianPackages;
    const recorded = this.#guardianPackagesFromNotes();
    const unrecorded = this.resharings
      .all()
      .filter(({ participants }) => this.#areGuardians(membersOf(participants, "member")))
      .flatMap((session) => this.#guardianPackageFromSession(session, recorded) ?? []);
    this.#guardianPackages = [...recorded, ...unrecorded].toSorted(
      (a, b) => a.serial - b.serial || (toHex(a.id) < toHex(b.id) ? -1 : 1),
    );
    return this.#guardianPackages;
  }

  /**
   * Reads the guardians' packages from notes. A package gets the lowest serial recorded for it, so
   * that replaying an old certificate cannot make it current. Serials recorded by its own guardians
   * take precedence over the devices'.
   */
  #guardianPackagesFromNotes(): readonly GuardianPackage[] {
    const found = new Map<string, GuardianPackage & { readonly recordedBy: Map<string, number> }>();
    for (const { author, hash, payload } of guardianRecords.read(this.#context.ledger)) {
      const shared = this.#verify(hash, payload.certificate);
      if (shared === undefined || !this.#areGuardians(shared.members)) continue;
      const id = dealingId(shared, payload.certificate);
      const { recordedBy } = getOrMake(found, toHex(id), () => ({
        id,
        ...shared,
        ...payload,
        recordedBy: new Map<string, number>(),
      }));
      recordedBy.set(author, Math.min(payload.serial, recordedBy.get(author) ?? Infinity));
    }
    return [...found.values()].map((one) => {
      const own = one.members.flatMap((id) => one.recordedBy.get(id) ?? []);
      return { ...one, serial: Math.min(...(own.length > 0 ? own : one.recordedBy.values())) };
    });
  }

  /**
   * Returns the key package that a resharing dealt to guardians, if it has a valid certificate and
   * no ledger note records it yet. Its serial number puts it after the key's recorded packages.
   */
  #guardianPackageFromSession(
    session: LoggedSession<ResharingParams>,
    recorded: readonly GuardianPackage[],
  ): GuardianPackage | undefined {
    const { ledger } = this.#context;
    if (recorded.some(({ certificate }) => certificate.session === session.id)) return undefined;
    const certificate = this.#certificateOf(session);
    const shared = certificate && this.#verify(session.id, certificate);
    if (certificate === undefined || shared === undefined) return undefined;
    const [proposal] = ledger.events({
      session: session.id,
      step: "Propose",
      authors: [session.leader],
    });
    // A new package for the guardians normally gets a serial above the recorded ones, which makes
    // it current. A session without an expiry is from version 0.1 and may be older than they are,
    // so its serial is just its proposal's epoch.
    const earlier =
      session.expires === undefined
        ? []
        : recorded.filter(({ groupKey }) => equalBytes(groupKey, shared.groupKey));
    const serial = Math.max(proposal?.epoch ?? 0, ...earlier.map((one) => one.serial + 1));
    const excluded = guardiansOf(ledger).filter((id) => !shared.members.includes(id));
    return {
      ...shared,
      id: dealingId(shared, certificate),
      certificate,
      serial,
      excluded,
      recordedBy: new Map(),
    };
  }

  /**
   * Returns the work of writing this member's missing notes:
   * - a devices' package of which it has a share;
   * - a guardians' package that it received, or that it helped to deal and nobody has recorded;
   * - on a voter, the latest guardians' package if no current voter has recorded it;
   * - on a guardian, a report that its share is missing.
   */
  async #dueRecords(): Promise<readonly DueWork[]> {
    const { ledger, device, shares } = this.#context;
    const work: DueWork[] = [];
    const add = (hash: Uint8Array, write: () => unknown): void =>
      void work.push({ subject: toHex(hash), waitingFor: [], run: async () => write() });
    for (const { keyset, packageHash: hash } of ledger.state.constitution.keys) {
      const own = this.#findInNotes(hash) === undefined ? await shares.of(hash) : undefined;
      if (own !== undefined) add(hash, () => this.record(own.publicPackage));
      const current = this.ofGuardians(keyset);
      if (current === undefined || !this.holdersOf(current).includes(device.id)) continue;
      if ((await shares.of(current.hash)) === undefined)
        add(current.id, () => missingShares.write(this.#context, { id: current.id }));
    }
    for (const shared of this.#allOfGuardians()) {
      const isLatest = shared === this.ofGuardians(shared.keyset);
      if (!this.isOfCurrentKey(shared) && !isLatest) continue;
      const { certificate, recordedBy } = shared;
      const sessionParticipants = this.resharings.get(certificate.session)?.participants ?? {};
      const mustRecordAsParticipant = shared.members.includes(device.id)
        ? !recordedBy.has(device.id)
        : recordedBy.size === 0 && rolesPlayedBy(sessionParticipants, device.id).length > 0;
      const voters = idsOf(ledger.state.constitution.voters);
      const isUnrecordedByVoters = recordedBy.size > 0 && voters.every((id) => !recordedBy.has(id));
      const isDue =
        mustRecordAsParticipant ||
        (isLatest && isUnrecordedByVoters && this.#context.standing().membership === "voter");
      if (isDue && this.#mayRecord(shared)) add(shared.id, () => this.#record(shared));
    }
    return work;
  }

  /** A device's record counts as its word for the package's guardians, so it gives none for a forged one. */
  #mayRecord(shared: GuardianPackage): boolean {
    return (
      this.#context.standing().membership === "guardian" ||
      this.#allOfGuardians().some(
        (one) =>
          one.keyset === shared.keyset && isSameSharing(one, shared) && this.isVouchedByDevice(one),
      )
    );
  }

  /** Records a known package of the guardians, unless this member has done so. */
  recordOfGuardians(certificate: PackageCertificate): void {
    const shared = this.#withCertificate(certificate);
    if (shared?.recordedBy.has(this.#context.device.id) === false) this.#record(shared);
  }

  #record({ certificate, serial, excluded }: GuardianPackage): void {
    guardianRecords.write(this.#context, { certificate, serial, excluded });
  }

  /**
   * Returns true if an open resharing has this guardian as its only receiver. It may be dealing the
   * same 1-of-1 package again, whose share must then not be erased.
   */
  #isReceivingAlone(): boolean {
    const { device, time } = this.#context;
    return this.resharings
      .open(time.epoch())
      .some(({ participants }) => membersOf(participants, "member").join() === device.id);
  }

  /**
   * Returns the guardian shares to erase. A removed guardian erases all its shares. The other
   * guardians erase their shares of superseded packages: a removed guardian that keeps its old
   * share then has none to combine it with.
   */
  async #dueErasures(): Promise<readonly DueWork[]> {
    const { device, shares, ledger } = this.#context;
    if (
      ledger.state.constitution.former.some(
        ({ id, kind }) => id === device.id && kind === "guardian",
      )
    ) {
      const hashes = (await shares.all()).map(({ publicPackage }) => packageHash(publicPackage));
      return hashes.map((hash) => ({
        subject: toHex(hash),
        waitingFor: [],
        run: () => shares.erase(hash),
      }));
    }
    const work: DueWork[] = [];
    for (const old of this.#allOfGuardians().filter(({ members }) => members.includes(device.id))) {
      const current = this.recoverable(old.keyset);
      if (
        current === undefined ||
        equalBytes(current.hash, old.hash) ||
        current.recordedBy.size === 0
      )
        continue;
      if (old.threshold === 1 && this.#isReceivingAlone()) continue;
      // Erasing is final, so every member that has recorded the new package must rank it above the
      // serial that this guardian recorded for the old one.
      const isSuperseded =
        this.isOfCurrentKey(old) &&
        Math.min(...current.recordedBy.values()) > (old.recordedBy.get(device.id) ?? Infinity);
      if (isSuperseded && (await shares.of(old.hash)) !== undefined)
        work.push({ subject: toHex(old.hash), waitingFor: [], run: () => shares.erase(old.hash) });
    }
    return [...work, ...(await this.#dueErasuresOfReplacedKeys())];
  }

  /**
   * Returns the work of erasing this guardian's shares of replaced keys, once the guardians hold
   * the current key. It scans the stored shares, because an unfinished dealing leaves a share
   * without a package.
   */
  async #dueErasuresOfReplacedKeys(): Promise<readonly DueWork[]> {
    const { device, shares, ledger, keys } = this.#context;
    if (!guardiansOf(ledger).includes(device.id)) return [];
    const isObsolete = (key: Pick<PublicPackage, "keyset" | "groupKey">): boolean =>
      keys.isReplaced(key) && (this.recoverable(key.keyset)?.recordedBy.size ?? 0) > 0;
    if (!earlierKeys(ledger.state).some(isObsolete)) return [];
    return (await shares.all())
      .filter(({ publicPackage }) => isObsolete(publicPackage))
      .map(({ publicPackage }) => packageHash(publicPackage))
      .map((hash) => ({ subject: toHex(hash), waitingFor: [], run: () => shares.erase(hash) }));
  }
}

function dealingId({ hash }: HashedPackage, { session }: PackageCertificate): Uint8Array {
  return labelled("aura/package/dealing/v1", hash, session);
}
