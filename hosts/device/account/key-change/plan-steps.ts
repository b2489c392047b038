/**
 * The proposer's two steps in a published plan: it waits until enough devices consent, and then
 * executes the plan with retries. No lock is held while users decide, which can take days.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { isHeld } from "../../../../runtime/account/locks.ts";
import { outdatedAmong, outdatedError } from "../../../../runtime/ledger/format-support.ts";
import { quotedReason } from "../../../../runtime/membership/proposal-notes.ts";
import { onlineMembers } from "../context.ts";
import { ROUND_TRIP, takesLock } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { requireKeysUnchanged, unavailableError } from "./planning.ts";
import type { ProposalOptions } from "./planning.ts";
import { describePlan, isCarriedOut, planBlockers, readinessTest } from "./progress.ts";
import { answersTo, blockers, refusersOf, requiredQuorums } from "./quorums.ts";
import type { DutyTest } from "./quorums.ts";

/** The arguments of one attempt to execute a planned key change. */
export interface Execution {
  readonly plan: Plan;
  /**
   * Returns true for a device that has consented to this duty (contributing its share, voting, or
   * receiving a share) and is online. With a `pace` above 1, which multiplies the timeouts, consent
   * is enough.
   */
  readonly isReady: DutyTest;
  readonly signal: AbortSignal;
}

export type Execute = (execution: Execution) => Promise<void>;

/** The call that waits for a plan. A plan that has resumed after a restart has none. */
export interface Caller extends Pick<ProposalOptions, "devices" | "asksLeaver"> {
  /** Called before the plan aborts for lack of a leaver's consent, so that the call proposes it again. */
  readonly onLeaverNeeded: () => void;
}

const ATTEMPTS = 4;
/** Failure reasons after which another attempt may succeed. */
const TRANSIENT_REASONS = new Set<ProtocolError["reason"]>(["Timeout", "Expired", "StaleKey"]);

export class PlanSteps {
  readonly #context: KeyContext;
  readonly #plan: Plan;
  readonly #signal: AbortSignal;
  readonly #caller: Caller | undefined;

  constructor(context: KeyContext, plan: Plan, signal: AbortSignal, caller: Caller | undefined) {
    this.#context = context;
    this.#plan = plan;
    this.#signal = signal;
    this.#caller = caller;
  }

  async awaitConsent(): Promise<void> {
    if (this.#caller !== undefined) await this.#requireReachable();
    await this.#awaitReady();
  }

  async apply(execute: Execute): Promise<void> {
    const context = this.#context;
    const plan = this.#plan;
    const { reconciler, time } = context;
    const signal = this.#signal;
    for (let attempt = 1; ; attempt++) {
      if (takesLock(plan.params)) await this.#awaitLockFree();
      await this.#awaitReady();
      if (isCarriedOut(context, plan.params)) return;
      const isTransient = this.#transienceTest();
      try {
        return await execute({ plan, isReady: readinessTest(context, plan), signal });
      } catch (error) {
        const mayRepeat = attempt < ATTEMPTS && time.epoch() < plan.params.deadline;
        if (!mayRepeat || !isTransient(error)) throw error;
      }
      await reconciler.until(() => false, { deadline: time.epoch() + attempt, signal });
    }
  }

  /**
   * Throws `Timeout` early if too few devices acknowledge the plan, instead of waiting a week for
   * users who never saw it.
   */
  async #requireReachable(): Promise<void> {
    const context = this.#context;
    const { ledger, reconciler, time, device } = context;
    const { params } = this.#plan;
    const haveEnoughAcknowledged = (): boolean => {
      this.#abortIfLeaverNeeded();
      return this.#silentDevices().length === 0;
    };
    const wait = { deadline: time.epoch() + ROUND_TRIP * params.pace, signal: this.#signal };
    if (await reconciler.until(haveEnoughAcknowledged, wait)) return;
    const silent = this.#silentDevices();
    this.#abortIfLeaverNeeded(silent);
    const outdated = outdatedAmong(ledger, silent);
    if (outdated.length > 0)
      throw outdatedError(describePlan(params), outdated, { device: device.id });
    const what = `${describePlan(params)} cannot reach ${silent.join(", ")}`;
    throw unavailableError(context, "Timeout", what, silent);
  }

  /**
   * Waits until enough devices have consented and are online, or the change has already happened.
   * Throws if the plan is refused, expires or no longer fits the account.
   */
  async #awaitReady(): Promise<void> {
    const context = this.#context;
    const { params } = this.#plan;
    const isReady = (): boolean => {
      if (isCarriedOut(context, params)) return true;
      requireKeysUnchanged(context, params);
      this.#abortIfLeaverNeeded();
      this.#throwIfRefused();
      return this.#unreadyDevices().length === 0;
    };
    const wait = { deadline: params.deadline, signal: this.#signal };
    if (await context.reconciler.until(isReady, wait)) return;
    const missing = this.#unreadyDevices();
    throw new ProtocolError({
      code: "Timeout",
      reason: "Expired",
      what: `${describePlan(params)} expired while waiting for ${missing.join(", ")}`,
      todo: "Try again, answer the question on these devices and keep them online",
      where: { device: context.device.id },
      missing,
    });
  }

  /**
   * Waits until this device leads no open resharing, such as one resumed after a restart, and then
   * until the `resharing` lock is released or its current lease ends. It does not take the lock.
   */
  async #awaitLockFree(): Promise<void> {
    const { ledger, reconciler, time, device, lockedResharings } = this.#context;
    const signal = this.#signal;
    const isIdle = (): boolean =>
      lockedResharings.open(time.epoch()).every(({ leader }) => leader !== device.id);
    await reconciler.until(isIdle, { signal });
    const isFree = (): boolean => !isHeld(ledger.state.lock("resharing"), time.epoch());
    await reconciler.until(isFree, {
      deadline: ledger.state.lock("resharing")?.until ?? 0,
      signal,
    });
  }

