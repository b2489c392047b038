/**
 * Performs a wait with `failover`. One member of a family, the leader, writes the step and may be
 * offline. The family votes on whether the leader's event arrived in time, and every role follows
 * the outcome, so that all agree on whether the event counts. A vote that is split is repeated in
 * further rounds.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { membersOf } from "../../event/session.ts";
import { VOTE, voteStep } from "../../event/vote.ts";
import type { Instruction } from "../../interpreter/instruction.ts";
import { majorityOf } from "../../interpreter/wait-rule.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortedError, checkBeforeRepeat } from "../../wait/aborts.ts";
import { isDue, waitFor } from "../../wait/watch.ts";
import { quorumWatch, withoutAborted } from "../receive/quorum.ts";
import type { QuorumWait } from "../receive/quorum.ts";
import { consensusState } from "../receive/votes.ts";
import type { ConsensusState } from "../receive/votes.ts";
import type { Stages } from "./stages.ts";

type Wait = Extract<Instruction, { readonly kind: "AwaitEvent" }>;

/**
 * A device's next move in a vote: end the wait with an outcome or an error, cast a vote, or wait
 * until a later epoch.
 */
type NextMove =
  | { readonly outcome: boolean }
  | { readonly round: number; readonly vote: boolean }
  | { readonly until: number }
  | ProtocolError;

/**
 * Waits for the vote, and returns the leader's event if a majority counts it. The votes on the
 * ledger fix the outcome, so it needs no journal entry.
 * @throws ProtocolError `Timeout` if there is no outcome twice `within` after the event was due
 */
export function* awaitMajority(
  stages: Stages,
  wait: Wait,
): Task<Contribution<unknown> | undefined> {
  const { env, collectors, confirmation, notices } = stages;
  const { wanted, within } = wait;
  const counts = yield* new Ballot(stages, wait).outcome();
  const events = counts ? collectors.of(wanted).accepted() : [];
  notices.tellBlame(wanted.label);
  notices.tell(wanted.label, { kind: "received", from: events.map(({ author }) => author) });
  if (counts) collectors.agree(wanted);
  confirmation.noteAgreed(events, env.time.epoch() + within);
  return events[0];
}

/**
 * This device's part in one vote. A member of the family casts votes, and any other role only reads
 * them.
 */
class Ballot {
  readonly #stages: Stages;
  readonly #wait: Wait;
  /**
   * A plain wait with a timeout for the leader's event. This device's first vote is whether that
   * wait received the event.
   */
  readonly #leaderWait: QuorumWait;
  /** The members of the leader's family, who are the voters. */
  readonly #family: readonly string[];
  /**
   * The epoch at which the vote times out: twice `within` after the leader's event was due, but not
   * before the session's `minDeadline`.
   */
  readonly #deadline: number;
  /** For each round, the epoch until which this device waits for the rest of a split vote. */
  readonly #pauses = new Map<number, number>();

  constructor(stages: Stages, wait: Wait) {
    const { session, minDeadline = 0 } = stages.env;
    this.#stages = stages;
    this.#wait = wait;
    this.#leaderWait = stages.waits.quorumWait(wait);
    this.#family = membersOf(session.participants, wait.wanted.from);
    this.#deadline = Math.max(this.#leaderWait.deadline + 2 * wait.within, minDeadline);
  }

  *outcome(): Task<boolean> {
    const { label, iteration, event } = this.#wait.wanted;
    const type: AnyEvent = { ...event, name: VOTE, authorization: "device" };
    for (let until = this.#deadline; ;) {
      const next = yield* this.#awaitNextMove(until);
      if (next instanceof ProtocolError) throw next;
      if ("outcome" in next) return next.outcome;
      if ("until" in next) until = next.until;
      else {
        const step = voteStep(label, next.round);
        this.#stages.writer.writeStep({ label, step, iteration, event: type, wire: next.vote });
      }
    }
  }

