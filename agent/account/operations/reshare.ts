/** Resharing among devices, with or without the removal of members, and this device's part in every resharing. */
import { accepted, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { present } from "../../../dsl/present.ts";
import {
  aboutKey,
  protectedResharingProtocol,
  resharingProtocol,
} from "../../../protocols/index.ts";
import type {
  Asking,
  KeyShare,
  Resharing,
  ResharingDevice,
  VotingDevice,
} from "../../../protocols/index.ts";
import { MOST_LEASE } from "../../../protocols/locking/context.ts";
import { show } from "../../../runtime/event/show.ts";
import type { GroupKey } from "../../../runtime/index.ts";
import { declineIfImpersonated, respondTo } from "../context.ts";
import type { Consent } from "../key-change/consent.ts";
import { ROUND_TRIP } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Execution } from "../key-change/proposer.ts";
import { remainingKeys } from "../key-change/quorums.ts";
import type { Test } from "../key-change/quorums.ts";
import { isStranded } from "../key-change/targets.ts";
import type { Sharing } from "../options.ts";
import { askPolicy } from "../policy.ts";
import { releasesShare } from "../recovery/release.ts";
import { guardiansOf, idsOf } from "../sharing.ts";

interface RunOptions {
  readonly isReady: Test;
  readonly remove?: readonly string[];
  readonly pace?: number;
  readonly signal?: AbortSignal;
}

export class Resharings {
  readonly #context: KeyContext;
  readonly #consent: Consent;

  constructor(context: KeyContext, consent: Consent) {
    this.#context = context;
    this.#consent = consent;
    const { agent, shares } = context;
    respondTo(context, protectedResharingProtocol, async (invitation) => {
      const { id, params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return;
      agent.join(invitation, { inputs: this.inputs(await shares.of(params.key.packageHash), id) });
    });
    respondTo(context, resharingProtocol, async (invitation) => {
      const { id, params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return;
      agent.join(invitation, {
        inputs: this.inputs(await shares.of(params.packageHash), id),
        untilExpiry: true,
      });
    });
  }

  /** Members leave with the last key, so that they can still deal the others. */
  async execute({ plan: { params }, isReady, signal }: Execution): Promise<void> {
    const { keeper, ledger, device } = this.#context;
    const remaining = remainingKeys(this.#context, params);
    for (const key of remaining) {
      // A proposer that removed itself could not finish the session.
      const remove =
        key === remaining.at(-1) && !params.remove.includes(device.id) ? params.remove : [];
      await this.run(key.keyset, key, { isReady, remove, pace: params.pace, signal });
    }
    const remove = params.remove.filter((id) => ledger.state.member(id) !== undefined);
    if (remove.length > 0) await keeper.change({ remove }, { signal, resumable: true });
  }

  /** Reshares one key under the lock, and has the account adopt the new package. */
  async run(keyset: string, { members, threshold }: Sharing, options: RunOptions): Promise<void> {
    const { agent, ledger, device, locks } = this.#context;
    const { isReady, remove = [], pace = 1, signal } = options;
    const share = await this.sourceShare(keyset);
    await agent.start(protectedResharingProtocol, {
      participants: {
        proposer: device.id,
        member: members,
        dealer: share.publicPackage.members.filter((id) => isReady(id, "deals")),
        voter: idsOf(ledger.state.constitution.voters).filter((id) => isReady(id, "votes")),
      },
      params: {
        key: { ...aboutKey(share.publicPackage), nextThreshold: threshold },
        lock: locks.terms(Math.min(600 * pace, MOST_LEASE)),
      },
      pace,
      inputs: { ...this.inputs(share), remove },
      ...present({ signal }),
    }).result;
  }

  /** The share to deal from. Right after a recovery, it may still be on its way from the guardians. */
  async sourceShare(keyset: string): Promise<KeyShare> {
    const { keys, recoveries, reconciler, time, packages, shares, device } = this.#context;
    const recovery = recoveries.awaitingKey(keyset);
    if (recovery?.newDevices.members.includes(device.id) !== true) return keys.need(keyset);
    const find = async (): Promise<KeyShare | undefined> =>
      (await keys.present(keyset)) ??
      (isStranded(this.#context, keyset)
        ? recoveries.recoveredShare(await shares.all(), keyset)
        : undefined);
    if (packages.recoverable(keyset) !== undefined)
      await reconciler.until(async () => (await find()) !== undefined, {
        deadline: time.epoch() + ROUND_TRIP,
      });
    return (await find()) ?? keys.need(keyset);
  }

  /** @param session absent for a session that this device is about to open */
  inputs(key: KeyShare | undefined, session?: string): ResharingDevice & VotingDevice {
    const { ledger, keeper, keys } = this.#context;
    return {
      account: ledger.account,
      keeper,
      ...present({ key }),
      approve: (request, asking) =>
        this.hasWritten(session, "DistributeSubShare") ? accepted : this.#approve(request, asking),
      // A replay must not bring back a share that has been erased since.
      save: (share) => (this.hasWritten(session, "Acknowledge") ? undefined : this.#save(share)),
      adopt: async (next: GroupKey, remove: readonly string[], asking?: Asking): Promise<void> => {
        if (show(keys.named(next.keyset)) === show(next)) return;
        // A format 1 voter says no by silence, which must not hold up later changes beyond the lease.
        const expires = ledger.state.lock("resharing")?.until;
        await keeper.change(
          { keys: [next], remove },
          { signal: asking?.signal, expires, resumable: true },
        );
      },
    };
  }

  /** Whether this device has written the step in the resharing that the session is or calls. */
  hasWritten(session: string | undefined, step: string): boolean {
    const { ledger, packages, device } = this.#context;
    return packages.resharings
      .all()
      .filter(({ id, caller }) => (caller ?? id) === session)
      .some(({ id }) => ledger.events({ session: id, step, authors: [device.id] }).length > 0);
  }

  async #save(share: KeyShare): Promise<void> {
    const { keys, reconciler, time, ledger, device, plans } = this.#context;
    const { height } = ledger.state.constitution;
    const isBehind = plans.open(time.epoch()).some(({ params }) => params.height > height);
    // A guardian, or a device whose vote was not needed, may hear of a new key after the session that shares it.
    if (isBehind || guardiansOf(ledger).includes(device.id))
      await reconciler.until(() => keys.isOwn(share), { deadline: time.epoch() + ROUND_TRIP });
    await keys.saveReshared(share);
  }

  async #approve(request: Resharing, asking: Asking): Promise<Verdict> {
    const { ledger, device, policy } = this.#context;
    const guardians = guardiansOf(ledger);
    if (!guardians.includes(device.id)) return this.#consent.toDeal(request, asking);
    if (request.members.every((id) => guardians.includes(id)))
      return askPolicy(policy, "reshare", { ...request, replaces: false }, asking);
    return (await releasesShare(this.#context, request, asking))
      ? accepted
      : rejected("NoRecovery", "guardians deal to devices only in a recovery that they approve");
  }
}
