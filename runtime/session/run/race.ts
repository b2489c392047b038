/**
 * Runs a role's blocks of a race. Only the arbiter decides: it records each block that fails, and the first that ends.
 * Every role stops the other blocks as soon as it has such a record, and leaves once it has finished its part of the winner.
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
  uncounted?: string | undefined;
  end?: InterpreterState;
  /** Resumes the block's task, which then stops if the block has lost. */
  wake?: (() => void) | undefined;
}

/**
 * The epochs allowed for the causal past of the winner's record to arrive, and for peers to show
 * that they have a different record.
 */
const RECORD_WITHIN = 60;

/**
 * The epochs that an abort waits for an arbiter's record in flight. A step often fails because its
 * block has lost, which must not end the session.
 */
const ABORT_DELAY = 2;

/** Suspends a block whose step has timed out, or whose messages did not count. Returns true if the wait is to be repeated. */
export function* outlivesFailure(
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
    // A server ignores its backlog here: messages count in the order of their arrival, so no
    // offline client is awaited.
    this.#turns =
      first === env.script.role
        ? new RaceTurns(
            isServer(env) ? { ...this.#wait, backlog: undefined } : this.#wait,
            Object.keys(blocks),
          )
        : undefined;
    this.#lanes = blocksOf(label).map((name) => this.#openLane(name));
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
      const lost = env.secret.journal.recovered(lostKey(lane.block.options.id));
      if (lost !== "") lane.uncounted = lost;
      if (lost !== undefined) this.#lose(lane);
      return first === undefined
        ? []
        : [this.#play(lane, this.#endInTurn(lane, runSteps(first, lane)))];
    });
    yield* sideBySide([...tasks, this.#supervise()]);
    for (const label of this.#lanes.flatMap(({ labels }) => labels))
      env.blocks.set(label, this.#outer);
    if (abort.failure !== undefined) return { kind: "Failed", error: abort.failure };
    const { name = "", end, thread } = this.#winner ?? {};
    if (thread !== undefined) this.#thread?.join(thread.past);
    return { kind: "Joined", winner: name, blocks: end === undefined ? [] : [end] };
  }

  #openLane(name: string): Lane {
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
    if (!isInterrupt(body)) lane.openedAt = 0;
    if (env.call === undefined) block.onLoss(() => options.progress?.forget(labels));
    this.#outer?.onLoss(() => block.lose());
    return lane;
  }

  /** Runs a block's task, and drops it once the block has lost. */
  *#play(lane: Lane, task: Iterator<Pause, BlockEnd, void>): Task<void> {
    try {
      for (this.#readRecords(); !lane.block.isLost; this.#readRecords()) {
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

  *#awaitPermission(lane: Lane, occasion: Occasion): Task<void> {
    yield* this.#awaitHeldDates(lane);
    if (occasion === "abort")
      yield* this.#turns ? this.#awaitEarlier(lane) : this.#delayAbort(lane);
    if (this.#turns !== undefined) yield* this.#turns.awaitTurn(lane.name);
  }

  *#endInTurn(lane: Lane, steps: Task<BlockEnd>): Task<BlockEnd> {
    const end = yield* steps;
    if (this.#turns !== undefined && end.instruction.kind !== "Abort")
      yield* this.#awaitEarlier(lane);
    return end;
  }

  /**
   * Makes a block at an arbiter that is catching up wait for everything that was due before its
   * last step.
   */
  *#awaitEarlier(lane: Lane): Task<void> {
    const { env } = this.#stages;
    const { block } = lane;
    yield* this.#awaitHeldDates(lane);
    if (this.#isRecorded()) return;
    if (!isServer(env)) yield* awaitBacklog(this.#wait);
    env.timeline.findOverdue();
    yield* env.timeline.awaitEarlierWork("end", block.due, () => this.#wait);
  }

  /**
   * Holds a block until a stall is over if a rival block's dated sleep has expired meanwhile, so
   * that the sleep ends first.
   */
  *#awaitHeldDates({ block }: Lane): Task<void> {
    const { timeline, time } = this.#stages.env;
    const isFree = (): boolean =>
      timeline.isReplaying ||
      !timeline.stalls.holdsRival(block.ids, time.epoch()) ||
      this.#isRecorded();
    if (isFree()) return;
    yield* waitFor({ ...this.#watch(isFree), isPassive: true });
    timeline.findOverdue();
    yield* timeline.awaitEarlierWork("step", block.due, () => this.#wait);
  }

  /**
   * Delays a block's abort by `ABORT_DELAY`. The wait shows no deadline, so that a server keeps the
   * role, and with it the error, in memory.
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
   * Suspends a failed block until the race is decided. The arbiter may have received in time what
   * this role has not, and it enforces the deadlines of its own messages. A winner's failure
   * suspends the enclosing block instead.
   */
  *#suspend(lane: Lane, failure: ProtocolError, awaited: readonly Wanted[]): Task<boolean> {
    if (lane === this.#winner)
      return this.#outer !== undefined && (yield* this.#outer.options.suspend(failure, awaited));
    const { env } = this.#stages;
    const hasCome = (): boolean =>
      awaited
        .filter(({ from }) => from === this.#race.node.first)
        .some((wanted) => eventsOf(env, wanted).some((event) => env.past.isComplete(event)));
    const hadCome = hasCome();
    lane.failure = failure;
    lane.failedAt = env.timeline.position;
    lane.uncounted = isUncounted(failure) ? (failure.where.step ?? lane.name) : undefined;
    this.#changes.notify();
    const end = yield* waitFor({
      ...this.#watch(() => lane === this.#winner || (!hadCome && hasCome())),
      isPassive: true,
    });
    lane.failure = undefined;
    lane.uncounted = undefined;
    this.#changes.notify();
    return end === true;
  }

  #readRecords(): void {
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

  *#supervise(): Task<void> {
    const { env, abort, waits, notices } = this.#stages;
    const { node, wanted } = this.#race;
    try {
      while (
        !(yield* this.#turns === undefined ? this.#awaitRecord() : this.#arbitrate(this.#turns))
      ) {
        const failure = this.#failure();
        if (this.#outer === undefined || !(yield* this.#outer.options.suspend(failure)))
          throw failure;
      }
      const within = RECORD_WITHIN * (env.session.pace ?? 1);
      const [event] = yield* waits.record({ kind: "AwaitEvent", wanted, within }, node.label);
      this.#thread?.received(this.#stages, { kind: "Event", event }, true);
      const winner = blockIn(event?.payload) ?? "";
      this.#readRecords();
      this.#winner = this.#lanes.find(({ name, block }) => name === winner && !block.isLost);
      if (this.#winner === undefined) throw this.#failure();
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
    while (!this.#isRecorded()) {
      const mayBeInterrupted =
        this.#isHopeless() && this.#lanes.some(({ openedAt }) => openedAt === undefined);
      if (mayBeInterrupted || this.#earliest() !== undefined) yield* turns.awaitRest();
      const error = abortWatch(this.#wait).check();
      if (error !== undefined) throw error;
      const open = this.#isHopeless() ? [] : this.#open();
      const winner = open.length === 0 ? undefined : this.#earliest();
      const losers = this.#lanes.filter((lane) =>
        winner ? lane !== winner : !open.includes(lane),
      );
      for (const lane of losers) if (!lane.block.isLost) this.#lose(lane);
      if (open.length === 0 && this.#abortsWithCause()) return false;
      for (const lane of winner ? [winner] : losers) yield* this.#record(lane);
      if (winner !== undefined) break;
      if (open.length === 0) return false;
      yield* this.#await(
        () => open.some(({ end, failure }) => end ?? failure) || this.#isRecorded(),
        { isPassive: true },
      );
    }
    return true;
  }

  /**
   * Checks whether the arbiter should abort without recording the last loss. That record gives no
   * cause, so other roles would report a timeout before the abort arrives.
   */
  #abortsWithCause(): boolean {
    return (
      this.#outer === undefined && this.#lanes.some(({ uncounted }) => uncounted !== undefined)
    );
  }

  /**
   * Checks whether only streams without an exit and unsent interrupts are left, so that no block
   * can win. The arbiter has a step in every other kind of block.
   */
  #isHopeless(): boolean {
    const open = this.#open();
    const bodies = keepingOpen(open, this.#lanes).map(({ name }) => this.#race.node.blocks[name]);
    return (
      open.length < this.#lanes.length &&
      bodies.every((body) => body === undefined || isEndless(body))
    );
  }

  /** Returns the open block that ended first, if any has ended. */
  #earliest(): Lane | undefined {
    return this.#open()
      .filter(({ end }) => end !== undefined)
      .toSorted((a, b) => a.block.epoch - b.block.epoch)[0];
  }

  /** Records that a block has won or lost. The winner's side effects precede its record, as they would a message. */
  *#record({ name, block, thread }: Lane): Task<void> {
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
  *#awaitRecord(): Task<boolean> {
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
    while (!this.#isRecorded()) {
      const open = this.#open();
      const deadline = Math.max(minDeadline, ...open.map(endOf));
      const hasChanged = (): boolean =>
        this.#open().length !== open.length ||
        (dates.size > 0 && open.some((lane) => endOf(lane) > deadline));
      const isInTime =
        open.length > 0 &&
        (yield* this.#await(() => hasChanged() || this.#isRecorded(), {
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

  /** Returns the blocks that can still win, as far as this role knows. */
  #open(): readonly Lane[] {
    this.#readRecords();
    return this.#lanes.filter(({ block, failure }) => !block.isLost && failure === undefined);
  }

  #isRecorded(): boolean {
    return eventsOf(this.#stages.env, this.#race.wanted).length > 0;
  }

  #failure(): ProtocolError {
    const { place } = this.#wait;
    const isSilent = this.#turns === undefined && this.#open().length > 0;
    return isSilent
      ? arbiterSilent(this.#arbiter, this.#lanes, place)
      : allBlocksLost(this.#lanes, place, this.#turns ? undefined : this.#arbiter);
  }

  /**
   * Waits until the condition holds. Returns false at the deadline.
   * @throws ProtocolError if the session is aborted first
   */
  *#await(condition: () => boolean, more?: Partial<Watch<never, never>>): Task<boolean> {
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
