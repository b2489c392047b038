/**
 * Runs the production interpreter for one move of the model checker: from one instruction that
 * depends on other devices to the next. No action is called, and values are symbols. It collects
 * the slots (event names) that the device writes, and the entries for a trace.
 *
 * A `Place` is the device's position: an interpreter state, with `inner` places for its parallel
 * blocks and calls. A `path` selects one of them.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { addressedStep } from "../event/addressed.ts";
import { blocksOf } from "../event/race.ts";
import { membersOf } from "../event/session.ts";
import type {
  InstructionResult,
  InterpreterState,
  RaceRun,
  Step,
  Turn,
  Wanted,
} from "../interpreter/instruction.ts";
import { proceed, start } from "../interpreter/interpreter.ts";
import { losesBlock } from "../interpreter/block-loss.ts";
import { isAtInterrupt } from "../interpreter/race.ts";
import { shortPin } from "../interpreter/short-pin.ts";
import type { Calling } from "../origin/child-session.ts";
import { callQuorum, membersCalled } from "./each.ts";
import type { CallQuorum } from "./each.ts";
import type { PlacePath, Pending, Place } from "./place.ts";
import { modelInputError } from "./model-setting.ts";
import type { ModelSetting } from "./model-setting.ts";

export const actKinds = ["writes", "reads", "does", "aborts", "crashes", "returns"] as const;

/** One action of a device in a trace. Only `text` is meant for display. */
export interface Act {
  readonly kind: (typeof actKinds)[number];
  /** The step's path: `Vote`, or `Lock#1/Request` in the second iteration of a call. */
  readonly label?: string;
  readonly text: string;
  /** For a race between parallel blocks, the block that the deciding role records as the winner. */
  readonly winner?: string;
  /**
   * For a read, the awaited event's name (`slot`) and its possible authors, from which the trace
   * names the actual senders.
   */
  readonly heard?: { readonly slot: string; readonly among: readonly string[] };
}

/** A marker in a device's `written`, which means that it has performed a step with an `undo`. */
export const UNDOABLE = "has undo";

interface MoveRunnerOptions {
  /**
   * If true, a computation is part of the surrounding move of the model checker, and not a move of
   * its own.
   */
  readonly isFused: boolean;
  /** If true, a step with an `undo` adds `UNDOABLE` to `written`. */
  readonly hasHistory?: boolean;
}

export class MoveRunner {
  /**
   * The slots that hold an event of this device, plus markers such as held locks that conditions
   * can test.
   */
  readonly written: Set<string>;
  readonly acts: Act[] = [];
  readonly #setting: ModelSetting;
  readonly #self: string;
  readonly #options: MoveRunnerOptions;

  constructor(
    setting: ModelSetting,
    self: string,
    options: MoveRunnerOptions,
    written: Iterable<string>,
  ) {
    this.#setting = setting;
    this.#self = self;
    this.#options = options;
    this.written = new Set(written);
  }

  /** Runs the interpreter until it reaches an instruction that depends on other devices. */
  settle(first: Step, session: string): Place {
    for (let step = first; ;) {
      const answer = this.#localAnswer(step, session);
      if (answer === undefined) {
        const { state, instruction } = step;
        if ("failover" in instruction) this.written.add(voteSlot(session, instruction.wanted));
        return this.#propagate({ state, session, inner: this.#startInner(step, session) });
      }
      step = proceed(step.state, answer);
    }
  }

