/**
 * In a recovery, *guardians* (members that hold backup shares of the account's threshold keys) hand
 * the account to new devices. This is the follow-up work after the new *constitution*, the list of
 * members and keys, is adopted. The recovery session hands only one key to the new devices, so this
 * fetches the other keys from the guardians. It also revokes the lost devices' presence tickets
 * (bearer tokens). The `reconciler` calls the `#due…` methods repeatedly, and runs the work that
 * they return.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import { publicPackageOf } from "../../../../protocols/shared-key.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import {
  isOutdated,
  outdatedAmong,
  outdatedError,
} from "../../../../runtime/ledger/format-support.ts";
import { ROUND_TRIP, WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { isStranded } from "../key-change/targets.ts";
import type { Sharing } from "../options.ts";
import type { GuardianPackage } from "../packages.ts";
import type { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import type { DueWork, PendingWork } from "../follow-up.ts";
import { authorsOf } from "../session-log.ts";
import { idsOf } from "../sharing.ts";
import { whileMember } from "../refusal.ts";
import { ON_MEMBERS } from "../follow-up.ts";

/**
 * The kinds of background work that complete a recovery: fetching keys, resharing them among the
 * devices, and revoking tickets.
 */
const FOLLOW_UP_KINDS: ReadonlySet<string> = new Set(["restore", "reshare", "session-epoch"]);

/**
 * The session epochs that a kit's recovery skips for each constitution. The relay keeps no votes of
 * removed devices, so the new device may not know the value that the account had reached.
 */
const KIT_SKIP = 2 ** 16;

export class RecoveryCompletion {
  readonly #context: KeyContext;
  readonly #resharings: Resharings;
  readonly #rewrap: Rewrap;

  constructor(context: KeyContext, resharings: Resharings, rewrap: Rewrap) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.#resharings = resharings;
    context.reconciler.add({ kind: "restore", on: ON_MEMBERS, due: () => this.#dueKeyFetches() });
    context.reconciler.add({
      kind: "session-epoch",
      on: ON_MEMBERS,
      due: () => this.#dueTicketRevocation(),
    });
  }

  /**
   * Waits until the latest recovery's follow-up work is done: fetching the other keys from the
   * guardians, and revoking the lost devices' tickets.
   */
  async completed(signal?: AbortSignal): Promise<void> {
    const { members } = this.#context.recoveries.latest()?.newDevices ?? {};
    if (members === undefined) return;
    await whileMember(this.#context, "the recovery", signal, async (stop) => {
      await this.#awaitFollowUp(members, stop);
      await this.#rewrap.settle();
    });
  }

