/**
 * Automatically reshares the threshold keys whose holders have changed through a removal or a
 * recovery. A former holder still has its share, so the others issue new shares that do not combine
 * with it. Every device derives the same work from the ledger (`dueSharing`), so the holders that
 * could start it wait for staggered times (`standBy`). The `reconciler` calls `#due` repeatedly,
 * and runs the work that it returns.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { onlineMembers } from "../context.ts";
import { WEEK, standBy } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Proposer } from "../key-change/proposer.ts";
import { blockers } from "../key-change/quorums.ts";
import type { Quorum } from "../key-change/quorums.ts";
import { dueSharing, isStranded, dealersFor, awaitedUpgrades } from "../key-change/targets.ts";
import { recordForcedThreshold } from "../lowered-threshold.ts";
import type { DueWork } from "../follow-up.ts";
import { idsOf } from "../sharing.ts";
import type { DeviceDealing } from "./device-dealing.ts";
import { keyLockSkew } from "../locks/refusal.ts";
import { ON_MEMBERS } from "../follow-up.ts";
import { isOutdated } from "../../../../runtime/ledger/format-support.ts";

export class Removals {
  readonly #context: KeyContext;
  readonly #proposer: Proposer;
  readonly #dealing: DeviceDealing;

  constructor(context: KeyContext, proposer: Proposer, dealing: DeviceDealing) {
    this.#context = context;
    this.#proposer = proposer;
    this.#dealing = dealing;
    context.reconciler.add({ kind: "reshare", on: ON_MEMBERS, due: () => this.#due() });
    context.reconciler.add({ kind: "upgrade", on: ON_MEMBERS, due: () => this.#dueUpgrades() });
  }

  /** No call waits for these, since the key works meanwhile. */
  #dueUpgrades(): readonly DueWork[] {
    return this.#context.ledger.state.constitution.keys
      .map(({ keyset }) => ({
        subject: keyset,
        waitingFor: awaitedUpgrades(this.#context, keyset),
      }))
      .filter(({ waitingFor }) => waitingFor.length > 0);
  }

  /**
   * Waits up to a week until no key is due for resharing. Keys with too few holders left to be
   * reshared do not count.
   * @throws ProtocolError `Timeout`, naming the keys and the devices that they wait for
   */
  async reshared(signal?: AbortSignal): Promise<void> {
    const { reconciler, time } = this.#context;
    reconciler.retry();
    const isDone = async (): Promise<boolean> => (await this.#due()).length === 0;
    if (await reconciler.until(isDone, { deadline: time.epoch() + WEEK, signal })) return;
    const due = await this.#due();
    const missing = [...new Set(due.flatMap(({ waitingFor }) => waitingFor))];
    const [obstacle] = due.flatMap((work) => work.obstacle ?? []);
    const todo = obstacle?.todo ?? `Bring ${missing.join(", ") || "their holders"} online`;
    throw new ProtocolError({
      code: "Timeout",
      what: `these keys are not reshared yet: ${due.map(({ subject }) => subject).join(", ")}${obstacle === undefined ? "" : `, because ${obstacle.what}`}`,
      todo: `${todo}; resharing then continues by itself`,
      missing,
    });
  }

  /**
   * Lists the keys that need resharing, each with the offline devices that it waits for. This
   * device can run one if it has a share and no other resharing open.
   */
  async #due(): Promise<readonly DueWork[]> {
    const { ledger, device, lockedResharings, time } = this.#context;
    const { keys, voters, quorum } = ledger.state.constitution;
    const work: DueWork[] = [];
    for (const { keyset } of keys) {
      const target = dueSharing(this.#context, keyset);
      const source = target && dealersFor(this.#context, keyset);
      if (target === undefined || source === undefined) continue;
      const online = onlineMembers(this.#context);
      const quorums: readonly Quorum[] = [
        { duty: "votes", devices: idsOf(voters), count: quorum },
        { duty: "deals", devices: source.members, count: source.threshold },
        { duty: "receives", devices: target.members, count: target.members.length },
      ];
      // The devices that could propose the resharing, in the order in which they try.
      const leaders = source.members.filter((id) => !isOutdated(ledger, id));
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
        obstacle: waitingFor.length === 0 ? keyLockSkew(this.#context) : undefined,
        run: canRun ? () => this.#reshare(keyset, leaders) : undefined,
      });
    }
    return work;
  }

  /** Reshares the key, unless a device earlier in `leaders` does so first. */
  async #reshare(keyset: string, leaders: readonly string[]): Promise<void> {
    await standBy(this.#context, leaders, () => dueSharing(this.#context, keyset) === undefined);
    return this.#proposer.enqueue(async () => {
      const target = dueSharing(this.#context, keyset);
      const online = onlineMembers(this.#context);
      if (target === undefined) return;
      recordForcedThreshold(this.#context, keyset, target.threshold);
      await this.#dealing.reshareKey(keyset, target, { isReady: (id) => online.includes(id) });
    });
  }

  /**
   * Returns true if this device has a share to reshare from: its current one or, if too few holders
   * are left, the one that the guardians gave it in a recovery.
   */
  async #hasShare(keyset: string): Promise<boolean> {
    const { recoveries, shares, keys } = this.#context;
    const share = isStranded(this.#context, keyset)
      ? recoveries.recoveredShare(await shares.all(), keyset)
      : await keys.currentShare(keyset);
    return share !== undefined;
  }
}