  /**
   * Answers the instruction at `path`, and continues to the next one that depends on other devices.
   */
  answer(place: Place, path: PlacePath, result: InstructionResult): Place {
    return this.change(place, path, ({ state, session, inner }) => {
      // Abort the nested sessions that this answer stops waiting for.
      if (inner.length > 0) inner.forEach((each) => this.#abandon(each));
      return this.settle(proceed(this.#withSelf(state), result), session);
    });
  }

  /**
   * Sets `self` to this device. Symmetric devices share their states, so a stored state may name
   * another member.
   */
  #withSelf(state: InterpreterState): InterpreterState {
    return { ...state, session: { ...state.session, self: this.#self } };
  }

  /**
   * Replaces the position in the block or call at `path`, and propagates any ended scripts to their
   * callers.
   */
  change(place: Place, [first, ...rest]: PlacePath, by: (place: Place) => Place): Place {
    if (first === undefined) return by(place);
    const inner = place.inner.map((each, index) =>
      index === first ? this.change(each, rest, by) : each,
    );
    return this.#propagate({ ...place, inner });
  }

  /** Performs the write at `path`. A send to a family writes all members' messages at once. */
  write(place: Place, path: PlacePath): Place {
    return this.change(place, path, ({ state, session }) => {
      let step = { state: this.#withSelf(state), instruction: state.pending };
      for (;;) {
        const { instruction } = step;
        if (instruction?.kind !== "WriteToLedger") {
          throw modelInputError(
            "the model checker stopped in the middle of a write",
            "Report this",
          );
        }
        const { label, to } = instruction;
        const slot = eventSlot(session, instruction);
        this.written.add(slot);
        const payload = this.#setting.isTracked(label) ? symbolicPayload(slot, this.#self) : 0;
        const next = proceed(step.state, { kind: "Written", payload });
        const hasMoreReceivers = next.state.sent > 0 && next.instruction.kind === "Compute";
        if (!hasMoreReceivers) {
          const whom =
            to === undefined
              ? ""
              : state.selected?.receivers?.length === 1
                ? ` to ${to}`
                : " to each";
          this.acts.push({
            kind: "writes",
            label: session + label,
            text: `writes ${session}${label}${whom}`,
          });
          this.#takeLock(state.script.protocol, label, this.#self);
          this.#releaseLock(state.script.protocol, label);
          return this.settle(next, session);
        }
        step = proceed(next.state, { kind: "Computed", value: 0 });
      }
    });
  }

  /** Stops the other blocks of the race at `path`. This device still finishes its part of the winner. */
  win(place: Place, path: PlacePath, { node }: RaceRun, winner: string): Place {
    return this.change(place, path, (racing) => {
      const own = racing.inner[Object.keys(node.blocks).indexOf(winner)];
      for (const block of racing.inner) if (block !== own) this.#abandon(block);
      return this.#propagate({
        ...racing,
        state: this.#withSelf(racing.state),
        winner,
        inner: own === undefined ? [] : [own],
      });
    });
  }

  /** Takes the lock of the call at `path`, and starts the called script. */
  acquire(place: Place, path: PlacePath): Place {
    return this.change(place, path, (caller) => {
      const { state, session } = caller;
      const { pending, script } = state;
      if (pending?.kind !== "RunSubProtocol") return caller;
      this.#takeLock(
        script.protocol,
        pending.label,
        Object.values(pending.roles).sort().join(", "),
      );
      this.acts.push({
        kind: "does",
        label: session + pending.label,
        text: `takes part in ${session}${pending.label}`,
      });
      return this.#propagate({ ...caller, inner: [this.#startCall(pending, state, session)] });
    });
  }

  /** Marks the step's lock, if it takes one, as held by `party`. */
  #takeLock(protocol: string, label: string, party: string): void {
    const { takes } = this.#setting.meaning(protocol, label);
    if (takes === undefined) return;
    this.written.add(heldSlot(takes)).add(`${heldSlot(takes)} by ${party}`);
  }

  #releaseLock(protocol: string, label: string): void {
    const { gives } = this.#setting.meaning(protocol, label);
    if (gives !== undefined) this.releaseLocks(heldSlot(gives));
  }

  /** Releases the modelled device's locks whose markers (see `heldSlot`) start with `slot`. */
  releaseLocks(slot: string): void {
    for (const each of this.written) if (each.startsWith(slot)) this.written.delete(each);
  }

