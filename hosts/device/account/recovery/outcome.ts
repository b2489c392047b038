/**
 * Acts on the outcome of a recovery session (an *attempt*). A recovery changes the membership
 * without a vote, so each member must adopt the new constitution (membership configuration) by
 * itself. The *roster* is a member's constitution together with the earlier ones.
 *
 * One guardian, the *sponsor*, starts an attempt, and the account's existing devices take part in
 * the role `owner`. The attempt *commits* once enough guardians have *dealt*, that is, handed their
 * shares to the new devices. This member then adopts it, or tells the user why it cannot. If the
 * attempt fails, a guardian undoes its provisional *admission* of the new devices to its roster.
 *
 * The attempt's *base* is the constitution that it started from. Guardians sign an *endorsement*
 * that names the base, for the members that took no part. A member has *diverged* if its own
 * membership has changed since the base.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { memberNumber } from "../../../../protocols/shared-key.ts";
import { unguarded } from "../../../../runtime/event/erasable.ts";
import { endorse, endorsements } from "../../../../runtime/membership/endorsement.ts";
import { membersOf, rolesPlayedBy } from "../../../../runtime/event/session.ts";
import { changedBack } from "../../../../runtime/membership/by-hand.ts";
import type { AccountRoster, Constitution } from "../../../../runtime/index.ts";
import { onClose } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { DueWork } from "../follow-up.ts";
import { beforeAdopting } from "../recovery-set/lost-history.ts";
import { WORDS_STOLEN } from "../advice.ts";
import { REJOIN } from "../refusal.ts";
import { abortedBy } from "../session-log.ts";
import { guardiansOf, idsOf, isSameSet } from "../sharing.ts";
import { keepSealedShares } from "../kit-records.ts";
import { rosterAfter } from "../recovery-log.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { answerTo } from "./release.ts";
import { ON_MEMBERS } from "../follow-up.ts";
import { shareToDeal } from "../stand-in.ts";

/** Epochs to let a committed session write its end records before the roster changes. */
const WIND_DOWN_EPOCHS = 3;

const DIVERGED =
  "this device cannot adopt the recovery, because its membership has changed since the recovery began";
/**
 * For each reason why a member does not adopt a recovery, the error's consequence and remedy. A
 * diverged device is still a voter, so it must be removed before it can rejoin.
 */
export const NOT_ADOPTED = {
  removed: ["this device was removed from it", REJOIN],
  refused: [
    "this device has not agreed, and no longer belongs to the same account",
    "restart the application and approve the recovery in policy.recovery.isWanted: until then, a lost device can read what this one writes",
  ],
  unanswered: [
    "this device has not agreed, because policy.recovery.isWanted has given no answer",
    "restart the application and answer in that function",
  ],
  diverged: [
    DIVERGED,
    `export this device's documents, have one of those guardians call recover with it as lost (after a kit's recovery, call recoverAccount instead), and ${REJOIN}`,
  ],
  guardianDiverged: [DIVERGED, REJOIN],
} as const;

interface DataKeyKeeper {
  readonly beforeAdopting: (attempt: RecoveryAttempt) => Promise<void>;
}

export class RecoveryOutcomes {
  readonly #context: KeyContext;
  readonly #dataKeys: DataKeyKeeper;
  /**
   * The outcome of each recovery that has already been reported to the application, by session id.
   */
  readonly #outcomes = new Map<string, "adopted" | "rolledBack" | keyof typeof NOT_ADOPTED>();

  constructor(context: KeyContext, dataKeys: DataKeyKeeper) {
    this.#context = context;
    this.#dataKeys = dataKeys;
    const { ledger, reconciler, signal } = context;
    onClose(
      signal,
      ledger.subscribe(() => reconciler.wake(), { session: endorsements.session }),
    );
    reconciler.add({
      kind: "record",
      on: ON_MEMBERS,
      due: () => this.#due(async (attempt) => this.#dueEndorsement(attempt)),
    });
    reconciler.add({
      kind: "recovery",
      // A removed device reports the recovery, or gets its membership back through it.
      on: [...ON_MEMBERS, "removed"],
      due: () => this.#due((attempt) => this.#nextStep(attempt)),
    });
  }

