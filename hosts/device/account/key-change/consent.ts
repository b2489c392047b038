/**
 * Asks this device's user once about a *plan*, a key change that a device has published on the
 * ledger. Carrying out a plan takes several sessions and votes, and each reuses that answer instead
 * of asking again. The answer has two parts: whether this device *deals* (contributes its share to
 * the new shares), and whether it votes for the result.
 *
 * The keys are threshold keys, of which each holder has a share. A *keyset* is a key's name, and a
 * *sharing* is its holders and threshold. The vote is on the next *constitution*, the account's
 * list of members and keys, whose versions are numbered by `height`. To "ask the user" is to call a
 * function of the application's `policy`.
 */
import { accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { groupKeyOf } from "../../../../protocols/shared-key.ts";
import type { Asking, Resharing } from "../../../../protocols/index.ts";
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import { show } from "../../../../runtime/event/show.ts";
import type { GroupKey, Proposal } from "../../../../runtime/index.ts";
import { hasRecentGap } from "../../../../runtime/ledger/gaps.ts";
import { anySignal } from "../../../../runtime/time/signals.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import { askWhileWanted } from "../asking.ts";
import { askPolicy } from "../policy.ts";
import type { DueWork } from "../follow-up.ts";
import { guardiansOf, idsOf, isSameSet, isSameSharing, sharingOf } from "../sharing.ts";
import { ROUND_TRIP, generatesKey } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { NO, PlanQuestion, previewProposal } from "./plan-question.ts";
import { answersTo, ownAnswer, reply } from "./quorums.ts";
import type { Answer } from "./quorums.ts";
import { dueSharing } from "./targets.ts";
import { isRecoveryKit } from "../../../../runtime/account/kit.ts";
import { ON_VOTERS } from "../follow-up.ts";

export class Consent {
  readonly #context: KeyContext;
  readonly #question: PlanQuestion;

  constructor(context: KeyContext) {
    this.#context = context;
    this.#question = new PlanQuestion(context);
    context.reconciler.add({ kind: "consent", on: ON_VOTERS, due: () => this.#dueAnswers() });
  }

  /**
   * Decides whether this device takes part in generating a key. If no plan covers the request, it
   * asks the user.
   */
  async toGenerate(request: Resharing, asking: Asking): Promise<Verdict> {
    const { policy, keys } = this.#context;
    const replaces = keys.entryOf(request.keyset) !== undefined;
    return (
      (await this.#lookUpAfterSync(request.proposer, asking, () =>
        this.#verdictFromPlan(request, true),
      )) ?? askPolicy(policy, "reshare", { ...request, replaces }, asking)
    );
  }

  /**
   * Decides whether this device deals its share in a resharing. It agrees to the automatic
   * resharing that follows a removal or recovery, and otherwise follows the user's answer to the
   * plan. Without a plan it asks the user, and asks a second time if the devices' threshold would
   * drop.
   */
  async toDeal(request: Resharing, asking: Asking): Promise<Verdict> {
    const { policy, keys, ledger } = this.#context;
    const planned = await this.#lookUpAfterSync(request.proposer, asking, async () =>
      isSameSharing(request, dueSharing(this.#context, request.keyset))
        ? accepted
        : this.#verdictFromPlan(request, false),
    );
    if (planned !== undefined) return planned;
    const verdict = await askPolicy(policy, "reshare", { ...request, replaces: false }, asking);
    const isToGuardians = request.members.every((id) => guardiansOf(ledger).includes(id));
    const lowersThreshold =
      !isToGuardians && request.threshold < (keys.entryOf(request.keyset)?.threshold ?? 0);
    if (!verdict.accepted || !lowersThreshold) return verdict;
    const proposal = previewProposal(this.#context, request.proposer, {
      keys: [request],
      remove: [],
    });
    const vote = await askPolicy(policy, "change", proposal, asking);
    return vote.accepted
      ? accepted
      : rejected(vote.reason ?? "LowerThreshold", "the user refuses a lower threshold");
  }

  /**
   * Decides whether this device votes for a change of the constitution. Before voting for its own
   * removal, it runs the `beforeLeaving` hook.
   */
  async toVote(proposal: Proposal, question: Asking): Promise<boolean | Verdict> {
    const { device, home } = this.#context;
    const vote = await this.#vote(proposal, question);
    const isInFavour = typeof vote === "boolean" ? vote : vote.accepted;
    if (isInFavour && idsOf(proposal.removed).includes(device.id))
      await home.beforeLeaving({ isOwnCall: false, signal: question.signal });
    return vote;
  }

  /**
   * Votes as an earlier answer implies, or else asks `policy.change`. A proposal that adds members
   * is always put to the user, who must also entrust the keys to a new recovery kit.
   */
  async #vote(proposal: Proposal, question: Asking): Promise<boolean | Verdict> {
    const { ledger, policy, signal: closing } = this.#context;
    // Only the devices choose the guardians.
    if (proposal.guardians !== undefined && this.#context.standing().membership !== "voter")
      return true;
    const signal = anySignal([closing, question.signal]);
    const known =
      proposal.added.length === 0 && proposal.guardians === undefined
        ? await this.#lookUpAfterSync(proposal.from, { signal }, () =>
            this.#voteWithoutAsking(proposal),
          ).catch((error: unknown) => {
            if (signal.aborted) return false;
            throw error;
          })
        : undefined;
    if (known !== undefined) return known;
    const isLate = (): boolean => ledger.state.constitution.height >= proposal.next.height;
    const verdict = await askWhileWanted({ ledger, signal, isLate }, async (asking) => {
      if (proposal.guardians !== undefined)
        return this.#question.askAboutData(proposal.from, proposal.guardians, asking);
      let answer = await askPolicy(policy, "change", proposal, asking);
      for (const kit of proposal.added.filter(isRecoveryKit))
        if (answer.accepted)
          answer = await this.#context.kits.askConsent(kit, proposal.from, asking);
      return answer;
    });
    return verdict ?? false;
  }

  /**
   * Calls `lookUp`, which returns an answer that needs no new question, or `undefined`. A session
   * or proposal can arrive before its plan, for example on a device that has just joined. So if
   * there is no answer and recent events of the proposer are missing, this waits up to a round trip
   * and tries again.
   */
  async #lookUpAfterSync<Known>(
    proposer: string,
    { signal }: Asking,
    lookUp: () => Promise<Known | undefined>,
  ): Promise<Known | undefined> {
    const { ledger, time } = this.#context;
    const hasProposerEvents = (): boolean => !hasRecentGap(ledger, proposer, ROUND_TRIP);
    const hadProposerEvents = hasProposerEvents();
    const known = await lookUp();
    if (known !== undefined || hadProposerEvents) return known;
    await waitUntil(hasProposerEvents, {
      watch: (wake) => ledger.subscribe(wake),
      deadline: { time, epoch: time.epoch() + ROUND_TRIP },
      signal,
    });
    signal.throwIfAborted();
    return lookUp();
  }

  /**
   * Returns this device's vote on a proposal that adds no member, or `undefined` if the user must
   * be asked. The vote is yes if the proposal only adopts a resharing that is harmless (it gave
   * this device a share and lowers no threshold) or automatic (due after a removal or recovery).
   * Otherwise it is the user's answer to the matching plan, which this waits for. A proposal that
   * changes several keys, or whose key cannot be verified, always needs a question.
   */
  async #voteWithoutAsking({
    from,
    keys: proposed,
    removed,
  }: Proposal): Promise<boolean | undefined> {
    const { keys, policy, device } = this.#context;
    const [key, ...otherKeys] = proposed;
    if (otherKeys.length > 0) return undefined;
    const changesOnlyKey = key !== undefined && removed.length === 0;
    if (changesOnlyKey && (await keys.isExpected(key, from))) return true;
    const request = key && (await this.#verifiedSharing(key, from));
    if (key !== undefined && request === undefined) return undefined;
    const isNewKey =
      key !== undefined && show(keys.entryOf(key.keyset)?.groupKey) !== show(key.groupKey);
    if (
      changesOnlyKey &&
      !isNewKey &&
      isSameSharing(request, dueSharing(this.#context, key.keyset))
    )
      return true;
    // Without `policy.keyChange`, another device's new key goes to `policy.change`, which is shown
    // the public key. That key did not exist when the plan was answered.
    if (isNewKey && policy?.keyChange === undefined && from !== device.id) return undefined;
    const plan = this.#openPlans(from).findLast(
      ({ params }) =>
        params.operation !== "entrust" &&
        (changesOnlyKey || isSameSet(params.remove, idsOf(removed))) &&
        (request === undefined ? !generatesKey(params) : this.#covers(params, request, isNewKey)),
    );
    return plan && ((await this.#awaitOwnAnswer(plan))?.votes ?? false);
  }

  /**
   * Returns the holders and threshold of a proposed key, or `undefined` unless all of these hold:
   * - The proposal matches the key's public package (its holders and commitments).
   * - It carries the fencing token of the proposer's `resharing` lock, or 0 if the account has no
   *   key of that name yet.
   * - This device has its share, if it is a holder.
   */
  async #verifiedSharing(key: GroupKey, proposer: string): Promise<Resharing | undefined> {
    const { packages, shares, keys, ledger, device, reconciler, time } = this.#context;
    const ownPackage = (await shares.of(key.packageHash))?.publicPackage;
    const hasToken = (): boolean => {
      const lock = ledger.state.lock("resharing");
      if (keys.entryOf(key.keyset) === undefined) return key.token === 0;
      return lock?.holder === proposer && lock.token === key.token;
    };
    // The proposal can arrive before the lock grant and the key package that it refers to, so wait
    // for them.
    if (
      this.#openPlans(proposer).length > 0 ||
      dueSharing(this.#context, key.keyset) !== undefined
    ) {
      const hasArrived = (): boolean =>
        hasToken() && (ownPackage ?? packages.find(key.packageHash)) !== undefined;
      await reconciler.until(hasArrived, { deadline: time.epoch() + ROUND_TRIP });
    }
    const publicPackage = ownPackage ?? packages.find(key.packageHash);
    if (
      publicPackage === undefined ||
      !hasToken() ||
      show(key) !== show(groupKeyOf(publicPackage, key.token))
    )
      return undefined;
    if (ownPackage === undefined && publicPackage.members.includes(device.id)) return undefined;
    return { ...sharingOf(publicPackage), keyset: key.keyset, proposer };
  }

  /**
   * Waits for the user's answer to the open plan that includes this request, and returns it.
   * Returns `undefined` if no plan does.
   */
  async #verdictFromPlan(request: Resharing, isNewKey: boolean): Promise<Verdict | undefined> {
    const plan = this.#openPlans(request.proposer).findLast(({ params }) =>
      this.#covers(params, request, isNewKey),
    );
    if (plan === undefined) return undefined;
    const answer = await this.#awaitOwnAnswer(plan);
    return answer?.deals === true
      ? accepted
      : rejected(answer?.reason ?? "NoConsent", "the user has not consented");
  }

  /**
   * Returns true if the planned key change asks for exactly the key, holders and threshold of
   * `request`, and the key has not changed since.
   */
  #covers(plan: KeyPlan, request: Resharing, isNewKey: boolean): boolean {
    const currentKey = this.#context.keys.entryOf(request.keyset);
    const key = plan.keys.find(({ keyset }) => keyset === request.keyset);
    if (key === undefined || generatesKey(plan) !== isNewKey || !isSameSharing(key, request))
      return false;
    return !isOutdated(plan, key, currentKey);
  }

  /**
   * Returns the unfinished plans that ask for this device's consent, optionally only those of one
   * proposer (the plan's `leader`). Plans opened by a guardian, or nested in another session, are
   * ignored.
   */
  #openPlans(proposer?: string): readonly Plan[] {
    const { plans, time, device, ledger } = this.#context;
    return plans
      .open(time.epoch())
      .filter(
        ({ leader, caller, params }) =>
          caller === undefined &&
          leader === (proposer ?? leader) &&
          params.asked.includes(device.id),
      )
      .filter((plan) => ledger.state.member(plan.leader)?.kind === "device");
  }

  async #awaitOwnAnswer(plan: Plan): Promise<Answer | undefined> {
    const { reconciler, plans, time } = this.#context;
    await reconciler.until(
      () => ownAnswer(this.#context, plan) !== undefined || !plans.isOpen(plan, time.epoch()),
    );
    return ownAnswer(this.#context, plan);
  }

  /**
   * Returns the work of answering each open plan. A plan made under a constitution that this device
   * has not reached yet must wait.
   */
  #dueAnswers(): readonly DueWork[] {
    const { ledger, device } = this.#context;
    return this.#openPlans()
      .filter(
        (plan) =>
          plan.params.height <= ledger.state.constitution.height &&
          ownAnswer(this.#context, plan) === undefined,
      )
      .map((plan) => ({
        subject: plan.id,
        waitingFor: [device.id],
        run: () => this.#answer(plan),
      }));
  }

  /**
   * Acknowledges a planned key change on the ledger, asks the user for consent, and publishes the
   * answer.
   */
  async #answer(plan: Plan): Promise<void> {
    const { ledger, plans, time, signal, device, onError } = this.#context;
    if (!answersTo(this.#context, plan).has(device.id)) reply(this.#context, plan);
    const isLate = (): boolean => !plans.isOpen(plan, time.epoch());
    const answer = await askWhileWanted({ ledger, signal, isLate }, (asking) =>
      this.#question.ask(plan, asking),
    ).catch((error: unknown) => {
      if (signal.aborted || isLate()) return undefined;
      onError(error);
      return { ...NO, isUnable: true, reason: "its policy threw an error" };
    });
    if (answer !== undefined && !signal.aborted) reply(this.#context, plan, answer);
  }
}
