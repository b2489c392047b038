/**
 * Implements `Home.lost`. Normally a quorum votes to remove the lost device. Two devices of three
 * are no quorum, so in that case one survivor (the *reporter*) reports the loss, the other (the
 * *witness*) confirms it, and both sign the new constitution. `runtime/membership/loss.ts` has the
 * rules.
 */
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import type { AccountRoster } from "../../../runtime/account/authority.ts";
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { FORMAT_SESSION, OLDEST_RELEASE } from "../../../runtime/ledger/format-support.ts";
import {
  lossCancellations,
  lossNotices,
  lossReports,
  lossSignatures,
  lossesIn,
  signLoss,
} from "../../../runtime/membership/loss.ts";
import type { Loss } from "../../../runtime/membership/loss.ts";
import { proposalOf } from "../../../runtime/membership/proceedings.ts";
import { reasonsFor, refusalReasons } from "../../../runtime/membership/proposal-notes.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import type { CallOptions } from "../account/calls.ts";
import { askPolicy, recoveryCooldown } from "../account/policy.ts";
import type { PendingWork } from "../account/follow-up.ts";
import { requireVotes } from "../account/outdated.ts";
import { whyVoteWaits } from "../account/recovery/rival.ts";
import { closedError, whileMember } from "../account/refusal.ts";
import { requireRemovable, unknownDeviceError } from "../account/removable.ts";
import type { Standing } from "../account/standing.ts";
import { devicesAhead } from "./left-behind.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { DAY } from "../folder/options.ts";
import { kitOr, overrideAdvice } from "../account/advice.ts";
import { ON_MEMBERS } from "../account/follow-up.ts";
import { awaitRelease, ready, until } from "../context/waits.ts";
import { REPORT_LIFETIME, isPending } from "../account/known-loss.ts";

/** A report that a device is lost, whose removal this device has not adopted yet. */
export interface LossStatus {
  /** Id of the device reported as lost. */
  readonly lost: string;
  /** Ids of the device that reported the loss and of the one that has to confirm it. */
  readonly survivors: readonly string[];
  /** Whether both surviving devices have signed the lost device's removal. */
  readonly confirmed: boolean;
  /** On a guardian, the epoch at which it will adopt the membership without the lost device. */
  readonly followsAt?: number;
}

/** Options of `Home.lost`. @tier everyday */
export interface LostOptions extends CallOptions {
  /** Removes the device even if a key has too few shares without it. */
  readonly abandonKeys?: boolean;
}

/** A confirmed loss's roster, and the epoch from which this member adopts it. */
interface Adoption {
  readonly report: string;
  readonly roster: AccountRoster;
  readonly at: number;
}

export class Losses {
  readonly #open: DeviceContext;
  /**
   * The open or answered questions to this device's user as the witness of a loss, by report hash.
   * Aborting one withdraws it.
   */
  readonly #witnessQuestions = new Map<string, AbortController>();
  /** The hashes of the loss reports that this device's user has confirmed. */
  readonly #approved = new Set<string>();
  /**
   * The calls of `lost` in progress. A call counts as the user's confirmation if the other survivor
   * reports the same device.
   */
  readonly #calls = new Set<{ readonly id: string }>();
  /** True once this device has reported that it was itself removed as lost. */
  #hasWarned = false;

