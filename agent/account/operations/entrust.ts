/** Gives guardians their shares, and keeps them current when keys or guardians change. */
import { ProtocolError } from "../../../dsl/index.ts";
import { aboutKey, resharingProtocol } from "../../../protocols/index.ts";
import type { ResharingParams } from "../../../protocols/index.ts";
import type { PlannedKey } from "../../../protocols/key-change/context.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { show } from "../../../runtime/event/show.ts";
import { onlineMembers } from "../context.ts";
import { isOutdated } from "../../../protocols/key-change/checks.ts";
import { ROUND_TRIP, WEEK, generatesKey, isUpgraded, standBy } from "../key-change/context.ts";
import type { KeyContext, Plan } from "../key-change/context.ts";
import type { Draft, Execution, Proposer } from "../key-change/proposer.ts";
import { answersTo, blockers, refusersOf, remainingKeys } from "../key-change/quorums.ts";
import { dueSharing, isStranded, sourceOf } from "../key-change/targets.ts";
import type { Sharing } from "../options.ts";
import type { DueWork } from "../reconcile.ts";
import { authorsOf } from "../session-log.ts";
import type { LoggedSession } from "../session-log.ts";
import {
  filledUp,
  guardiansOf,
  isSameSet,
  isSameSharing,
  sharingOf,
  withoutFormer,
} from "../sharing.ts";
import type { Resharings } from "./reshare.ts";
import { endPostponement, postpone, postponedGuardians } from "../key-change/postponed.ts";
import { readAbort } from "../../../runtime/session/finish/abort-record.ts";

export class Entrusting {
  readonly #context: KeyContext;
  readonly #resharings: Resharings;
  readonly #proposer: Proposer;