  /**
   * Waits up to two weeks for the follow-up work, and then throws `Timeout`. Throws after a few
   * round trips if a new device is outdated, or some work waits only for outdated members.
   */
  async #awaitFollowUp(
    newDevices: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { reconciler, time, ledger } = this.#context;
    const pending = async (): Promise<readonly PendingWork[]> =>
      (await reconciler.pending()).filter(({ kind }) => FOLLOW_UP_KINDS.has(kind));
    const waitingFor = async (): Promise<readonly string[]> => [
      ...new Set((await pending()).flatMap((work) => work.waitingFor)),
    ];
    const isDone = async (): Promise<boolean> => (await pending()).length === 0;
    if (await reconciler.until(isDone, { deadline: time.epoch() + 4 * ROUND_TRIP, signal })) return;
    const stuck = (await pending())
      .map((work) => work.waitingFor)
      .filter((ids) => ids.every((id) => isOutdated(ledger, id)));
    const outdated = outdatedAmong(ledger, [...newDevices, ...stuck.flat()]);
    if (outdated.length > 0)
      throw outdatedError("the new device has the account, but completing the recovery", outdated);
    if (await reconciler.until(isDone, { deadline: time.epoch() + 2 * WEEK, signal })) return;
    const missing = await waitingFor();
    throw new ProtocolError({
      code: "Timeout",
      what: `the new device has the account, but the recovery still waits for ${missing.join(", ") || "the account's devices"}`,
      todo: "Bring them online and it completes by itself. If a device is lost too, recover again and name it",
      missing,
    });
  }

  /**
   * Returns the work of fetching each key of which the remaining devices hold too few shares: the
   * guardians reshare it to the new devices. Only the first new device starts such a resharing,
   * unless it has its share already. The other members just report which guardians it waits for,
   * except for the key that the recovery session itself handed over.
   */
  async #dueKeyFetches(): Promise<readonly DueWork[]> {
    const { ledger, recoveries, packages, shares, device, time } = this.#context;
    const work: DueWork[] = [];
    for (const { keyset } of ledger.state.constitution.keys) {
      const recovery = recoveries.awaitingKey(keyset);
      const guardianPackage = recovery && packages.recoverable(keyset);
      if (
        recovery === undefined ||
        guardianPackage === undefined ||
        !isStranded(this.#context, keyset)
      )
        continue;
      const { newDevices } = recovery;
      const isFirstNewDevice = newDevices.members[0] === device.id;
      // The first new device skips a key whose share it already has. Other members cannot see that
      // device's shares, so they skip only the key that the recovery session handed over.
      if (
        isFirstNewDevice
          ? recoveries.recoveredShare(await shares.all(), keyset) !== undefined
          : recoveries.hasDelivered(recovery, keyset)
      )
        continue;
      const session = packages.resharings
        .open(time.epoch())
        .find(
          ({ leader, params }) =>
            leader === newDevices.members[0] &&
            equalBytes(params.packageHash, guardianPackage.hash),
        );
      const holders = packages.holdersOf(guardianPackage);
      const dealers = holders.filter((id) => !isOutdated(ledger, id));
      const hasEnoughDealers = dealers.length >= guardianPackage.threshold;
      // The work waits for the guardians that have not dealt their share yet or, if too few have
      // upgraded, for those that must upgrade.
      const notAwaited = hasEnoughDealers
        ? session && authorsOf(ledger, session, "dealer", "DistributeSubShare")
        : dealers;
      const run =
        isFirstNewDevice && hasEnoughDealers && session === undefined
          ? () => this.#fetchKey(guardianPackage, dealers, newDevices)
          : undefined;
      work.push({
        subject: keyset,
        waitingFor: holders.filter((id) => notAwaited?.includes(id) === false),
        run,
      });
    }
    return work;
  }

  /**
   * Reshares a key from the guardians to the new devices. The new device proposes, so that each
   * guardian has to come online only once.
   */
  async #fetchKey(
    guardianPackage: GuardianPackage,
    dealer: readonly string[],
    { members, threshold }: Sharing,
  ): Promise<void> {
    const { agent, device, time } = this.#context;
    // The secret is left empty, since a proposer that does not deal reads only the public package.
    const key = {
      publicPackage: publicPackageOf(guardianPackage, guardianPackage.commitments),
      secret: new Uint8Array(),
    };
    await agent.start(resharingProtocol, {
      participants: { proposer: device.id, dealer, member: members },
      params: { ...aboutKey(guardianPackage), nextThreshold: threshold },
      expires: time.epoch() + 2 * WEEK,
      untilExpiry: true,
      inputs: this.#resharings.inputs(key),
    }).result;
  }

  /**
   * Returns the work of voting to raise `sessionEpoch`, the account's counter that invalidates all
   * earlier presence tickets. Returns nothing once it has been raised since the latest recovery.
   */
  #dueTicketRevocation(): readonly DueWork[] {
    const { ledger, recoveries, keeper, device } = this.#context;
    const recovery = recoveries.latest();
    if (recovery === undefined) return [];
    const { sessionEpoch, constitution } = ledger.state;
    const votes = ledger
      .events({ session: ledger.account, type: "BumpSessionEpoch" })
      .map(({ author, iteration, authorization }) => {
        const votedUnder =
          authorization.kind === "vote" ? ledger.state.past(authorization.constitution) : undefined;
        return { author, to: iteration, height: votedUnder?.height ?? 0 };
      });
    const votesBeforeRecovery = votes.filter(
      (vote) => vote.height < recovery.constitution.height && vote.to <= sessionEpoch,
    );
    // Raise `sessionEpoch` to one above the highest value that was reached by votes from before the
    // recovery.
    const reached = Math.max(0, ...votesBeforeRecovery.map((vote) => vote.to));
    const skipped = recoveries.isByKit(recovery.attempt)
      ? recovery.constitution.height * KIT_SKIP
      : 0;
    const to = Math.max(reached, skipped) + 1;
    if (sessionEpoch >= to) return [];
    const waitingFor = idsOf(constitution.voters).filter(
      (id) =>
        !votes.some(
          (vote) => vote.author === id && vote.to === to && vote.height === constitution.height,
        ),
    );
    const run = (): Promise<unknown> =>
      keeper.vote(() => ({ type: "BumpSessionEpoch", payload: { to } }));
    return [
      { subject: String(to), waitingFor, run: waitingFor.includes(device.id) ? run : undefined },
    ];
  }
}
