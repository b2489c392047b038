/** Removing a member, and resharing the keys that a removal or a recovery has left behind. */
import { onlineMembers } from "../context.ts";
import { isUpgraded } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { blockers } from "../key-change/quorums.ts";
import type { Quorum } from "../key-change/quorums.ts";
import { dueSharing, isStranded, sourceOf } from "../key-change/targets.ts";
import type { DueWork } from "../reconcile.ts";
import { idsOf } from "../sharing.ts";
import type { KeyRequests } from "./key-requests.ts";
import { loadInitiator } from "./load-initiator.ts";

export class Removals {
  readonly #context: KeyContext;
  readonly #requests: () => Promise<KeyRequests>;

  constructor(context: KeyContext, requests: () => Promise<KeyRequests>) {
    this.#context = context;
    this.#requests = requests;
    context.reconciler.add({ kind: "reshare", due: () => this.#due() });
  }

  /** Waits until no former member holds a share of a usable key. */
  async reshared(signal?: AbortSignal): Promise<void> {
    const due = (): Promise<readonly DueWork[]> => this.#due();
    const isDone = async (): Promise<boolean> => (await due()).length === 0;
    // With nothing to wait for, a page needs no download.
    if (await this.#context.reconciler.until(isDone, { deadline: 0, signal })) return;
    await (await loadInitiator()).keysReshared(this.#context, due, signal);
  }

  async #due(): Promise<readonly DueWork[]> {
    const { ledger, device, lockedResharings, time } = this.#context;
    const { keys, voters, quorum } = ledger.state.constitution;
    const work: DueWork[] = [];
    for (const { keyset } of keys) {
      const target = dueSharing(this.#context, keyset);
      const source = target && sourceOf(this.#context, keyset);
      if (target === undefined || source === undefined) continue;
      const online = onlineMembers(this.#context);
      const quorums: readonly Quorum[] = [
        { duty: "votes", devices: idsOf(voters), count: quorum },
        { duty: "deals", devices: source.members, count: source.threshold },
        { duty: "receives", devices: target.members, count: target.members.length },
      ];
      const leaders = source.members.filter((id) => isUpgraded(this.#context, id));
      const waitingFor =
        leaders.length === 0 ? source.members : blockers(quorums, (id) => online.includes(id));
      const isBusy = lockedResharings
        .open(time.epoch())
        .some((session) => session.leader === device.id);
      const canRun =
        leaders.includes(device.id) &&
        waitingFor.length === 0 &&
        !isBusy &&
        (await this.#hasShare(keyset));
      work.push({
        subject: keyset,
        waitingFor,
        run: canRun ? async () => (await this.#requests()).reshareDue(keyset, leaders) : undefined,
      });
    }
    return work;
  }

  async #hasShare(keyset: string): Promise<boolean> {
    const { recoveries, shares, keys } = this.#context;
    const share = isStranded(this.#context, keyset)
      ? recoveries.recoveredShare(await shares.all(), keyset)
      : await keys.present(keyset);
    return share !== undefined;
  }
}
