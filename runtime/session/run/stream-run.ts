/**
 * Moves a role through a stream, or a bounded loop with checkpoints. Either runs in segments with a
 * fixed number of iterations. Each segment is a nested session with its own runtime state (`Stages`), which is
 * freed with it, so memory stays bounded. The rest of the script, or of its parallel block, runs in
 * the last segment.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Stream } from "../../../dsl/projection/script.ts";
import { StreamContinued, continuedStep } from "../../event/continued.ts";
import { boundedSegment } from "../../event/session.ts";
import { rememberEndedDates } from "../../interpreter/dates.ts";
import type { InterpreterState, Step, Turn } from "../../interpreter/instruction.ts";
import { isEnding } from "../../interpreter/interpreter.ts";
import { enterSegment, segmentEntries, isEntry } from "../../interpreter/segment.ts";
import type { Place } from "../../interpreter/segment.ts";
import { hasStream } from "../../monitor/local-types.ts";
import type { Task } from "../../task.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import { complete, withCallees } from "../finish/complete.ts";
import { nestedSecret } from "../journal/secret.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { Notice } from "../observe/notices.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { announce } from "../send/write.ts";
import type { Thread } from "../undo/commit-thread.ts";
import { sessionEnd } from "./session-end.ts";
import { closeStages, openStages } from "./stages.ts";
import type { Stages } from "./stages.ts";
import { forgetBefore, hasCheckpoint, readCheckpoint, writeCheckpoint } from "./checkpoint.ts";
import type { Checkpoint } from "./checkpoint.ts";
import { segmentOf } from "../role/segment.ts";
import { awaitLeader, awaitPeers, hasArrived, pause, wantedBy } from "./stream-waits.ts";

/** A stream yields to the event loop after this many instructions. */
const INSTRUCTIONS_PER_YIELD = 64;
/** The number of notices that a run keeps for late or slow readers. */
const KEPT_NOTICES = 1000;

/** Keeps track of the segment in which a role runs, and changes it between instructions. */
export class StreamRun {
  /**
   * The runtime state of the unbounded loop's current segment (a nested session), which performs
   * the role's next instruction.
   */
  stages: Stages;
  /** The runtime state (`Stages`) of the session in which the stream begins. */
  readonly #base: Stages;
  /**
   * The role's vector clock of side effects, which each checkpoint carries into the next segment.
   */
  readonly #thread: Thread | undefined;
  /**
   * The streams (unbounded loops) that the role may enter. After the first change of segment, only
   * the current stream.
   */
  #streams: readonly Stream[];
  /**
   * The segment before the current one. It stays open, because peers may still show that they
   * disagree there.
   */
  #previous: Stages | undefined;
  #instructionCount = 0;

  constructor(base: Stages, thread: Thread | undefined) {
    this.#thread = thread;
    const { session, script } = base.env;
    this.stages = this.#base = base;
    // Only a run that begins outside any segment (a stream's nested session) changes segments. A
    // run that begins inside one is that of a parallel block, which ends in the same segment.
    this.#streams = session.segment === undefined ? (script.streams ?? []) : [];
  }