  /**
   * Returns a symbolic value for a computation. A shared computation's value depends only on its
   * input facts, and any other is unique to this device.
   */
  valueOf({ label, turns, facts }: Pending<"Compute">, protocol: string, session: string): unknown {
    const { from } = this.#setting.meaning(protocol, label);
    const at = `${session}${label}${turnText(turns)}`;
    if (from === undefined) return symbolicPayload(at, this.#self);
    return [at, from.map((each) => facts[each] ?? null)];
  }

  /** Answers an instruction that depends on no other device, or returns `undefined`. */
  #localAnswer({ state, instruction }: Step, session: string): InstructionResult | undefined {
    switch (instruction.kind) {
      case "Compute": {
        // A pin, a broadcast of the contributions that count, is skipped or fails if it has too
        // few.
        const refusal = shortPin({ state, instruction });
        if (refusal !== undefined) return refusal;
        const { firsts, open, names } = instruction;
        // `Planner` enumerates the outcomes of a choice of branch (`firsts`), a step that can end
        // without this device (`open`), and a selection of a member (`names`).
        const needsOwnMove = [firsts, open, names].some((each) => each !== undefined);
        if (needsOwnMove || !this.#options.isFused) return undefined;
        return this.computed(instruction, state.script.protocol, session);
      }
      case "GetLedgerState":
      case "GetCurrentEpoch": {
        const { label, kind } = instruction;
        if (this.#setting.isTracked(label)) {
          const what = `the result depends on '${label}', which differs from run to run`;
          throw modelInputError(
            what,
            "Return another step, or let a role that the others trust broadcast the value",
          );
        }
        if (kind === "GetCurrentEpoch") return { kind: "CurrentEpoch", epoch: 0 };
        return { kind: "LedgerState", state: { epoch: 0, nonce: 0, heads: [] } };
      }
      default:
        return undefined;
    }
  }

  /**
   * Returns the symbolic result of a computation, and marks the device if the step has an `undo`.
   */
  computed(compute: Pending<"Compute">, protocol: string, session: string): InstructionResult {
    if (this.#options.hasHistory === true && this.#setting.hasUndo(protocol, compute.label))
      this.written.add(UNDOABLE);
    const isTracked = this.#setting.isTracked(compute.label);
    return { kind: "Computed", value: isTracked ? this.valueOf(compute, protocol, session) : 0 };
  }

  /**
   * Starts the blocks of a fork, or the scripts of a call. A call under a lock starts only in
   * {@link acquire}.
   */
  #startInner({ instruction, state }: Step, session: string): readonly Place[] {
    if (instruction.kind === "Fork") {
      return instruction.blocks.map((block) => this.settle(block, session));
    }
    if (instruction.kind !== "RunSubProtocol") return [];
    const called = membersCalled(state, this.#self);
    if (called !== undefined) {
      const { family, members } = called;
      return members.map((id) => this.#startCall(instruction, state, session, { family, id }));
    }
    const { takes } = this.#setting.meaning(state.script.protocol, instruction.label);
    return takes === undefined ? [this.#startCall(instruction, state, session)] : [];
  }

  /** Starts the script of a call in its nested session. */
  #startCall(
    call: Pending<"RunSubProtocol">,
    state: InterpreterState,
    session: string,
    member?: Calling["member"],
  ): Place {
    const { label, iteration, roles, families = [] } = call;
    const script = this.#setting.bounded(call.script);
    const participants: Participants = Object.fromEntries(
      Object.entries(roles).map(([role, ours]) => {
        const members =
          ours === member?.family ? [member.id] : membersOf(state.session.participants, ours);
        const [only] = members;
        return [role, families.includes(role) || only === undefined ? members : only] as const;
      }),
    );
    const params = this.#setting.paramsOf(script, participants);
    const own = `${eventSlot(session, { label, iteration, ...present({ to: member?.id }) })}/`;
    return this.settle(start(script, { params, participants }), own);
  }

  /** Resumes a fork or call with the outcome of its inner scripts, if those have ended. */
  #propagate(place: Place): Place {
    const { state, session, inner, winner } = place;
    const { pending } = state;
    const ends = inner.map((each) => each.state.pending);
    const failed = ends.find((end) => end?.kind === "Abort");
    if (pending?.kind === "Fork") {
      if (pending.race !== undefined && winner === undefined)
        return this.#handleRaceFailures(place, pending.race);
      if (failed !== undefined) return this.#fail(place, failed.error);
      if (!ends.every((end) => end?.kind === "EndOfBlock")) return place;
      const blocks = inner.map((each) => each.state);
      return this.settle(
        proceed(state, { kind: "Joined", blocks, ...present({ winner }) }),
        session,
      );
    }
    if (pending?.kind !== "RunSubProtocol") return place;
    const quorum = callQuorum(state);
    if (quorum !== undefined) return this.#endCallWithEach(place, quorum);
    const [end] = ends;
    if (end?.kind === "Return") {
      this.#releaseLock(state.script.protocol, pending.label);
      return this.settle(proceed(state, { kind: "SubProtocol", result: end.result }), session);
    }
    if (failed === undefined) return place;
    if (pending.onAbort === undefined) return this.#fail(place, failed.error);
    inner.forEach((each) => this.#abandon(each));
    return this.settle(proceed(state, { kind: "SubProtocol", result: undefined }), session);
  }

  /**
   * Handles the failed blocks of a race that has no winner yet. A timeout or a missed quorum only
   * makes its block lose, and any other failure ends the session. The race also fails once a block
   * has lost and none is still running. For the role that decides the race, a block that only waits
   * for its interrupting message does not count as running.
   */
  #handleRaceFailures(place: Place, { node }: RaceRun): Place {
    const errors = place.inner.flatMap(({ state: { pending } }) =>
      pending?.kind === "Abort" ? pending.error : [],
    );
    const isArbiter = place.state.script.role === node.first;
    const awaitingInterrupt = isArbiter
      ? place.inner.filter(({ state }) => isAtInterrupt(state))
      : [];
    const isRaceLost = errors.length + awaitingInterrupt.length === blocksOf(node.label).length;
    const error = errors.find((each) => !losesBlock(each)) ?? (isRaceLost ? errors[0] : undefined);
    return error === undefined ? place : this.#fail(place, error);
  }

  /**
   * Ends a call with `each`, which runs one nested session for each member of a family, once enough
   * of those sessions have completed or too few remain.
   */
  #endCallWithEach(place: Place, { need, isOptional }: CallQuorum): Place {
    const ended = (kind: string) => place.inner.filter((each) => each.state.pending?.kind === kind);
    const have = ended("Return").length;
    const failed = ended("Abort");
    failed.forEach((each) => this.#abandon(each));
    const left = place.inner.length - failed.length;
    const failure = failed[0]?.state.pending;
    if (!isOptional && left < need && failure?.kind === "Abort")
      return this.#fail(place, failure.error);
    if (have < need && have < left) return place;
    place.inner.forEach((each) => this.#abandon(each));
    // A dummy result is enough: devices may see different sets of completed sessions, so no agreed
    // value can depend on it.
    return this.settle(proceed(place.state, { kind: "SubProtocol", result: 0 }), place.session);
  }

  #fail({ state, session, inner }: Place, error: ProtocolError): Place {
    inner.forEach((each) => this.#abandon(each));
    return this.settle(proceed(state, { kind: "Failed", error }), session);
  }

  /** Writes an abort for an unfinished nested session, and for all sessions nested in it. */
  #abandon({ session, inner, state }: Place): void {
    if (state.pending?.kind === "Return") return;
    // A parallel block, which has `outer` frames, shares its script's session and has none to
    // abort.
    if (state.outer.length === 0 && session !== "") this.written.add(abortSlot(session));
    inner.forEach((each) => this.#abandon(each));
  }
}

/** The devices that play in a call. */
export function playersOf(
  { roles }: Pending<"RunSubProtocol">,
  { session }: InterpreterState,
): readonly string[] {
  return Object.values(roles).flatMap((role) => membersOf(session.participants, role));
}

/** Returns the name of an event's slot in a session. Each author has its own slot of that name. */
export function eventSlot(
  session: string,
  { label, iteration, to }: Pick<Pending<"WriteToLedger">, "label" | "iteration" | "to">,
): string {
  const step = to === undefined ? label : addressedStep(label, to);
  return `${session}${step}${iteration === 0 ? "" : `#${iteration}`}`;
}

/**
 * Returns the slot that a member writes on reaching a step with `failover`, where a majority votes
 * on whether the step's event counts. The slot stands for the member's vote.
 */
export function voteSlot(session: string, { label, iteration }: Wanted): string {
  return eventSlot(session, { label, iteration, to: "vote" });
}

export function abortSlot(session: string): string {
  return `${session}abort`;
}

/**
 * Returns the marker that a device has in `written` while it holds the lock. With `""`, it is the
 * prefix of all such markers.
 */
export function heldSlot(lock: string): string {
  return `lock ${lock}`;
}

/**
 * Returns the symbolic value of a payload. All readers see the same payload, so its slot and author
 * identify it.
 */
export function symbolicPayload(slot: string, author: string): string {
  return `${slot} of ${author}`;
}

function turnText(turns: readonly Turn[]): string {
  return turns.length === 0 ? "" : `#${turns.map(({ turn }) => turn).join(".")}`;
}