  constructor(open: DeviceContext) {
    this.#open = open;
    for (const session of [lossReports.session, FORMAT_SESSION])
      open.ledger.subscribe(() => open.notify(), { session });
    open.watch(() => this.#advanceReports());
    // The reporter signs only once it has read the relay.
    open.backlog.watch(() => this.#unsigned().length > 0 && open.notify());
    const adoptions = (): readonly Adoption[] => this.#adoptions();
    open.reconciler.add({
      kind: "removal",
      on: [...ON_MEMBERS, "restoring"],
      watch: (wake) => open.watch(wake),
      pending: () => this.#pending(),
      due: () =>
        adoptions()
          .filter(({ at }) => at <= open.time.epoch())
          .map(({ report, roster }) => ({
            subject: report,
            waitingFor: [],
            run: () => open.adopt(roster),
          })),
      dueAt: () => adoptions().map(({ at }) => at),
    });
    open.notify();
  }

  status(): readonly LossStatus[] {
    return this.#pendingOrConfirmed().map((loss) => {
      const followsAt = this.#followsAt(loss);
      const status = {
        lost: loss.lost,
        survivors: [loss.reporter, loss.witness],
        confirmed: loss.outcome !== undefined,
      };
      return followsAt === undefined ? status : { ...status, followsAt };
    });
  }

