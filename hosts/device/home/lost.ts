/** A device's part in removing a lost one. `runtime/membership/loss.ts` has the rules. */
import { amended } from "../../../runtime/account/amendment.ts";
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { FORMAT_SESSION } from "../../../runtime/ledger/format-support.ts";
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
import { refusalReasons } from "../../../runtime/membership/proposal-notes.ts";
import type { CallOptions } from "../account/calls.ts";
import { askPolicy, cooldownOf } from "../account/policy.ts";
import type { PendingWork } from "../account/reconcile.ts";
import type { OpenDevice } from "./lifecycle.ts";
import { DAY } from "./options.ts";

/** A reported loss that this device has not adopted. */
export interface LossStatus {
  /** Id of the device reported as lost. */
  readonly lost: string;
  /** Ids of the device that reported the loss and of the one that has to confirm it. */
  readonly survivors: readonly string[];
  /** Whether both survivors have signed. */
  readonly confirmed: boolean;
  /** On a guardian: the epoch at which it follows the survivors. */
  readonly followsAt?: number;
}

/** Options of `Home.lost`. */
export interface LostOptions extends CallOptions {
  /** Removes the device even if a key has too few shares without it. */
  readonly abandonKeys?: boolean;
}

export const REPORT_LIFETIME = 14 * DAY;

export class Losses {
  readonly #open: OpenDevice;
  /** The witness's questions and approvals, by report. */
  readonly #questions = new Map<string, AbortController>();
  readonly #approved = new Set<string>();
  /** The calls of `lost` in progress. Each is the user's confirmation. */
  readonly calls = new Set<{ readonly id: string }>();
  #hasWarned = false;
  #cancelTimer = (): void => undefined;

  constructor(open: OpenDevice) {
    this.#open = open;
    for (const session of [lossReports.session, FORMAT_SESSION])
      open.ledger.subscribe(() => open.notify(), { session });
    open.watch(() => this.#step());
    open.notify();
  }

  status(): readonly LossStatus[] {
    return this.live().map((loss) => {
      const followsAt = this.#followsAt(loss);
      const status = {
        lost: loss.lost,
        survivors: [loss.reporter, loss.witness],
        confirmed: loss.outcome !== undefined,
      };
      return followsAt === undefined ? status : { ...status, followsAt };
    });
  }

  /** The reports that a survivor has yet to sign. */
  pending(): readonly PendingWork[] {
    return this.live()
      .filter(({ outcome }) => outcome === undefined)
      .map(({ lost, reporter, witness, witnessed }) => ({
        kind: "removal",
        subject: lost,
        waitingFor: [witnessed === undefined ? witness : reporter],
      }));
  }

  live(): readonly Loss[] {
    return lossesIn(this.#open.ledger).filter(
      (loss) => loss.outcome !== undefined || this.#isPending(loss),
    );
  }

  #isPending({ isWithdrawn, isRefused, reportedAt }: Loss): boolean {
    return !isWithdrawn && !isRefused && this.#open.time.epoch() < reportedAt + REPORT_LIFETIME;
  }

  /** Derives the next action from the ledger, so that it resumes after a restart. */
  #step(): void {
    const open = this.#open;
    const losses = open.isClosed ? [] : lossesIn(open.ledger);
    this.#cancelTimer();
    for (const [report, question] of this.#questions)
      if (!losses.some((loss) => loss.report === report && this.#isPending(loss))) question.abort();
    const decided = losses.find(({ outcome }) => outcome !== undefined);
    if (decided !== undefined) return this.#follow(decided);
    if (open.catchUp !== undefined) return;
    for (const loss of losses) {
      const { report, reporter, witness, witnessed, isWithdrawn } = loss;
      const isReporter = reporter === open.device.id;
      if (!this.#isPending(loss)) {
        if (isReporter && !isWithdrawn) lossCancellations.write(open, { report });
      } else if (isReporter && witnessed !== undefined) this.#sign(loss, witnessed);
      else if (witness === open.device.id && witnessed === undefined) this.#witness(loss);
    }
  }

  #witness(loss: Loss): void {
    const { ledger, device, options } = this.#open;
    const { report, reporter, lost } = loss;
    const hasReported = this.live().some((own) => own.reporter === device.id && own.lost === lost);
    // If both survivors report at once, the report of the lower id proceeds.
    if (hasReported && device.id < reporter) return;
    const on = ledger.state.constitution;
    const next = amended(on, { remove: [lost] }, (id) => ledger.ends(id));
    if (hasReported || this.#approved.has(report) || [...this.calls].some(({ id }) => id === lost))
      return this.#sign(loss, next);
    if (this.#questions.has(report)) return;
    const question = new AbortController();
    this.#questions.set(report, question);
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

  #sign(loss: Loss, next: Constitution): void {
    const open = this.#open;
    const { id } = open.device;
    open.account.keeper
      .attest((secret) => {
        const losses = lossesIn(open.ledger);
        const isPending = losses.some(
          (each) => each.report === loss.report && this.#isPending(each),
        );
        const isBound = losses.some(
          ({ outcome, witness, witnessed, isWithdrawn }) =>
            outcome !== undefined || (witness === id && witnessed !== undefined && !isWithdrawn),
        );
        return isPending && !isBound
          ? lossSignatures.sign(open, signLoss(loss, next, secret))
          : undefined;
      }, loss.reporter === id)
      .catch(open.options.onError);
  }

  #follow(loss: Loss): void {
    const open = this.#open;
    const { device, time, options } = open;
    const { report, reporter, witness, lost, outcome } = loss;
    if (outcome === undefined) return;
    if (lost === device.id) {
      if (this.#hasWarned || outcome.constitution.members.some(({ id }) => id === lost)) return;
      this.#hasWarned = true;
      throw open.error(
        "NotAdmitted",
        `${reporter} and ${witness} have removed this device as lost`,
        "Join again under a new name. If they were stolen, have a guardian start a recovery at once",
      );
    }
    const due = [reporter, witness].includes(device.id) ? 0 : this.#followsAt(loss);
    if (due === undefined) {
      if (open.catchUp === undefined) lossNotices.write(open, { report });
    } else if (due > time.epoch()) this.#cancelTimer = time.at(due, () => open.notify());
    else open.adopt(outcome).catch(options.onError);
  }

  /** The delay gives the user of a wrongly removed device time to start a recovery with the guardians. */
  #followsAt({ report }: Loss): number | undefined {
    const { ledger, device, options } = this.#open;
    const notice = lossNotices
      .read(ledger)
      .find(({ author, payload }) => author === device.id && payload.report === report);
    return notice && notice.epoch + (cooldownOf(options) ?? 2 * DAY);
  }
}
