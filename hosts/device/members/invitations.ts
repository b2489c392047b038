/**
 * Implements `Home.invite` and `Home.recover`. Both hand out an invitation code, and ask this
 * member's user to approve the device that presents it. With `invite`, the account's devices then
 * vote to add it. With `recover`, a guardian adds it to its own roster without a vote, and asks the
 * other guardians to recover the account for it.
 */
import type { Duration } from "../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import type { Asking } from "../../../protocols/index.ts";
import { recoveringRoster } from "../../../protocols/recovery/account.ts";
import type { Member } from "../../../runtime/index.ts";
import type { VotingKey } from "../../../runtime/crypto/voting-key.ts";
import { changedByHand } from "../../../runtime/membership/by-hand.ts";
import { lossesIn } from "../../../runtime/membership/loss.ts";
import { quotedReason } from "../../../runtime/membership/proposal-notes.ts";
import { epochsOfDuration } from "../../../runtime/time/durations.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { askWhileWanted } from "../account/asking.ts";
import { voterIds } from "../account/calls.ts";
import { requireVotes } from "../account/outdated.ts";
import { askPolicy } from "../account/policy.ts";
import { invite } from "../network/invitation.ts";
import type { DeviceInvitation, InviteContext } from "../network/invitation.ts";
import { devicesAhead, leftBehindError } from "./left-behind.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { relayAccess } from "../folder/platform.ts";
import {
  hasReadRelay,
  mayComplete,
  ready,
  readyAfterReading,
  untilRead,
} from "../context/waits.ts";
import { requireNames } from "../account/sharing.ts";
import { hasPieces } from "../account/secrets/batches.ts";

/** Options of `Home.invite` and `Home.recover`. @tier everyday */
export interface InviteOptions {
  /** Time until the code expires, and with it a join that still awaits approval, such as `"1h"`. Three days by default. */
  readonly lifetime?: Duration;
  /** Withdraws the invitation. For `recover`, it also cancels the recovery. */
  readonly signal?: AbortSignal;
}

/** The result of `Home.recover`: an invitation for the owner's new device, and the recovery's outcome. @tier advanced */
export interface DeviceRecovery extends DeviceInvitation {
  /** Resolves when the new device can use the entrusted keys. Rejects if the guardians refuse or a device vetoes. */
  readonly recovered: Promise<void>;
}

export class DeviceInvitations {
  readonly #open: DeviceContext;
  readonly #invitations = new Set<DeviceInvitation>();

