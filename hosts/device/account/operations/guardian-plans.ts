/** Drafts the plans that give guardians their shares, on request or because they are due. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { onlineMembers } from "../context.ts";
import { standBy } from "../key-change/stand-by.ts";
import { ROUND_TRIP } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { PlanQueue } from "../key-change/plan-queue.ts";
import type { Draft } from "../key-change/proposer.ts";
import type { Sharing } from "../options.ts";
import { authorsOf } from "../session-log.ts";
import { guardiansOf } from "../sharing.ts";
import { postpone } from "../key-change/postpone.ts";
import { sourceShare } from "./device-dealing.ts";
import type { Entrusting } from "./entrust.ts";

export class GuardianPlans {
  readonly #context: KeyContext;
  readonly #entrusting: Entrusting;
  readonly #queue: PlanQueue;

  constructor(context: KeyContext, entrusting: Entrusting, queue: PlanQueue) {
    this.#context = context;
    this.#entrusting = entrusting;
    this.#queue = queue;
  }

  async draft(keysets: readonly string[], guardians: Sharing): Promise<Draft> {
    if (keysets.length === 0)
      throw new ProtocolError({
        code: "InvalidInput",
        what: "there is no key to entrust",
        todo: "Name a key that makeKey has generated",
      });
    for (const keyset of keysets) await sourceShare(this.#context, keyset);
    return {
      operation: "entrust",
      keys: [...new Set(keysets)].map((keyset) => this.#entrusting.planned(keyset, guardians)),
      remove: [],
    };
  }

  async refresh(keyset: string, leaders: readonly string[]): Promise<void> {
    await standBy(
      this.#context,
      leaders,
      () => this.#entrusting.isUnderWay(keyset) || this.#entrusting.target(keyset) === undefined,
    );
    let receivers: readonly string[] = [];
    const draft = async (): Promise<Draft | undefined> => {
      const target = this.#entrusting.isUnderWay(keyset)
        ? undefined
        : this.#entrusting.target(keyset);
      if (target === undefined) return undefined;
      const first = this.#firstReceivers(keyset, target);
      receivers = first.members;
      const absent = target.members.filter((id) => !receivers.includes(id));
      postpone(this.#context, keyset, absent);
      return this.draft([keyset], first);
    };
    await this.#queue.propose(draft, { automatic: true }).catch((error: unknown) => {
      // The removal of a receiver only changes the target.
      if (receivers.every((id) => guardiansOf(this.#context.ledger).includes(id))) throw error;
    });
  }

  /** Gives a refresh whose participants are all online the time to finish. */
  async settle(): Promise<void> {
    const { reconciler, time } = this.#context;
    const isSettled = (): boolean =>
      this.#entrusting.due().every(({ waitingFor }) => waitingFor.length > 0);
    await reconciler.until(isSettled, { deadline: time.epoch() + ROUND_TRIP });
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
      first.members.length >= first.threshold &&
      !this.#entrusting.wasRefused(this.#entrusting.planned(keyset, first));
    return isPossible ? first : target;
  }
}
