/**
 * Executes a *plan*, a key change that the devices have consented to, that gives guardians key
 * shares. For each key it runs a *dealing*, a resharing session from the devices to the guardians.
 * A *guardian* is a member that holds shares of the account's threshold keys only so that the
 * account can be recovered. A plan is `automatic` if background work proposed it, and otherwise
 * comes from the user's call of `entrust`.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import type { ResharingParams } from "../../../../protocols/index.ts";
import type { PlannedKey } from "../../../../protocols/key-change/context.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { show } from "../../../../runtime/event/show.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import { dealingExpiry } from "../key-change/context.ts";
import type { KeyContext, Plan } from "../key-change/context.ts";
import type { Execution } from "../key-change/plan-steps.ts";
import { remainingKeys } from "../key-change/quorums.ts";
import { authorsOf } from "../session-log.ts";
import type { LoggedSession } from "../session-log.ts";
import { isSameSet } from "../sharing.ts";
import { sourceShare } from "./device-dealing.ts";
import type { Resharings } from "./reshare.ts";
import { endPostponement, postponedFor } from "../key-change/postponed.ts";
import { readAbort } from "../../../../runtime/session/role/abort-record.ts";

export class GuardianDealing {
  readonly #context: KeyContext;
  readonly #resharings: Resharings;

  constructor(context: KeyContext, resharings: Resharings) {
    this.#context = context;
    this.#resharings = resharings;
  }

  /**
   * Deals all of the plan's keys concurrently, so that each guardian has to come online as seldom
   * as possible. If the user chose these guardians, each dealt key's record of guardians that are
   * still owed a share is cancelled.
   */
  async executePlan(execution: Execution): Promise<void> {
    const keys = remainingKeys(this.#context, execution.plan.params);
    const { params } = execution.plan;
    // The dealers would otherwise give pieces of the data keys to a guardian that the user leaves out.
    for (const { keyset, members } of params.automatic ? [] : keys) {
      const owed = postponedFor(this.#context, this.#context.keys.require(keyset).groupKey);
      if (owed.some((id) => !members.includes(id))) endPostponement(this.#context, keyset);
    }
    const results = await Promise.allSettled(keys.map((key) => this.#deal(key, execution)));
    const failed = remainingKeys(this.#context, params);
    for (const key of params.automatic ? [] : params.keys)
      if (!failed.includes(key)) endPostponement(this.#context, key.keyset);
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /**
   * Runs one key's resharing until it ends or the plan is superseded. If it fails, the error names
   * the guardians that did not respond.
   */
  async #deal(key: PlannedKey, execution: Execution): Promise<void> {
    const { agent, packages, reconciler, time, ledger, keys, signal: closing } = this.#context;
    const { plan, signal } = execution;
    const session = await this.#sessionFor(key, execution);
    const isDealt = (): boolean => !remainingKeys(this.#context, plan.params).includes(key);
    const hasSessionEnded = (): boolean => !packages.resharings.isOpen(session, time.epoch());
    const isSuperseded = (): boolean => !isDealt() && this.#isSuperseded(plan, key);
    try {
      await reconciler.until(() => hasSessionEnded() || isSuperseded(), { signal });
    } finally {
      if (!hasSessionEnded() && !closing.aborted)
        agent.playing
          .find((run) => run.session.id === session.id)
          ?.cancel("its plan was withdrawn");
    }
    if (isDealt()) return;
    if (isSuperseded())
      throw keys.stateError(
        `the ${key.keyset} key or its guardians have changed meanwhile`,
        "Check status(), and entrust it again if needed",
      );
    const { reason: record = "Timeout", blamed = [] } = ledger.state.session(session.id) ?? {};
    const { code, reason, detail, sentence } = readAbort(record);
    const joined = authorsOf(ledger, session, "member", "Join");
    const responded =
      joined.length < key.members.length
        ? joined
        : authorsOf(ledger, session, "member", "Acknowledge");
    const missing = key.members.filter((id) => !responded.includes(id));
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

  /**
   * Returns the key's resharing session: the one that resumed after a restart, or else a newly
   * started one.
   */
  async #sessionFor(
    key: PlannedKey,
    { plan, isReady }: Execution,
  ): Promise<LoggedSession<ResharingParams>> {
    const { agent, device, packages, time } = this.#context;
    const share = await sourceShare(this.#context, key.keyset);
    const params = { ...aboutKey(share.publicPackage), nextThreshold: key.threshold };
    const expires = dealingExpiry(plan);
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

  /**
   * Returns true if the dealing is obsolete: the key has changed, a participant has left the
   * account, or an explicit `entrust` that takes precedence has completed.
   */
  #isSuperseded({ params }: Plan, key: PlannedKey): boolean {
    const { ledger, keys, plans } = this.#context;
    const hasLeft = (id: string): boolean => ledger.state.member(id) === undefined;
    if (
      isOutdated(params, key, keys.entryOf(key.keyset)) ||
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
}
