/**
 * The model checker's partial-order reduction: if a device's next moves are independent of all
 * other devices' moves, only that device's moves are explored. A move is enabled by conditions on
 * which devices have written which slots (event names). Only a condition with an upper bound
 * (`most`), which tests a lock or a shared decision, can turn from true to false.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { wonStep } from "../event/race.ts";
import type { Automaton, DeviceState, Move } from "./automaton.ts";
import type { Condition } from "./condition.ts";
import { allPlaces } from "./place.ts";
import { abortSlot, heldSlot } from "./move-runner.ts";
import type { Traits } from "./traits.ts";
import type { Timeouts } from "./model-setting.ts";

/** The id of each device's automaton state. */
type GlobalState = readonly number[];

export class PartialOrderReduction {
  readonly #automaton: Automaton;
  readonly #traits: Traits;
  /** True if any wait can time out at any moment. */
  readonly #canTimeOutAnytime: boolean;
  readonly #futureWritesByState = new Map<number, ReadonlySet<string>>();
  readonly #locks = new Map<number, string>();

  constructor(automaton: Automaton, traits: Traits, timeouts: Timeouts) {
    this.#automaton = automaton;
    this.#traits = traits;
    this.#canTimeOutAnytime = timeouts === "any";
  }

  /**
   * Checks that the `moves` of a device in state `id` can be explored before all others: one is
   * enabled, no other device can enable or disable any, and none changes a lock. Crashes and
   * last-resort timeouts are ignored, as is a disabled move with the same target as an enabled one.
   */
  isSettled(moves: readonly Move[], world: GlobalState, id: number): boolean {
    const enabledTargets = new Set<number>();
    const otherMoves: Move[] = [];
    for (const move of moves) {
      if (move.kind !== "step") continue;
      if (this.#locksOf(move.to) !== this.#locksOf(id)) return false;
      if (move.when.every((each) => this.#holdsForever(each, world))) enabledTargets.add(move.to);
      else otherMoves.push(move);
    }
    const staysDisabled = ({ when }: Move) => when.some((each) => this.#isImpossible(each, world));
    return (
      enabledTargets.size > 0 &&
      otherMoves.every((move) => enabledTargets.has(move.to) || staysDisabled(move))
    );
  }

  /** Checks that `condition` holds and can never become false. */
  #holdsForever(condition: Condition, world: GlobalState): boolean {
    if (!this.#traits.holds(condition, world)) return false;
    // A shared decision counts as stable, because the first device to decide binds the others. A
    // lock does not.
    return condition.most === undefined || isDecision(condition);
  }

  /** Checks that `condition` can never become true. */
  #isImpossible(condition: Condition, world: GlobalState): boolean {
    const { slots, least, most } = condition;
    if (most !== undefined) return isDecision(condition) && !this.#traits.holds(condition, world);
    const anyMayAbort = slots.some(isAbort) && this.#canAbort(world);
    const could = (id: number) => this.#mayGet(this.#automaton.stateOf(id), condition, anyMayAbort);
    return this.#traits.count(condition, world, could) < least;
  }

  /**
   * Checks whether a device may still write an event that the condition asks for. `anyMayAbort` is
   * true if the condition asks for an abort, and any running device may still abort.
   */
  #mayGet(state: DeviceState, { slots, without = [] }: Condition, anyMayAbort: boolean): boolean {
    const { place, written } = state;
    if (place === undefined || without.some((slot) => written.includes(slot))) return false;
    const ahead = this.#futureWrites(state);
    return anyMayAbort || slots.some((slot) => !isAbort(slot) && ahead.has(labelOf(slot)));
  }

  /**
   * Checks whether any device can abort while other moves are still enabled. Devices that receive
   * the abort then abort too.
   */
  #canAbort(world: GlobalState): boolean {
    if (this.#canTimeOutAnytime) return true;
    return world.some((id) => {
      const state = this.#automaton.stateOf(id);
      return state.written.some(isAbort) || this.#futureWrites(state).has(abortSlot(""));
    });
  }

  /** Returns the labels of all steps that a device may still write. */
  #futureWrites(state: DeviceState): ReadonlySet<string> {
    const known = this.#futureWritesByState.get(state.id);
    if (known !== undefined) return known;
    const places = state.place === undefined ? [] : allPlaces(state.place);
    const bodies = places.flatMap(({ place }) =>
      place.state.frames.map(({ body, index, loop }) =>
        loop === undefined ? body.slice(index) : body,
      ),
    );
    const ahead = new Set(bodies.flatMap(writableLabels));
    this.#futureWritesByState.set(state.id, ahead);
    return ahead;
  }

  #locksOf(id: number): string {
    const known = this.#locks.get(id);
    if (known !== undefined) return known;
    const { written } = this.#automaton.stateOf(id);
    const locks = written.filter((slot) => slot.startsWith(heldSlot(""))).join();
    this.#locks.set(id, locks);
    return locks;
  }
}

/**
 * Returns the labels that these steps can write, including the abort slot if they can abort a
 * session.
 */
function writableLabels(body: ScriptBody): readonly string[] {
  return allNodes(body).flatMap((node) => {
    // A call with `each` aborts the sessions that it no longer needs.
    if (node.instruction === "RunSubProtocol")
      return [...writableLabels(node.script.steps), ...("each" in node ? [abortSlot("")] : [])];
    // A block that loses aborts its calls.
    if (isRaceNode(node))
      return [
        labelOf(wonStep(node.label)),
        ...(allNodes<ScriptNode>([node]).some((each) => "script" in each) ? [abortSlot("")] : []),
      ];
    // A loop that exceeds its iteration limit aborts the session.
    if (node.instruction === "Abort" || node.instruction === "Again") return [abortSlot("")];
    return node.instruction === "WriteToLedger" ? [node.label] : [];
  });
}

/**
 * Checks whether a move's condition is about a decision that all devices share. The slots (event
 * names) of such decisions are JSON arrays.
 */
function isDecision({ slots }: Condition): boolean {
  return slots.every((slot) => slot.startsWith("["));
}

function isAbort(slot: string): boolean {
  return slot.endsWith(abortSlot(""));
}

/** Extracts the step's label from a slot: `Lock/Grant.keeper 1#2` gives `Grant`. */
function labelOf(slot: string): string {
  return /[^/.#]+(?=[^/]*$)/.exec(slot)?.[0] ?? "";
}
