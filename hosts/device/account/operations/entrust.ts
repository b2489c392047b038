/**
 * Decides when guardians get key shares, and which guardians: on a call to `entrust`, and
 * automatically when keys or guardians change. A *plan* is the proposal on the ledger, and its
 * *dealing* is the resharing session from the devices to the guardians. A dealing needs every
 * receiving guardian online twice, which can take weeks, so one that makes no progress is restarted
 * with the guardians that have responded.
 *
 * A *guardian* is a member that holds shares of the account's threshold keys only so that the
 * account can be recovered. A *keyset* is a key's name, and a *sharing* is a set of holders with a
 * threshold. A *package* is the public record of one set of shares, and a plan's `leader` is the
 * device that proposed it. The `reconciler` calls `#dueDealings` and `#dueRestarts` repeatedly, and
 * runs the work that they return.
 */
import type { PlannedKey } from "../../../../protocols/key-change/context.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { show } from "../../../../runtime/event/show.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import { onlineMembers } from "../context.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import {
  CATCH_UP,
  ROUND_TRIP,
  WEEK,
  dealingExpiry,
  generatesKey,
  standBy,
} from "../key-change/context.ts";
import type { KeyContext, Plan } from "../key-change/context.ts";
import type { Draft } from "../key-change/planning.ts";
import type { Proposer } from "../key-change/proposer.ts";
import { answersTo, blockers, refusersOf } from "../key-change/quorums.ts";
import { dueSharing, isStranded, dealersFor } from "../key-change/targets.ts";
import type { Sharing } from "../options.ts";
import type { DueWork } from "../follow-up.ts";
import { authorsOf } from "../session-log.ts";
import type { LoggedSession } from "../session-log.ts";
import {
  fillToThreshold,
  guardiansOf,
  isSameSet,
  isSameSharing,
  sharingOf,
  withoutFormer,
} from "../sharing.ts";
import { sourceShare } from "./device-dealing.ts";
import { postpone, postponedGuardians } from "../key-change/postponed.ts";
import { openedStep } from "../../../../runtime/event/record.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { ON_MEMBERS } from "../follow-up.ts";
import { chosenGuardians } from "../secrets/escrow-sharing.ts";

/** Epochs without progress after which a device restarts its own automatic dealing. */
const RESTART_AFTER = 2 * WEEK;
/** Epochs without progress after which a device takes over another device's automatic dealing. */
const TAKE_OVER_AFTER = 3 * WEEK;

export class Entrusting {
  readonly #context: KeyContext;
  readonly #proposer: Proposer;

