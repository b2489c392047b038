/**
 * Consensus on the next constitution (membership configuration). A device can vote only once per
 * constitution, so votes split between two proposals would block the account for good. Devices
 * therefore agree before they vote.
 *
 * Each device first sends `wanted` for the proposals that its user wants. Those that a quorum wants
 * take turns, one per round. In a round, a device sends `approved`, naming that proposal or none.
 * After a quorum of those it sends `ready`, which names a proposal only if a quorum approved it. A
 * quorum of `ready` messages ends the round, and if a quorum names one proposal, the device votes
 * for it. If only some do, the device approves that proposal in the next round even if its user
 * does not want it, since another device may already have voted for it.
 */
import type { Constitution } from "../account/constitution.ts";
import type { ConstitutionSupport } from "../account/events.ts";

/** A message in the consensus on the next membership configuration, with its sender. */
interface Support extends ConstitutionSupport {
  /** The sender's device id. */
  readonly by: string;
}

/** One device's view of the consensus, from which {@link nextMove} computes its next move. */
export interface Deliberation {
  /** This device's id. */
  readonly self: string;
  /** The current constitution, whose successor is being chosen. */
  readonly on: Constitution;
  readonly quorum: number;
  /** The voters' consensus messages under this constitution. */
  readonly said: readonly Support[];
  /** The proposals for the next membership configuration, by hash. */
  readonly proposed: ReadonlyMap<string, Constitution>;
  /** Hashes of the proposals that this device's user has agreed to. */
  readonly wanted: ReadonlySet<string>;
  /**
   * Whether the proposal with this hash is withdrawn or expired. It still takes its turn in the
   * rounds, but this device approves it only if a device was ready for it in the previous round.
   */
  readonly isWithdrawn: (hash: string) => boolean;
}

/** A device's next move in the consensus: a message about a proposal, or its final vote. */
export type ConsensusMove =
  | { readonly kind: "support"; readonly support: ConstitutionSupport }
  | { readonly kind: "vote"; readonly successor: Constitution };

/**
 * The number of rounds allowed per proposal and quorum member. Without a limit, a Byzantine device
 * could keep the others busy forever.
 */
const ROUND_LIMIT_FACTOR = 8;

/** Returns this device's next move in the consensus, or `undefined` if it must wait for others. */
export function nextMove(deliberation: Deliberation): ConsensusMove | undefined {
  const { self, quorum, said, proposed, wanted, isWithdrawn } = deliberation;
  const wantedTally = new StageTally(said.filter(({ stage }) => stage === "wanted"));
  const unannounced = [...wanted].sort().find((choice) => !wantedTally.says(self, choice));
  if (unannounced !== undefined) return supportMove(deliberation, 0, "wanted", unannounced);
  let before: Round | undefined;
  let round = new Round(deliberation, 0);
  for (; round.ready.speakers >= quorum; round = new Round(deliberation, round.number + 1)) {
    const successor = proposed.get(round.ready.withQuorum(quorum)[0] ?? "");
    if (successor !== undefined) return { kind: "vote", successor };
    before = round;
  }
  const wantedByQuorum = wantedTally.withQuorum(quorum).filter((choice) => proposed.has(choice));
  if (round.number >= ROUND_LIMIT_FACTOR * quorum * wantedByQuorum.length) return undefined;
  const [readyInLastRound] = before?.ready.choices ?? [];
  // Another device may have seen a quorum ready for this proposal, and voted for it.
  if (readyInLastRound !== undefined) return round.next(readyInLastRound);
  const candidate = wantedByQuorum[round.number % wantedByQuorum.length];
  // Use the device's announcement on the ledger, because after a restart its user may not have
  // answered again yet.
  const isWanted =
    candidate !== undefined && wantedTally.says(self, candidate) && !isWithdrawn(candidate);
  // Start no round while all proposals are withdrawn. Rounds are limited, and a proposal that is
  // made again will need them.
  if (wantedByQuorum.every(isWithdrawn) && !round.hasApprovalOf(self)) return undefined;
  if (isWanted) return round.next(candidate);
  // Approving none ends the round, which only serves to give another proposal its turn. If that one
  // lacks a sleeping device too, all rounds would be used up before the device returns.
  const hasSpoken = (device: string): boolean =>
    before?.hasApprovalOf(device) === true || round.hasApprovalOf(device);
  const deservesTurn = (choice: string): boolean =>
    wantedTally.says(self, choice) &&
    !isWithdrawn(choice) &&
    // A device that has missed the last round must show that it is back.
    (!hasSpoken(self) || wantedTally.sendersOf(choice).filter(hasSpoken).length >= quorum);
  return round.hasQuorum || wantedByQuorum.some(deservesTurn) ? round.next(undefined) : undefined;
}

