/** One stride of a device: what it does until it needs the others, by the interpreter that devices run. */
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
import { badWorld } from "./world.ts";
import type { WorldSetting } from "./world.ts";

export const actKinds = ["writes", "reads", "does", "aborts", "crashes", "returns"] as const;

/** One thing that a device does. Only `text` is prose. */
export interface Act {
  readonly kind: (typeof actKinds)[number];
  /** The step's path: `Vote`, or `Lock#1/Request` in the second iteration of a call. */
  readonly label?: string;
  readonly text: string;
  /** The block that an arbiter records as the winner. */
  readonly winner?: string;
  /** Whose events it may have read; where not given, the text says all. */
  readonly heard?: { readonly slot: string; readonly among: readonly string[] };
}

/** Among the slots of a device with a history: it has performed a step with an `undo`. */
export const UNDOABLE = "has undo";

interface StrideOptions {
  /** Whether computing is no move of its own. */
  readonly isFused: boolean;
  readonly hasHistory?: boolean;
}

export class Stride {
  /** Slots that hold an event of this device, and what else the others may ask about it. */
  readonly written: Set<string>;
  readonly acts: Act[] = [];
  readonly #setting: WorldSetting;
  readonly #self: string;
  readonly #options: StrideOptions;

  constructor(
    setting: WorldSetting,
    self: string,
    options: StrideOptions,
    written: Iterable<string>,
  ) {
    this.#setting = setting;
    this.#self = self;
    this.#options = options;
    this.written = new Set(written);
  }

  /** Goes on to where the others matter. */
  settle(first: Step, session: string): Place {
    for (let step = first; ;) {
      const answer = this.#alone(step, session);
      if (answer === undefined) {
        const { state, instruction } = step;
        if ("failover" in instruction) this.written.add(voteSlot(session, instruction.wanted));
        return this.#rise({ state, session, inner: this.#enter(step, session) });
      }
      step = proceed(step.state, answer);
    }
  }

