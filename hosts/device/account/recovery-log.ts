/**
 * Derives the state of each *attempt*, a session that recovers the account through its guardians,
 * from the ledger. Every member gets the same result, whether or not it took part.
 *
 * One guardian, the *sponsor*, starts the attempt. After a *cooldown* in which the owner can veto,
 * the guardians *deal*: they reshare a key to the new devices. A recovery changes the constitution
 * twice without a vote: it first admits the new devices as non-voters, and then gives them votes
 * and removes the lost devices.
 *
 * A *constitution* is one membership configuration, and its *height* is its sequence number. So a
 * recovery that starts at height 5 (its *base*) admits the new devices at 6, and ends at 7.
 */
import { recoveryProtocol } from "../../../protocols/index.ts";
import type {
  KeyShare,
  RecoveryParams,
  RecoveryRequest,
  ResharingParams,
} from "../../../protocols/index.ts";
import type { AccountRecovery } from "../../../protocols/recovery/context.ts";
import { recoveryParams } from "../../../protocols/recovery/context.ts";
import { proposeResharing } from "../../../protocols/resharing/events.ts";

import { membersOf } from "../../../runtime/event/session.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { show } from "../../../runtime/event/show.ts";
import { changedByHand, codeOf } from "../../../runtime/index.ts";
import type { AccountRoster, Constitution, Ledger } from "../../../runtime/index.ts";
import { fits } from "../../../runtime/schema.ts";
import type { AccountContext } from "./context.ts";
import { includeResharing } from "./nested-resharing.ts";
import type { Sharing } from "./options.ts";
import type { Packages } from "./packages.ts";
import { SessionLog, authorsOf } from "./session-log.ts";
import type { LoggedSession } from "./session-log.ts";
import { guardiansOf, idsOf, isSameSharing, lineageOf } from "./sharing.ts";
import { kitVerdicts, kitsOf } from "./kit-records.ts";
import { packageHash as hashOf, publicPackageOf } from "../../../protocols/shared-key.ts";
import { endorsements } from "../../../runtime/membership/endorsement.ts";
import { cooldownOfKit, isKitId } from "../../../runtime/account/kit.ts";
import { ACCOUNT_DATA } from "./stand-in.ts";

export type RecoveryAttempt = LoggedSession<RecoveryParams>;

/** A recovery whose constitution this device has adopted. */
export interface AdoptedRecovery {
  readonly attempt: RecoveryAttempt;
  /** The constitution that the recovery started from. `constitution` is its result. */
  readonly base: Constitution;
  readonly constitution: Constitution;
  /** The new devices, and the threshold at which the guardians reshare keys to them. */
  readonly newDevices: Sharing;
  /**
   * The name of the key that the recovery session itself handed over. The other keys are fetched
   * afterwards. Empty for a kit, whose session hands over none of the account's.
   */
  readonly keyset: string;
}

export class RecoveryLog {
  readonly sessions: SessionLog<RecoveryParams>;
  readonly #context: AccountContext;
  readonly #packages: Packages;
  readonly #adopted = new Map<string, AdoptedRecovery>();

  constructor(context: AccountContext, packages: Packages) {
    this.#context = context;
    this.#packages = packages;
    this.sessions = new SessionLog(context, {
      protocol: recoveryProtocol.name,
      params: recoveryParams,
      leader: "sponsor",
      onSession: (session, params) =>
        includeResharing(packages.resharings, session, recoveryProtocol, params),
    });
  }

  /**
   * Returns the guardians that have dealt their share, which each does only after its cooldown has
   * passed without a veto.
   */
  dealersOf(attempt: RecoveryAttempt): readonly string[] {
    const { ledger } = this.#context;
    const dealt = new Set(
      this.resharingsOf(attempt).flatMap((child) =>
        authorsOf(ledger, child, "dealer", "DistributeSubShare"),
      ),
    );
    return membersOf(attempt.participants, "guardian").filter((id) => dealt.has(id));
  }