  /**
   * Moves an unbounded loop to its next segment (nested session) if necessary, and returns the step
   * to perform. Call it before each instruction.
   */
  *prepare(step: Step): Task<Step> {
    const isPauseDue = (this.#instructionCount += 1) % INSTRUCTIONS_PER_YIELD === 0;
    if (isPauseDue && hasStream(this.#base.env.script)) yield* pause(this.stages);
    const { state, instruction } = step;
    try {
      if (!isEnding(instruction)) return this.#noteCurrentStep(yield* this.#advance(step));
      if (instruction.kind === "Abort") throw instruction.error;
      yield* this.#finish();
      return step;
    } catch (thrown) {
      return { state, instruction: { kind: "Abort", error: this.#abort(thrown) } };
    }
  }

  /**
   * Copies the current step of the stream's segment to the session in which the stream began,
   * because a cancellation reaches that session and its error must name the step.
   */
  #noteCurrentStep(step: Step): Step {
    const named = "wanted" in step.instruction ? step.instruction.wanted : step.instruction;
    if (this.stages !== this.#base && "label" in named) this.#base.step = named.label;
    return step;
  }

  /**
   * Completes a stream's last segment. The enclosing session compares the result between devices.
   */
  *#finish(): Task<void> {
    const stages = this.stages;
    const base = this.#base;
    if (stages === base) return;
    base.step = stages.step;
    yield* complete(stages, { result: undefined, lastStep: stages.step }, {});
    if (boundedSegment(stages.env.session)) base.notices.inherit(stages.notices.blamed());
    stages.options.drafts?.retain(stages.env);
  }

  /**
   * Returns the error for a failure in the stream. If it is in a later segment, it also aborts that
   * segment.
   */
  #abort(thrown: unknown): ProtocolError {
    const { abort, env, step } = this.stages;
    const base = this.#base;
    if (this.stages === base)
      return thrown instanceof ProtocolError ? thrown : abort.errorAt(step, thrown);
    // Report a dropped segment as the cause, because a step fails in many misleading ways once the
    // ledger has dropped it.
    const isSegmentDropped = env.ledger.hasExpired?.(env.session.id) === true;
    const error = isSegmentDropped ? leftBehindError(env, step) : abort.errorAt(step, thrown);
    return abort.abort(base.abort.failure ?? error);
  }

  /**
   * Returns the step to perform, after moving on to the segment that it belongs to. At the start of
   * an iteration, the role resumes from a checkpoint if it has one, and leaves a segment whose
   * iterations are used up. A role that cannot count the iterations leaves when the sender that it
   * waits for has left.
   */
  *#advance(first: Step): Task<Step> {
    let step = first;
    for (;;) {
      const { state, instruction } = step;
      const { env } = this.stages;
      const stream = this.#streams.find((each) => isEntry(state.frames, each));
      if (stream === undefined) return step;
      const isWait = instruction.kind === "AwaitEvent" || instruction.kind === "AwaitBranch";
      const alternatives = isWait ? wantedBy(instruction) : [];
      const inside = alternatives.filter(({ label }) => stream.steps.includes(label));
      // A message that leads out of the stream has arrived, so the role stays in this segment.
      if (alternatives.some((wanted) => !inside.includes(wanted) && hasArrived(env, wanted)))
        return step;
      if (this.stages === this.#base && hasCheckpoint(env, stream)) {
        step = yield* this.#enter(state, stream, readCheckpoint(env, stream));
      } else if (
        (isWait ? inside : [state]).every(
          ({ turns }) => this.#iterationPastSegment(turns, stream) !== undefined,
        )
      ) {
        step = yield* this.#leave(state, stream);
      } else if (isWait && stream.follows === true) {
        const rest = yield* awaitLeader(this.stages, stream, instruction);
        if (rest !== undefined) return { state, instruction: rest };
        step = yield* this.#leave(state, stream);
      } else return step;
      if (isEnding(step.instruction)) return yield* this.prepare(step);
    }
  }

  get #index(): number {
    return this.stages.env.session.segment?.index ?? 0;
  }

  /**
   * Returns the unbounded loop's current iteration, if the role can tell that it belongs to the
   * next segment (batch of iterations).
   */
  #iterationPastSegment(turns: readonly Turn[], { loop, length }: Stream): Turn | undefined {
    const end = (this.#index + 1) * length;
    return turns.find(
      (each) => each.loop === loop && each.atMost !== undefined && each.turn >= end,
    );
  }

  /**
   * Ends the current segment: records that, waits for peers that are behind, and journals a
   * checkpoint. Returns the first step of the next segment.
   */
  *#leave(state: InterpreterState, stream: Stream): Task<Step> {
    const stages = this.stages;
    const base = this.#base;
    const index = this.#index;
    const { script, computed } = stages.env;
    const error = sessionEnd(stages, stream.loop);
    if (error !== undefined) throw error;
    yield* stages.env.secret.journal.flush();
    stages.writer.writeRecord(continuedStep(script.role, stream.loop), StreamContinued, null);
    if (stages !== base) {
      yield* complete(stages, { result: undefined, lastStep: stages.step }, {});
      // Compare the previous segment's values before waiting too, because for the slowest role the
      // ledger may drop that segment at any moment.
      yield* this.#comparePreviousSegment(stream);
      // A bounded loop cannot exhaust memory, so it needs no back-pressure. Whichever of two roles
      // is behind compares their values.
      if (!stream.isBounded) {
        yield* awaitPeers(base, stream, stages.env, this.#previous?.env, () =>
          sessionEnd(base, stream.loop),
        );
        yield* this.#comparePreviousSegment(stream);
      }
      this.#closePrevious();
      this.#previous = stages;
    }
    const { last = [] } = script.recursions?.find(({ label }) => label === stream.loop) ?? {};
    const values = this.#iterationPastSegment(state.turns, stream)?.last ?? state.facts;
    const checkpoint: Checkpoint = {
      index: index + 1,
      entry: segmentEntries(script, stream).findIndex((place) => isSamePlace(place, state)),
      last: Object.fromEntries(last.map((label) => [label, values[label]])),
      earlierDates: rememberEndedDates(state, [
        { loop: stream.loop, turn: (index + 1) * stream.length },
      ]),
      agreed: stages === base ? base.results.take(stream.steps).toSorted() : [],
      labels: [stages.views.labels, computed.labels, computed.derived].map((set) => [...set]),
      past: this.#thread?.past,
      blamed: stream.isBounded && [...base.notices.allBlamed(), ...stages.notices.blamed()],
    };
    yield* writeCheckpoint(base.env, stream, checkpoint);
    return yield* this.#enter(state, stream, checkpoint);
  }