  /**
   * Stores a marker that this guardian admitted new devices for this session, so that only this
   * session's failure rolls the admission back.
   */
  async markAdmitted(session: string): Promise<void> {
    await unguarded(this.#context.device.erasable).save(`admitted-${session}`, Uint8Array.of(1));
  }

  /**
   * Returns true if this guardian's roster still holds the new devices that it admitted for a
   * different attempt.
   */
  async isAdmittedForOther({ id }: RecoveryAttempt): Promise<boolean> {
    const { recoveries, device } = this.#context;
    for (const other of recoveries.sessions.all()) {
      if (other.id === id || this.#baseIfJustAdmitted(other) === undefined) continue;
      if ((await device.erasable.load(`admitted-${other.id}`)) !== undefined) return true;
    }
    return false;
  }

  /**
   * Adopts, rolls back or reports a recovery attempt now if that is due, without waiting for the
   * reconciler.
   */
  async follow(attempt: RecoveryAttempt): Promise<void> {
    await (
      await this.#nextStep(attempt)
    )?.();
  }

  /**
   * Returns true if there is a committed recovery that this device has not adopted, and that it can
   * either adopt or report, at least after a kit's cooldown. It can do neither if it has missed an
   * earlier change, such as a manual override.
   */
  hasUnadopted(): boolean {
    const { recoveries, device } = this.#context;
    const canAdoptOrReport = (attempt: RecoveryAttempt): boolean =>
      this.#baseIfJustAdmitted(attempt) !== undefined ||
      ((recoveries.isAuthentic(attempt) || recoveries.awaitsVerdict(attempt)) &&
        (recoveries.request(attempt).remove.includes(device.id) ||
          this.#knownBase(attempt) !== undefined));
    return recoveries.sessions
      .all()
      .some(
        (one) =>
          recoveries.isCommitted(one) &&
          recoveries.adopted(one) === undefined &&
          canAdoptOrReport(one),
      );
  }

  /**
   * Returns true if an authentic recovery has replaced this device's constitution, and the device
   * has neither refused it nor found that it cannot follow.
   */
  isAboutToAdopt(): boolean {
    const { recoveries, ledger } = this.#context;
    return recoveries.sessions
      .all()
      .some(
        (one) =>
          (this.#outcomes.get(one.id) ?? "adopted") === "adopted" &&
          !this.#hasNothingToAdopt(one) &&
          this.#endorsedBase(one)?.hash === ledger.state.constitution.hash &&
          recoveries.isAuthentic(one),
      );
  }

  /**
   * Checks whether a committed recovery has removed a device that this device still counts as a
   * member. Returns `diverged` or `unanswered` if this device cannot adopt that recovery, `pending` if it has not
   * adopted it yet, and `undefined` if there is none. Recoveries that this device's user refused
   * are ignored.
   */
  unfollowedRemoval(): "pending" | "diverged" | "unanswered" | undefined {
    const [attempt] = this.unfollowed();
    const outcome = attempt && this.#outcomes.get(attempt.id);
    return outcome === "diverged" || outcome === "unanswered" ? outcome : attempt && "pending";
  }

  /** Returns the recoveries that count for `unfollowedRemoval`. */
  unfollowed(): readonly RecoveryAttempt[] {
    const { recoveries, ledger } = this.#context;
    return recoveries.sessions
      .all()
      .filter(
        (one) =>
          this.#outcomes.get(one.id) !== "refused" &&
          !this.#hasNothingToAdopt(one) &&
          one.params.remove.some(({ device }) => ledger.state.member(device) !== undefined) &&
          recoveries.isAuthentic(one) &&
          this.#endorsedBase(one) !== undefined,
      );
  }

  /**
   * Returns the due background work: the step, if any, that `stepOf` gives for each recovery
   * attempt.
   */
  async #due(
    stepOf: (attempt: RecoveryAttempt) => Promise<DueWork["run"]>,
  ): Promise<readonly DueWork[]> {
    const work: DueWork[] = [];
    for (const attempt of this.#context.recoveries.sessions.all()) {
      const run = await stepOf(attempt);
      if (run !== undefined)
        work.push({ subject: attempt.id, waitingFor: [this.#context.device.id], run });
    }
    return work;
  }

  /**
   * Decides what this member must do about an attempt, and returns that work, or `undefined` if
   * there is none yet. A member that handled the shares itself adopts a committed attempt at once.
   * Any other first needs proof that enough guardians dealt, and then reports that it was removed
   * or has diverged, or else adopts: a guardian directly, a device after asking its user.
   */
  async #nextStep(attempt: RecoveryAttempt): Promise<DueWork["run"]> {
    const { recoveries, device, ledger } = this.#context;
    if (this.#hasFinalOutcome(attempt)) return undefined;
    if (!recoveries.isCommitted(attempt)) return this.#dueRollback(attempt);
    const { constitution } = ledger.state;
    const { remove } = attempt.params;
    if (this.#hasNothingToAdopt(attempt)) return undefined;
    // A kit's new device first takes the keys. `KitRecovery` then erases the seed, and wakes this work.
    if (this.#context.kits.hasSeed()) return undefined;
    const admissionBase = this.#baseIfJustAdmitted(attempt);
    if (admissionBase !== undefined && (recoveries.isByKit(attempt) || this.#hasTakenPart(attempt)))
      return () => this.#adopt(attempt, admissionBase);
    if (!recoveries.isAuthentic(attempt)) return undefined;
    if (remove.some((one) => one.device === device.id))
      return async () => this.#reportNotAdopted(attempt, "removed");
    const base = this.#knownBase(attempt);
    // A new device whose rival has used the kit first reports the failure of its own attempt.
    const hasLost =
      recoveries.isByKit(attempt) && this.#context.standing().membership === "awaiting-recovery";
    if (base === undefined || hasLost) return undefined;
    const isGuardian = guardiansOf(ledger).includes(device.id);
    // The recovery's `owner` role lists the voters that the guardian who started it knew. If they
    // differ from this member's, the two disagree about the membership.
    const wereAllVotersInvited = isSameSet(
      membersOf(attempt.participants, "owner"),
      idsOf(constitution.voters),
    );
    if (!wereAllVotersInvited || (!isGuardian && base.hash !== constitution.hash))
      return isGuardian
        ? async () => this.#reportNotAdopted(attempt, "guardianDiverged")
        : () => this.#noteDivergence(attempt);
    return isGuardian
      ? () => this.#adopt(attempt, base)
      : () => this.#askUserThenAdopt(attempt, base);
  }

  /**
   * Returns true if the recovery's new device is already a voter, or was removed since. No user is
   * asked about such an attempt, so no vote may wait for it: a thief with a kit's words can write one.
   */
  #hasNothingToAdopt({ params }: RecoveryAttempt): boolean {
    const { voters, former } = this.#context.ledger.state.constitution;
    return params.add.some(({ device }) => idsOf([...voters, ...former]).includes(device));
  }

  /**
   * Returns the constitution that the attempt started from, if admitting the attempt's new devices
   * is this device's latest change.
   */
  #baseIfJustAdmitted(attempt: RecoveryAttempt): Constitution | undefined {
    const base = this.#context.recoveries.baseOf(attempt);
    return base?.hash === this.#context.ledger.state.constitution.previous ? base : undefined;
  }

  /**
   * Returns true if this device dealt, received or finalized shares in the recovery attempt, and so
   * has verified the key package itself.
   */
  #hasTakenPart(attempt: RecoveryAttempt): boolean {
    const { ledger, recoveries, device } = this.#context;
    return recoveries
      .resharingsOf(attempt)
      .flatMap(({ id }) => ledger.events({ session: id, authors: [device.id] }))
      .some(({ step }) => ["DistributeSubShare", "Acknowledge", "Finalize"].includes(step));
  }

  /**
   * Returns the constitution that a recovery attempt started from, according to the guardians'
   * endorsements. An attempt by version 0.1, recognised by having no expiry, has no endorsements,
   * so this device assumes its own constitution, without the admitted devices.
   */
  #knownBase(attempt: RecoveryAttempt): Constitution | undefined {
    const assumed = this.#baseIfJustAdmitted(attempt) ?? this.#context.ledger.state.constitution;
    return this.#endorsedBase(attempt) ?? (attempt.expires === undefined ? assumed : undefined);
  }

  /**
   * Returns the newest known constitution that the recovery's sponsor (the guardian that started
   * it) or a dealing guardian has endorsed as its base.
   */
  #endorsedBase(attempt: RecoveryAttempt): Constitution | undefined {
    const { ledger, recoveries } = this.#context;
    const witnesses = new Set([attempt.leader, ...recoveries.dealersOf(attempt)]);
    return endorsements
      .read(ledger)
      .filter(({ author, payload }) => payload.session === attempt.id && witnesses.has(author))
      .flatMap(({ payload }) => ledger.state.past(payload.base) ?? [])
      .toSorted((a, b) => b.height - a.height)[0];
  }

  /**
   * Asks the user to confirm the recovery, and adopts it unless the membership has changed while
   * the user decided.
   */
  async #askUserThenAdopt(attempt: RecoveryAttempt, base: Constitution): Promise<void> {
    const { recoveries, signal, ledger, device } = this.#context;
    const answer = await answerTo(this.#context, attempt.id, recoveries.request(attempt), {
      signal,
    });
    if (answer === true && ledger.state.constitution.hash === base.hash)
      await this.#adopt(attempt, base);
    if (answer === true) return;
    // Only a user's refusal lets this device go on encrypting for the one that the recovery removes.
    if (answer === undefined) return this.#reportNotAdopted(attempt, "unanswered");
    this.#reportNotAdopted(attempt, "refused");
    if (!signal.aborted)
      await unguarded(device.erasable).save(`refused-${attempt.id}`, Uint8Array.of(1));
  }

  /** A device whose user has refused the recovery, and has then changed the account, goes on without it. */
  async #noteDivergence(attempt: RecoveryAttempt): Promise<void> {
    const mark = await this.#context.device.erasable.load(`refused-${attempt.id}`);
    if (mark === undefined) this.#reportNotAdopted(attempt, "diverged");
    else this.#outcomes.set(attempt.id, "refused");
  }

  /**
   * Hands the recovered membership to `onRoster`, after writing this guardian's endorsement of the
   * recovery if it is missing, and letting the session finish.
   */
  async #adopt(attempt: RecoveryAttempt, base: Constitution): Promise<void> {
    const { ledger, reconciler, time } = this.#context;
    await (
      await this.#dueEndorsement(attempt)
    )?.();
    await reconciler.until(() => !this.#isRunningHere(attempt), {
      deadline: time.epoch() + WIND_DOWN_EPOCHS,
    });
    if (!this.#hasFinalOutcome(attempt)) await this.#dataKeys.beforeAdopting(attempt);
    const roster = rosterAfter(ledger, attempt.params, base);
    if (!this.#hasFinalOutcome(attempt)) {
      beforeAdopting(this.#context, roster.constitution);
      keepSealedShares(this.#context, roster.constitution);
    }
    this.#changeRoster(attempt, "adopted", roster);
  }

  /**
   * Returns true if the recovery attempt's outcome is final on this member. A rollback is not
   * final, since the guardian may still learn of a commit.
   */
  #hasFinalOutcome({ id }: RecoveryAttempt): boolean {
    return (this.#outcomes.get(id) ?? "rolledBack") !== "rolledBack";
  }

  /**
   * Records a recovery attempt's outcome and passes the resulting membership to `onRoster`, at most
   * once for each outcome.
   */
  #changeRoster(
    attempt: RecoveryAttempt,
    outcome: "adopted" | "rolledBack",
    roster: AccountRoster,
  ): void {
    const isDone = this.#hasFinalOutcome(attempt) || this.#outcomes.get(attempt.id) === outcome;
    if (isDone || this.#context.signal.aborted) return;
    this.#outcomes.set(attempt.id, outcome);
    this.#context.onRoster?.(roster);
  }

  #reportNotAdopted(attempt: RecoveryAttempt, outcome: keyof typeof NOT_ADOPTED): void {
    const { recoveries, onError, device } = this.#context;
    const [consequence, remedy] = NOT_ADOPTED[outcome];
    this.#outcomes.set(attempt.id, outcome);
    const { add } = recoveries.request(attempt);
    const [by, alarm] = recoveries.isByKit(attempt)
      ? [`the words of ${attempt.leader}`, WORDS_STOLEN]
      : [
          `the guardians ${recoveries.dealersOf(attempt).join(", ")}`,
          "contact the guardians: someone else now holds the entrusted keys",
        ];
    onError(
      new ProtocolError({
        code: "NotAdmitted",
        what: `${by} have recovered the account to ${add.join(", ")}, and ${consequence}`,
        todo: `If you asked for that, ${remedy}. If not, ${alarm}`,
        where: { device: device.id },
      }),
    );
  }

  /**
   * Returns the work of undoing this guardian's admission of the new devices, if the recovery
   * attempt that it admitted them for has failed.
   */
  async #dueRollback(attempt: RecoveryAttempt): Promise<DueWork["run"]> {
    const { recoveries, ledger, device, time } = this.#context;
    const mark = `admitted-${attempt.id}`;
    const roles = rolesPlayedBy(attempt.participants, device.id);
    if (!roles.includes("guardian") || this.#isRunningHere(attempt)) return undefined;
    const hasFailed =
      roles.every((role) => abortedBy(ledger, attempt, role).includes(device.id)) ||
      (!recoveries.sessions.isOpen(attempt, time.epoch()) &&
        ledger.state.session(attempt.id)?.status !== "Completed");
    if (!hasFailed || (await device.erasable.load(mark)) === undefined) return undefined;
    const before = this.#baseIfJustAdmitted(attempt) && changedBack(ledger.state.roster);
    if (before !== undefined)
      return this.#outcomes.has(attempt.id)
        ? undefined
        : async () => this.#changeRoster(attempt, "rolledBack", before);
    // Erase the admission marker once the rollback is stored, so that a later attempt with the same
    // new device is not rolled back too.
    if (recoveries.baseOf(attempt) === undefined) await unguarded(device.erasable).erase(mark);
    return undefined;
  }

  /**
   * Writes this guardian's signed endorsement of the recovery. Call it before dealing, since the
   * guardian may close right after that step and stay offline for a long time.
   */
  async endorse(attempt: RecoveryAttempt): Promise<void> {
    const write = await this.#missingEndorsement(attempt);
    await write?.();
  }

  /**
   * Returns the work of signing a recovery's endorsement (which names its starting constitution)
   * after the fact. This is for a guardian that started the recovery but has not reshared, or that
   * reshared in a stored session without one.
   */
  async #dueEndorsement(attempt: RecoveryAttempt): Promise<DueWork["run"]> {
    return this.#hasTakenPart(attempt) ? this.#missingEndorsement(attempt) : undefined;
  }

  /**
   * Returns the work of writing this guardian's endorsement of a recovery, or `undefined` if it has
   * written one, or lacks its share or the constitution that the recovery started from.
   */
  async #missingEndorsement(attempt: RecoveryAttempt): Promise<DueWork["run"]> {
    const { recoveries, ledger, device } = this.#context;
    const isEndorsed = (): boolean =>
      endorsements
        .read(ledger)
        .some(({ author, payload }) => author === device.id && payload.session === attempt.id);
    if (!guardiansOf(ledger).includes(device.id) || isEndorsed()) return undefined;
    const base = recoveries.adopted(attempt)?.base ?? this.#baseIfJustAdmitted(attempt);
    const share = base && (await shareToDeal(this.#context, attempt.params.packageHash));
    if (base === undefined || share === undefined) return undefined;
    return async () => {
      const { publicPackage, secret } = share;
      const claim = {
        session: attempt.id,
        base: base.hash,
        recovered: rosterAfter(ledger, attempt.params, base).constitution.hash,
        commitments: publicPackage.commitments,
        number: memberNumber(publicPackage, device.id),
      };
      if (!isEndorsed()) endorsements.write(this.#context, endorse(claim, secret, device));
    };
  }

  #isRunningHere({ id }: RecoveryAttempt): boolean {
    return this.#context.agent.playing.some(({ session }) => session.id === id);
  }
}
