/** This device's part in a recovery session: as sponsor, guardian, new device, or an owner's device that can veto. */
import { ProtocolError, accepted, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { present } from "../../../dsl/present.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import {
  isRecovering,
  planRecovery,
  recoveringRoster,
  recoveryProtocol,
  recoveryRequest,
} from "../../../protocols/index.ts";
import type { KeyShare, RecoveryDevice } from "../../../protocols/index.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { amended } from "../../../runtime/account/constitution.ts";
import { votedConstitutions } from "../../../runtime/membership/voted.ts";
import { changedBack, votingKeyMade } from "../../../runtime/index.ts";
import type { AccountRoster, Invitation, SessionRun } from "../../../runtime/index.ts";
import { because } from "../../../runtime/membership/proposal-notes.ts";
import { askWhileWanted } from "../asking.ts";
import { respondTo } from "../context.ts";
import { WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { NewRecovery } from "../options.ts";
import { cooldownOf, recoveryPolicyNote } from "../policy.ts";
import { RecoveryCompletion } from "./complete-recovery.ts";
import type { Attempt } from "../recovery-log.ts";
import { RecoveryOutcomes } from "../recovery/outcome.ts";
import { confirmRecovery } from "../recovery/release.ts";
import { abortedBy, authorsOf } from "../session-log.ts";
import { guardiansOf, idsOf, withoutFormer } from "../sharing.ts";
import type { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import { lossReports } from "../../../runtime/membership/loss.ts";
import { SponsorAdmission } from "../recovery/admission.ts";
import { isSuperseded } from "../recovery/superseded.ts";
import { abortReasons, hasApproved } from "../../../protocols/recovery/account.ts";
import { PACKAGES_SESSION } from "../packages.ts";
import { readAbort } from "../../../runtime/session/finish/abort-record.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";

type RecoveryInvitation =
  typeof recoveryProtocol extends Protocol<infer Params, infer Who, infer Inputs, infer Result>
    ? Invitation<Params, Who, Inputs, Result>
    : never;

/** Epochs that a guardian listens for a veto after it starts, before it deals. */
const CATCH_UP = 5;
const SUPERSEDED = "the owner's devices have changed the account since the recovery began";

export class Recoveries {
  readonly outcomes: RecoveryOutcomes;
  readonly completion: RecoveryCompletion;
  readonly admission: SponsorAdmission;
  readonly #context: KeyContext;
  readonly #resharings: Resharings;
  readonly #startedAt: number;

  constructor(context: KeyContext, resharings: Resharings, rewrap: Rewrap) {
    this.#context = context;
    this.#resharings = resharings;
    this.#startedAt = context.time.epoch();
    this.admission = new SponsorAdmission(context);
    this.outcomes = new RecoveryOutcomes(context);
    this.completion = new RecoveryCompletion(context, resharings, rewrap);
    respondTo(context, recoveryProtocol, (invitation) => this.#respond(invitation));
  }

  /** This guardian's share of the key that the session hands over; `dkd` if possible, the only one format 1 knows. */
  async sponsorShare(): Promise<KeyShare> {
    const { ledger, packages, shares, keys, device } = this.#context;
    const keysets = ledger.state.constitution.keys.map(({ keyset }) => keyset);
    if (keysets.length === 0) keys.require("dkd");
    if (!guardiansOf(ledger).includes(device.id))
      throw keys.refused(
        "only a guardian can start a recovery",
        "Call recover on a guardian's device",
      );
    let what = "this guardian has no share of any of the account's keys";
    for (const keyset of ["dkd", ...keysets]) {
      const recorded = packages.ofGuardians(keyset);
      const share = await (recorded === undefined
        ? shares.latest(keyset)
        : shares.of(recorded.hash));
      if (share === undefined || !keys.isOwn(share)) continue;
      const holders =
        recorded === undefined
          ? withoutFormer(ledger, share.publicPackage).members
          : packages.holdersOf(recorded);
      const { threshold } = share.publicPackage;
      if (holders.length >= threshold) return share;
      what = `the ${keyset} key takes ${threshold} guardians, and is now held only by ${holders.join(", ")}`;
    }
    throw keys.refused(
      what,
      "Ask another guardian, or call entrust on a device that holds the key",
    );
  }

  /** @throws ProtocolError `InvalidState` if a recovery that this device starts now could not succeed */
  async requireSponsoring(): Promise<void> {
    const { ledger, device, keys, recoveries, time } = this.#context;
    const { threshold } = (await this.sponsorShare()).publicPackage;
    for (const attempt of recoveries.sessions.open(time.epoch())) {
      if (attempt.leader === device.id || recoveries.isCommitted(attempt)) continue;
      const supporters = this.#remainingGuardians(attempt).filter(
        (id) =>
          id !== device.id &&
          guardiansOf(ledger).includes(id) &&
          hasApproved(ledger, attempt.id, id),
      );
      if (supporters.length < threshold) continue;
      throw keys.refused(
        `${supporters.join(", ")} support a recovery that ${attempt.leader} has started`,
        `Let it finish. To replace it, call cancelRecovery on ${attempt.leader}, or else on the other supporters`,
      );
    }
  }

  async #start({
    signal,
    ...recovery
  }: NewRecovery): Promise<readonly [SessionRun<unknown>, Attempt]> {
    const { ledger, agent, device, time } = this.#context;
    const share = await this.sponsorShare();
    let id = "";
    const inputs = await this.#inputs(share, () => id);
    const plan = planRecovery(device.id, {
      ...recovery,
      ledger,
      shared: share.publicPackage,
      cooldown: inputs.cooldown,
    });
    const expires = time.epoch() + plan.params.cooldown + 2 * WEEK;
    const run = agent.start(recoveryProtocol, {
      ...plan,
      inputs,
      expires,
      untilExpiry: true,
      ...present({ signal }),
    });
    id = run.session.id;
    const attempt = { ...run.session, params: plan.params, leader: device.id, caller: undefined };
    await this.outcomes.markAdmitted(id);
    return [run, attempt];
  }

  /** Resolves once `onRoster` has been given the recovered roster. */
  async recover(recovery: NewRecovery): Promise<void> {
    const { time, recoveries, reconciler, signal: closing } = this.#context;
    const [run, attempt] = await this.#start(recovery).finally(() => this.admission.end());
    const ended = this.#supervise(run, attempt);
    try {
      await reconciler.until(() => ended.aborted || recoveries.isCommitted(attempt));
      await this.outcomes.follow(attempt);
    } catch (error) {
      // An application may close this device in `onRoster`.
      if (!closing.aborted) throw error;
    }
    if (recoveries.isCommitted(attempt)) return;
    await run.result.catch((error: unknown) => {
      throw time.epoch() >= (attempt.expires ?? Infinity) ? this.#expired(attempt) : error;
    });
  }

  /** Leaves the uncommitted recoveries that this guardian supports, and waits until their new devices are dropped. */
  async cancel(): Promise<void> {
    const { ledger, agent, device, recoveries, reconciler, time, onRoster } = this.#context;
    if (!guardiansOf(ledger).includes(device.id)) return;
    const running = agent.playing.filter(({ session }) => {
      const attempt = recoveries.sessions.get(session.id);
      return attempt !== undefined && !recoveries.isCommitted(attempt);
    });
    for (const run of running) run.cancel("the recovery was withdrawn");
    await Promise.allSettled(running.map(({ result }) => result));
    const isClear = (): boolean => this.#beforeAdmission() === undefined;
    await reconciler.until(isClear, { deadline: time.epoch() + CATCH_UP });
    // A crash may have come between admitting a device and opening its session.
    const before = this.#beforeAdmission();
    if (before !== undefined) onRoster?.(before);
    await reconciler.until(isClear, { deadline: time.epoch() + CATCH_UP });
    for (const attempt of recoveries.sessions.all()) await this.outcomes.follow(attempt);
  }

  /** The previous roster, if the latest change did nothing but admit devices without a vote, and nobody voted for it. */
  #beforeAdmission(): AccountRoster | undefined {
    const { ledger } = this.#context;
    const { constitution, roster } = ledger.state;
    const before = changedBack(roster);
    if (before === undefined) return undefined;
    const known = new Set(idsOf(before.constitution.members));
    const add = constitution.devices.filter(
      ({ id, votingKey }) => !known.has(id) && votingKey === undefined,
    );
    const isVoted = votedConstitutions(ledger).has(constitution.hash);
    const isAdmission =
      add.length > 0 &&
      constitution.previous === before.constitution.hash &&
      amended(before.constitution, { add }, () => []).hash === constitution.hash;
    return isAdmission && !isVoted ? before : undefined;
  }

  /** The members whose next step the session needs. */
  waitingFor(attempt: Attempt): readonly string[] {
    const { ledger, recoveries, packages } = this.#context;
    const { threshold } = attempt.params;
    const guardians = this.#remainingGuardians(attempt);
    const answered = authorsOf(ledger, attempt, "guardian", "CollectGuardianApproval").filter(
      (id) => guardians.includes(id),
    );
    if (answered.length < threshold) return guardians.filter((id) => !answered.includes(id));
    const child = packages.resharings.all().find(({ caller }) => caller === attempt.id);
    if (child === undefined) return [];
    const dealt = recoveries.dealersOf(attempt);
    const isDealing =
      authorsOf(ledger, child, "member", "Join").length > 0 && dealt.length < threshold;
    return isDealing
      ? answered.filter((id) => !dealt.includes(id))
      : [attempt.leader, ...membersOf(attempt.participants, "seeker")];
  }

  #expired(attempt: Attempt): ProtocolError {
    const missing = this.waitingFor(attempt).filter((id) => id !== attempt.leader);
    return new ProtocolError({
      code: "Timeout",
      reason: "Expired",
      what: `the recovery expired while waiting for ${missing.join(", ") || "its participants"}`,
      todo: "Call recover again, and ask them to come online and answer",
      missing,
    });
  }

  /** Leaving at the expiry is no refusal. */
  #remainingGuardians(attempt: Attempt): readonly string[] {
    const { ledger, time } = this.#context;
    const left =
      time.epoch() < (attempt.expires ?? Infinity) ? abortedBy(ledger, attempt, "guardian") : [];
    return membersOf(attempt.participants, "guardian").filter((id) => !left.includes(id));
  }

  /**
   * Lets the sponsor end a session that cannot succeed, instead of waiting for it to expire.
   *
   * @returns a signal that fires when this device's part has ended
   */
  #supervise(run: SessionRun<unknown>, attempt: Attempt): AbortSignal {
    const { reconciler, ledger, device, recoveries } = this.#context;
    const ended = new AbortController();
    const stops = [attempt.id, ledger.account, lossReports.session, PACKAGES_SESSION].map(
      (session) =>
        ledger.subscribe(
          ({ author }) => author !== device.id && void Promise.resolve().then(check),
          {
            session,
          },
        ),
    );
    const check = (): void => {
      if (attempt.leader !== device.id || recoveries.isCommitted(attempt)) return;
      const able = new Set([
        ...this.#remainingGuardians(attempt),
        ...recoveries.dealersOf(attempt),
      ]);
      const role = able.size < attempt.params.threshold ? "guardian" : "seeker";
      const refusers = abortedBy(ledger, attempt, role);
      if (
        this.#isVetoed(attempt) &&
        recoveries.dealersOf(attempt).length < attempt.params.threshold
      )
        cancelRun(
          run,
          "Vetoed",
          `the user of ${abortedBy(ledger, attempt, "owner").join(", ")} does not want it${because(abortReasons(ledger, attempt, "owner")[0])}`,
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
      for (const stop of stops) stop();
      ended.abort();
      reconciler.wake();
    };
    run.result.then(end, end);
    check();
    return ended.signal;
  }

  #isSuperseded(attempt: Attempt): boolean {
    const { ledger, recoveries, packages } = this.#context;
    if (packages.isReplaced(attempt.params.packageHash)) return true;
    const base = recoveries.baseOf(attempt);
    return base !== undefined && isSuperseded(ledger, attempt, base);
  }

  /** Only an approved attempt counts as vetoed, because that is what raises the terms of the next one. */
  #isVetoed(attempt: Attempt): boolean {
    const { ledger } = this.#context;
    const { vetoes, threshold } = attempt.params;
    return (
      abortedBy(ledger, attempt, "owner").length >= vetoes &&
      authorsOf(ledger, attempt, "guardian", "CollectGuardianApproval").length >= threshold
    );
  }

  async #inputs(key: KeyShare | undefined, session: () => string): Promise<RecoveryDevice> {
    const { device, ledger } = this.#context;
    return {
      account: ledger.account,
      ledger,
      cooldown: cooldownOf(this.#context) ?? 1,
      confirm: (request, asking) => confirmRecovery(this.#context, session(), request, asking),
      approve: () => this.#mayDeal(session()),
      save: (share) => this.#resharings.inputs(key, session()).save(share),
      ...present({ key, publicVotingKey: await votingKeyMade(device) }),
    };
  }

  /** A guardian that was offline while its cooldown ran out may not have heard a veto yet. */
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
    return attempt === undefined || this.#isVetoed(attempt)
      ? rejected("Vetoed", "the owner has vetoed the recovery")
      : accepted;
  }

  async #respond(invitation: RecoveryInvitation): Promise<void> {
    const { agent, recoveries, shares, ledger, device, signal } = this.#context;
    const { session, roles } = invitation;
    const attempt = recoveries.sessions.get(session.id);
    // Guardians refuse a session that its sponsor has not opened; an owner's refusal is a veto.
    if (attempt === undefined) return agent.decline(invitation, "its sponsor has not asked for it");
    if (recoveries.isCommitted(attempt)) {
      const steps = ["DistributeSubShare", "Acknowledge", "Finalize"];
      if (!steps.some((step) => this.#resharings.hasWritten(session.id, step))) return;
    } else {
      const fault = this.#faultOf(invitation);
      if (fault !== undefined) return agent.decline(invitation, fault);
      if (roles.includes("sponsor")) await this.outcomes.markAdmitted(session.id);
      else if (roles.includes("guardian") && !(await this.#admit(invitation, attempt))) return;
    }
    const inputs = await this.#inputs(
      await shares.of(session.params.packageHash),
      () => session.id,
    );
    if (signal.aborted) return;
    const run = agent.join(invitation, { inputs, untilExpiry: true });
    this.#supervise(run, attempt);
    if (roles.includes("guardian") || recoveries.isCommitted(attempt)) return;
    const isSurvivor =
      roles.includes("owner") && session.params.remove.every((one) => one.device !== device.id);
    const isWanted = await this.#ask(invitation, attempt, isSurvivor);
    if (isWanted === false && ledger.state.member(device.id) !== undefined)
      run.cancel(`the user of ${device.id} does not want it${recoveryPolicyNote(this.#context)}`);
  }

  /** @param isSurvivor a device that stays must still answer after the commit */
  #ask(
    { session, roles }: RecoveryInvitation,
    attempt: Attempt,
    isSurvivor: boolean,
  ): Promise<boolean | undefined> {
    const { ledger, signal, recoveries, time } = this.#context;
    const isLate = (): boolean =>
      recoveries.isCommitted(attempt)
        ? !isSurvivor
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

  /** Admits the new devices once this guardian's user has compared the code. Returns whether to join the session. */
  async #admit(invitation: RecoveryInvitation, attempt: Attempt): Promise<boolean> {
    const { agent, ledger, onRoster, reconciler, recoveries, signal, time } = this.#context;
    const { params } = attempt;
    // The code depends on the constitution, so catch up with the ledger and with earlier attempts first.
    const height = Math.min(...params.add.map(({ votingKey }) => votingKey.from)) - 2;
    const isCurrent = async (): Promise<boolean> =>
      ledger.state.constitution.height >= height &&
      !(await this.outcomes.isAdmittedForOther(attempt));
    await reconciler.until(isCurrent, { deadline: time.epoch() + 2 * CATCH_UP });
    if (isRecovering(ledger, params)) return true;
    if (await this.outcomes.isAdmittedForOther(attempt)) {
      agent.decline(invitation, "this guardian takes part in another recovery");
      return false;
    }
    const isWanted = await this.#ask(invitation, attempt, false);
    if (signal.aborted || recoveries.isCommitted(attempt)) return false;
    if (isWanted !== true) {
      agent.decline(
        invitation,
        `this guardian does not approve of it${recoveryPolicyNote(this.#context)}`,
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

  /** The opener has chosen the roles, and the result changes the account without a vote. */
  #faultOf({ session: { params, participants } }: RecoveryInvitation): string | undefined {
    const { ledger } = this.#context;
    const { sponsor, guardian, seeker } = participants;
    const guardians = guardiansOf(ledger);
    const old = new Set([...guardians, ...idsOf(ledger.state.constitution.voters)]);
    if (![sponsor, ...guardian].every((id) => guardians.includes(id)))
      return "it names a guardian that the account does not have";
    const added = [...seeker, ...params.add.map(({ device }) => device)];
    return added.some((id) => old.has(id)) ? "it names a new device that is not new" : undefined;
  }
}