  /** Answers the instruction at `path`, and goes on. */
  answer(place: Place, path: PlacePath, result: InstructionResult): Place {
    return this.change(place, path, ({ state, session, inner }) => {
      // Whoever is no longer waited for here has given up there, too.
      if (inner.length > 0) inner.forEach((each) => this.#abandon(each));
      return this.settle(proceed(this.#own(state), result), session);
    });
  }

  /** Devices that are alike share their states: which of them it is, is said where it matters. */
  #own(state: InterpreterState): InterpreterState {
    return { ...state, session: { ...state.session, self: this.#self } };
  }

  /** Changes what is at `path`, and what that means for the scripts around it. */
  change(place: Place, [first, ...rest]: PlacePath, by: (place: Place) => Place): Place {
    if (first === undefined) return by(place);
    const inner = place.inner.map((each, index) =>
      index === first ? this.change(each, rest, by) : each,
    );
    return this.#rise({ ...place, inner });
  }

  /** Writes what is to be written at `path`: to a family, to all its members. */
  write(place: Place, path: PlacePath): Place {
    return this.change(place, path, ({ state, session }) => {
      let step = { state: this.#own(state), instruction: state.pending };
      for (;;) {
        const { instruction } = step;
        if (instruction?.kind !== "WriteToLedger") {
          throw badWorld("a write was left in its middle", "Report this");
        }
        const { label, to } = instruction;
        const slot = eventSlot(session, instruction);
        this.written.add(slot);
        const payload = this.#setting.isTracked(label) ? toldBy(slot, this.#self) : 0;
        const next = proceed(step.state, { kind: "Written", payload });
        const isNext = next.state.sent > 0 && next.instruction.kind === "Compute";
        if (!isNext) {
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
          this.#take(state.script.protocol, label, this.#self);
          this.#give(state.script.protocol, label);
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
      return this.#rise({
        ...racing,
        state: this.#own(racing.state),
        winner,
        inner: own === undefined ? [] : [own],
      });
    });
  }

  /** Runs the script that is called at `path`, which takes a lock. */
  acquire(place: Place, path: PlacePath): Place {
    return this.change(place, path, (caller) => {
      const { state, session } = caller;
      const { pending, script } = state;
      if (pending?.kind !== "RunSubProtocol") return caller;
      this.#take(script.protocol, pending.label, Object.values(pending.roles).sort().join(", "));
      this.acts.push({
        kind: "does",
        label: session + pending.label,
        text: `takes part in ${session}${pending.label}`,
      });
      return this.#rise({ ...caller, inner: [this.#called(pending, state, session)] });
    });
  }

  #take(protocol: string, label: string, party: string): void {
    const { takes } = this.#setting.meaning(protocol, label);
    if (takes === undefined) return;
    this.written.add(heldSlot(takes)).add(`${heldSlot(takes)} by ${party}`);
  }

  #give(protocol: string, label: string): void {
    const { gives } = this.#setting.meaning(protocol, label);
    if (gives !== undefined) this.giveBack(heldSlot(gives));
  }

  /** Gives back the locks whose slots begin like this. */
  giveBack(slot: string): void {
    for (const each of this.written) if (each.startsWith(slot)) this.written.delete(each);
  }

  /** The value that this device computes or decides for: alike everywhere from the same facts, or its own. */
  valueOf({ label, turns, facts }: Pending<"Compute">, protocol: string, session: string): unknown {
    const { from } = this.#setting.meaning(protocol, label);
    const at = `${session}${label}${turnText(turns)}`;
    if (from === undefined) return toldBy(at, this.#self);
    return [at, from.map((each) => facts[each] ?? null)];
  }

  /** The answer where no other device has a say. */
  #alone({ state, instruction }: Step, session: string): InstructionResult | undefined {
    switch (instruction.kind) {
      case "Compute": {
        const refusal = shortPin({ state, instruction });
        if (refusal !== undefined) return refusal;
        const { firsts, open, names } = instruction;
        const isOpen = [firsts, open, names].some((each) => each !== undefined);
        if (isOpen || !this.#options.isFused) return undefined;
        return this.computed(instruction, state.script.protocol, session);
      }
      case "GetLedgerState":
      case "GetCurrentEpoch": {
        const { label, kind } = instruction;
        if (this.#setting.isTracked(label)) {
          const what = `the result depends on '${label}', which differs from run to run`;
          throw badWorld(what, "Broadcast the value and return that step");
        }
        if (kind === "GetCurrentEpoch") return { kind: "CurrentEpoch", epoch: 0 };
        return { kind: "LedgerState", state: { epoch: 0, nonce: 0, heads: [] } };
      }
      default:
        return undefined;
    }
  }

  computed(compute: Pending<"Compute">, protocol: string, session: string): InstructionResult {
    if (this.#options.hasHistory === true && this.#setting.hasUndo(protocol, compute.label))
      this.written.add(UNDOABLE);
    const isKept = this.#setting.isTracked(compute.label);
    return { kind: "Computed", value: isKept ? this.valueOf(compute, protocol, session) : 0 };
  }

  #enter({ instruction, state }: Step, session: string): readonly Place[] {
    if (instruction.kind === "Fork") {
      return instruction.blocks.map((block) => this.settle(block, session));
    }
    if (instruction.kind !== "RunSubProtocol") return [];
    const called = membersCalled(state, this.#self);
    if (called !== undefined) {
      const { family, members } = called;
      return members.map((id) => this.#called(instruction, state, session, { family, id }));
    }
    const { takes } = this.#setting.meaning(state.script.protocol, instruction.label);
    return takes === undefined ? [this.#called(instruction, state, session)] : [];
  }

  #called(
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

  /** Where inner scripts have ended, their end is the answer that the outer one waits for. */
  #rise(place: Place): Place {
    const { state, session, inner, winner } = place;
    const { pending } = state;
    const ends = inner.map((each) => each.state.pending);
    const failed = ends.find((end) => end?.kind === "Abort");
    if (pending?.kind === "Fork") {
      if (pending.race !== undefined && winner === undefined)
        return this.#racing(place, pending.race);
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
    if (quorum !== undefined) return this.#collect(place, quorum);
    const [end] = ends;
    if (end?.kind === "Return") {
      this.#give(state.script.protocol, pending.label);
      return this.settle(proceed(state, { kind: "SubProtocol", result: end.result }), session);
    }
    if (failed === undefined) return place;
    if (pending.onAbort === undefined) return this.#fail(place, failed.error);
    inner.forEach((each) => this.#abandon(each));
    return this.settle(proceed(state, { kind: "SubProtocol", result: undefined }), session);
  }

  /** A block that has lost stays as it is, unless all have or still wait for their interrupts. Any other failure ends the session. */
  #racing(place: Place, { node }: RaceRun): Place {
    const errors = place.inner.flatMap(({ state: { pending } }) =>
      pending?.kind === "Abort" ? pending.error : [],
    );
    const isArbiter = place.state.script.role === node.first;
    const dormant = isArbiter ? place.inner.filter(({ state }) => isAtInterrupt(state)) : [];
    const isOver = errors.length + dormant.length === blocksOf(node.label).length;
    const error = errors.find((each) => !losesBlock(each)) ?? (isOver ? errors[0] : undefined);
    return error === undefined ? place : this.#fail(place, error);
  }

  /** The sessions of a call with `each` are over when enough have completed, or too few are left. */
  #collect(place: Place, { need, isOptional }: CallQuorum): Place {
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
    // No agreed value is made from a View.
    return this.settle(proceed(place.state, { kind: "SubProtocol", result: 0 }), place.session);
  }

  #fail({ state, session, inner }: Place, error: ProtocolError): Place {
    inner.forEach((each) => this.#abandon(each));
    return this.settle(proceed(state, { kind: "Failed", error }), session);
  }

  /** Nested sessions are given up with the one around them, and each says so. */
  #abandon({ session, inner, state }: Place): void {
    if (state.pending?.kind === "Return") return;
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

/** The slot of an event in a session: each of its authors has one. */
export function eventSlot(
  session: string,
  { label, iteration, to }: Pick<Pending<"WriteToLedger">, "label" | "iteration" | "to">,
): string {
  const step = to === undefined ? label : addressedStep(label, to);
  return `${session}${step}${iteration === 0 ? "" : `#${iteration}`}`;
}

/** A member that has reached a step with `failover` votes on it. */
export function voteSlot(session: string, { label, iteration }: Wanted): string {
  return eventSlot(session, { label, iteration, to: "vote" });
}

export function abortSlot(session: string): string {
  return `${session}abort`;
}

export function heldSlot(lock: string): string {
  return `lock ${lock}`;
}

/** An event says one thing to all who read it, so its slot and author stand for what it says. */
export function toldBy(slot: string, author: string): string {
  return `${slot} of ${author}`;
}

function turnText(turns: readonly Turn[]): string {
  return turns.length === 0 ? "" : `#${turns.map(({ turn }) => turn).join(".")}`;
}
