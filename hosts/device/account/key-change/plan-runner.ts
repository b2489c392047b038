/**
 * Runs a key change that this device proposes. It publishes the change on the ledger as a *plan*,
 * waits until enough devices consent, and executes it with retries. No lock is held while users
 * decide, which can take days. A *leaver*, a device that the plan removes, is asked only if the
 * others cannot form the quorums without it.
 *
 * A key change generates, replaces or reshares the account's threshold keys, or removes members. It
 * can need three quorums (`quorums.ts`): enough current holders to contribute their shares, all new
 * holders, and enough voters to adopt the next *constitution*, the list of members and keys.
 * `reconciler.until` waits for a condition, and returns false at its deadline.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import type { KeyChangeDevice, KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { isHeld } from "../../../../runtime/account/locks.ts";
import { outdatedAmong, outdatedError } from "../../../../runtime/ledger/format-support.ts";
import { quotedReason } from "../../../../runtime/membership/proposal-notes.ts";
import { requirePace } from "../../../../runtime/session/open/arguments.ts";
import { onlineMembers } from "../context.ts";
import type { KeyChangeOptions } from "../options.ts";
import { requireCurrent } from "../outdated.ts";
import type { Need } from "../outdated.ts";
import { whileMember } from "../refusal.ts";
import { membershipOf } from "../standing.ts";
import { idsOf, requireSharing } from "../sharing.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import { ROUND_TRIP, WEEK, generatesKey, takesLock } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { answersTo, blockers, requiredQuorums, refusersOf, remainingKeys } from "./quorums.ts";
import { describePlan, planBlockers, readinessTest } from "./progress.ts";
import type { DutyTest } from "./quorums.ts";
import type { KeepRunning } from "./resume.ts";
import { ifDeviceIsLost, kitWithKeysOr } from "../advice.ts";

/** The content of a key change, before the deadline and the devices to ask are added. */
export type Draft = Pick<KeyPlan, "operation" | "keys" | "remove">;

export interface ProposalOptions extends Pick<KeyChangeOptions, "signal" | "pace"> {
  /** The devices whose consent and shares may be used, besides this one. By default, all. */
  readonly devices?: readonly string[] | undefined;
  /** True if background work proposes the change, and not a user. */
  readonly automatic?: boolean;
  /**
   * Forces asking the device that is being removed. By default it is asked only if too few of the
   * other devices are online.
   */
  readonly asksLeaver?: boolean;
}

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

/**
 * Epochs until an automatic plan expires. Giving guardians their shares needs each of them online
 * twice, which can take weeks.
 */
const AUTOMATIC_WAIT = 12 * WEEK;
const ATTEMPTS = 4;
/** Failure reasons after which another attempt may succeed. */
const TRANSIENT_REASONS = new Set<ProtocolError["reason"]>(["Timeout", "Expired", "StaleKey"]);

export class PlanRunner {
  readonly #context: KeyContext;
  readonly #execute: (execution: Execution) => Promise<void>;
  readonly #keepRunning: KeepRunning;
  /**
   * Ids of the plan sessions that were aborted because they need the consent of a device being
   * removed, which they had not asked.
   */
  readonly #needingLeaver = new Set<string>();

  constructor(
    context: KeyContext,
    execute: (execution: Execution) => Promise<void>,
    keepRunning: KeepRunning,
  ) {
    this.#context = context;
    this.#keepRunning = keepRunning;
    this.#execute = execute;
  }

  /**
   * Runs a drafted key change to its end. Returns true once it is done, or if there is no draft.
   * Returns false if it must be proposed again with `asksLeaver`.
   */
  async tryPlan(draft: Draft | undefined, options: ProposalOptions): Promise<boolean> {
    if (draft === undefined) return true;
    const params = this.#buildPlan(draft, options);
    return whileMember(this.#context, describePlan(params), options.signal, (signal) =>
      this.#run(params, { ...options, signal }),
    );
  }

