/**
 * Joins resharing sessions, and supplies this device's actions in them: approving, storing the new
 * share and adopting the key's new public package. `protectedResharingProtocol` reshares among
 * devices under a lock. The plain `resharingProtocol` deals shares to guardians, or from them in a
 * recovery.
 *
 * A resharing issues new shares of an existing threshold key. Each contributing holder *deals*: it
 * splits its share among the new holders (the step `DistributeSubShare`), who then store their
 * shares and write `Acknowledge`. The *package* is the public record of the new shares, and is
 * adopted by a vote on the *constitution*, the account's list of members and keys. A *guardian* is
 * a member that holds shares only so that the account can be recovered.
 */
import { accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { protectedResharingProtocol, resharingProtocol } from "../../../../protocols/index.ts";
import type {
  Asking,
  KeyShare,
  Resharing,
  ResharingDevice,
  VotingDevice,
} from "../../../../protocols/index.ts";
import { show } from "../../../../runtime/event/show.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { cancelRun } from "../../../../runtime/session/run/cancel.ts";
import type { GroupKey } from "../../../../runtime/index.ts";
import { declineIfImpersonated, respondTo } from "../context.ts";
import type { Consent } from "../key-change/consent.ts";
import { ROUND_TRIP } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { respondAndResume } from "../key-change/resume.ts";
import type { KeepRunning } from "../key-change/resume.ts";
import { askPolicy } from "../policy.ts";
import { releasesShare } from "../recovery/release.ts";
import { guardiansOf } from "../sharing.ts";

export class Resharings {
  /** Call it with each resharing among devices that this device starts. */
  readonly keepRunning: KeepRunning;
  readonly #context: KeyContext;
  readonly #consent: Consent;

  constructor(context: KeyContext, consent: Consent) {
    this.#context = context;
    this.#consent = consent;
    const { agent, shares } = context;
    this.keepRunning = respondAndResume(context, protectedResharingProtocol, async (invitation) => {
      const { id, params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return undefined;
      const inputs = this.inputs(await shares.of(params.key.packageHash), id);
      return agent.join(invitation, { inputs });
    });
    respondTo(context, resharingProtocol, async (invitation) => {
      const { id, params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.proposer)) return;
      agent.join(invitation, {
        inputs: this.inputs(await shares.of(params.packageHash), id),
        untilExpiry: true,
      });
      this.#leaveSupersededDealings();
    });
    context.reconciler.watch(() => this.#leaveSupersededDealings());
  }

  /**
   * Leaves each dealing to guardians whose source has been reshared since. Such a session can wait for
   * weeks, with this device's earlier share in its inputs. Its proposer deals again from the new shares.
   * If the proposer has none, the dealing goes on, because the key would otherwise stay unrecoverable.
   */
  #leaveSupersededDealings(): void {
    const { agent, ledger, device, packages, keys } = this.#context;
    const guardians = guardiansOf(ledger);
    if (guardians.includes(device.id)) return;
    for (const run of agent.playing) {
      const dealing = packages.resharings.get(run.session.id);
      if (dealing === undefined || !keys.isSuperseded(dealing.params.packageHash)) continue;
      const source = packages.find(dealing.params.packageHash);
      const holders = source && packages.ofDevices(source.keyset)?.members;
      const isToGuardians = membersOf(dealing.participants, "member").every((id) =>
        guardians.includes(id),
      );
      if (isToGuardians && holders?.includes(dealing.leader) === true)
        cancelRun(run, "StaleKey", "the key has been reshared");
    }
  }

  /**
   * Returns this device's inputs for a resharing session. `approve` decides whether it contributes
   * its share `key`, `save` stores its new share, and `adopt` has the account vote for the result.
   * @param session the session's id; absent if this device is about to open it
   */
  inputs(key: KeyShare | undefined, session?: string): ResharingDevice & VotingDevice {
    const { ledger, keeper, keys } = this.#context;
    return {
      account: ledger.account,
      keeper,
      ...present({ key }),
      approve: (request, asking) =>
        this.hasWritten(session, "DistributeSubShare") ? accepted : this.#approve(request, asking),
      // Skip saving if the share was already acknowledged, so that a replay after a restart cannot
      // bring back a share that has since been erased.
      save: (share) => (this.hasWritten(session, "Acknowledge") ? undefined : this.#save(share)),
      adopt: async (next: GroupKey, remove: readonly string[], asking?: Asking): Promise<void> => {
        // The constitution already lists the result, as when the session is replayed after a
        // restart.
        if (show(keys.entryOf(next.keyset)) === show(next)) return;
        // Expire the proposal with the lock's lease, so that a silent voter does not block later
        // changes.
        const expires = ledger.state.lock("resharing")?.until;
        await keeper.change(
          { keys: [next], remove },
          { signal: asking?.signal, expires, resumable: true },
        );
      },
    };
  }

  /**
   * Returns true if this device has written `step` in the given resharing session, or in a
   * resharing nested in the given session.
   */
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
    // A guardian, or a device whose vote was not needed, may receive a share before the
    // constitution that lists its key, so wait for that.
    if (isBehind || guardiansOf(ledger).includes(device.id))
      await reconciler.until(() => keys.isOwn(share), { deadline: time.epoch() + ROUND_TRIP });
    await keys.saveReshared(share);
  }

  /**
   * Decides whether this member contributes its share. A device follows its user's consent. A
   * guardian asks its policy before dealing to other guardians, and deals to devices only in a
   * recovery.
   */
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
