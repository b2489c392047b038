/**
 * Executes planned resharings among the account's devices, including those that remove members. In
 * a resharing, current holders *deal*: each splits its share among the new holders.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { aboutKey, protectedResharingProtocol } from "../../../../protocols/index.ts";
import type { KeyShare, ProtectedParams } from "../../../../protocols/index.ts";
import { MAX_LEASE } from "../../../../protocols/locking/context.ts";
import { ROUND_TRIP } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Execution } from "../key-change/plan-steps.ts";
import { remainingKeys } from "../key-change/quorums.ts";
import type { DutyTest } from "../key-change/quorums.ts";
import { isStranded } from "../key-change/targets.ts";
import { lockTerms } from "../locks/locks.ts";
import type { Sharing } from "../options.ts";
import { idsOf } from "../sharing.ts";
import type { Resharings } from "./reshare.ts";
import { keyLockSkew } from "../locks/refusal.ts";

interface RunOptions {
  /** Returns true for a device that may be invited to reshare its key share or to vote. */
  readonly isReady: DutyTest;
  /** The members to remove in the same change of the constitution. */
  readonly remove?: readonly string[];
  /** Multiplies the session's timeouts and the lock's lease. */
  readonly pace?: number;
  readonly signal?: AbortSignal;
}

export class DeviceDealing {
  readonly #context: KeyContext;
  readonly #resharings: Resharings;

  constructor(context: KeyContext, resharings: Resharings) {
    this.#context = context;
    this.#resharings = resharings;
  }

  /**
   * Reshares each of the plan's keys. Members are removed together with the last key, so that they
   * can still deal the earlier keys.
   */
  async executePlan({ plan: { params }, isReady, signal }: Execution): Promise<void> {
    const { keeper, ledger, device } = this.#context;
    const remaining = remainingKeys(this.#context, params);
    for (const key of remaining) {
      // A proposer that removed itself here could not finish the session, so its removal comes
      // after the loop.
      const remove =
        key === remaining.at(-1) && !params.remove.includes(device.id) ? params.remove : [];
      await this.reshareKey(key.keyset, key, { isReady, remove, pace: params.pace, signal });
    }
    const remove = params.remove.filter((id) => ledger.state.member(id) !== undefined);
    if (remove.length > 0) await keeper.change({ remove }, { signal, resumable: true });
  }

  /**
   * Reshares one key under the `resharing` lock, and has the account vote to adopt the new public
   * package, which lists the holders and their commitments.
   */
  async reshareKey(
    keyset: string,
    { members, threshold }: Sharing,
    options: RunOptions,
  ): Promise<void> {
    const { agent, ledger, device } = this.#context;
    const { isReady, remove = [], pace = 1, signal } = options;
    const share = await sourceShare(this.#context, keyset);
    const run = agent.start(protectedResharingProtocol, {
      participants: {
        proposer: device.id,
        member: members,
        dealer: share.publicPackage.members.filter((id) => isReady(id, "deals")),
        voter: idsOf(ledger.state.constitution.voters).filter((id) => isReady(id, "votes")),
      },
      params: {
        key: { ...aboutKey(share.publicPackage), nextThreshold: threshold },
        lock: this.#lockTerms(pace),
      },
      pace,
      inputs: { ...this.#resharings.inputs(share), remove },
      ...present({ signal }),
    });
    this.#resharings.keepRunning(run);
    await run.result.catch((error: unknown) => {
      // The abort step says only that the lock was not granted. If the cause was a difference
      // between the clocks, report that instead, because a retry fails until they are corrected.
      const isRefusal = error instanceof ProtocolError && error.reason === "AbortStep";
      throw (isRefusal ? keyLockSkew(this.#context, device.id) : undefined) ?? error;
    });
  }

  /**
   * Returns the parameters for the `resharing` lock. Voters normally wait a few epochs for
   * competing requests. A competitor publishes its plan before it asks for the lock, so if no other
   * device has an open plan or resharing, this adds a first attempt without that wait
   * (`uncontended`).
   */
  #lockTerms(pace: number): ProtectedParams["lock"] {
    const { plans, lockedResharings, device, time } = this.#context;
    const terms = lockTerms(this.#context, Math.min(600 * pace, MAX_LEASE));
    const open = [plans, lockedResharings].flatMap((log) => [...log.open(time.epoch())]);
    const hasRival = open.some(({ leader }) => leader !== device.id);
    return hasRival ? terms : { ...terms, tries: terms.tries + 1, uncontended: true };
  }
}

/**
 * Returns this device's share to deal from. Right after a recovery, it waits briefly for the share
 * to arrive from the guardians.
 */
export async function sourceShare(context: KeyContext, keyset: string): Promise<KeyShare> {
  const { keys, recoveries, reconciler, time, packages, shares, device } = context;
  const recovery = recoveries.awaitingKey(keyset);
  if (recovery?.newDevices.members.includes(device.id) !== true) return keys.requireShare(keyset);
  const find = async (): Promise<KeyShare | undefined> =>
    (await keys.currentShare(keyset)) ??
    (isStranded(context, keyset)
      ? recoveries.recoveredShare(await shares.all(), keyset)
      : undefined);
  if (packages.recoverable(keyset) !== undefined)
    await reconciler.until(async () => (await find()) !== undefined, {
      deadline: time.epoch() + ROUND_TRIP,
    });
  return (await find()) ?? keys.requireShare(keyset);
}
