/**
 * Decides this device's answer to a key change that a device has proposed (a *plan*): whether it
 * contributes its shares (`deals`), and whether it votes for the result (`votes`). It checks the
 * plan, and asks the user unless consent is implied.
 *
 * The user is asked through the application's `policy`: once, through `policy.keyChange`, if it has
 * that function, and otherwise through `policy.reshare` and `policy.change`. The operation
 * `entrust` gives shares to *guardians*, members that hold them only to recover the account. A
 * key's *package* is the public record of one set of its shares, with their holders and threshold.
 */
import type { Verdict } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import type { Asking } from "../../../../protocols/index.ts";
import type { KeyPlan, PlannedKey } from "../../../../protocols/key-change/context.ts";
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import type { Proposal } from "../../../../runtime/index.ts";
import type { KeyChange, Sharing } from "../options.ts";
import type { GuardianPackage } from "../packages.ts";
import { askPolicy } from "../policy.ts";
import { isSameSharing, sharingOf, withoutFormer } from "../sharing.ts";
import { generatesKey } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { ownAnswer } from "./quorums.ts";
import type { Answer } from "./quorums.ts";
import { holdersOf, dealersFor } from "./targets.ts";
import { isKitId } from "../../../../runtime/account/kit.ts";
import { mayHideLaterPlan } from "./superseded.ts";
import { ACCOUNT_DATA } from "../stand-in.ts";

export const NO: Answer = { deals: false, votes: false };
const YES: Answer = { deals: true, votes: true };

/**
 * Returns `ifAccepted` for an accepting verdict, and otherwise a refusal with the verdict's reason.
 */
function answerFromVerdict(verdict: Verdict, ifAccepted: Answer): Answer {
  return verdict.accepted ? ifAccepted : { ...NO, ...present({ reason: verdict.reason }) };
}

export class PlanQuestion {
  readonly #context: KeyContext;

  constructor(context: KeyContext) {
    this.#context = context;
  }