  /**
   * Compares the previous segment's events and values with the peers'.
   * @throws ProtocolError `Rejected` or `Disagreement` if they differ
   */
  *#comparePreviousSegment({ loop }: Stream): Task<void> {
    for (const { collectors, results, env } of withCallees(this.#previous ?? this.#base)) {
      yield* collectors.judgeRemaining();
      yield* results.read();
      const error = collectors.equivocation(loop) ?? results.verdict(placeOf(env, loop));
      if (error !== undefined) throw error;
    }
  }

  /**
   * Frees the previous segment. Its steps whose values could not be compared with the peers' pass
   * to the base session, which reports them at its end.
   */
  #closePrevious(): void {
    const previous = this.#previous;
    const { callees, env } = this.#base;
    if (previous === undefined) return;
    for (const { results } of withCallees(previous))
      for (const label of results.uncompared()) env.computed.uncompared.add(label);
    callees.splice(callees.indexOf(previous), 1);
    closeStages(previous);
  }

  /**
   * Opens the segment that a checkpoint names, restores the role's values there, and returns its
   * first step.
   */
  *#enter(state: InterpreterState, stream: Stream, checkpoint: Checkpoint): Task<Step> {
    const base = this.#base;
    const { index, entry, last, agreed, labels } = checkpoint;
    const { env } = base;
    const session = segmentOf(env.session, stream, index);
    if (env.ledger.hasExpired?.(session.id) === true) throw leftBehindError(env, stream.loop);
    announce({ ...env, session });
    const options = { ...base.options, session, time: env.time, observe: this.#observe };
    const secret = { ...nestedSecret(env.secret, options), pause: this.#pause };
    const stages = openStages(options, secret, base);
    if (this.stages === base) base.stops.push(() => closeStages(this.stages));
    stages.step = this.stages.step;
    // Compare segment 0's agreed values in this segment, because a restart does not replay segment
    // 0.
    if (agreed.length > 0) stages.results.note("earlier", stream.loop, agreed);
    base.settlement.undoer?.scopes.enter(stages, { label: stream.loop, roles: {} });
    options.progress?.trim(KEPT_NOTICES);
    this.stages = stages;
    this.#streams = [stream];
    const { computed } = stages.env;
    for (const [at, set] of [stages.views.labels, computed.labels, computed.derived].entries())
      for (const label of labels[at] ?? []) set.add(label);
    base.notices.inherit(checkpoint.blamed ?? []);
    if (checkpoint.past !== undefined) this.#thread?.join(checkpoint.past);
    yield* forgetBefore(base, stream, index);
    const withoutStreamSteps = <Value>(
      values: Readonly<Record<string, Value>>,
    ): Record<string, Value> =>
      Object.fromEntries(
        // The key of an iteration count is a word followed by the step's label.
        Object.entries(values).filter(([key]) => !stream.steps.includes(key.replace(/^\w+ /, ""))),
      );
    const known = {
      facts: { ...withoutStreamSteps(state.facts), ...last },
      performed: withoutStreamSteps(state.performed),
      earlierDates: checkpoint.earlierDates,
    };
    const place = segmentEntries(env.script, stream)[entry];
    return enterSegment({ ...state, ...known, ...place }, stream, index);
  }

  /**
   * Forwards a segment's notices under the base session's id, so that observers see one session
   * that ends once.
   */
  readonly #observe = (notice: Notice): void => {
    const { options, env } = this.#base;
    const isOwn = notice.session === this.stages.env.session.id;
    if (isOwn && (notice.kind === "returned" || notice.kind === "aborted")) return;
    options.observe?.(isOwn ? { ...notice, session: env.session.id } : notice);
  };

  /**
   * Stores the end of a sleep in the journal instead of the role's secret, so that it is dropped
   * with its segment.
   */
  readonly #pause: RoleSecret["pause"] = (name, end) =>
    journalSleepEnd(this.#base.env.secret, name, end);
}

function leftBehindError(env: RoleEnv, step: string): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    what: "this device has fallen so far behind that the stream's next iterations are gone",
    todo: `This device cannot rejoin the stream. ${checkBeforeRepeat}`,
    where: placeOf(env, step),
  });
}

function* journalSleepEnd({ journal }: RoleSecret, name: string, end: number): Task<number> {
  const earlier = journal.recovered(`pause ${name}`);
  if (earlier !== undefined) return Number(earlier);
  journal.record(`pause ${name}`, String(Math.ceil(end)));
  yield* journal.flush();
  return end;
}

function isSamePlace(one: Place, other: Place): boolean {
  const [first = [], second = []] = [one, other].map(({ outer, frames }) => [...outer, ...frames]);
  return (
    first.length === second.length &&
    first.every(({ body, index }, at) => body === second[at]?.body && index === second[at].index)
  );
}