  isByKit({ leader }: RecoveryAttempt): boolean {
    return isKitId(this.#context.ledger.state.constitution, leader);
  }

  /**
   * Returns true once the recovery has passed its commit point: a threshold of guardians have
   * dealt, and the sponsor has confirmed that the new devices have their shares. A kit commits by
   * its endorsement, which it writes to the ledger only once the succession has it.
   */
  isCommitted(attempt: RecoveryAttempt): boolean {
    const { ledger } = this.#context;
    if (this.isByKit(attempt))
      return endorsements
        .read(ledger)
        .some(({ author, payload }) => author === attempt.leader && payload.session === attempt.id);
    // An attempt that version 0.1 stored has no expiry, and may have been rolled back after its commit
    // point, so its session must have completed.
    if (attempt.expires === undefined && ledger.state.session(attempt.id)?.status !== "Completed")
      return false;
    return (
      this.resharingsOf(attempt).some(
        (child) => authorsOf(ledger, child, "proposer", "Finalize").length > 0,
      ) && this.dealersOf(attempt).length >= attempt.params.threshold
    );
  }

  /**
   * Returns true if the recovery is committed, and its dealers include a threshold of the current
   * guardians who hold the key or whom the constitution names, or it is by a present kit whose cooldown has been respected.
   */
  isAuthentic(attempt: RecoveryAttempt): boolean {
    if (!this.isCommitted(attempt)) return false;
    if (this.isByKit(attempt)) return this.#isByPresentKit(attempt) && !this.awaitsVerdict(attempt);
    const keyset = this.keysetOf(attempt) ?? "";
    if (keyset === ACCOUNT_DATA) {
      const { members = [], threshold = 1 } =
        this.#context.ledger.state.constitution.guardians ?? {};
      return this.dealersOf(attempt).filter((id) => members.includes(id)).length >= threshold;
    }
    const shared = this.#packages.ofGuardians(keyset);
    if (shared === undefined) return false;
    // The guardians may have been given new shares since the recovery attempt. Those that dealt in
    // it must then also meet the new threshold.
    const { packageHash } = attempt.params;
    if (!equalBytes(shared.hash, packageHash) && !this.#packages.hasNewerPackage(packageHash))
      return false;
    const guardians = guardiansOf(this.#context.ledger);
    const dealers = this.dealersOf(attempt).filter(
      (id) => shared.members.includes(id) && guardians.includes(id),
    );
    return dealers.length >= shared.threshold;
  }

  /** Returns true if the attempt is by a kit with a cooldown, and this member has not accepted it. */
  awaitsVerdict(attempt: RecoveryAttempt): boolean {
    const { ledger, device } = this.#context;
    if (cooldownOfKit(attempt.leader) === 0 || !this.#isByPresentKit(attempt)) return false;
    const { members, former, voters } = ledger.state.constitution;
    const { add, remove } = this.request(attempt);
    const isNewDevice =
      add.includes(device.id) &&
      ledger.state.member(device.id)?.kind === "device" &&
      !idsOf(voters).includes(device.id);
    const isAdopted =
      add.every((id) => idsOf([...members, ...former]).includes(id)) &&
      remove.every((id) => idsOf(former).includes(id));
    if (isNewDevice || isAdopted) return false;
    return !kitVerdicts
      .read(ledger)
      .some(
        ({ author, payload }) =>
          author === device.id && payload.session === attempt.id && payload.verdict === "accepted",
      );
  }

  #isByPresentKit({ leader }: RecoveryAttempt): boolean {
    return kitsOf(this.#context.ledger).some(({ id }) => id === leader);
  }

  /**
   * Returns true if a recovery has committed that this attempt does not know of, and one of the two
   * is by a kit. Guardians prevent that among themselves, by supporting one attempt at a time.
   */
  hasRival(attempt: RecoveryAttempt): boolean {
    const { former } = this.#context.ledger.state.constitution;
    const known = new Set([...membersOf(attempt.participants, "owner"), ...idsOf(former)]);
    return this.sessions
      .all()
      .some(
        (other) =>
          other.id !== attempt.id &&
          (this.isByKit(attempt) || this.isByKit(other)) &&
          other.params.add.some(({ device }) => !known.has(device)) &&
          this.isAuthentic(other),
      );
  }

  /**
   * Returns true if the recovery itself has given its new devices this key. A kit's new device
   * records its package for each key that it has taken whole.
   */
  hasDelivered({ attempt, keyset: dealt, newDevices }: AdoptedRecovery, keyset: string): boolean {
    if (!this.isByKit(attempt)) return dealt === keyset;
    const { ledger, keys } = this.#context;
    const about = { account: ledger.account, keyset, members: newDevices.members };
    const whole = publicPackageOf(about, [keys.require(keyset).groupKey]);
    return this.#packages.find(hashOf(whole)) !== undefined;
  }

  /** Returns the request of the authentic recovery that removes this device, if there is one. */
  removing(device: string): RecoveryRequest | undefined {
    const attempt = this.sessions
      .all()
      .find(
        (one) => one.params.remove.some((each) => each.device === device) && this.isAuthentic(one),
      );
    return attempt && this.request(attempt);
  }

  /**
   * Returns the recovery's details if it is committed and this device has adopted its result, the
   * constitution two heights above the one that it started from.
   */
  adopted(attempt: RecoveryAttempt): AdoptedRecovery | undefined {
    const known = this.#adopted.get(attempt.id);
    if (known !== undefined) return known;
    const base = this.isCommitted(attempt) ? this.baseOf(attempt) : undefined;
    const constitution =
      base && lineageOf(this.#context.ledger).find(({ height }) => height === base.height + 2);
    if (base === undefined || constitution === undefined) return undefined;
    const { add, remove, nextThreshold: threshold } = attempt.params;
    const guardians = idsOf(base.members.filter(({ kind }) => kind === "guardian"));
    // Another change may have produced the constitution at that height, so check that it adds and
    // removes this recovery's devices, and that the key was reshared by guardians.
    const isResultOfAttempt =
      this.dealersOf(attempt).every((id) => guardians.includes(id)) &&
      add.every(({ device, votingKey }) =>
        constitution.voters.some(
          (one) => one.id === device && show(one.votingKey) === show(votingKey),
        ),
      ) &&
      remove.every(({ device }) => idsOf(constitution.former).includes(device));
    const keyset = this.keysetOf(attempt);
    if (!isResultOfAttempt || keyset === undefined) return undefined;
    const newDevices = { members: add.map(({ device }) => device), threshold };
    this.#adopted.set(attempt.id, { attempt, base, constitution, newDevices, keyset });
    return this.#adopted.get(attempt.id);
  }

  /**
   * Returns all recovery attempts, oldest first and in the same order on every member: by the
   * constitution height at which their new devices would start voting, then by their start.
   */
  chronological(): readonly RecoveryAttempt[] {
    const height = ({ params }: RecoveryAttempt): number => params.add[0]?.votingKey.from ?? 0;
    // An attempt expires a fixed time after its start plus its cooldown, so this difference orders
    // attempts by their start.
    const start = ({ expires = 0, params }: RecoveryAttempt): number => expires - params.cooldown;
    return this.sessions
      .all()
      .toSorted((a, b) => height(a) - height(b) || start(a) - start(b) || (a.id < b.id ? -1 : 1));
  }

  /** Returns the most recent recovery that this device has adopted. */
  latest(): AdoptedRecovery | undefined {
    const all = this.sessions.all().flatMap((attempt) => this.adopted(attempt) ?? []);
    return all.toSorted((a, b) => a.base.height - b.base.height).at(-1);
  }

  /**
   * Returns the latest adopted recovery if this key has not been reshared among the devices since
   * then, and otherwise `undefined`. Until that resharing, the constitution lists the key's holders
   * from before the recovery.
   */
  awaitingKey(keyset: string): AdoptedRecovery | undefined {
    const recovery = this.latest();
    return recovery && this.#isUnchangedSince(recovery, keyset) ? recovery : undefined;
  }

  /** Returns the adopted recoveries since the key was last reshared. */
  sinceResharing(keyset: string): readonly AdoptedRecovery[] {
    return this.chronological()
      .flatMap((attempt) => this.adopted(attempt) ?? [])
      .filter((recovery) => this.#isUnchangedSince(recovery, keyset));
  }

  /** A resharing gives the key's entry a new fencing token, so the same token means that there was none. */
  #isUnchangedSince({ base }: AdoptedRecovery, keyset: string): boolean {
    const entry = this.#context.keys.entryOf(keyset);
    return base.keys.some((key) => key.keyset === keyset && key.token === entry?.token);
  }

  /**
   * Finds, among `shares`, the share of the key that the guardians dealt to this new device in the
   * latest recovery.
   */
  recoveredShare(shares: readonly KeyShare[], keyset: string): KeyShare | undefined {
    const { newDevices } = this.awaitingKey(keyset) ?? {};
    return shares.findLast(
      ({ publicPackage: shared }) =>
        shared.keyset === keyset &&
        this.#packages.isOfCurrentKey(shared) &&
        isSameSharing(shared, newDevices),
    );
  }

  /**
   * Returns the attempt's *base*: the constitution from just before this device admitted the
   * attempt's new devices as non-voters. Returns `undefined` if it has not admitted them.
   */
  baseOf({ params: { add } }: RecoveryAttempt): Constitution | undefined {
    const admitting = lineageOf(this.#context.ledger).findLast(({ devices }) =>
      add.every(({ device }) => idsOf(devices).includes(device)),
    );
    if (
      admitting === undefined ||
      add.some(({ device }) => idsOf(admitting.voters).includes(device))
    )
      return undefined;
    return this.#context.ledger.state.past(admitting.previous ?? "");
  }

  /**
   * Describes the attempt for `policy.recovery.isWanted`. With `base`, it includes the confirmation
   * code that the users compare.
   */
  request(attempt: RecoveryAttempt, base?: Constitution): RecoveryRequest {
    const { add, remove, cooldown, nextThreshold: threshold } = attempt.params;
    return {
      ...(base === undefined
        ? {}
        : { code: codeOf(rosterAfter(this.#context.ledger, attempt.params, base)) }),
      sponsor: attempt.leader,
      cooldown,
      add: add.map(({ device }) => device),
      remove: remove.map(({ device }) => device),
      threshold,
    };
  }

  /**
   * Returns the name of the key that the attempt hands over, once its sponsor has proposed the
   * resharing.
   */
  keysetOf(attempt: RecoveryAttempt): string | undefined {
    const { ledger } = this.#context;
    if (this.isByKit(attempt)) return "";
    const [proposal] = this.resharingsOf(attempt).flatMap(({ id }) =>
      ledger.events({ session: id, step: "Propose", authors: [attempt.leader] }),
    );
    const payload = proposal?.payload;
    return fits(proposeResharing, payload) ? payload.keyset : undefined;
  }

  /**
   * Returns the resharing sessions nested in a recovery attempt, in which the guardians deal shares
   * to the new devices.
   */
  resharingsOf({ id, leader }: RecoveryAttempt): readonly LoggedSession<ResharingParams>[] {
    return this.#packages.resharings
      .all()
      .filter((child) => child.caller === id && child.leader === leader);
  }
}

/**
 * Computes the roster that results from applying the recovery to the constitution `base`.
 * @throws ProtocolError `InvalidInput` if the recovery does not fit `base`
 */
export function rosterAfter(
  ledger: Ledger,
  params: AccountRecovery,
  base: Constitution,
): AccountRoster {
  const { account, earlier } = ledger.state.roster;
  const roster = {
    account,
    constitution: base,
    earlier: earlier.filter(({ height }) => height < base.height),
  };
  // The recovery's params name the last events that stay valid for each removed device, so that
  // every member computes the same roster.
  const ends = (id: string): readonly string[] =>
    params.remove.find(({ device }) => device === id)?.last ?? [];
  const add = params.add.map(({ device: id, ...keys }) => ({
    id,
    kind: "device" as const,
    ...keys,
  }));
  const admitted = changedByHand(
    { state: { roster }, ends },
    { add: add.map(({ id, kind, signingKey }) => ({ id, kind, signingKey })) },
  );
  return changedByHand(
    { state: { roster: admitted }, ends },
    { add, remove: params.remove.map(({ device }) => device) },
  );
}