  constructor(open: DeviceContext) {
    this.#open = open;
    // Nobody can join through a removed device, so do not keep a joiner waiting.
    open.watch(() => {
      if (this.#invitations.size > 0 && open.standing().name === "removed")
        this.close().catch(open.options.onError);
    });
  }

  /**
   * Invites a device or guardian. Once this device's user has approved the joining member, it
   * proposes the addition to the account's voters.
   */
  async invite(kind: Member["kind"], options: InviteOptions): Promise<DeviceInvitation> {
    const open = this.#open;
    if (!["device", "guardian"].includes(kind))
      throw open.error(
        "InvalidInput",
        "the kind of member is invalid",
        'Pass "device" or "guardian", then the options',
      );
    await ready(open, options.signal);
    open.require("inviting");
    await requireVotes(open.account, "inviting", options.signal);
    return this.#createInvitation(kind, options, async ({ id, signingKey, votingKey }, pending) => {
      const card = { id, signingKey };
      const member = kind === "guardian" ? { ...card, kind } : { ...card, kind, votingKey };
      await this.#approve(member, pending);
      for (;;) {
        const { keeper } = await ready(open, pending.signal);
        const { constitution } = open.ledger.state;
        open.require("inviting");
        try {
          return await mayComplete(open, keeper.change({ add: [member] }, pending));
        } catch (error) {
          // If another change was adopted first, loop to propose this one on top of it.
          if (pending.signal.aborted || open.ledger.state.constitution.hash === constitution.hash)
            throw error;
        }
      }
    });
  }

  /**
   * On a guardian, invites the owner's new device, and starts the recovery once that device has
   * joined. It checks the request first, so that a hopeless recovery fails before a code is handed
   * out.
   */
  async recover(
    lost: readonly string[] | undefined,
    options: InviteOptions,
  ): Promise<DeviceRecovery> {
    const open = this.#open;
    const { ledger } = open;
    if (!Array.isArray(lost ?? []))
      throw open.error(
        "InvalidInput",
        "recover takes a list of the owner's lost devices",
        'Call recover(["phone"], options), or recover(undefined, options) if all are lost',
      );
    requireNames("lost", lost ?? [], "UnknownDevice");
    if (lost?.includes(open.device.id) === true)
      throw this.#wrongLostError(`${open.device.id} is this guardian, and not a lost device`);
    await (await readyAfterReading(open, options.signal)).sponsor.requireSponsoring();
    if (open.options.policy?.recovery?.isWanted === undefined)
      throw open.error(
        "InvalidState",
        "this guardian has no policy.recovery.isWanted, so it refuses every recovery",
        "Open it with policy.recovery: { cooldown, isWanted }",
      );
    this.#requireNoMissedChange(lost);
    const { members, former } = ledger.state.constitution;
    const unknown = lost?.find((id) => [...members, ...former].every((member) => member.id !== id));
    if (unknown !== undefined)
      throw this.#wrongLostError(
        `the account has no device ${quotedInput(unknown, { mark: "'" })}`,
      );
    await open.account.sponsor.requireCurrent(lost, options.signal);
    /** The new device's voting key by its id, filled in when the device joins. */
    const add: Record<string, VotingKey> = {};
    const invitation = await this.#createInvitation("device", options, async (member, pending) => {
      await requireRelayRead(open);
      await this.#approve(member, pending);
      // Withdraw from any earlier attempt, which also drops its new device from this roster.
      await open.account.sponsor.cancel();
      this.#requireNoMissedChange(lost);
      add[member.id] = member.votingKey;
      // Add the new device to this guardian's own roster, as a member without a vote.
      while (ledger.state.member(member.id) === undefined) {
        open.requireOpen();
        const roster = recoveringRoster(ledger, [member]);
        await open.account.recovering.admission.begin(roster);
        // Adopt only if the constitution is unchanged. A guardian that is catching up may have
        // adopted another during the await.
        if (roster.constitution.previous === ledger.state.constitution.hash)
          await open.adopt(roster);
      }
    });
    const recover = async (): Promise<void> => {
      const pending = {
        kind: "recovery",
        subject: "a new device must join",
        waitingFor: [],
        error: "Waiting for the owner to pass the code to joinAccount",
      };
      await invitation.joined.finally(open.reconciler.show(() => pending));
      const { signal } = options;
      const remove = lost ?? ledger.state.constitution.voters.map(({ id }) => id);
      // `threshold` applies among the new devices, of which there is only one.
      await open.account.sponsor.recover({ add, remove, threshold: 1, signal });
      await open.account.recovering.completion.completed(signal);
    };
    const recovered = mayComplete(open, recover());
    recovered.catch(() => undefined);
    return { ...invitation, recovered };
  }

  /** Withdraws every invitation that this device has made. */
  async close(): Promise<void> {
    const all = [...this.#invitations];
    this.#invitations.clear();
    await Promise.all(all.map(({ withdraw }) => withdraw()));
  }

  #wrongLostError(what: string): ProtocolError {
    const todo = `Name the lost ones among ${voterIds(this.#open).join(", ")}`;
    const where = { device: this.#open.device.id };
    return new ProtocolError({ code: "InvalidInput", reason: "UnknownDevice", what, todo, where });
  }

  /**
   * Throws if the account has a membership change that this guardian has not adopted. A recovery
   * from the older membership would lack every key and secret made since. The change is ignored if
   * `lost` names the devices that made it, as when they were stolen.
   */
  #requireNoMissedChange(lost: readonly string[] | undefined): void {
    // Refuse if a device that is not lost has announced a removal unknown here, such as a manual
    // override. That device could not adopt a recovery based on the older membership.
    const ahead = devicesAhead(this.#open).filter((id) => lost?.includes(id) === false);
    if (ahead.length > 0) throw leftBehindError(this.#open, ahead);
    // Also look for a removal of a lost device that both survivors have signed.
    const loss = lossesIn(this.#open.ledger).find(({ outcome }) => outcome !== undefined);
    if (loss === undefined) return;
    const survivors = [loss.reporter, loss.witness];
    if (lost?.includes(loss.lost) === false && survivors.every((id) => lost.includes(id))) return;
    throw this.#open.error(
      "InvalidState",
      `${survivors.join(" and ")} have removed ${loss.lost} as lost, and this guardian has not followed yet`,
      `If the owner did that, call lost("${loss.lost}") here and recover again. If the two were stolen, call recover(${JSON.stringify(survivors)})`,
    );
  }

  /**
   * Asks this device's own user to approve the joining member, since anybody who has seen the
   * invitation code can use it.
   */
  async #approve(member: Member, { signal }: Asking): Promise<void> {
    const { ledger, device, options } = this.#open;
    // Compute the resulting constitution only to show it to the policy. Nothing is adopted here.
    const next = changedByHand(ledger, { add: [member] }).constitution;
    const proposal = { from: device.id, next, added: [member], removed: [], keys: [] };
    const wanted = { ledger, signal, isLate: (): boolean => signal.aborted };
    const hide = this.#open.reconciler.show(() => ({
      kind: "join",
      subject: member.id,
      waitingFor: [device.id],
    }));
    const verdict = await askWhileWanted(wanted, (asking) =>
      askPolicy(options.policy, "change", proposal, asking),
    ).finally(hide);
    if (signal.aborted)
      throw this.#open.aborted(
        "Disconnected",
        `${member.id} disconnected before it was approved`,
        "Let it join again",
      );
    if (verdict?.accepted === true) return;
    throw new ProtocolError({
      code: "NotAdmitted",
      reason: "Declined",
      what: `the user of ${device.id} refused ${member.id}${quotedReason(verdict?.reason)}`,
      todo:
        options.policy?.change === undefined
          ? "Pass policy.change to Home.open on each device, and invite again"
          : "If the fingerprints differed, somebody else has the code: withdraw it and invite again",
      where: { device: device.id },
    });
  }

  /**
   * Creates an invitation code at the relay. `admit` is called for the device that presents the
   * code, and must make it a member or throw.
   */
  async #createInvitation(
    kind: Member["kind"],
    { lifetime = "3d", signal }: InviteOptions,
    admit: InviteContext["admit"],
  ): Promise<DeviceInvitation> {
    const open = this.#open;
    const epochs = epochsOfDuration("lifetime", lifetime, open.time);
    const { device, ledger, time, relay, options, storage } = open;
    if (relay === undefined)
      throw open.error(
        "InvalidState",
        "this account has no relay through which another device could join",
        "Pass a relay URL as `relay` to Home.open (aura device open --relay)",
      );
    const invitation = await invite({
      device,
      time,
      admit,
      relay,
      expires: Math.ceil(nowOf(time)) + epochs,
      access: relayAccess(options, storage.disk),
      roster: () => ledger.state.roster,
      dataKeysFor: (id) => dataKeysFor(open, id),
      refusesVersion5: () =>
        ledger.state.constitution.guardians !== undefined ||
        (kind === "device" && hasPieces(ledger)),
      onError: options.onError,
    });
    this.#invitations.add(invitation);
    signal?.addEventListener("abort", () => void invitation.withdraw().catch(options.onError));
    if (open.isClosed || signal?.aborted === true) await invitation.withdraw();
    return invitation;
  }
}

/**
 * Returns the account's encoded data keys for a member that has just joined, or `undefined` if it
 * has no vote, as a guardian has none.
 */
async function dataKeysFor(open: DeviceContext, id: string): Promise<Uint8Array | undefined> {
  // Hand over no keys if the key file is damaged, which the account reports itself.
  const keys = await open.account.rewrap.handover().catch(() => undefined);
  return voterIds(open).includes(id) ? keys : undefined;
}

/**
 * Waits until the device has read the account's events from the relay.
 * @throws ProtocolError `Timeout` if that takes too long
 */
async function requireRelayRead(open: DeviceContext): Promise<void> {
  if (await untilRead(open, () => hasReadRelay(open))) return;
  open.requireOpen();
  throw open.error(
    "Timeout",
    "this device has not read the account's latest membership from the relay",
    "Check its connection, and try again",
  );
}