  constructor(context: KeyContext, resharings: Resharings, proposer: Proposer) {
    this.#context = context;
    this.#resharings = resharings;
    this.#proposer = proposer;
    context.reconciler.add({ kind: "guardians", due: () => this.#due() });
  }

  async draft(keysets: readonly string[], guardians: Sharing): Promise<Draft> {
    if (keysets.length === 0)
      throw new ProtocolError({
        code: "InvalidInput",
        what: "there is no key to entrust",
        todo: "Name a key that makeKey has generated",
      });
    for (const keyset of keysets) await this.#resharings.sourceShare(keyset);
    return {
      operation: "entrust",
      keys: [...new Set(keysets)].map((keyset) => this.#planned(keyset, guardians)),
      remove: [],
    };
  }

  /** All keys go at once, so that each guardian has to come online as seldom as possible. */
  async execute(execution: Execution): Promise<void> {
    const keys = remainingKeys(this.#context, execution.plan.params);
    const results = await Promise.allSettled(keys.map((key) => this.#deal(key, execution)));
    const { params } = execution.plan;
    const failed = remainingKeys(this.#context, params);
    for (const key of params.automatic ? [] : params.keys)
      if (!failed.includes(key)) endPostponement(this.#context, key.keyset);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Gives a refresh whose participants are all online the time to finish. */
  async settle(): Promise<void> {
    const { reconciler, time } = this.#context;
    const isSettled = (): boolean => this.#due().every(({ waitingFor }) => waitingFor.length > 0);
    await reconciler.until(isSettled, { deadline: time.epoch() + ROUND_TRIP });
  }

  #planned(keyset: string, guardians: Sharing): PlannedKey {
    const { keys, packages } = this.#context;
    const { groupKey, packageHash, threshold } = keys.require(keyset);
    const before = {
      groupKey,
      threshold,
      packageHash: packages.ofGuardians(keyset)?.id ?? packageHash,
    };
    return { keyset, ...sharingOf(guardians), before };
  }

  async #deal(key: PlannedKey, execution: Execution): Promise<void> {
    const { agent, packages, reconciler, time, ledger, keys, signal: closing } = this.#context;
    const { plan, signal } = execution;
    const session = await this.#sessionFor(key, execution);
    const isDealt = (): boolean => !remainingKeys(this.#context, plan.params).includes(key);
    const isOver = (): boolean => !packages.resharings.isOpen(session, time.epoch());
    const isSuperseded = (): boolean => !isDealt() && this.#isSuperseded(plan, key);
    try {
      await reconciler.until(() => isOver() || isSuperseded(), { signal });
    } finally {
      if (!isOver() && !closing.aborted)
        agent.playing
          .find((run) => run.session.id === session.id)
          ?.cancel("its plan was withdrawn");
    }
    if (isDealt()) return;
    if (isSuperseded())
      throw keys.refused(
        `the ${key.keyset} key or its guardians have changed meanwhile`,
        "Check status(), and entrust it again if needed",
      );
    const { reason: record = "Timeout", blamed = [] } = ledger.state.session(session.id) ?? {};
    const { code, reason, detail, sentence } = readAbort(record);
    const joined = authorsOf(ledger, session, "member", "Join");
    const heard =
      joined.length < key.members.length
        ? joined
        : authorsOf(ledger, session, "member", "Acknowledge");
    const missing = key.members.filter((id) => !heard.includes(id));
    throw new ProtocolError({
      code: code === "Timeout" ? code : "Aborted",
      reason,
      detail,
      what: `the ${key.keyset} key did not reach ${missing.join(", ") || "the guardians"}: ${JSON.stringify(sentence)}`,
      todo: "Bring these guardians online and entrust the key again",
      missing,
      blamed,
    });
  }

  /** The session that a restart has resumed, or a new one. */
  async #sessionFor(
    key: PlannedKey,
    { plan, isReady }: Execution,
  ): Promise<LoggedSession<ResharingParams>> {
    const { agent, device, packages, time } = this.#context;
    const share = await this.#resharings.sourceShare(key.keyset);
    const params = { ...aboutKey(share.publicPackage), nextThreshold: key.threshold };
    const expires = plan.params.deadline + WEEK;
    const resumed = packages.resharings
      .open(time.epoch())
      .find(
        (one) =>
          one.leader === device.id &&
          one.expires === expires &&
          equalBytes(one.params.packageHash, params.packageHash) &&
          isSameSet(membersOf(one.participants, "member"), key.members),
      );
    if (resumed !== undefined) return resumed;
    const dealer = share.publicPackage.members.filter((id) => isReady(id, "deals"));
    const { session } = agent.start(resharingProtocol, {
      participants: { proposer: device.id, dealer, member: key.members },
      params,
      expires,
      untilExpiry: true,
      pace: plan.params.pace,
      inputs: this.#resharings.inputs(share),
    });
    return { ...session, params, leader: device.id, caller: undefined };
  }

  #isSuperseded({ params }: Plan, key: PlannedKey): boolean {
    const { ledger, keys, plans } = this.#context;
    const hasLeft = (id: string): boolean => ledger.state.member(id) === undefined;
    if (
      isOutdated(params, key, keys.named(key.keyset)) ||
      [...key.members, ...params.asked].some(hasLeft)
    )
      return true;
    return plans
      .all()
      .some(
        ({ id, params: other }) =>
          other.operation === "entrust" &&
          !other.automatic &&
          (params.automatic || other.deadline > params.deadline) &&
          other.keys.some(
            (one) => one.keyset === key.keyset && show(one.before) === show(key.before),
          ) &&
          ledger.state.session(id)?.status === "Completed",
      );
  }

  #due(): readonly DueWork[] {
    const { ledger, device } = this.#context;
    return ledger.state.constitution.keys.flatMap(({ keyset }) => {
      const target = this.#target(keyset);
      const source = target && sourceOf(this.#context, keyset);
      if (target === undefined || source === undefined) return [];
      const online = onlineMembers(this.#context);
      const dealers = blockers(
        [{ duty: "deals", devices: source.members, count: source.threshold }],
        (id) => online.includes(id),
      );
      const offline = target.members.filter((id) => !online.includes(id));
      const leaders = source.members.filter(
        (id) => online.includes(id) && isUpgraded(this.#context, id),
      );
      const canRun =
        !this.#isUnderWay(keyset) &&
        dealers.length === 0 &&
        dueSharing(this.#context, keyset) === undefined &&
        // A format 1 guardian does not wait for the others.
        (offline.length === 0 || target.members.every((id) => isUpgraded(this.#context, id))) &&
        leaders.includes(device.id);
      return {
        subject: keyset,
        waitingFor: [...dealers, ...offline],
        run: canRun ? () => this.#refresh(keyset, leaders) : undefined,
      };
    });
  }

  #isUnderWay(keyset: string): boolean {
    const { plans, time } = this.#context;
    return plans
      .open(time.epoch())
      .some(
        ({ params }) =>
          params.operation === "entrust" && params.keys.some((key) => key.keyset === keyset),
      );
  }

  async #refresh(keyset: string, leaders: readonly string[]): Promise<void> {
    await standBy(
      this.#context,
      leaders,
      () => this.#isUnderWay(keyset) || this.#target(keyset) === undefined,
    );
    let receivers: readonly string[] = [];
    const draft = async (): Promise<Draft | undefined> => {
      const target = this.#isUnderWay(keyset) ? undefined : this.#target(keyset);
      if (target === undefined) return undefined;
      const first = this.#firstReceivers(keyset, target);
      receivers = first.members;
      const absent = target.members.filter((id) => !receivers.includes(id));
      postpone(this.#context, keyset, absent);
      return this.draft([keyset], first);
    };
    await this.#proposer.propose(draft, { automatic: true }).catch((error: unknown) => {
      // The removal of a receiver only changes the target.
      if (receivers.every((id) => guardiansOf(this.#context.ledger).includes(id))) throw error;
    });
  }

  /** A dealing needs all its receivers. A key that no guardian has yet goes to those who answer, if they are enough. */
  #firstReceivers(keyset: string, target: Sharing): Sharing {
    const { packages, keys, ledger } = this.#context;
    const current = packages.ofGuardians(keyset);
    if (current !== undefined && packages.isOfCurrentKey(current)) return target;
    const { packageHash } = keys.require(keyset);
    const last = packages.resharings
      .all()
      .filter(
        ({ params, participants }) =>
          equalBytes(params.packageHash, packageHash) &&
          membersOf(participants, "member").some((id) => target.members.includes(id)),
      )
      .toSorted((a, b) => (b.expires ?? 0) - (a.expires ?? 0))[0];
    const answering = new Set([
      ...onlineMembers(this.#context),
      ...(last === undefined ? [] : authorsOf(ledger, last, "member", "Join")),
    ]);
    const first = { ...target, members: target.members.filter((id) => answering.has(id)) };
    const isPossible =
      first.members.length >= first.threshold && !this.#wasRefused(this.#planned(keyset, first));
    return isPossible ? first : target;
  }

  /** The guardians who should get fresh shares of the key, if any. The threshold never changes. */
  #target(keyset: string): Sharing | undefined {
    const { packages, ledger } = this.#context;
    const current = packages.ofGuardians(keyset);
    const intended = current ?? this.#inherited(keyset);
    if (intended === undefined || isStranded(this.#context, keyset)) return undefined;
    const remaining = withoutFormer(ledger, intended);
    const { threshold } = remaining;
    const meant = new Set([...remaining.members, ...postponedGuardians(this.#context, keyset)]);
    const newcomers = guardiansOf(ledger).filter((id) => current?.excluded.includes(id) === false);
    // With threshold 1, a second guardian would be given the whole key.
    const members = threshold === 1 ? remaining.members : [...new Set([...meant, ...newcomers])];
    const isIntact =
      current !== undefined &&
      packages.isOfCurrentKey(current) &&
      isSameSet(packages.holdersOf(current), current.members);
    const all = filledUp({ members, threshold }, guardiansOf(ledger));
    return [all, ...(threshold === 1 ? [] : [{ members: [...meant], threshold }]), remaining].find(
      (target) =>
        target.members.length >= threshold &&
        !(isIntact && isSameSharing(target, current)) &&
        !this.#wasRefused(this.#planned(keyset, target)),
    );
  }

  /** The guardians that the key was generated for. */
  #inherited(keyset: string): Sharing | undefined {
    return this.#context.plans
      .all()
      .filter(({ params }) => generatesKey(params))
      .toSorted((a, b) => a.params.deadline - b.params.deadline)
      .flatMap(({ params }) => params.keys)
      .findLast((key) => key.keyset === keyset)?.guardians;
  }

  /** The reconciler does not ask again after a no. */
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
              !isOutdated(plan.params, one, this.#context.keys.named(key.keyset)),
          ) &&
          refusersOf(this.#context, plan).some(
            (id) => answersTo(this.#context, plan).get(id)?.isUnable !== true,
          ),
      );
  }
}