  /** Returns a test for whether the failure of an attempt that starts now may pass. */
  #transienceTest(): (error: unknown) => boolean {
    const { ledger, device } = this.#context;
    const { state } = ledger;
    const { height } = state.constitution;
    const token = state.nextToken("resharing");
    return (error) => {
      if (!(error instanceof ProtocolError) || error.blamed.length > 0) return false;
      const missedLock =
        takesLock(this.#plan.params) &&
        (state.nextToken("resharing") === token || state.lock("resharing")?.holder !== device.id);
      const timedOut = error.code === "Timeout" || TRANSIENT_REASONS.has(error.reason);
      const wentOffline = this.#unreadyDevices().length > 0;
      return missedLock || timedOut || wentOffline || state.constitution.height > height;
    };
  }

  /**
   * Aborts the plan if the devices that were asked cannot form the quorums, and a leaver could
   * complete them.
   * @param silent devices that count as offline
   */
  #abortIfLeaverNeeded(silent: readonly string[] = []): void {
    const caller = this.#caller;
    if (caller === undefined || caller.asksLeaver === true) return;
    const { params } = this.#plan;
    const online = new Set(onlineMembers(this.#context).filter((id) => !silent.includes(id)));
    const quorums = requiredQuorums(this.#context, params);
    const suffice = (devices: readonly string[]): boolean =>
      blockers(quorums, (id) => devices.includes(id) && online.has(id)).length === 0;
    const leavers = params.remove.filter(
      (id) => !params.asked.includes(id) && (caller.devices?.includes(id) ?? true),
    );
    if (suffice(params.asked) || !suffice([...params.asked, ...leavers])) return;
    caller.onLeaverNeeded();
    throw new ProtocolError({
      code: "Aborted",
      reason: "NoQuorum",
      what: `${describePlan(params)} needs the consent of ${leavers.join(", ")}`,
      todo: "No action is needed: the change is proposed again automatically",
    });
  }

  #throwIfRefused(): void {
    const answers = answersTo(this.#context, this.#plan);
    const refusers = refusersOf(this.#context, this.#plan).map(
      (id) => id + quotedReason(answers.get(id)?.reason),
    );
    if (refusers.length === 0) return;
    throw new ProtocolError({
      code: "Aborted",
      reason: "Declined",
      what: `${describePlan(this.#plan.params)} was refused by ${refusers.join(", ")}`,
      todo: "Try again when they can agree",
    });
  }

  /** Returns the needed devices that have not acknowledged the plan, or are outdated. */
  #silentDevices(): readonly string[] {
    const answers = answersTo(this.#context, this.#plan);
    const outdated = outdatedAmong(this.#context.ledger, [...answers.keys()]);
    return planBlockers(
      this.#context,
      this.#plan,
      (id) => answers.has(id) && !outdated.includes(id),
    );
  }

  /** Returns the needed devices that have not consented, or are offline. */
  #unreadyDevices(): readonly string[] {
    return planBlockers(this.#context, this.#plan, readinessTest(this.#context, this.#plan));
  }
}
