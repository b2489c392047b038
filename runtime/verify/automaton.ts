/**
 * Models a device as a finite automaton for the model checker. A state is the device's position in
 * its scripts, plus the slots that it has written. A slot is a string that names one event, or
 * marks a held lock or a shared decision (one that all devices must make alike). Each move is
 * guarded by conditions on other devices' slots. States and moves are computed on demand, by
 * running the interpreter.
 */
import { start } from "../interpreter/interpreter.ts";
import { addresseesAt } from "../interpreter/request.ts";
import { hasPrivateResults } from "../interpreter/script-facts.ts";
import { readsOf } from "./history.ts";
import { Planner, subsets } from "./moves.ts";
import type { Condition } from "./condition.ts";
import type { PlannedMove } from "./moves.ts";
import { PlaceKeys, activePlaces } from "./place.ts";
import type { Place } from "./place.ts";
import { MoveRunner, abortSlot, heldSlot, eventSlot } from "./move-runner.ts";
import type { Act } from "./move-runner.ts";
import type { Player, ModelSetting } from "./model-setting.ts";

/** A device's final state in the model. */
export interface DeviceEnd {
  readonly kind: "returned" | "gave up" | "crashed";
  /** The device's result, or an empty list if its script has none. */
  readonly results?: readonly unknown[];
}

/** The state of one device in the model. */
export interface DeviceState {
  readonly id: number;
  /** The device's position in its scripts. Absent once it has ended. */
  readonly place?: Place;
  readonly ending?: DeviceEnd;
  /**
   * The ledger slots that the device has written, in order, plus markers such as held locks that
   * conditions can test.
   */
  readonly written: readonly string[];
  /**
   * The peers' events that were delivered to the device. Used only if each delivery is a separate
   * move.
   */
  readonly heard: readonly string[];
}

/** A transition of one device's automaton. */
export interface Move {
  /** The conditions on the devices' written slots, all of which must hold. */
  readonly when: readonly Condition[];
  /** A `late` move is a timeout that is taken only if no device has an enabled `step`. */
  readonly kind: "step" | "late" | "crash";
  /** The id of the target state. */
  readonly to: number;
  /** The move's entries in a counterexample's trace. */
  readonly acts: readonly Act[];
  /** The branch of a choice or race that the move takes, recorded to find unreachable branches. */
  readonly branch?: string;
}

export interface AutomatonOptions {
  /** If true, a read, the computation after it and the resulting write are one move. */
  readonly isFused: boolean;
  /**
   * If true, a wait reads the global ledger directly. Otherwise each delivery is a separate move.
   */
  readonly isLazy: boolean;
  readonly canCrash: boolean;
  /**
   * If true, shrinks the automaton: it drops dead values, redundant moves, and the order of written
   * events that no condition compares.
   */
  readonly isMinimal?: boolean;
  /**
   * If true, a device's `written` also records its reads, and whether it has performed a step with
   * an `undo`.
   */
  readonly hasHistory?: boolean;
}

export class Automaton {
  readonly states: DeviceState[] = [];
  readonly #setting: ModelSetting;
  readonly #options: AutomatonOptions;
  readonly #ids = new Map<string, number>();
  readonly #texts: string[] = [];
  readonly #keys: PlaceKeys;
  /** The cached moves, by device name and state id. */
  readonly #moves = new Map<string, (readonly Move[] | undefined)[]>();

  constructor(setting: ModelSetting, options: AutomatonOptions) {
    this.#setting = setting;
    this.#options = options;
    const isTracked = (label: string): boolean => setting.isTracked(label);
    this.#keys = new PlaceKeys(options.isMinimal === true ? isTracked : undefined);
  }

  /** Returns the id of a device's initial state. */
  first({ name, script }: Player): number {
    const { participants } = this.#setting;
    const params = this.#setting.paramsOf(script, participants);
    const runner = this.#newRunner(name, []);
    const place = runner.settle(start(script, { params, participants }), "");
    return this.#stateAfter(runner, place);
  }

  stateOf(id: number): DeviceState {
    const state = this.states[id];
    if (state === undefined) throw new RangeError(`no device state ${id}`);
    return state;
  }

  /** Returns the moves of the device `name` in the state `id`. */
  movesOf(id: number, name: string): readonly Move[] {
    const known = this.#moves.get(name) ?? [];
    this.#moves.set(name, known);
    const moves = known[id] ?? this.#computeMoves(this.stateOf(id), name);
    known[id] = moves;
    return moves;
  }

