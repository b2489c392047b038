/**
 * Plays this device's role in account recovery sessions (*attempts*). A user who has lost devices
 * gets the account back from its *guardians*, members that hold backup shares of its threshold
 * keys. Once enough guardians have approved and a waiting period (the *cooldown*) has passed, they
 * reshare a key to the new devices.
 *
 * The roles are `sponsor` (the guardian that starts the attempt), `guardian`, `seeker` (a new
 * device) and `owner` (an existing device, which can veto during the cooldown). An attempt is
 * *committed* once the guardians have handed over the key, and cannot be stopped after that.
 *
 * A *constitution* is one version of the account's list of members and keys. A recovery changes it
 * without a vote, by giving the application a new *roster* (`onRoster`): the membership with which
 * the ledger is opened.
 */
import { ProtocolError, accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import type { Protocol } from "../../../../dsl/application/protocol.ts";
import { recoveryProtocol } from "../../../../protocols/index.ts";
import {
  isRecovering,
  recoveringRoster,
  abortReasons,
} from "../../../../protocols/recovery/account.ts";
import { recoveryRequest } from "../../../../protocols/recovery/request.ts";
import type { Asking, KeyShare, RecoveryDevice } from "../../../../protocols/index.ts";
import { abortsShowNoVeto } from "../../../../runtime/session/role/abort-reasons.ts";
import { votingKeyMade } from "../../../../runtime/membership/voting-memory.ts";
import type { Invitation, SessionRun } from "../../../../runtime/index.ts";
import { lossReports } from "../../../../runtime/membership/loss.ts";
import { quotedReason } from "../../../../runtime/membership/proposal-notes.ts";
import { readAbort } from "../../../../runtime/session/role/abort-record.ts";
import { cancelRun } from "../../../../runtime/session/run/cancel.ts";
import { askWhileWanted } from "../asking.ts";
import { CATCH_UP, ROUND_TRIP } from "../key-change/context.ts";
import { respondTo } from "../context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { PACKAGES_SESSION } from "../packages.ts";
import { recoveryCooldown, missingRecoveryPolicyHint } from "../policy.ts";
import { RecoveryCompletion } from "./complete-recovery.ts";
import type { RecoveryAttempt } from "../recovery-log.ts";
import { RecoveryOutcomes } from "../recovery/outcome.ts";
import { enterCooldown, joinedAt, kitSleepsSince, noteJoin } from "../recovery/cooldown.ts";
import { isVetoed, remainingGuardians } from "../recovery/progress.ts";
import { confirmRecovery } from "../recovery/release.ts";
import { abortedBy } from "../session-log.ts";
import { guardiansOf, idsOf } from "../sharing.ts";
import type { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import { SponsorAdmission } from "../recovery/admission.ts";
import { SUPERSEDED, isSuperseded } from "../recovery/superseded.ts";
import { cooldownOfKit } from "../../../../runtime/account/kit.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";
import { kitMembers } from "../kit-records.ts";
import { ACCOUNT_DATA, shareToDeal } from "../stand-in.ts";
import { GuardianPieces } from "../secrets/guardian-pieces.ts";

type RecoveryInvitation =
  typeof recoveryProtocol extends Protocol<infer Params, infer Who, infer Inputs, infer Result>
    ? Invitation<Params, Who, Inputs, Result>
    : never;

const VETOED = rejected("Vetoed", "the owner has vetoed the recovery");
/** The notes that can show that the account has changed since an attempt began. */
const SUPERSEDING_SESSIONS = [lossReports.session, endorsements.session, PACKAGES_SESSION];

export class Recoveries {
  readonly outcomes: RecoveryOutcomes;
  readonly completion: RecoveryCompletion;
  readonly admission: SponsorAdmission;
  readonly #context: KeyContext;
  readonly #resharings: Resharings;
  readonly #pieces: GuardianPieces;
  /** The epoch at which this device was opened. */
  readonly #startedAt: number;

  constructor(context: KeyContext, resharings: Resharings, rewrap: Rewrap) {
    this.#context = context;
    this.#resharings = resharings;
    this.#startedAt = context.time.epoch();
    this.admission = new SponsorAdmission(context);
    this.outcomes = new RecoveryOutcomes(context, {
      beforeAdopting: async (attempt) =>
        (guardiansOf(context.ledger).includes(context.device.id)
          ? this.#pieces
          : rewrap
        ).beforeAdopting(attempt),
    });
    this.#pieces = new GuardianPieces(context);
    this.completion = new RecoveryCompletion(context, resharings, rewrap);
    respondTo(context, recoveryProtocol, (invitation) => this.#respond(invitation));
  }

  /**
   * Returns true if the account or its key has changed since the recovery attempt began, so that
   * the attempt must not proceed.
   */
  #isSuperseded(attempt: RecoveryAttempt): boolean {
    const { ledger, recoveries, packages } = this.#context;
    if (packages.hasNewerPackage(attempt.params.packageHash) || recoveries.hasRival(attempt))
      return true;
    const base = recoveries.baseOf(attempt);
    return base !== undefined && isSuperseded(ledger, attempt, base);
  }

  /**
   * Returns this device's inputs and actions for a recovery session.
   * @param key this guardian's share of the key being recovered
   * @param session returns the session's id, which a sponsor learns only after building its inputs
   */
  async inputs(key: KeyShare | undefined, session: () => string): Promise<RecoveryDevice> {
    const { device, ledger, keys, shares } = this.#context;
    return {
      account: ledger.account,
      ledger,
      cooldown: recoveryCooldown(this.#context) ?? 1,
      confirm: (request, asking) => confirmRecovery(this.#context, session(), request, asking),
      approve: () => this.#mayDeal(session()),
      mayReceive: (asking) => this.#mayReceive(session(), asking),
      save: (share) => {
        if (share.publicPackage.keyset === ACCOUNT_DATA) return undefined;
        // A recovery may deliver a share of a replaced key, which an ordinary resharing would refuse.
        // That share is used only to open the escrows of version 0.5.
        return keys.isReplaced(share.publicPackage) &&
          !this.#resharings.hasWritten(session(), "Acknowledge")
          ? shares.save(share)
          : this.#resharings.inputs(key, session()).save(share);
      },
      ...present({ key, publicVotingKey: await votingKeyMade(device) }),
    };
  }

  /**
   * Cancels the run of a recovery's sponsor, the guardian that started it, as soon as it cannot
   * succeed (vetoed, refused or superseded), instead of waiting for it to expire.
   * @returns a signal that fires when this device's run has ended
   */
  supervise(run: SessionRun<unknown>, attempt: RecoveryAttempt): AbortSignal {
    const { reconciler, ledger, device, recoveries, time } = this.#context;
    const ended = new AbortController();
    const unsubscribes = [attempt.id, ledger.account, ...SUPERSEDING_SESSIONS].map((session) =>
      ledger.subscribe(
        ({ author }) => author !== device.id && void Promise.resolve().then(cancelIfHopeless),
        {
          session,
        },
      ),
    );
    const cancelIfHopeless = (): void => {
      if (recoveries.isCommitted(attempt)) return;
      const availableGuardians = new Set([
        ...remainingGuardians(this.#context, attempt),
        ...recoveries.dealersOf(attempt),
      ]);
      // A guardian's refusal ends the attempt only if too few guardians remain. A new device's
      // refusal always does.
      const role = availableGuardians.size < attempt.params.threshold ? "guardian" : "seeker";
      const refusers = abortedBy(ledger, attempt, role);
      const isStopped =
        isVetoed(ledger, attempt) &&
        recoveries.dealersOf(attempt).length < attempt.params.threshold;
      const reasons = abortReasons(ledger, attempt, "owner");
      // The owner's devices also abort when the attempt expires. A thief could word a veto like
      // that, so this device goes by its own clock.
      if (
        isStopped &&
        time.epoch() >= (attempt.expires ?? Infinity) &&
        abortsShowNoVeto(reasons, [])
      )
        cancelRun(run, "Expired", "the recovery has expired");
      else if (isStopped)
        cancelRun(
          run,
          "Vetoed",
          `the user of ${abortedBy(ledger, attempt, "owner").join(", ")} rejected the recovery${quotedReason(reasons[0])}`,
        );
      else if (refusers.length > 0)
        cancelRun(
          run,
          "Declined",
          `${refusers.join(", ")} refused the recovery or left it (${JSON.stringify(readAbort(abortReasons(ledger, attempt, role)[0] ?? "").sentence)})`,
        );
      else if (this.#isSuperseded(attempt)) cancelRun(run, "Conflict", SUPERSEDED);
    };
    const end = (): void => {
      for (const stop of unsubscribes) stop();
      ended.abort();
      reconciler.wake();
    };
    run.result.then(end, end);
    cancelIfHopeless();
    return ended.signal;
  }

  /**
   * Decides whether this guardian deals (hands over) its share after the cooldown. If it approved
   * before its last restart, it first waits briefly for any veto that it missed while offline.
   * Before agreeing, it publishes a signed endorsement of the recovery for the members that took no
   * part, and releases its pieces of the data keys.
   */
  async #mayDeal(session: string): Promise<Verdict> {
    const { reconciler, recoveries, ledger, device } = this.#context;
    if (this.#resharings.hasWritten(session, "DistributeSubShare")) return accepted;
    const [approval] = ledger.events({
      session,
      step: "CollectGuardianApproval",
      authors: [device.id],
    });
    if ((approval?.epoch ?? 0) < this.#startedAt)
      await reconciler.until(() => false, { deadline: this.#startedAt + CATCH_UP });
    const attempt = recoveries.sessions.get(session);
    if (attempt !== undefined && this.#isSuperseded(attempt))
      return rejected("AccountChanged", SUPERSEDED);
    if (attempt === undefined || isVetoed(ledger, attempt)) return VETOED;
    await this.outcomes.endorse(attempt);
    await this.#pieces.releaseIn(attempt);
    return accepted;
  }

  /**
   * Holds a new device back until a whole cooldown has passed since its join, in case the guardians'
   * clocks have cut theirs short. The `Cooldown` step cannot do that: it stores its deadline, which
   * would outlast the correction of a fast clock.
   */
  async #mayReceive(session: string, asking: Asking): Promise<Verdict> {
    const { reconciler, recoveries, ledger, device, time } = this.#context;
    const attempt = recoveries.sessions.get(session);
    if (attempt === undefined || this.#resharings.hasWritten(session, "Join")) return accepted;
    const deadline = (joinedAt(ledger, attempt, device.id) ?? -Infinity) + attempt.params.cooldown;
    if (time.epoch() < deadline)
      await reconciler.until(() => isVetoed(ledger, attempt), { deadline, signal: asking.signal });
    return isVetoed(ledger, attempt) ? VETOED : accepted;
  }

  /**
   * Joins or declines a recovery session, and asks the user of a new or existing device to confirm
   * it. A committed attempt is joined only to finish steps that this device had begun.
   */
  async #respond(invitation: RecoveryInvitation): Promise<void> {
    const { agent, recoveries, reconciler, device, signal } = this.#context;
    const { session, roles } = invitation;
    const attempt = recoveries.sessions.get(session.id);
    // `recoveries` omits a session that its sponsor did not open. Decline it, which on an owner's
    // device counts as a veto.
    if (attempt === undefined)
      return agent.decline(invitation, "its sponsor did not start this recovery");
    if (recoveries.isCommitted(attempt)) {
      const steps = ["DistributeSubShare", "Acknowledge", "Finalize"];
      // A kit commits before its new device has to take a step.
      const isAwaited = recoveries.isByKit(attempt) && roles.includes("seeker");
      if (!isAwaited && !steps.some((step) => this.#resharings.hasWritten(session.id, step)))
        return;
    } else {
      const fault = this.#invalidParticipants(invitation);
      if (fault !== undefined) return agent.decline(invitation, fault);
      if (roles.includes("sponsor")) await this.outcomes.markAdmitted(session.id);
      else if (roles.includes("guardian") && !(await this.#admit(invitation, attempt))) return;
    }
    const share = await shareToDeal(this.#context, session.params.packageHash);
    const inputs = await this.inputs(share, () => session.id);
    if (recoveries.isByKit(attempt) && !signal.aborted)
      return this.#joinWithKit(invitation, attempt, inputs);
    if (roles.includes("seeker")) await noteJoin(this.#context, attempt);
    if (signal.aborted) return;
    // An owner's device can veto only during its own cooldown, so that cooldown starts when the
    // device sees the approvals, and not when they were written.
    const cooldownStartedAt = (): number | undefined => {
      const start = enterCooldown(this.#context, attempt);
      return roles.includes("owner") ? undefined : start;
    };
    const run = agent.join(invitation, {
      inputs,
      untilExpiry: true,
      sleepsSince: cooldownStartedAt,
    });
    const wake = (): void => reconciler.wake();
    if (attempt.leader === device.id && !recoveries.isCommitted(attempt))
      this.supervise(run, attempt);
    else run.result.then(wake, wake);
    if (roles.includes("guardian") || recoveries.isCommitted(attempt)) return;
    await this.#vetoUnlessWanted(run, invitation, attempt);
  }

  /**
   * Joins a recovery by a kit. The new device's user has entered the words, and is not asked again.
   * It discards its share, which is of the kit's own key. Without a cooldown there is no veto.
   */
  async #joinWithKit(
    invitation: RecoveryInvitation,
    attempt: RecoveryAttempt,
    given: RecoveryDevice,
  ): Promise<void> {
    const { agent, reconciler, time, onError } = this.#context;
    const hasCooldown = cooldownOfKit(attempt.leader) > 0;
    const isOwner = invitation.roles.includes("owner");
    const run = agent.join(invitation, {
      inputs: { ...given, mayReceive: () => accepted, save: () => undefined },
      untilExpiry: true,
      sleepsSince: () =>
        isOwner && hasCooldown ? undefined : kitSleepsSince(this.#context, attempt),
    });
    const wake = (): void => reconciler.wake();
    run.result.then(wake, wake);
    if (isOwner && hasCooldown) await this.#vetoUnlessWanted(run, invitation, attempt);
    if (isOwner) return;
    // Nobody else repeats this recovery, so the new device resumes its role after a full disk.
    const error: unknown = await run.result.then(
      () => undefined,
      (cause: unknown) => cause,
    );
    if (!(error instanceof ProtocolError) || error.code !== "Storage") return;
    onError(error);
    await reconciler.until(() => false, { deadline: time.epoch() + ROUND_TRIP });
    await this.#joinWithKit(invitation, attempt, given);
  }

  async #vetoUnlessWanted(
    run: SessionRun<unknown>,
    invitation: RecoveryInvitation,
    attempt: RecoveryAttempt,
  ): Promise<void> {
    const { device } = this.#context;
    const isSurvivor =
      invitation.roles.includes("owner") &&
      attempt.params.remove.every((one) => one.device !== device.id);
    const isWanted = await this.#ask(invitation, attempt, isSurvivor);
    if (isWanted === false && this.#context.standing().removal?.by !== "vote")
      run.cancel(
        `the user of ${device.id} rejected the recovery${missingRecoveryPolicyHint(this.#context)}`,
      );
  }

  /**
   * Asks this device's user whether the recovery should go ahead. Resolves with `undefined` if the
   * answer is not needed any more.
   * @param isSurvivor true for a device that stays in the account. Its question stays open after
   * the commit, since it adopts the recovery only with its user's consent.
   */
  #ask(
    { session, roles }: RecoveryInvitation,
    attempt: RecoveryAttempt,
    isSurvivor: boolean,
  ): Promise<boolean | undefined> {
    const { ledger, signal, recoveries, time } = this.#context;
    const isLate = (): boolean =>
      recoveries.isCommitted(attempt)
        ? !isSurvivor && !recoveries.awaitsVerdict(attempt)
        : !recoveries.sessions.isOpen(attempt, time.epoch());
    return askWhileWanted({ ledger, signal, isLate }, (asking) =>
      confirmRecovery(
        this.#context,
        session.id,
        recoveryRequest(session, roles.includes("owner") ? undefined : ledger),
        asking,
      ),
    );
  }

  /**
   * Asks this guardian's user to compare the confirmation code with the new device's, and then
   * *admits* the new devices: it adds them to its roster as non-voters. Returns true if the
   * guardian should join the session. It declines if the user refuses or the guardian supports
   * another attempt.
   */
  async #admit(invitation: RecoveryInvitation, attempt: RecoveryAttempt): Promise<boolean> {
    const { agent, ledger, onRoster, reconciler, recoveries, signal, time } = this.#context;
    const { params } = attempt;
    // The confirmation code depends on the constitution that the attempt starts from, so catch up
    // with that one, and let an earlier attempt roll back. A recovery adds two constitutions, and
    // the new voting keys start at the second.
    const baseHeight = Math.min(...params.add.map(({ votingKey }) => votingKey.from)) - 2;
    const hasCaughtUp = async (): Promise<boolean> =>
      ledger.state.constitution.height >= baseHeight &&
      !(await this.outcomes.isAdmittedForOther(attempt));
    await reconciler.until(hasCaughtUp, { deadline: time.epoch() + 2 * CATCH_UP });
    if (isRecovering(ledger, params)) return true;
    if (await this.outcomes.isAdmittedForOther(attempt)) {
      agent.decline(invitation, "this guardian is taking part in another recovery");
      return false;
    }
    const isWanted = await this.#ask(invitation, attempt, false);
    if (isWanted === undefined || signal.aborted || recoveries.isCommitted(attempt)) return false;
    if (!isWanted) {
      agent.decline(
        invitation,
        `this guardian does not approve of it${missingRecoveryPolicyHint(this.#context)}`,
      );
      return false;
    }
    await this.outcomes.markAdmitted(attempt.id);
    onRoster?.(
      recoveringRoster(
        ledger,
        params.add.map(({ device: id, signingKey }) => ({ id, signingKey })),
      ),
    );
    return reconciler.until(() => isRecovering(ledger, params));
  }

  /**
   * Returns a reason to decline if the session's participants do not fit the account. They must be
   * checked, because the opener chose them and a recovery changes the account without a vote.
   */
  #invalidParticipants({
    session: { params, participants },
  }: RecoveryInvitation): string | undefined {
    const { ledger } = this.#context;
    const { sponsor, guardian, seeker } = participants;
    const guardians = guardiansOf(ledger);
    const kits = idsOf(kitMembers(ledger));
    const voters = idsOf(ledger.state.constitution.voters);
    const existingMembers = new Set([...guardians, ...kits, ...voters]);
    const eligible = kits.includes(sponsor) ? [sponsor] : guardians;
    if (![sponsor, ...guardian].every((id) => eligible.includes(id)))
      return "it names a guardian that the account does not have";
    const added = [...seeker, ...params.add.map(({ device }) => device)];
    return added.some((id) => existingMembers.has(id))
      ? "it lists an existing member as a new device"
      : undefined;
  }
}