  /**
   * Waits for this device's next move in a failover vote. A move that only says to keep waiting
   * until the same epoch, `until`, does not end the wait.
   */
  #awaitNextMove(until: number): Task<NextMove> {
    const leader = quorumWatch(this.#leaderWait);
    const { scope } = this.#leaderWait;
    // Observers see the wait for the leader, and then that for the votes.
    const isVoting = (): boolean => leader.check() !== undefined || isDue(leader);
    const majority = majorityOf(this.#family);
    return waitFor({
      ...leader,
      check: () => {
        const next = this.#nextMove();
        return "until" in next && next.until === until ? undefined : next;
      },
      deadline: until,
      atDeadline: () => this.#nextMove(),
      missing: () => (isVoting() ? withoutAborted(scope, this.#missing()) : leader.missing()),
      have: () => (isVoting() ? this.#family.length - this.#missing().length : 0),
      get need() {
        return isVoting() ? majority : leader.need;
      },
    });
  }

  /**
   * Decides this role's next move from the votes so far on whether the leader's event arrived in
   * time.
   */
  #nextMove(): NextMove {
    const consensus = this.#consensusState();
    if ("outcome" in consensus) return consensus;
    const leader = quorumWatch(this.#leaderWait).check();
    if (leader instanceof ProtocolError) return leader;
    const { env } = this.#stages;
    const { round } = consensus;
    const isVoter = env.script.role === this.#wait.wanted.from;
    if (isVoter && !this.#votersIn(round).includes(env.device.id)) {
      // The state proposes a `vote` only once a majority has voted in an earlier round.
      const isFirstRound = !("vote" in consensus);
      const until = isFirstRound ? this.#leaderWait.deadline : this.#pauseBefore(round);
      // Vote before `until` if waiting cannot change the vote: the wait for the leader is over, or
      // the previous round is not split.
      const isReady = isFirstRound ? leader !== undefined : !consensus.isSplit;
      if (isReady || this.#isDue(until))
        return {
          round,
          vote: isFirstRound ? this.#leaderWait.collector.count > 0 : consensus.vote,
        };
      if (until < this.#deadline) return { until };
    }
    return this.#failure() ?? { until: this.#deadline };
  }

  /**
   * Returns the end of the pause before a round's vote, which lasts as many epochs as the round's
   * number. Pauses grow with the rounds, until all online members receive the same votes and so
   * vote alike.
   */
  #pauseBefore(round: number): number {
    const { time, keepDeadline } = this.#stages.env;
    const { label, iteration } = this.#wait.wanted;
    const slot = `${voteStep(label, round)} ${iteration}`;
    const until = this.#pauses.get(round) ?? keepDeadline(slot, nowOf(time) + round);
    this.#pauses.set(round, until);
    return until;
  }

  #isDue(deadline: number): boolean {
    const { scope, awaited } = this.#leaderWait;
    return isDue({ ...scope, deadline, awaited });
  }

  /** Returns an error if a majority can no longer vote, or the vote's deadline has passed. */
  #failure(): ProtocolError | undefined {
    const { scope, collector } = this.#leaderWait;
    const { place } = scope;
    // Treat the wait as optional, because the vote can continue without a minority of members that
    // have aborted.
    const aborts = scope.aborts(true);
    const staying = this.#family.filter((member) => !aborts.left.includes(member));
    if (staying.length < majorityOf(this.#family))
      return abortedError(aborts, place, collector.blamed());
    if (!this.#isDue(this.#deadline)) return undefined;
    const missing = withoutAborted(scope, this.#missing());
    const { label, from } = this.#wait.wanted;
    return new ProtocolError({
      code: "Timeout",
      what: `no majority of ${from} decided by epoch ${Math.floor(this.#deadline)} whether '${label}' counts${missing.length === 0 ? "" : `; not heard from: ${missing.join(", ")}`}`,
      todo: `Make sure that more than half of ${from} are reachable. ${checkBeforeRepeat}`,
      where: place,
      blamed: collector.blamed(),
      missing,
    });
  }

  #consensusState(): ConsensusState {
    return consensusState(
      (round) => this.#votesIn(round).map(({ payload }) => payload === true),
      this.#leaderWait.collector.count > 0,
      { size: this.#family.length, majority: majorityOf(this.#family) },
    );
  }

  /** Returns the members that have not voted in the current round. */
  #missing(): readonly string[] {
    const consensus = this.#consensusState();
    const voters = "round" in consensus ? this.#votersIn(consensus.round) : this.#family;
    return this.#family.filter((member) => !voters.includes(member));
  }

  #votersIn(round: number): readonly string[] {
    return this.#unvalidatedVotesIn(round).map(({ author }) => author);
  }

  /**
   * Returns a round's valid votes: those whose causal past has arrived, and whose authors did not
   * equivocate.
   */
  #votesIn(round: number): readonly SignedEvent[] {
    const { monitor } = this.#stages.env;
    const written = this.#unvalidatedVotesIn(round);
    return written.filter(
      (vote) =>
        monitor.judge(vote).status === "conforms" &&
        written.every((other) => other === vote || other.author !== vote.author),
    );
  }

  #unvalidatedVotesIn(round: number): readonly SignedEvent[] {
    const { ledger, session } = this.#stages.env;
    const { label, iteration } = this.#wait.wanted;
    const step = voteStep(label, round);
    return ledger.events({ session: session.id, step, iteration, authors: this.#family });
  }
}