  /** Returns the text that uniquely identifies a state. */
  textOf(id: number): string {
    return this.#texts[id] ?? "";
  }

  /** Returns the id of a state, adding the state if no equivalent one exists. */
  intern({ place, ending, heard, ...state }: Omit<DeviceState, "id">): number {
    const written = this.#options.isMinimal === true ? bySession(state.written) : state.written;
    const at = place === undefined ? ending : this.#keys.of(place);
    const key = JSON.stringify([at, written, heard]);
    const known = this.#ids.get(key);
    if (known !== undefined) return known;
    const id = this.states.length;
    const where = { ...(place && { place }), ...(ending && { ending }) };
    this.states.push({ id, ...where, written, heard });
    this.#ids.set(key, id);
    this.#texts.push(key);
    return id;
  }

  #computeMoves(state: DeviceState, name: string): readonly Move[] {
    const { place, written, heard } = state;
    if (place === undefined) return [];
    const { isMinimal = false } = this.#options;
    const plans = new Planner(this.#setting, name).plansIn(place, new Set(written), isMinimal);
    const all = plans.map((plan) => this.#move(plan, place, state, name));
    const moves = isMinimal ? withoutRedundant(all) : all;
    const crashes = this.#options.canCrash ? this.#crashes(state, place) : [];
    if (this.#options.isLazy) return [...moves, ...crashes];
    return [
      ...moves.flatMap((move) => requireDelivery(move, heard)),
      ...crashes,
      ...this.#deliveries(state, moves),
    ];
  }

  /** Runs a planned move in the interpreter, and returns it with its target state. */
  #move(plan: PlannedMove, place: Place, { written, heard }: DeviceState, name: string): Move {
    const runner = this.#newRunner(name, written);
    const { when, act, branch, isLate } = plan;
    if (act !== undefined) runner.acts.push(act);
    if (this.#options.hasHistory === true)
      for (const read of readsOf(when)) runner.written.add(read);
    const count = runner.written.size;
    let next = plan.go(runner, place);
    // A selection of a family member that this device has made before has only one outcome, so it
    // needs no move of its own.
    const repeated = this.#options.isFused
      ? new Planner(this.#setting, name).repeatedSelection(next, runner.written)
      : undefined;
    if (repeated !== undefined) {
      if (repeated.act !== undefined) runner.acts.push(repeated.act);
      next = repeated.go(runner, next);
    }
    // Fuse a read with the write that follows it, because no other device can observe the state in
    // between.
    const [only, ...others] = activePlaces(next);
    const pending = only?.place.state.pending;
    const isWrite = pending?.kind === "WriteToLedger" && pending.to === undefined;
    if (this.#options.isFused && isWrite && others.length === 0 && runner.written.size === count) {
      next = runner.write(next, only?.path ?? []);
    }
    const to = this.#stateAfter(runner, next, heard);
    const kind = isLate === true ? "late" : "step";
    return { when, kind, to, acts: runner.acts, ...(branch === undefined ? {} : { branch }) };
  }

  /** Returns the id of the state after a move. A device that ends releases its locks. */
  #stateAfter(runner: MoveRunner, place: Place, heard: readonly string[] = []): number {
    const end = place.state.pending;
    if (end?.kind !== "Return" && end?.kind !== "Abort") {
      return this.intern({ place, written: [...runner.written], heard });
    }
    runner.releaseLocks(heldSlot(""));
    if (end.kind === "Return") {
      const isCompared = end.label !== undefined && !hasPrivateResults(place.state.script);
      const results = isCompared ? [end.result] : [];
      const ending = { kind: "returned", results } as const;
      runner.acts.push({ kind: "returns", text: "completes" });
      return this.intern({ ending, written: [...runner.written], heard: [] });
    }
    runner.acts.push({ kind: "aborts", text: "aborts" });
    const written = [...runner.written, abortSlot("")];
    return this.intern({ ending: { kind: "gave up" }, written, heard: [] });
  }

  #newRunner(name: string, written: readonly string[]): MoveRunner {
    return new MoveRunner(this.#setting, name, this.#options, written);
  }

  /**
   * Returns the crash moves. A device that crashes while sending to each member of a family may
   * have reached any subset of them.
   */
  #crashes({ written }: DeviceState, place: Place): readonly Move[] {
    const partialSends = activePlaces(place).flatMap(({ place: { state, session } }) => {
      const { pending, frames } = state;
      const frame = frames.at(-1);
      const node = frame?.body[frame.index];
      if (pending?.kind !== "WriteToLedger" || node?.instruction !== "WriteToLedger") return [];
      const members = addresseesAt(node.toEach ?? "", state);
      const slots = members.map((to) => eventSlot(session, { ...pending, to }));
      return subsets(slots).filter(({ length }) => length > 0 && length < slots.length);
    });
    return [[], ...partialSends].map((more) => {
      const ending = { kind: "crashed" } as const;
      const to = this.intern({ ending, written: [...written, ...more], heard: [] });
      const text = more.length === 0 ? "crashes" : `crashes, having written ${more.join(", ")}`;
      return { when: [], kind: "crash", to, acts: [{ kind: "crashes", text }] };
    });
  }

  /** Returns a delivery move for each undelivered event that one of `moves` depends on. */
  #deliveries(state: DeviceState, moves: readonly Move[]): readonly Move[] {
    const { heard } = state;
    const wantedDeliveries = moves.flatMap(({ when }) =>
      when.filter(needsDelivery).flatMap((each) => each.among.map((one) => deliveryOf(each, one))),
    );
    const distinctDeliveries = new Map(wantedDeliveries.map((each) => [each.text, each] as const));
    return [...distinctDeliveries.values()]
      .filter(({ text }) => !heard.includes(text))
      .map(({ text, condition: { slots, without = [] }, one }) => {
        const to = this.intern({ ...state, heard: [...heard, text].sort() });
        const when = [{ slots, without, among: [one], least: 1 }];
        return { when, kind: "step", to, acts: [] };
      });
  }
}

