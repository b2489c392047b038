/**
 * Runs one role's part of a race: concurrent blocks of steps, of which the first to end wins. One
 * role, the arbiter, decides, and writes a record for each block that fails and for the winner.
 * Every role stops a block as soon as the records show that it has lost, and leaves the race once
 * it has finished its part of the winner. A timeout in a block only suspends that block, because
 * the arbiter may still name it the winner.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { blockIn, blocksOf, lostStep, RaceLost, RaceWon, wonStep } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { delaysOf } from "../../interpreter/amount.ts";
import { isUncounted, losesBlock } from "../../interpreter/block-loss.ts";
import { afterDates } from "../../interpreter/dates.ts";
import { isEndless } from "../../interpreter/endless.ts";
import type {
  Ending,
  Instruction,
  InstructionResult,
  InterpreterState,
  RaceRun,
  Step,
  Wanted,
} from "../../interpreter/instruction.ts";
import { isAtInterrupt, isInterrupt } from "../../interpreter/race.ts";
import { turnIn } from "../../interpreter/turns.ts";
import { sideBySide } from "../../task.ts";
import type { Pause, Task } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { isDue, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { isServer } from "../finish/server-rule.ts";
import { hasLost, lostKey } from "../journal/lost-blocks.ts";
import { requiredOnServer } from "../role/overdue.ts";
import { RaceBlock } from "../role/race-block.ts";
import type { Occasion } from "../role/race-block.ts";
import { blockAt } from "../role/role-env.ts";
import { awaitBacklog } from "../role/catch-up.ts";
import type { Track } from "./perform.ts";
import { allBlocksLost, arbiterSilent } from "./race-error.ts";
import { interruptedAt, keepingOpen } from "./race-interrupts.ts";
import type { Timespan } from "./race-interrupts.ts";
import { RaceTurns } from "./race-turns.ts";
import { awaitActions } from "./stages.ts";
import type { Stages } from "./stages.ts";
import { eventsOf, wantedBy } from "./stream-waits.ts";

type BlockEnd = Step & { readonly instruction: Ending };

/** This role's progress in one block of a race. */
interface Lane extends Track, Timespan {
  readonly name: string;
  readonly block: RaceBlock;
  /** The labels of the role's steps in the block. */
  readonly labels: readonly string[];
  /** The error that suspended this role's part of the block, while it is suspended. */
  failure?: ProtocolError | undefined;
  /**
   * The label of the step that missed its quorum (`NoQuorum`), if the block failed for that reason.
   */
  uncounted?: string | undefined;
  /** The interpreter's final state, once the role has finished its part of the block. */
  end?: InterpreterState;
  /** Resumes the task of a race's block, which then stops if the block has lost. */
  wake?: (() => void) | undefined;
}

/**
 * The epochs allowed for the causal past of the record that names a race's winner to arrive, and
 * for peers to show that they have a different record.
 */
const RECORD_WITHIN = 60;

/**
 * The epochs that an abort in a race waits for the deciding role's record, which may be in flight.
 * A step often fails because its block has lost, which must not end the session.
 */
const ABORT_DELAY = 2;

/**
 * Suspends a block whose step has timed out or missed its quorum, and does nothing for any other
 * result. Returns true if the driver must repeat the instruction's wait, and false if the result
 * stands.
 */
export function* suspendIfFailed(
  { abort }: Stages,
  block: RaceBlock,
  instruction: Instruction,
  result: InstructionResult,
): Task<boolean> {
  if (result.kind !== "Failed" || !losesBlock(result.error) || abort.aborts().decided) return false;
  const awaited =
    "wanted" in instruction
      ? [instruction.wanted]
      : instruction.kind === "AwaitBranch"
        ? wantedBy(instruction)
        : [];
  while (yield* block.options.suspend(result.error, awaited)) if (awaited.length > 0) return true;
  return false;
}

/**
 * One run of a race in one role. It runs a task for each of the role's blocks, and beside them
 * `#supervise`, which decides the race at the arbiter and waits for the decision in any other role.
 */
export class Race {
  readonly #stages: Stages;
  readonly #race: RaceRun;
  readonly #state: InterpreterState;
  readonly #wait: SessionWait;
  readonly #arbiter: string;
  /** The enclosing block, if this race is nested in another race of the same session. */
  readonly #outer: RaceBlock | undefined;
  readonly #thread: Track["thread"];
  /** Orders the blocks' actions. Set only at the arbiter. */
  readonly #turns: RaceTurns | undefined;
  readonly #lanes: readonly Lane[];
  readonly #changes = new Notifier();
  #winner: Lane | undefined;

