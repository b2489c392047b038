/**
 * The follow-up work after a recovery's constitution is adopted: fetching the other keys from the
 * guardians, and revoking old presence tickets.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { aboutKey, resharingProtocol } from "../../../../protocols/index.ts";
import { publicPackageOf } from "../../../../protocols/shared-key.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { requireFormat } from "../../../../runtime/ledger/format-support.ts";
import { ROUND_TRIP, WEEK, isUpgraded } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import { isStranded } from "../key-change/targets.ts";
import type { Sharing } from "../options.ts";
import type { GuardianPackage } from "../packages.ts";
import type { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import type { DueWork, PendingWork } from "../reconcile.ts";
import { authorsOf } from "../session-log.ts";
import { idsOf } from "../sharing.ts";

const FOLLOW_UP_KINDS: ReadonlySet<string> = new Set(["restore", "reshare", "session-epoch"]);

export class RecoveryCompletion {
  readonly #context: KeyContext;
  readonly #resharings: Resharings;
  readonly #rewrap: Rewrap;

  constructor(context: KeyContext, resharings: Resharings, rewrap: Rewrap) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.#resharings = resharings;
    context.reconciler.add({ kind: "restore", due: () => this.#dueKeyFetches() });
    context.reconciler.add({ kind: "session-epoch", due: () => this.#dueTicketRevocation() });
  }

  /** Waits until all follow-up work of the latest recovery is done. */
  async completed(signal?: AbortSignal): Promise<void> {
    const { members } = this.#context.recoveries.latest()?.newDevices ?? {};
    // A format 1 device leaves this work to its application.
    if (members?.every((id) => isUpgraded(this.#context, id)) !== true) return;
    await this.#awaitFollowUp(signal);
    await this.#rewrap.settle();
  }

  async #awaitFollowUp(signal: AbortSignal | undefined): Promise<void> {
    const { reconciler, time, ledger } = this.#context;
    const pending = async (): Promise<readonly PendingWork[]> =>
      (await reconciler.pending()).filter(({ kind }) => FOLLOW_UP_KINDS.has(kind));
    const waitingFor = async (): Promise<readonly string[]> => [
      ...new Set((await pending()).flatMap((work) => work.waitingFor)),
    ];
    const isDone = async (): Promise<boolean> => (await pending()).length === 0;
    if (await reconciler.until(isDone, { deadline: time.epoch() + 4 * ROUND_TRIP, signal })) return;
    for (const work of await pending()) {
      if (work.waitingFor.every((id) => !isUpgraded(this.#context, id)))
        requireFormat(
          ledger,
          work.waitingFor,
          2,
          "the new device has the account, but completing the recovery",
        );
    }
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
   * Lists the keys that the remaining devices cannot use, and that the guardians must therefore
   * reshare to the new devices. The first new device starts each resharing.
   */
  async #dueKeyFetches(): Promise<readonly DueWork[]> {
    const { ledger, recoveries, packages, shares, device, time } = this.#context;
    const work: DueWork[] = [];
    for (const { keyset } of ledger.state.constitution.keys) {
      const recovery = recoveries.awaitingKey(keyset);
      const shared = recovery && packages.recoverable(keyset);
      if (recovery === undefined || shared === undefined || !isStranded(this.#context, keyset))
        continue;
      const { newDevices } = recovery;
      const isLeader = newDevices.members[0] === device.id;
      if (
        isLeader
          ? recoveries.recoveredShare(await shares.all(), keyset) !== undefined
          : keyset === recovery.keyset
      )
        continue;
      const session = packages.resharings
        .open(time.epoch())
        .find(
          ({ leader, params }) =>
            leader === newDevices.members[0] && equalBytes(params.packageHash, shared.hash),
        );
      const holders = packages.holdersOf(shared);
      const dealers = holders.filter((id) => isUpgraded(this.#context, id));
      const areEnough = dealers.length >= shared.threshold;
      const ready = areEnough
        ? session && authorsOf(ledger, session, "dealer", "DistributeSubShare")
        : dealers;
      const run =
        isLeader && areEnough && session === undefined
          ? () => this.#fetchKey(shared, dealers, newDevices)
          : undefined;
      work.push({
        subject: keyset,
        waitingFor: holders.filter((id) => ready?.includes(id) === false),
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
    shared: GuardianPackage,
    dealer: readonly string[],
    { members, threshold }: Sharing,
  ): Promise<void> {
    const { agent, device, time } = this.#context;
    // The secret is left empty, since a proposer that does not deal reads only the public package.
    const key = {
      publicPackage: publicPackageOf(shared, shared.commitments),
      secret: new Uint8Array(),
    };
    await agent.start(resharingProtocol, {
      participants: { proposer: device.id, dealer, member: members },
      params: { ...aboutKey(shared), nextThreshold: threshold },
      expires: time.epoch() + 2 * WEEK,
      untilExpiry: true,
      inputs: this.#resharings.inputs(key),
    }).result;
  }

  /**
   * Returns the vote to raise the session epoch, which invalidates the lost devices' presence
   * tickets, unless it has been raised since the recovery.
   */
  #dueTicketRevocation(): readonly DueWork[] {
    const { ledger, recoveries, keeper, device } = this.#context;
    const recovery = recoveries.latest();
    if (recovery === undefined) return [];
    const { sessionEpoch, constitution } = ledger.state;
    const votes = ledger
      .events({ session: ledger.account, type: "BumpSessionEpoch" })
      .map(({ author, iteration, authorization }) => {
        const under =
          authorization.kind === "vote" ? ledger.state.past(authorization.constitution) : undefined;
        return { author, to: iteration, height: under?.height ?? 0 };
      });
    const earlier = votes.filter(
      (vote) => vote.height < recovery.constitution.height && vote.to <= sessionEpoch,
    );
    const to = Math.max(0, ...earlier.map((vote) => vote.to)) + 1;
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