/**
 * The messages of one consensus stage, grouped by proposal. A Byzantine device may appear under
 * several proposals in one round.
 */
class StageTally {
  readonly #by = new Map<string | undefined, Set<string>>();

  constructor(said: readonly Support[]) {
    for (const { choice, by } of said) {
      this.#by.set(choice, (this.#by.get(choice) ?? new Set()).add(by));
    }
  }

  /**
   * The number of devices that sent a message in this stage of a consensus round, for any proposal
   * or none.
   */
  get speakers(): number {
    return new Set([...this.#by.values()].flatMap((devices) => [...devices])).size;
  }

  /**
   * The hashes of the membership proposals that any device named in this stage, in ascending order.
   */
  get choices(): readonly string[] {
    return [...this.#by.keys()].filter((choice) => choice !== undefined).sort();
  }

  /** Whether the device sent any message in this stage of the consensus. */
  hasSent(device: string): boolean {
    return [...this.#by.values()].some((devices) => devices.has(device));
  }

  /** Whether the device's message in this stage of the consensus named the proposal `choice`. */
  says(device: string, choice: string): boolean {
    return this.#by.get(choice)?.has(device) ?? false;
  }

  sendersOf(choice: string): readonly string[] {
    return [...(this.#by.get(choice) ?? [])];
  }

  /**
   * Returns the hashes of the membership proposals that at least `quorum` devices named in this
   * stage of the consensus.
   */
  withQuorum(quorum: number): readonly string[] {
    return this.choices.filter((choice) => (this.#by.get(choice)?.size ?? 0) >= quorum);
  }
}

/**
 * The `approved` and `ready` messages of one round of the consensus on the next membership
 * configuration.
 */
class Round {
  readonly number: number;
  /**
   * The round's `ready` messages. One for a proposal counts only if a quorum is seen to have
   * approved that proposal.
   */
  readonly ready: StageTally;
  readonly #approved: StageTally;
  readonly #deliberation: Deliberation;

  constructor(deliberation: Deliberation, round: number) {
    this.number = round;
    this.#deliberation = deliberation;
    const now = deliberation.said.filter((each) => each.round === round);
    this.#approved = new StageTally(now.filter(({ stage }) => stage === "approved"));
    const approvedByQuorum = new Set(this.#approved.withQuorum(deliberation.quorum));
    const isBackedByApprovals = ({ choice }: Support): boolean =>
      choice === undefined || approvedByQuorum.has(choice);
    this.ready = new StageTally(
      now.filter((each) => each.stage === "ready" && isBackedByApprovals(each)),
    );
  }

  /** Whether a quorum has sent `approved`, for any proposal or none. */
  get hasQuorum(): boolean {
    return this.#approved.speakers >= this.#deliberation.quorum;
  }

  hasApprovalOf(device: string): boolean {
    return this.#approved.hasSent(device);
  }

  /**
   * Returns this device's next message in the round: `approved` first, and `ready` once a quorum
   * has sent `approved`. Returns `undefined` if it must wait.
   * @param choice the hash of the proposal that this device approves, if any
   */
  next(choice: string | undefined): ConsensusMove | undefined {
    const { self, quorum } = this.#deliberation;
    if (!this.#approved.hasSent(self)) {
      return supportMove(this.#deliberation, this.number, "approved", choice);
    }
    if (this.ready.hasSent(self) || !this.hasQuorum) return undefined;
    const [agreed] = this.#approved.withQuorum(quorum);
    return supportMove(this.#deliberation, this.number, "ready", agreed);
  }
}

function supportMove(
  { on: { hash: on } }: Deliberation,
  round: number,
  stage: ConstitutionSupport["stage"],
  choice: string | undefined,
): ConsensusMove {
  return {
    kind: "support",
    support: { on, round, stage, ...(choice === undefined ? {} : { choice }) },
  };
}