  constructor(stages: Stages, race: RaceRun, state: InterpreterState, { thread, block }: Track) {
    const { env, abort } = stages;
    const { label, first, blocks } = race.node;
    this.#stages = stages;
    this.#race = race;
    this.#state = state;
    this.#wait = abort.waitAt(label, first);
    this.#arbiter = membersOf(env.session.participants, first).join();
    this.#outer = block;
    this.#thread = thread;
    // A server does not first wait for events that it has yet to receive. It orders messages by
    // their arrival, so an offline client must not delay the decision.
    this.#turns =
      first === env.script.role
        ? new RaceTurns(
            isServer(env) ? { ...this.#wait, backlog: undefined } : this.#wait,
            Object.keys(blocks),
          )
        : undefined;
    this.#lanes = blocksOf(label).map((name) => this.#createLane(name));
  }

  /**
   * Runs the role's blocks until the race is decided, and its part of the winner has ended.
   * @param firsts the first step of each block that the role takes part in
   */
  *run(
    firsts: readonly Step[],
    runSteps: (first: Step, track: Track) => Task<BlockEnd>,
  ): Task<InstructionResult> {
    const { env, abort } = this.#stages;
    const own = Object.keys(this.#race.node.blocks);
    const tasks = this.#lanes.flatMap((lane) => {
      const first = firsts[own.indexOf(lane.name)];
      for (const label of lane.labels) env.blocks.set(label, lane.block);
      // The journal entry exists if the block lost in an earlier run. It names the step that missed
      // its quorum, or is empty.
      const lost = env.secret.journal.recovered(lostKey(lane.block.options.id));
      if (lost !== "") lane.uncounted = lost;
      if (lost !== undefined) this.#lose(lane);
      return first === undefined
        ? []
        : [this.#runUntilLost(lane, this.#endAfterEarlierWork(lane, runSteps(first, lane)))];
    });
    yield* sideBySide([...tasks, this.#supervise()]);
    for (const label of this.#lanes.flatMap(({ labels }) => labels))
      env.blocks.set(label, this.#outer);
    if (abort.failure !== undefined) return { kind: "Failed", error: abort.failure };
    const { name = "", end, thread } = this.#winner ?? {};
    if (thread !== undefined) this.#thread?.join(thread.past);
    return { kind: "Joined", winner: name, blocks: end === undefined ? [] : [end] };
  }

  /** Creates the state of one block, with the hooks through which its steps reach this race. */
  #createLane(name: string): Lane {
    const { env, options } = this.#stages;
    const { node, wanted } = this.#race;
    const body = node.blocks[name] ?? [];
    const block = new RaceBlock({
      id: {
        session: env.session.id,
        race: node.label,
        iteration: wanted.iteration,
        block: name,
        arbiter: this.#arbiter,
      },
      outer: blockAt(env, node.label),
      isArbiter: this.#turns !== undefined,
      lastStep: body.at(-1)?.label,
      awaitPermission: (occasion) => this.#awaitPermission(lane, occasion),
      suspend: (failure, awaited = []) => this.#suspend(lane, failure, awaited),
      onStep: (state) => {
        if (lane.openedAt === undefined && !isAtInterrupt(state))
          lane.openedAt = interruptedAt(env, body, block);
      },
    });
    const labels = allNodes(body).flatMap((each) =>
      isRaceNode(each) ? [each.label, wonStep(each.label)] : (each.label ?? []),
    );
    const lane: Lane = { name, block, labels, thread: this.#thread?.fork(name) };
    // An ordinary block keeps the race open from the start. One that begins with an interrupt (a
    // message without a deadline) does so only once that has arrived.
    if (!isInterrupt(body)) lane.openedAt = 0;
    if (env.call === undefined) block.onLoss(() => options.progress?.forget(labels));
    this.#outer?.onLoss(() => block.lose());
    return lane;
  }

  /** Runs a block's task, and drops it once the block has lost. */
  *#runUntilLost(lane: Lane, task: Iterator<Pause, BlockEnd, void>): Task<void> {
    try {
      for (this.#stopLostLanes(); !lane.block.isLost; this.#stopLostLanes()) {
        const next = task.next();
        if (next.done === true) return this.#finish(lane, next.value);
        this.#turns?.pause(lane.name, next.value);
        yield this.#interruptible(lane, next.value);
      }
    } finally {
      task.return?.();
      this.#turns?.pause(lane.name);
    }
  }

  /** Wraps a block's pause, so that `lane.wake` can end it early when the block loses. */
  #interruptible(lane: Lane, pause: Pause): Pause {
    const until = (resume: () => void): void => {
      const wake = (): void => {
        if (lane.wake !== wake) return;
        lane.wake = undefined;
        this.#turns?.resume(lane.name);
        resume();
      };
      lane.wake = wake;
      pause.until(wake);
    };
    return { ...pause, until };
  }

  /**
   * Waits until a block may start an action or abort the session, so that it overtakes no block
   * that should end first.
   */
  *#awaitPermission(lane: Lane, occasion: Occasion): Task<void> {
    yield* this.#awaitStalledRivals(lane);
    if (occasion === "abort")
      yield* this.#turns ? this.#awaitEarlierWork(lane) : this.#delayAbort(lane);
    if (this.#turns !== undefined) yield* this.#turns.awaitTurn(lane.name);
  }

  /**
   * Runs a block's steps. At the arbiter, the block's end then waits for all work that was due
   * earlier.
   */
  *#endAfterEarlierWork(lane: Lane, steps: Task<BlockEnd>): Task<BlockEnd> {
    const end = yield* steps;
    if (this.#turns !== undefined && end.instruction.kind !== "Abort")
      yield* this.#awaitEarlierWork(lane);
    return end;
  }

  /**
   * Delays a block at an arbiter that is catching up after a restart, until everything that was due
   * before the block's last step has happened. A rival block that would have ended first without
   * the restart then still does.
   */
  *#awaitEarlierWork(lane: Lane): Task<void> {
    const { env } = this.#stages;
    const { block } = lane;
    yield* this.#awaitStalledRivals(lane);
    if (this.#isWinnerRecorded()) return;
    if (!isServer(env)) yield* awaitBacklog(this.#wait);
    env.timeline.findOverdue();
    yield* env.timeline.awaitEarlierWork("end", block.due, () => this.#wait);
  }

  /**
   * Holds a block during a stall (a wait for an operator's retry) if a rival block's `wait` has
   * reached its date meanwhile. The stall delays that timer, but the rival must still end first.
   */
  *#awaitStalledRivals({ block }: Lane): Task<void> {
    const { timeline, time } = this.#stages.env;
    const isFree = (): boolean =>
      timeline.isReplaying ||
      !timeline.stalls.holdsRival(block.ids, time.epoch()) ||
      this.#isWinnerRecorded();
    if (isFree()) return;
    yield* waitFor({ ...this.#watch(isFree), isPassive: true });
    timeline.findOverdue();
    yield* timeline.awaitEarlierWork("step", block.due, () => this.#wait);
  }

  /**
   * Delays a block's abort by `ABORT_DELAY`, in a role that is not the arbiter. The wait shows no
   * deadline, because a server could then unload the role until that time, and lose the error.
   */
  *#delayAbort(lane: Lane): Task<void> {
    const { time, backlog } = this.#wait;
    const deadline = nowOf(time) + ABORT_DELAY;
    const cancel = time.at(deadline, () => this.#changes.notify());
    try {
      yield* waitFor(
        this.#watch(() => lane === this.#winner || isDue({ time, backlog, deadline })),
      );
    } finally {
      cancel();
    }
  }

  #finish(lane: Lane, { state, instruction }: BlockEnd): void {
    if (instruction.kind === "Abort") return void this.#stages.abort.abort(instruction.error);
    lane.end = state;
    this.#turns?.close();
    this.#changes.notify();
  }

  /**
   * Suspends a failed block until the race is decided, because the arbiter may have received in
   * time what this role has not.
   *
   * Returns true if the failed wait should be repeated: the block has won after all, or the wait
   * was for a message of the arbiter, which has now arrived. Such a message is never late, because
   * the arbiter enforces its deadline itself. A failure in the block that has already won suspends
   * the enclosing race's block instead.
   */
  *#suspend(lane: Lane, failure: ProtocolError, awaited: readonly Wanted[]): Task<boolean> {
    if (lane === this.#winner)
      return this.#outer !== undefined && (yield* this.#outer.options.suspend(failure, awaited));
    const { env } = this.#stages;
    const hasArbiterSent = (): boolean =>
      awaited
        .filter(({ from }) => from === this.#race.node.first)
        .some((wanted) => eventsOf(env, wanted).some((event) => env.past.isComplete(event)));
    const hadArbiterSent = hasArbiterSent();
    lane.failure = failure;
    lane.failedAt = env.timeline.position;
    lane.uncounted = isUncounted(failure) ? (failure.where.step ?? lane.name) : undefined;
    this.#changes.notify();
    const end = yield* waitFor({
      ...this.#watch(() => lane === this.#winner || (!hadArbiterSent && hasArbiterSent())),
      isPassive: true,
    });
    lane.failure = undefined;
    lane.uncounted = undefined;
    this.#changes.notify();
    return end === true;
  }

  /**
   * Stops each block that has lost the race, according to the records of the arbiter, the role that
   * decides it.
   */
  #stopLostLanes(): void {
    for (const lane of this.#lanes)
      if (
        !lane.block.isLost &&
        lane !== this.#winner &&
        hasLost(this.#stages.env.ledger, lane.block.options.id)
      )
        this.#lose(lane);
  }

  /**
   * Stops a block that has lost. The journal entry keeps a replay from running it again, even if a
   * crash has lost the arbiter's record.
   */
  #lose({ block, wake, uncounted = "" }: Lane): void {
    const { secret, effects } = this.#stages.env;
    secret.journal.record(lostKey(block.options.id), uncounted);
    block.lose();
    awaitActions(this.#stages, effects.lose(block.options.id));
    wake?.();
  }

  /**
   * Decides the race or waits for its decision, and then sets the winner. If there is none, it
   * suspends the enclosing block, or else aborts the role.
   */
  *#supervise(): Task<void> {
    const { env, abort, waits, notices } = this.#stages;
    const { node, wanted } = this.#race;
    try {
      while (
        !(yield* this.#turns === undefined
          ? this.#awaitWinnerRecord()
          : this.#arbitrate(this.#turns))
      ) {
        const failure = this.#noWinnerError();
        if (this.#outer === undefined || !(yield* this.#outer.options.suspend(failure)))
          throw failure;
      }
      const within = RECORD_WITHIN * (env.session.pace ?? 1);
      const [event] = yield* waits.record({ kind: "AwaitEvent", wanted, within }, node.label);
      this.#thread?.received(this.#stages, { kind: "Event", event }, true);
      const winner = blockIn(event?.payload) ?? "";
      this.#stopLostLanes();
      this.#winner = this.#lanes.find(({ name, block }) => name === winner && !block.isLost);
      if (this.#winner === undefined) throw this.#noWinnerError();
      const stopped = this.#lanes.flatMap(({ block, labels }) => (block.isLost ? labels : []));
      notices.tell(node.label, { kind: "received", from: [this.#arbiter], winner, stopped });
      this.#changes.notify();
      yield* env.secret.journal.flush();
    } catch (error) {
      abort.abort(abort.errorAt(node.label, error));
    }
  }

  /**
   * Decides the race at the arbiter, and records the losers and the winner. Returns false if every
   * block has lost.
   */
  *#arbitrate(turns: RaceTurns): Task<boolean> {
    while (!this.#isWinnerRecorded()) {
      const mayBeInterrupted =
        this.#cannotBeWon() && this.#lanes.some(({ openedAt }) => openedAt === undefined);
      // Before deciding, read pending events and let busy blocks pause: an interrupt may have
      // arrived, or another block may end earlier.
      if (mayBeInterrupted || this.#firstEndedLane() !== undefined) yield* turns.awaitRest();
      const error = abortWatch(this.#wait).check();
      if (error !== undefined) throw error;
      const open = this.#cannotBeWon() ? [] : this.#viableLanes();
      const winner = open.length === 0 ? undefined : this.#firstEndedLane();
      const losers = this.#lanes.filter((lane) =>
        winner ? lane !== winner : !open.includes(lane),
      );
      for (const lane of losers) if (!lane.block.isLost) this.#lose(lane);
      if (open.length === 0 && this.#abortsWithCause()) return false;
      for (const lane of winner ? [winner] : losers) yield* this.#writeOutcome(lane);
      if (winner !== undefined) break;
      if (open.length === 0) return false;
      yield* this.#awaitCondition(
        () => open.some(({ end, failure }) => end ?? failure) || this.#isWinnerRecorded(),
        { isPassive: true },
      );
    }
    return true;
  }

  /**
   * Checks whether the arbiter should abort without recording the last block's loss, because a
   * block missed a quorum. A loss record gives no cause, so other roles would report a timeout
   * before the abort with the real cause arrives.
   */
  #abortsWithCause(): boolean {
    return (
      this.#outer === undefined && this.#lanes.some(({ uncounted }) => uncounted !== undefined)
    );
  }

  /**
   * Checks whether no block can win any more: at least one has failed, and the rest are endless
   * streams or still wait for an interrupt (a first message without a deadline). A block in which
   * the arbiter has no step is always such a stream or interrupt.
   */
  #cannotBeWon(): boolean {
    const open = this.#viableLanes();
    const bodies = keepingOpen(open, this.#lanes).map(({ name }) => this.#race.node.blocks[name]);
    return (
      open.length < this.#lanes.length &&
      bodies.every((body) => body === undefined || isEndless(body))
    );
  }

  /** Returns the open block that ended first, if any has ended. */
  #firstEndedLane(): Lane | undefined {
    return this.#viableLanes()
      .filter(({ end }) => end !== undefined)
      .toSorted((a, b) => a.block.epoch - b.block.epoch)[0];
  }

  /**
   * Records that a race's block has won or lost. The winner's side effects precede its record, as
   * they would a message.
   */
  *#writeOutcome({ name, block, thread }: Lane): Task<void> {
    const stages = this.#stages;
    const { label } = this.#race.node;
    const { iteration } = this.#race.wanted;
    const [event, step] = block.isLost
      ? [RaceLost, lostStep(label, name)]
      : [RaceWon, wonStep(label)];
    const writer = thread && !block.isLost ? thread.sending(stages, step) : stages.writer;
    yield* stages.env.secret.journal.flush();
    writer.writeStep({ label, step, iteration, event, wire: { block: name } });
    if (!block.isLost) stages.notices.tell(label, { kind: "wrote", event: event.name });
  }

  /**
   * Waits for the arbiter's record of the winner. Returns false if every block has lost, or the
   * arbiter is silent for longer than the open blocks can take.
   */
  *#awaitWinnerRecord(): Task<boolean> {
    const { time, keepDeadline, call, dates, minDeadline = 0 } = this.#stages.env;
    const {
      node: { label, delays = {} },
      wanted,
    } = this.#race;
    const spans = delaysOf(delays, this.#state.session, turnIn(this.#state));
    const start = keepDeadline(`race ${wanted.label} ${wanted.iteration}`, nowOf(time));
    // Recompute the deadline each time, because a date can depend on a message in a block.
    const endOf = ({ name }: Lane): number => {
      const path = `${label} ${name}`;
      const span = spans.get(name) ?? Infinity;
      const known = { ...this.#state, earlierDates: Object.fromEntries(dates) };
      const own = Math.max(start + span, afterDates(delays[name], known));
      return Math.max(own + (call?.delayAt?.(path) ?? 0), call?.afterDatesAt?.(path) ?? 0);
    };
    while (!this.#isWinnerRecorded()) {
      const open = this.#viableLanes();
      const deadline = Math.max(minDeadline, ...open.map(endOf));
      const hasChanged = (): boolean =>
        this.#viableLanes().length !== open.length ||
        (dates.size > 0 && open.some((lane) => endOf(lane) > deadline));
      const isInTime =
        open.length > 0 &&
        (yield* this.#awaitCondition(() => hasChanged() || this.#isWinnerRecorded(), {
          deadline,
          awaited: requiredOnServer(this.#stages.env, this.#race.node.first, start, [label]),
          kind: "EventMatching",
          need: 1,
          missing: () => [this.#arbiter],
          onWaiting: this.#wait.onWaiting,
        }));
      if (!isInTime) return false;
    }
    return true;
  }

  /** Returns the blocks that can still win the race, as far as this role knows. */
  #viableLanes(): readonly Lane[] {
    this.#stopLostLanes();
    return this.#lanes.filter(({ block, failure }) => !block.isLost && failure === undefined);
  }

  #isWinnerRecorded(): boolean {
    return eventsOf(this.#stages.env, this.#race.wanted).length > 0;
  }

  /** Builds the error for a race without a winner. */
  #noWinnerError(): ProtocolError {
    const { place } = this.#wait;
    const isSilent = this.#turns === undefined && this.#viableLanes().length > 0;
    return isSilent
      ? arbiterSilent(this.#arbiter, this.#lanes, place)
      : allBlocksLost(this.#lanes, place, this.#turns ? undefined : this.#arbiter);
  }

  /**
   * Waits until the condition holds. Returns false at the deadline.
   * @throws ProtocolError if the session is aborted first
   */
  *#awaitCondition(condition: () => boolean, more?: Partial<Watch<never, never>>): Task<boolean> {
    const end = yield* waitFor({ ...this.#watch(condition), ...more });
    if (end instanceof ProtocolError) throw end;
    return end;
  }

  #watch(condition: () => boolean): Watch<ProtocolError | true, false> {
    const aborted = abortWatch(this.#wait);
    return {
      ...aborted,
      check: () => condition() || aborted.check(),
      atDeadline: () => false,
      listen: this.#changes.watch,
    };
  }
}