  async #run(params: KeyPlan, options: ProposalOptions): Promise<boolean> {
    const { agent, device } = this.#context;
    await requireCurrent(this.#context, describePlan(params), this.#needs(params), options.signal);
    const run = agent.start(keyChangeProtocol, {
      params,
      participants: { proposer: device.id },
      expires: params.deadline + 2 * WEEK,
      inputs: this.steps(options),
      ...present({ signal: options.signal }),
    });
    // A `replaceKey` may have made its key already, and must not make a second one.
    if (params.operation !== "replace") this.#keepRunning(run);
    try {
      await run.result;
    } catch (error) {
      if (this.#needingLeaver.delete(run.session.id)) return false;
      // A device that has removed itself cannot write the session's end record.
      if (!this.#hasLeft(params)) throw clockSkewCause(error) ?? error;
    }
    return true;
  }

  /**
   * Returns the members that a plan cannot do without. An automatic dealing does not wait for a
   * guardian's upgrade, since the guardian would meanwhile lack its share.
   */
  #needs(plan: KeyPlan): readonly Need[] {
    const receivers = plan.automatic ? [] : plan.keys.flatMap(({ members }) => members);
    const devices = [...new Set(receivers)];
    return [...requiredQuorums(this.#context, plan), { devices, count: devices.length }];
  }

  /**
   * Adds the deadline and the devices to ask to a draft. Throws if the available devices cannot
   * form the quorums that the change needs.
   */
  #buildPlan(draft: Draft, options: ProposalOptions): KeyPlan {
    const { devices: listed, pace = 1, automatic = false, asksLeaver = false } = options;
    const { ledger, time, device } = this.#context;
    const { height, devices } = ledger.state.constitution;
    requirePace(keyChangeProtocol, pace);
    const deadline =
      time.epoch() + Math.max(automatic ? AUTOMATIC_WAIT : WEEK, 2 * ROUND_TRIP * pace);
    const plan = { ...draft, asked: [], height, deadline, pace, automatic };
    this.#requireKeysUnchanged(plan);
    const quorums = requiredQuorums(this.#context, plan);
    const newHolders = new Set(draft.keys.flatMap(({ members }) => members));
    const available = idsOf(devices).filter(
      (id) => id === device.id || (listed?.includes(id) ?? true),
    );
    for (const { duty, devices: group, count } of quorums) {
      const missing = group.filter((id) => !available.includes(id));
      if (duty === "receives" || group.length - missing.length >= count) continue;
      const what = `the change needs ${count} ${duty === "votes" ? "voting devices" : "share holders"}, and ${missing.length === 0 ? `the account has ${group.length}` : `${group.length - missing.length} are online`}`;
      throw this.#unavailableError("InvalidState", what, missing);
    }
    const staying = available.filter((id) => id === device.id || !draft.remove.includes(id));
    const online = onlineMembers(this.#context);
    const needsLeaver =
      asksLeaver ||
      blockers(quorums, (id) => staying.includes(id) && online.includes(id)).length > 0;
    const asked = idsOf(devices)
      .filter((id) => (needsLeaver ? available : staying).includes(id) || newHolders.has(id))
      .filter((id) => quorums.some((quorum) => quorum.devices.includes(id)));
    return { ...plan, asked };
  }

  /**
   * Returns the actions of the proposer's role in the key change protocol.
   * @param callOptions the caller's options; absent for a plan that resumed after a restart
   */
  steps(callOptions?: ProposalOptions): KeyChangeDevice {
    const planOf = (session: string): Plan => {
      const plan = this.#context.plans.get(session);
      if (plan === undefined) throw new TypeError("a running plan is not on the ledger");
      return plan;
    };
    return {
      awaitConsent: async (session, signal) => {
        if (callOptions !== undefined)
          await this.#requireReachable(planOf(session), signal, callOptions);
        await this.#awaitReady(planOf(session), signal, callOptions);
      },
      apply: (session, signal) => this.#apply(planOf(session), signal, callOptions),
    };
  }

  /**
   * Throws `Timeout` early if too few devices acknowledge the plan, instead of waiting a week for
   * users who never saw it.
   */
  async #requireReachable(
    plan: Plan,
    signal: AbortSignal,
    callOptions: ProposalOptions,
  ): Promise<void> {
    const { ledger, reconciler, time, device } = this.#context;
    const silent = (): readonly string[] => {
      const answers = answersTo(this.#context, plan);
      const outdated = outdatedAmong(ledger, [...answers.keys()]);
      return planBlockers(this.#context, plan, (id) => answers.has(id) && !outdated.includes(id));
    };
    const deadline = time.epoch() + ROUND_TRIP * plan.params.pace;
    const haveEnoughAcknowledged = (): boolean => {
      this.#abortIfLeaverNeeded(plan, callOptions);
      return silent().length === 0;
    };
    if (await reconciler.until(haveEnoughAcknowledged, { deadline, signal })) return;
    this.#abortIfLeaverNeeded(plan, callOptions, silent());
    const outdated = outdatedAmong(ledger, silent());
    if (outdated.length > 0)
      throw outdatedError(describePlan(plan.params), outdated, { device: device.id });
    throw this.#unavailableError(
      "Timeout",
      `${describePlan(plan.params)} cannot reach ${silent().join(", ")}`,
      silent(),
    );
  }

  /**
   * Waits until enough devices have consented and are online, or the change has already happened.
   * Throws if the plan is refused, expires or no longer fits the account.
   */
  async #awaitReady(plan: Plan, signal: AbortSignal, callOptions?: ProposalOptions): Promise<void> {
    const { reconciler, device } = this.#context;
    const waitingFor = (): readonly string[] =>
      planBlockers(this.#context, plan, readinessTest(this.#context, plan));
    const isReady = (): boolean => {
      if (this.#isDone(plan.params)) return true;
      this.#requireKeysUnchanged(plan.params);
      if (callOptions !== undefined) this.#abortIfLeaverNeeded(plan, callOptions);
      this.#throwIfRefused(plan);
      return waitingFor().length === 0;
    };
    if (await reconciler.until(isReady, { deadline: plan.params.deadline, signal })) return;
    throw new ProtocolError({
      code: "Timeout",
      reason: "Expired",
      what: `${describePlan(plan.params)} expired while waiting for ${waitingFor().join(", ")}`,
      todo: "Try again, answer the question on these devices and keep them online",
      where: { device: device.id },
      missing: waitingFor(),
    });
  }

  /**
   * Executes a plan that has consent. Retries after failures that may pass: a lost lock, a timeout,
   * a device that went offline, or a concurrent membership change.
   */
  async #apply(plan: Plan, signal: AbortSignal, callOptions?: ProposalOptions): Promise<void> {
    const { ledger, reconciler, time, device } = this.#context;
    const { state } = ledger;
    const usesLock = takesLock(plan.params);
    for (let attempt = 1; ; attempt++) {
      if (usesLock) await this.#awaitLockFree(signal);
      await this.#awaitReady(plan, signal, callOptions);
      if (this.#isDone(plan.params)) return;
      const { height } = state.constitution;
      const token = state.nextToken("resharing");
      const isReady = readinessTest(this.#context, plan);
      try {
        return await this.#execute({ plan, isReady, signal });
      } catch (error) {
        if (!(error instanceof ProtocolError) || error.blamed.length > 0 || attempt === ATTEMPTS)
          throw error;
        const missedLock =
          usesLock &&
          (state.nextToken("resharing") === token || state.lock("resharing")?.holder !== device.id);
        const timedOut = error.code === "Timeout" || TRANSIENT_REASONS.has(error.reason);
        const wentOffline =
          planBlockers(this.#context, plan, readinessTest(this.#context, plan)).length > 0;
        const isTransient =
          missedLock || wentOffline || timedOut || state.constitution.height > height;
        if (!isTransient || time.epoch() >= plan.params.deadline) throw error;
        // Back off for `attempt` epochs.
        await reconciler.until(() => false, { deadline: time.epoch() + attempt, signal });
      }
    }
  }

  /**
   * Waits until this device leads no open resharing, such as one resumed after a restart, and then
   * until the `resharing` lock is released or its current lease ends. It does not take the lock.
   */
  async #awaitLockFree(signal: AbortSignal): Promise<void> {
    const { ledger, reconciler, time, device, lockedResharings } = this.#context;
    const isIdle = (): boolean =>
      lockedResharings.open(time.epoch()).every(({ leader }) => leader !== device.id);
    await reconciler.until(isIdle, { signal });
    const isFree = (): boolean => !isHeld(ledger.state.lock("resharing"), time.epoch());
    await reconciler.until(isFree, {
      deadline: ledger.state.lock("resharing")?.until ?? 0,
      signal,
    });
  }

  /**
   * Aborts a key-change plan, so that it is proposed again, if the devices that were asked cannot
   * form the quorums and a device being removed could complete them.
   * @param silent devices that have not acknowledged the plan, which count as offline
   */
  #abortIfLeaverNeeded(
    { id: session, params }: Plan,
    callOptions: ProposalOptions,
    silent: readonly string[] = [],
  ): void {
    const online = new Set(onlineMembers(this.#context).filter((id) => !silent.includes(id)));
    const leavers = params.remove.filter(
      (id) => !params.asked.includes(id) && (callOptions.devices?.includes(id) ?? true),
    );
    const suffice = (devices: readonly string[]): boolean =>
      blockers(
        requiredQuorums(this.#context, params),
        (id) => devices.includes(id) && online.has(id),
      ).length === 0;
    if (
      callOptions.asksLeaver === true ||
      suffice(params.asked) ||
      !suffice([...params.asked, ...leavers])
    )
      return;
    this.#needingLeaver.add(session);
    throw new ProtocolError({
      code: "Aborted",
      reason: "NoQuorum",
      what: `${describePlan(params)} needs the consent of ${leavers.join(", ")}`,
      todo: "No action is needed: the change is proposed again automatically",
    });
  }

  /**
   * Returns true if this device was removed as its own plan intended. A `remove` plan counts even
   * if its keys are not reshared yet: another device may have removed this one first, and the
   * others then reshare them. Any other plan must be done.
   */
  #hasLeft(plan: KeyPlan): boolean {
    const { device } = this.#context;
    const isGone = plan.remove.includes(device.id) && membershipOf(this.#context) === "removed";
    return isGone && (plan.operation === "remove" || this.#isDone(plan));
  }

  #isDone(plan: KeyPlan): boolean {
    const { state } = this.#context.ledger;
    return (
      remainingKeys(this.#context, plan).length === 0 &&
      plan.remove.every((id) => state.member(id) === undefined)
    );
  }

  /** Throws if a planned key or its intended holders have changed since the plan was made. */
  #requireKeysUnchanged(plan: KeyPlan): void {
    const { keys, ledger } = this.#context;
    for (const key of remainingKeys(this.#context, plan)) {
      requireSharing(ledger, key, plan.operation === "entrust" ? "guardian" : "device");
      if (!isOutdated(plan, key, keys.entryOf(key.keyset))) continue;
      if (generatesKey(plan)) throw keys.concurrentKeygenError(key.keyset);
      throw keys.stateError(
        `the ${key.keyset} key has changed meanwhile`,
        "Check status(), and try again if the change is still wanted",
      );
    }
  }

  #throwIfRefused(plan: Plan): void {
    const answers = answersTo(this.#context, plan);
    const refusers = refusersOf(this.#context, plan).map(
      (id) => id + quotedReason(answers.get(id)?.reason),
    );
    if (refusers.length === 0) return;
    throw new ProtocolError({
      code: "Aborted",
      reason: "Declined",
      what: `${describePlan(plan.params)} was refused by ${refusers.join(", ")}`,
      todo: "Try again when they can agree",
    });
  }

  #unavailableError(
    code: "InvalidState" | "Timeout",
    what: string,
    missing: readonly string[],
  ): ProtocolError {
    const { ledger } = this.#context;
    const todo =
      missing.length === 0
        ? kitWithKeysOr(
            this.#context,
            ledger.state.constitution.keys.map(({ keyset }) => keyset),
            "Recover the key through the guardians, or generate another with replaceKey",
          )
        : `Bring ${missing.join(", ")} online and try again, or pass pace to wait longer. ${ifDeviceIsLost(this.#context)}`;
    return new ProtocolError({
      code,
      what,
      todo,
      missing,
      where: { device: this.#context.device.id },
    });
  }
}

/**
 * Finds a `ClockSkew` error in the chain of causes. The plan's session wraps its action's errors as
 * `ActionFailed`.
 */
function clockSkewCause(error: unknown): ProtocolError | undefined {
  if (!(error instanceof ProtocolError)) return undefined;
  return error.reason === "ClockSkew" ? error : clockSkewCause(error.cause);
}