  /**
   * Returns this device's answer. It sets `isUnable`, which marks a refusal that is not the user's
   * choice, if the plan does not fit the account or this device has lost a share that it would have
   * to contribute.
   */
  async ask(plan: Plan, asking: Asking): Promise<Answer> {
    const { policy, device, keys } = this.#context;
    const { params, leader } = plan;
    if (!this.#matchesOperation(params))
      return { ...NO, isUnable: true, reason: "the plan does not match the account" };
    const keysToDeal = params.keys.filter(
      (key) =>
        (generatesKey(params) ? key : dealersFor(this.#context, key.keyset))?.members.includes(
          device.id,
        ) === true,
    );
    let answer = YES;
    if (!this.#isConsentImplied(params)) {
      // `policy.keyChange` is not asked about a change that this device's own user has requested.
      if (policy?.keyChange === undefined)
        answer = await this.#askSeparately(plan, keysToDeal, asking);
      else if (leader !== device.id || params.automatic)
        answer = answerFromVerdict(
          await askPolicy(policy, "keyChange", this.#describeForPolicy(plan), asking),
          YES,
        );
    }
    for (const { keyset } of generatesKey(params) ? [] : keysToDeal) {
      if ((await keys.usable(keyset)) === undefined)
        return {
          ...answer,
          deals: false,
          isUnable: true,
          reason: `it has lost its share of the ${keyset} key`,
        };
    }
    return answer;
  }

  /** Asks about the guardians that `entrust([], …)` names, as about those of a key. */
  askAboutData(proposer: string, after: Sharing, asking: Asking): Promise<Verdict> {
    const { policy, ledger } = this.#context;
    const keyset = ACCOUNT_DATA;
    if (policy?.keyChange === undefined)
      return askPolicy(policy, "reshare", { ...after, keyset, proposer, replaces: false }, asking);
    const keys = [{ keyset, after, ...present({ before: ledger.state.constitution.guardians }) }];
    const change = { operation: "entrust", proposer, keys, remove: [] } as const;
    return askPolicy(policy, "keyChange", change, asking);
  }

  /**
   * Checks that the plan's `operation`, which the user is shown, matches what the plan changes.
   * Removed members must exist, new holders must be guardians for `entrust` and devices otherwise,
   * and only `make` may name a key without a previous state (`before`).
   */
  #matchesOperation({ operation, keys, remove }: KeyPlan): boolean {
    const { state } = this.#context.ledger;
    const kind = operation === "entrust" ? "guardian" : "device";
    return (
      remove.every((id) => state.member(id) !== undefined) &&
      keys.every(
        ({ keyset, before, members }) =>
          members.every((id) => state.member(id)?.kind === kind) &&
          (operation === "make"
            ? before === undefined
            : before !== undefined && this.#context.keys.entryOf(keyset) !== undefined),
      )
    );
  }

  /**
   * Asks a policy that has no `keyChange` function, with up to two kinds of question:
   * - `policy.reshare`, for each key to which this device contributes, except one that it proposes
   *   to generate. A refusal withholds its shares but not its vote.
   * - `policy.change`, if another device's resharing or removal removes a member, lowers a
   *   threshold or leaves this device without a share. A refusal withholds both.
   */
  async #askSeparately(
    { params, leader: proposer }: Plan,
    keysToDeal: readonly PlannedKey[],
    asking: Asking,
  ): Promise<Answer> {
    const { policy, device } = this.#context;
    const isOwnPlan = proposer === device.id;
    let answer: Answer = { deals: keysToDeal.length > 0, votes: true };
    for (const key of isOwnPlan && generatesKey(params) ? [] : keysToDeal) {
      const request = {
        ...sharingOf(key),
        keyset: key.keyset,
        proposer,
        replaces: params.operation === "replace",
      };
      const verdict = await askPolicy(policy, "reshare", request, asking);
      if (verdict.accepted) continue;
      answer = { ...answerFromVerdict(verdict, answer), votes: true };
      break;
    }
    if (isOwnPlan || generatesKey(params) || params.operation === "entrust") return answer;
    const isRoutine = ({ members, threshold, before }: PlannedKey): boolean =>
      members.includes(device.id) && threshold >= (before?.threshold ?? 0);
    if (params.remove.length === 0 && params.keys.every(isRoutine)) return answer;
    const proposal = previewProposal(this.#context, proposer, params);
    return answerFromVerdict(await askPolicy(policy, "change", proposal, asking), answer);
  }

  /**
   * Returns true if the planned sharing only adds guardians to the current ones, and no explicit
   * `entrust` has chosen this key's guardians.
   */
  #onlyAddsGuardians(key: PlannedKey, current: GuardianPackage): boolean {
    const { plans, ledger } = this.#context;
    const isExplicitEntrust = ({ params }: Plan): boolean =>
      params.operation === "entrust" &&
      !params.automatic &&
      params.keys.some(
        ({ before }) => before !== undefined && equalBytes(before.groupKey, current.groupKey),
      );
    return (
      key.threshold === current.threshold &&
      withoutFormer(ledger, current).members.every((id) => key.members.includes(id)) &&
      !plans.all().some(isExplicitEntrust)
    );
  }

  /**
   * Returns true if the plan needs no question. That holds only for a plan that background work has
   * proposed (`automatic`) to give guardians shares, and only if each key goes to the guardians
   * that already hold it, or to guardians that the user approved through `policy.keyChange` when
   * the key was generated.
   */
  #isConsentImplied({ operation, automatic, keys }: KeyPlan): boolean {
    const { packages, plans, ledger, policy } = this.#context;
    if (operation !== "entrust" || !automatic) return false;
    return keys.every((key) => {
      const current = packages.ofGuardians(key.keyset);
      const guardiansHoldKey = current !== undefined && packages.isOfCurrentKey(current);
      if (guardiansHoldKey && isSameSharing(key, withoutFormer(ledger, current))) return true;
      if (guardiansHoldKey && !this.#onlyAddsGuardians(key, current)) return false;
      const approvedKeygens = plans
        .all()
        .filter(
          (plan) => generatesKey(plan.params) && ownAnswer(this.#context, plan)?.deals === true,
        );
      const lastApprovedKey = approvedKeygens
        .toSorted((a, b) => a.params.height - b.params.height)
        .flatMap(({ params }) => params.keys)
        .findLast(({ keyset }) => keyset === key.keyset);
      return (
        policy?.keyChange !== undefined &&
        key.threshold === lastApprovedKey?.guardians?.threshold &&
        !mayHideLaterPlan(ledger, lastApprovedKey) &&
        key.members.every((id) => lastApprovedKey.guardians?.members.includes(id) === true)
      );
    });
  }

  #describeForPolicy({ params: { operation, keys, remove }, leader: proposer }: Plan): KeyChange {
    const described = keys.map((key) => {
      const { keyset, guardians } = key;
      const held =
        operation === "entrust"
          ? this.#context.packages.ofGuardians(keyset)
          : key.before && holdersOf(this.#context, keyset);
      return {
        keyset,
        after: sharingOf(key),
        ...present({ before: held && sharingOf(held), guardians }),
      };
    });
    const change = { operation, proposer, keys: described, remove };
    const kits = remove.filter((id) => isKitId(this.#context.ledger.state.constitution, id));
    return kits.length === 0 ? change : { ...change, kits };
  }
}

/**
 * Builds the proposal that would follow from a planned key change, to show to `policy.change`. It
 * has the keys' current package hashes, since no key has been reshared yet.
 */
export function previewProposal(
  context: KeyContext,
  from: string,
  { keys: planned, remove }: Pick<KeyPlan, "keys" | "remove">,
): Proposal {
  const { ledger } = context;
  const keys = planned.map(({ keyset, threshold }) => {
    const currentKey = context.keys.require(keyset);
    return { ...currentKey, threshold, token: currentKey.token + 1 };
  });
  const next = amendConstitution(ledger.state.constitution, { keys, remove }, (id) =>
    ledger.ends(id),
  );
  return {
    from,
    next,
    added: [],
    removed: next.former.filter(({ id }) => remove.includes(id)),
    keys,
  };
}