  constructor(context: KeyContext, proposer: Proposer) {
    this.#context = context;
    this.#proposer = proposer;
    context.reconciler.add({
      kind: "guardians",
      on: ON_MEMBERS,
      due: () => [...this.#dueDealings(), ...this.#dueRestarts()],
      dueAt: () => context.plans.open(context.time.epoch()).map((plan) => this.#stalledAt(plan)),
    });
  }

  /**
   * Returns the epoch since which this guardian has been owed a share of some key, or `undefined`
   * if it is owed none. It is owed one while a dealing to it is due or open, unless it already has
   * its share of a recoverable key. `status()` reports this as `behindSince`.
   */
  neededSince(id: string): number | undefined {
    const { ledger, packages, plans, recoverySet, time } = this.#context;
    const epochs = ledger.state.constitution.keys.flatMap(({ keyset }) => {
      const recoverable = packages.recoverable(keyset);
      if (recoverable !== undefined && packages.holdersOf(recoverable).includes(id)) return [];
      // Only `before` is used, which does not depend on the guardians that are passed.
      const { before } = this.#plannedKey(keyset, { members: [id], threshold: 1 });
      const isForGuardian = (key: PlannedKey): boolean =>
        key.keyset === keyset && key.members.includes(id) && show(key.before) === show(before);
      const attempts = plans.all().filter(({ params }) => params.keys.some(isForGuardian));
      const isNeeded =
        this.#dueGuardians(keyset)?.members.includes(id) === true ||
        attempts.some((plan) => plans.isOpen(plan, time.epoch()));
      if (!isNeeded) return [];
      return attempts.length > 0
        ? attempts.map((plan) => this.#openedAt(plan))
        : recoverySet.lastAcknowledgedAt(id);
    });
    return epochs.length > 0 ? Math.min(...epochs, time.epoch()) : undefined;
  }

  /**
   * Builds the plan that deals these keys to these guardians. Throws if this device lacks a share
   * of one of the keys.
   */
  async draft(keysets: readonly string[], guardians: Sharing): Promise<Draft> {
    for (const keyset of keysets) await sourceShare(this.#context, keyset);
    return {
      operation: "entrust",
      keys: [...new Set(keysets)].map((keyset) => this.#plannedKey(keyset, guardians)),
      remove: [],
    };
  }

  /**
   * Waits up to a round trip for the automatic resharings to guardians whose participants are all
   * online.
   */
  async settle(): Promise<void> {
    const { reconciler, time } = this.#context;
    const isSettled = (): boolean =>
      this.#dueDealings().every(({ waitingFor }) => waitingFor.length > 0);
    await reconciler.until(isSettled, { deadline: time.epoch() + ROUND_TRIP });
  }

  /**
   * Proposes the dealing that is due for a key, unless a device earlier in `leaders` does so first.
   * Guardians that it leaves out are recorded as *postponed*, to get their shares later.
   * @param leaders the devices that could propose it, in order of precedence
   */
  async #proposeAutomaticDealing(keyset: string, leaders: readonly string[]): Promise<void> {
    const { plans, time } = this.#context;
    if (plans.open(time.epoch()).some((plan) => this.#isStalled(plan))) await this.#catchUp();
    await standBy(
      this.#context,
      leaders,
      () => this.#isUnderWay(keyset) || this.#dueGuardians(keyset) === undefined,
    );
    let receivers: readonly string[] = [];
    const draft = async (): Promise<Draft | undefined> => {
      const target = this.#isUnderWay(keyset) ? undefined : this.#dueGuardians(keyset);
      if (target === undefined) return undefined;
      const first = this.#guardiansToDealFirst(keyset, target);
      receivers = first.members;
      const absent = target.members.filter((id) => !receivers.includes(id));
      postpone(this.#context, keyset, absent);
      return this.draft([keyset], first);
    };
    await this.#proposer.propose(draft, { automatic: true }).catch((error: unknown) => {
      // Ignore the failure if a receiving guardian was removed meanwhile. The next attempt deals to
      // the remaining guardians.
      if (receivers.every((id) => guardiansOf(this.#context.ledger).includes(id))) throw error;
    });
  }

  /**
   * Chooses the guardians that get shares first, since a resharing needs all its receivers. A key
   * that no guardian has yet goes only to the responsive guardians, if they reach the threshold.
   */
  #guardiansToDealFirst(keyset: string, target: Sharing): Sharing {
    const { packages } = this.#context;
    const current = packages.ofGuardians(keyset);
    if (current !== undefined && packages.isOfCurrentKey(current)) return target;
    const responsive = new Set([
      ...onlineMembers(this.#context),
      ...this.#lastResponses(keyset, target).map(({ author }) => author),
    ]);
    const first = { ...target, members: target.members.filter((id) => responsive.has(id)) };
    const canDealToResponsive =
      first.members.length >= first.threshold && !this.#wasRefused(this.#plannedKey(keyset, first));
    return canDealToResponsive ? first : target;
  }

  /**
   * Returns the latest resharing session that deals the devices' current shares of the key to any
   * of these guardians.
   */
  #lastDealing(keyset: string, { members }: Sharing): LoggedSession<unknown> | undefined {
    const { packages, keys } = this.#context;
    const packageHash = keys.entryOf(keyset)?.packageHash;
    if (packageHash === undefined) return undefined;
    return packages.resharings
      .all()
      .filter(
        ({ params, participants }) =>
          equalBytes(params.packageHash, packageHash) &&
          membersOf(participants, "member").some((id) => members.includes(id)),
      )
      .toSorted((a, b) => (a.expires ?? 0) - (b.expires ?? 0))
      .at(-1);
  }

  #openedAt({ id }: Plan): number {
    return this.#context.ledger.events({ session: id, step: openedStep })[0]?.epoch ?? 0;
  }

  /**
   * Returns the epoch at which an automatic plan to give guardians shares counts as stalled, which
   * means that its resharing has had no event for too long. Returns `Infinity` for a plan that the
   * user requested.
   */
  #stalledAt(plan: Plan): number {
    const { ledger, device, packages } = this.#context;
    if (!plan.params.automatic) return Infinity;
    const dealingEvents = packages.resharings
      .all()
      .filter(({ leader, expires }) => leader === plan.leader && expires === dealingExpiry(plan))
      .flatMap(({ id }) => ledger.events({ session: id }));
    const latest = Math.max(this.#openedAt(plan), ...dealingEvents.map(({ epoch }) => epoch));
    const stallAfter = plan.leader === device.id ? RESTART_AFTER : TAKE_OVER_AFTER;
    return latest + stallAfter;
  }

  #isStalled(plan: Plan): boolean {
    return this.#context.time.epoch() >= this.#stalledAt(plan);
  }

  /**
   * Waits until this device has read the relay's backlog and had time for its own next step. Before
   * that, a dealing can look stalled when it is not.
   */
  async #catchUp(): Promise<void> {
    const { backlog, reconciler, time, signal } = this.#context;
    if (backlog !== undefined)
      await waitUntil(() => !backlog.isUnread(), { watch: (wake) => backlog.watch(wake), signal });
    await reconciler.until(() => false, { deadline: time.epoch() + CATCH_UP });
  }

  /**
   * Returns the events by which guardians have responded in the key's latest dealing, oldest first.
   * A guardian first writes `Join` and later `Acknowledge`. Once any has acknowledged, only
   * acknowledgements are returned.
   */
  #lastResponses(keyset: string, guardians: Sharing): readonly SignedEvent[] {
    const { ledger } = this.#context;
    const last = this.#lastDealing(keyset, guardians);
    if (last === undefined) return [];
    const step =
      authorsOf(ledger, last, "member", "Acknowledge").length > 0 ? "Acknowledge" : "Join";
    return ledger
      .events({ session: last.id, step, authors: guardians.members })
      .toSorted((a, b) => a.epoch - b.epoch);
  }

  /**
   * Returns the work of restarting this device's automatic dealings, provided that enough devices
   * are online to deal. A dealing restarts in two cases:
   * - It has stalled, that is, had no event for too long.
   * - Absent guardians hold it up although a threshold has responded. It restarts without them, but
   *   only when a guardian other than the last to respond is online. Every guardian must respond
   *   anew, so restarting sooner would cost an extra visit.
   */
  #dueRestarts(): readonly DueWork[] {
    const { plans, agent, device, time } = this.#context;
    return plans.open(time.epoch()).flatMap((plan) => {
      const { id, leader, params } = plan;
      const [key] = params.keys;
      if (key === undefined || !params.automatic || leader !== device.id) return [];
      const answers = this.#lastResponses(key.keyset, key);
      const online = onlineMembers(this.#context);
      const isHeldUpByAbsentees =
        answers.length >= key.threshold &&
        answers.slice(0, -1).some(({ author }) => online.includes(author)) &&
        this.#guardiansToDealFirst(key.keyset, key).members.length < key.members.length;
      const isDue =
        (isHeldUpByAbsentees || this.#isStalled(plan)) &&
        this.#absentDealers(key.keyset).length === 0;
      const playing = agent.playing.find(({ session }) => session.id === id);
      if (!isDue || playing === undefined) return [];
      const run = async (): Promise<void> => {
        if (!isHeldUpByAbsentees) {
          await this.#catchUp();
          if (!this.#isStalled(plan)) return;
        }
        playing.cancel(
          isHeldUpByAbsentees
            ? "the key is dealt first to the guardians that have responded"
            : "the dealing has stalled",
        );
        await Promise.allSettled([playing.result]);
        await this.#proposeAutomaticDealing(key.keyset, [device.id]);
      };
      return { subject: `restart of ${id}`, waitingFor: [], run };
    });
  }

  /**
   * Returns the key's offline holders if too few are online to reshare it to the guardians, and
   * otherwise an empty list.
   */
  #absentDealers(keyset: string): readonly string[] {
    const { members: devices = [], threshold: count = 0 } = dealersFor(this.#context, keyset) ?? {};
    const online = onlineMembers(this.#context);
    return blockers([{ duty: "deals", devices, count }], (id) => online.includes(id));
  }

  /**
   * Describes a dealing of the key to these guardians. `before` identifies the guardians' current
   * shares, or the devices' if the guardians have none.
   */
  #plannedKey(keyset: string, guardians: Sharing): PlannedKey {
    const { keys, packages } = this.#context;
    const { groupKey, packageHash, threshold } = keys.require(keyset);
    const before = {
      groupKey,
      threshold,
      packageHash: packages.ofGuardians(keyset)?.id ?? packageHash,
    };
    return { keyset, ...sharingOf(guardians), before };
  }

  /**
   * Lists the keys whose guardians need new shares. This device can start a dealing if enough
   * holders are online and the devices need not reshare the key first.
   */
  #dueDealings(): readonly DueWork[] {
    const { ledger, device } = this.#context;
    return ledger.state.constitution.keys.flatMap(({ keyset }) => {
      const target = this.#dueGuardians(keyset);
      const source = target && dealersFor(this.#context, keyset);
      if (target === undefined || source === undefined) return [];
      const online = onlineMembers(this.#context);
      const dealers = this.#absentDealers(keyset);
      const offline = target.members.filter((id) => !online.includes(id));
      const leaders = source.members.filter((id) => online.includes(id));
      const canRun =
        !this.#isUnderWay(keyset) &&
        dealers.length === 0 &&
        dueSharing(this.#context, keyset) === undefined &&
        leaders.includes(device.id);
      return {
        subject: keyset,
        waitingFor: [...dealers, ...offline],
        run: canRun ? () => this.#proposeAutomaticDealing(keyset, leaders) : undefined,
      };
    });
  }

  /**
   * Returns true if an open key-change plan gives guardians shares of this key. Another device's
   * stalled plan is ignored, so that this device can take over.
   */
  #isUnderWay(keyset: string): boolean {
    const { plans, time, device } = this.#context;
    return plans
      .open(time.epoch())
      .filter((plan) => plan.leader === device.id || !this.#isStalled(plan))
      .some(
        ({ params }) =>
          params.operation === "entrust" && params.keys.some((key) => key.keyset === keyset),
      );
  }

  /**
   * Returns the guardians that should get fresh shares of the key, or `undefined` if no dealing is
   * due. One is due if the key is new, a guardian has left or lost its share, or further guardians
   * should hold it. The threshold never changes.
   *
   * It starts from the guardians' latest package or, if there is none, from the guardians named
   * when the key was generated, and drops those that have left. It then takes the first of these
   * groups that reaches the threshold, needs new shares, and has not been refused by a user:
   * 1. those guardians, the postponed ones and those that have joined since, with any others needed
   *    to reach the threshold;
   * 2. those guardians and the postponed ones;
   * 3. those guardians alone.
   */
  #dueGuardians(keyset: string): Sharing | undefined {
    const { packages, ledger } = this.#context;
    const current = packages.ofGuardians(keyset);
    const lastChosen =
      chosenGuardians(this.#context, keyset) ?? this.#guardiansFromKeyGeneration(keyset);
    if (lastChosen === undefined || isStranded(this.#context, keyset)) return undefined;
    const remaining = withoutFormer(ledger, lastChosen);
    const { threshold } = remaining;
    const withPostponed = new Set([
      ...remaining.members,
      ...postponedGuardians(this.#context, keyset),
    ]);
    // `excluded` lists the guardians that existed at the last dealing and got no share. Any other
    // guardian either got one or has joined since.
    const newcomers = guardiansOf(ledger).filter((id) => current?.excluded.includes(id) === false);
    // With threshold 1, a second guardian would be given the whole key.
    const members =
      threshold === 1 ? remaining.members : [...new Set([...withPostponed, ...newcomers])];
    const areSharesIntact =
      current !== undefined &&
      packages.isOfCurrentKey(current) &&
      isSameSet(packages.holdersOf(current), current.members);
    const widest = fillToThreshold({ members, threshold }, guardiansOf(ledger));
    return [
      widest,
      ...(threshold === 1 ? [] : [{ members: [...withPostponed], threshold }]),
      remaining,
    ].find(
      (target) =>
        target.members.length >= threshold &&
        !(areSharesIntact && isSameSharing(target, current)) &&
        !this.#wasRefused(this.#plannedKey(keyset, target)),
    );
  }

  /** Returns the guardians named in the plan that generated the key. */
  #guardiansFromKeyGeneration(keyset: string): Sharing | undefined {
    return this.#context.plans
      .all()
      .filter(({ params }) => generatesKey(params))
      .toSorted((a, b) => a.params.deadline - b.params.deadline)
      .flatMap(({ params }) => params.keys)
      .findLast((key) => key.keyset === keyset)?.guardians;
  }

  /**
   * Returns true if a user has refused the same automatic resharing to the guardians, in which case
   * it is not proposed again.
   */
  #wasRefused(key: PlannedKey): boolean {
    return this.#context.plans
      .all()
      .some(
        (plan) =>
          plan.params.automatic &&
          plan.params.keys.some(
            (one) =>
              isSameSharing(one, key) &&
              show(one.before?.packageHash) === show(key.before?.packageHash) &&
              !isOutdated(plan.params, one, this.#context.keys.entryOf(key.keyset)),
          ) &&
          refusersOf(this.#context, plan).some(
            (id) => answersTo(this.#context, plan).get(id)?.isUnable !== true,
          ),
      );
  }
}