/**
 * Sorts slots by session, and keeps their order within each, because conditions compare order only
 * within one session. A slot that starts with `[` records a shared decision, whose order never
 * matters.
 */
function bySession(written: readonly string[]): readonly string[] {
  const groupOf = (slot: string): string =>
    slot.startsWith("[") ? ` ${slot}` : `/${slot.slice(0, slot.lastIndexOf("/") + 1)}`;
  return written.toSorted((a, b) => {
    const one = groupOf(a);
    const other = groupOf(b);
    return one < other ? -1 : Number(one > other);
  });
}

/**
 * Drops each move for which another move has the same effect and needs only a subset of its
 * conditions. For example, aborting on a peer's abort is redundant if an unconditional timeout
 * leads to the same state.
 */
function withoutRedundant(moves: readonly Move[]): readonly Move[] {
  const effects = new Map<string, (readonly string[])[]>();
  const needed = new Set(
    moves
      .toSorted((a, b) => a.when.length - b.when.length)
      .filter(({ kind, to, branch, when }) => {
        const effect = `${kind} ${to} ${branch}`;
        const others = effects.get(effect) ?? [];
        const own = when.map((each) => JSON.stringify(each));
        if (others.some((other) => other.every((each) => own.includes(each)))) return false;
        effects.set(effect, [...others, own]);
        return true;
      }),
  );
  return moves.filter((move) => needed.has(move));
}

/**
 * Describes the delivery of the event that `condition` needs from the device `one`. Its `text` is
 * the entry for `DeviceState.heard`.
 */
function deliveryOf(condition: Condition, one: string) {
  const { slots, without = [] } = condition;
  return { text: JSON.stringify([slots, without, one]), condition, one };
}

/**
 * Checks whether a move's condition depends on which events were delivered to the device. A
 * condition with an upper bound tests a lock or a shared decision, which is read globally instead.
 */
function needsDelivery({ most }: Condition): boolean {
  return most === undefined;
}

/**
 * Rewrites a move to depend on delivered events instead of the global ledger. Returns no move if
 * too few were delivered.
 */
function requireDelivery(move: Move, heard: readonly string[]): readonly Move[] {
  const isMet = (condition: Condition): boolean => {
    const known = condition.among.filter((one) => heard.includes(deliveryOf(condition, one).text));
    return !needsDelivery(condition) || known.length >= condition.least;
  };
  if (!move.when.every(isMet)) return [];
  return [{ ...move, when: move.when.filter((each) => !needsDelivery(each)) }];
}