  /**
   * Returns a pending entry for each loss report that a survivor has yet to sign. The witness signs
   * first, and then the reporter.
   */
  #pending(): readonly PendingWork[] {
    const { account, device } = this.#open;
    return this.#unsigned().map(({ lost, reporter, witness, witnessed }) => {
      const work = { kind: "removal", subject: lost };
      if (witnessed === undefined) return { ...work, waitingFor: [witness] };
      const error =
        reporter === device.id ? whyVoteWaits(account, account.recovering.outcomes) : undefined;
      return error === undefined
        ? { ...work, waitingFor: [reporter] }
        : { ...work, waitingFor: [], error };
    });
  }

  #unsigned(): readonly Loss[] {
    return this.#pendingOrConfirmed().filter(({ outcome }) => outcome === undefined);
  }

  /** Reports a device as lost, and waits until the account has removed it. */
  async remove(id: string, { signal, abandonKeys }: LostOptions): Promise<void> {
    const open = this.#open;
    const { state } = open.ledger;
    await ready(open, signal);
    this.#requireStanding(id);
    if (id === open.device.id) throw unknownDeviceError(open, id);
    requireRemovable(open, [id]);
    if (abandonKeys !== true && open.standing().membership === "voter")
      await this.#requireSpareShares(id);
    const call = { id };
    this.#calls.add(call);
    try {
      await whileMember(open.account, `removing ${id}`, signal, async (stop) => {
        while (state.member(id) !== undefined) await this.#removeOnce(id, stop);
      });
    } finally {
      this.#calls.delete(call);
    }
    if (open.standing().membership === "voter") await open.account.keyChanges.reshared(signal);
  }

  /**
   * A guardian can only follow a loss that is confirmed. A device that is left behind can still
   * report the device that has announced the change, which may be a thief's.
   */
  #requireStanding(id: string): void {
    const open = this.#open;
    const isSettled =
      open.ledger.state.member(id) === undefined || this.#confirmedRoster(id) !== undefined;
    const allowed: Standing[] = isSettled ? ["voter", "guardian", "left-behind"] : ["voter"];
    if (devicesAhead(open).includes(id)) allowed.push("left-behind");
    open.require("reporting a loss", allowed);
  }

  #confirmedRoster(id: string): AccountRoster | undefined {
    return lossesIn(this.#open.ledger).find(
      ({ lost, outcome }) => lost === id && outcome !== undefined,
    )?.outcome;
  }

  /**
   * Returns the loss reports that are still open, and those that both survivors have signed, which
   * have an `outcome`: the roster to adopt.
   */
  #pendingOrConfirmed(): readonly Loss[] {
    return lossesIn(this.#open.ledger).filter(
      (loss) => loss.outcome !== undefined || this.#isPending(loss),
    );
  }

  #isPending(loss: Loss): boolean {
    return isPending(loss, this.#open.time.epoch());
  }

  /**
   * Takes the next action on each loss report. It derives that action from the ledger, so that a
   * removal resumes after a restart.
   */
  #advanceReports(): void {
    const open = this.#open;
    const losses = open.isClosed ? [] : lossesIn(open.ledger);
    for (const [report, question] of this.#witnessQuestions)
      if (!losses.some((loss) => loss.report === report && this.#isPending(loss))) question.abort();
    const decided = losses.find(({ outcome }) => outcome !== undefined);
    if (decided !== undefined) return this.#noteConfirmedLoss(decided);
    if (open.standing().restoring !== undefined) return;
    for (const loss of losses) {
      const { report, reporter, witness, witnessed, isWithdrawn } = loss;
      const isReporter = reporter === open.device.id;
      if (!this.#isPending(loss)) {
        if (isReporter && !isWithdrawn) lossCancellations.write(open, { report });
      } else if (isReporter && witnessed !== undefined) this.#sign(loss, witnessed);
      else if (witness === open.device.id && witnessed === undefined) this.#actAsWitness(loss);
    }
  }

  /**
   * Signs or refuses the other survivor's report. It asks `policy.change`, unless this device's
   * user has reported the same loss.
   */
  #actAsWitness(loss: Loss): void {
    const { ledger, device, options } = this.#open;
    const { report, reporter, lost } = loss;
    const hasReported = this.#pendingOrConfirmed().some(
      (own) => own.reporter === device.id && own.lost === lost,
    );
    // If both survivors report the loss at once, the report of the device with the lower id
    // proceeds.
    if (hasReported && device.id < reporter) return;
    const on = ledger.state.constitution;
    const next = amendConstitution(on, { remove: [lost] }, (id) => ledger.ends(id));
    if (hasReported || this.#approved.has(report) || [...this.#calls].some(({ id }) => id === lost))
      return this.#sign(loss, next);
    if (this.#witnessQuestions.has(report)) return;
    const question = new AbortController();
    this.#witnessQuestions.set(report, question);
    const ask = async (): Promise<void> => {
      const verdict = await askPolicy(
        options.policy,
        "change",
        { ...proposalOf(reporter, on, next), lost },
        { signal: question.signal },
      );
      if (question.signal.aborted) return;
      if (verdict.accepted) this.#approved.add(report);
      else {
        const { reason } = verdict;
        if (reason !== undefined) refusalReasons.write(this.#open, { event: report, reason });
        lossCancellations.write(this.#open, { report });
      }
      this.#open.notify();
    };
    ask().catch(options.onError);
  }

  /**
   * Signs the constitution without the lost device, unless the report of the loss has ended, a loss
   * is already confirmed, or this device has witnessed a report that still stands. The reporter
   * signs last and then erases its voting key for the current constitution, so that it cannot also
   * vote for a competing one.
   */
  #sign(loss: Loss, next: Constitution): void {
    const open = this.#open;
    const { id } = open.device;
    open.account.keeper
      .attest((secret) => {
        const losses = lossesIn(open.ledger);
        const isOpen = losses.some((each) => each.report === loss.report && this.#isPending(each));
        const mustNotSignAgain = losses.some(
          ({ outcome, witness, witnessed, isWithdrawn }) =>
            outcome !== undefined || (witness === id && witnessed !== undefined && !isWithdrawn),
        );
        return isOpen && !mustNotSignAgain
          ? lossSignatures.sign(open, signLoss(loss, next, secret))
          : undefined;
      }, loss.reporter === id)
      .catch(open.options.onError);
  }

  /**
   * Acts on a loss that both survivors have signed. The removed device reports an error, and a
   * guardian starts its cooldown by noting on the ledger that it has seen the confirmation.
   */
  #noteConfirmedLoss(loss: Loss): void {
    const open = this.#open;
    const { report, reporter, witness } = loss;
    if (
      open.standing().membership === "guardian" ||
      open.standing().membership === "awaiting-recovery"
    ) {
      if (open.standing().restoring === undefined && this.#followsAt(loss) === undefined)
        lossNotices.write(open, { report });
    } else if (open.standing().removal?.by === "loss" && !this.#hasWarned) {
      this.#hasWarned = true;
      throw open.error(
        "NotAdmitted",
        `${reporter} and ${witness} have removed this device as lost`,
        `Join again under a new name. If they were stolen, ${kitOr(this.#open.account, "have a guardian start a recovery", [reporter, witness])} at once`,
      );
    }
  }

  /** Returns the first confirmed loss. The survivors adopt it at once, and a guardian after its cooldown. */
  #adoptions(): readonly Adoption[] {
    const { ledger, device } = this.#open;
    const loss = lossesIn(ledger).find(({ outcome }) => outcome !== undefined);
    if (loss?.outcome === undefined) return [];
    const at = [loss.reporter, loss.witness].includes(device.id) ? 0 : this.#followsAt(loss);
    return at === undefined ? [] : [{ report: loss.report, roster: loss.outcome, at }];
  }

  /**
   * Returns the epoch at which this guardian adopts a confirmed loss, or `undefined` until it has
   * noted on the ledger that it saw the confirmation. The delay gives the user of a wrongly removed
   * device time to start a recovery. This guardian's clock may have been slow then, so the delay
   * starts no earlier than the survivors' signatures, whose dates count only up to a limit.
   */
  #followsAt({ report, reporter, witness }: Loss): number | undefined {
    const { ledger, device, options } = this.#open;
    const notice = lossNotices
      .read(ledger)
      .find(({ author, payload }) => author === device.id && payload.report === report);
    if (notice === undefined) return undefined;
    const signedAt = lossSignatures
      .read(ledger)
      .filter(
        ({ author, payload }) => [reporter, witness].includes(author) && payload.report === report,
      )
      .reduce((latest, { epoch }) => Math.max(latest, epoch), notice.epoch);
    const cooldown = recoveryCooldown(options) ?? 2 * DAY;
    return Math.min(signedAt, notice.epoch + REPORT_LIFETIME) + cooldown;
  }

  /**
   * Throws if some key has exactly a threshold of shares left, and the device `id` holds one of
   * them.
   */
  async #requireSpareShares(id: string): Promise<void> {
    const { keys } = await this.#open.account.status();
    const stranded = keys.filter(
      ({ members, threshold, missing = [] }) =>
        members.includes(id) &&
        !missing.includes(id) &&
        members.length - missing.length === threshold,
    );
    if (stranded.length === 0) return;
    const what = `without ${id}, too few shares are left of ${stranded.map(({ keyset }) => keyset).join(", ")}`;
    const { voters } = this.#open.ledger.state.constitution;
    const removal =
      voters.length > 2
        ? `pass abandonKeys: true (in aura device: lost ${id} abandonKeys)`
        : overrideAdvice(this.#open.account);
    const discard = `${removal}, which discards these keys, and then call replaceKey for each`;
    const keysets = stranded.map(({ keyset }) => keyset);
    throw this.#open.error("InvalidState", what, this.#withRecoveryAdvice(discard, [id], keysets));
  }

  /**
   * Returns the advice `otherwise`, preceded by a suggestion to recover with a kit, and with the
   * guardians if they hold one of `keysets` (by default, any key).
   */
  #withRecoveryAdvice(
    otherwise: string,
    lost: readonly string[],
    keysets?: readonly string[],
  ): string {
    const { packages, ledger } = this.#open.account;
    const canRecover =
      keysets?.some((keyset) => packages.recoverable(keyset) !== undefined) ??
      (ledger.state.constitution.guardians !== undefined ||
        ledger.state.constitution.keys.some(({ keyset }) => packages.held(keyset) !== undefined));
    const byGuardians = `Have a guardian call recover(${JSON.stringify(lost)}), or ${otherwise}`;
    return kitOr(this.#open.account, canRecover ? byGuardians : otherwise, lost);
  }

  /**
   * Makes one attempt to remove the device. Returns once the constitution has changed, which may be
   * through an unrelated change.
   */
  async #removeOnce(id: string, signal: AbortSignal): Promise<void> {
    const open = this.#open;
    const account = await ready(open, signal);
    this.#requireStanding(id);
    const { voters, quorum, hash } = account.ledger.state.constitution;
    const survivors = voters.map((one) => one.id).filter((one) => one !== id);
    const confirmed = this.#confirmedRoster(id);
    if (confirmed !== undefined) return open.adopt(confirmed);
    this.#requireSurvivors(id);
    if (survivors.length >= quorum) return this.#propose(id, survivors, signal);
    if (survivors.length < 2)
      throw open.error(
        "InvalidState",
        "one device of two cannot remove the other, since a thief could do the same",
        this.#withRecoveryAdvice(overrideAdvice(this.#open.account), [id]),
      );
    await awaitRelease(open, `removing ${id}`, survivors, OLDEST_RELEASE, signal);
    open.requireOpen();
    if (account.ledger.state.constitution.hash === hash)
      await this.#report(
        id,
        survivors.filter((one) => one !== open.device.id),
        signal,
      );
  }

  /** Proposes the removal to a quorum. A restart would withdraw the proposal, so closing does too. */
  async #propose(id: string, survivors: readonly string[], signal: AbortSignal): Promise<void> {
    const context = this.#open.account;
    const { keeper, callsEnded, time } = context;
    await requireVotes(context, `removing ${id}`, signal, survivors);
    const expires = time.epoch() + REPORT_LIFETIME;
    await keeper
      .change({ remove: [id] }, { signal: anySignal([signal, callsEnded]), expires })
      .catch((error: unknown) => {
        throw callsEnded.aborted ? closedError(context, `removing ${id}`) : error;
      });
  }

  /**
   * Throws at once if this removal needs devices that concurrent calls of `lost` have named as
   * lost.
   */
  #requireSurvivors(id: string): void {
    const { voters, quorum } = this.#open.ledger.state.constitution;
    const named = new Set([...this.#calls].map((call) => call.id));
    const lost = voters.map((one) => one.id).filter((one) => named.has(one));
    const needed = voters.length === 3 && lost.includes(id) ? 2 : quorum;
    if (lost.every((one) => one === id) || voters.length - lost.length >= needed) return;
    throw this.#open.error(
      "InvalidState",
      `without ${lost.join(" and ")}, too few devices are left to remove ${id}`,
      this.#withRecoveryAdvice(overrideAdvice(this.#open.account), lost),
      lost,
    );
  }

  /**
   * Publishes a loss report and waits until it is confirmed or the constitution changes. Otherwise
   * it withdraws the report and throws.
   */
  async #report(
    id: string,
    others: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const open = this.#open;
    const { ledger, device } = open;
    const on = ledger.state.constitution.hash;
    const reports = (): readonly Loss[] =>
      this.#pendingOrConfirmed().filter(({ lost }) => lost === id);
    const report = reports()[0]?.report ?? lossReports.write(open, { on, lost: id }).hash;
    open.notify();
    const hasConstitutionChanged = (): boolean => ledger.state.constitution.hash !== on;
    await until(
      open,
      () => hasConstitutionChanged() || reports().length === 0,
      REPORT_LIFETIME,
      signal,
    );
    if (hasConstitutionChanged() || reports().some(({ outcome }) => outcome !== undefined)) return;
    open.requireOpen(`Open it again with Home.open: the removal of ${id} then continues`);
    const loss = lossesIn(ledger).find((each) => each.report === report);
    for (const each of reports()) lossCancellations.write(open, { report: each.report });
    const other = others.join(", ");
    const todo = `Try again when the user of ${other} can confirm the loss`;
    if (signal?.aborted === true)
      throw open.aborted("Cancelled", `removing ${id} was cancelled`, todo, others);
    if (loss?.isRefused === true || (loss?.isWithdrawn === true && loss.reporter !== device.id))
      throw open.aborted(
        "Declined",
        `${other} refused to confirm that ${id} is lost${reasonsFor(ledger, report, others)}`,
        todo,
      );
    throw open.error("Timeout", `${other} has not confirmed that ${id} is lost`, todo, others);
  }
}
