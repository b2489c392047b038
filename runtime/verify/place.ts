/**
 * A device's position in its scripts in the model checker: a tree of interpreter states, each
 * called a *place*. A script at a fork has one child for each parallel block, and a script at a
 * call has one for each nested session. `PlaceKeys` reduces such a tree to a key, so that the
 * search recognises a position that it has reached before.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody } from "../../dsl/projection/script.ts";
import type { Facts, Instruction, InterpreterState } from "../interpreter/instruction.ts";

/** The state of a running script, or of one of its parallel blocks. */
export interface Place {
  readonly state: InterpreterState;
  /** The session's name, made of the calls that lead to it. The outermost session is `""`. */
  readonly session: string;
  /** The running blocks of the current fork, or the scripts of the current call. */
  readonly inner: readonly Place[];
  /** In a race, the winner that this device knows of. `inner` then has only that block. */
  readonly winner?: string;
}

/** A path in the tree of places: the index into `inner` at each level. */
export type PlacePath = readonly number[];

/**
 * A device's position in one script (a `Place`), with its path from the root of the device's tree
 * of positions.
 */
export interface Standing {
  readonly path: PlacePath;
  readonly place: Place;
}

/** Returns `place` and all places nested in it, in pre-order. */
export function allPlaces(place: Place, path: PlacePath = []): readonly Standing[] {
  const inner = place.inner.flatMap((each, index) => allPlaces(each, [...path, index]));
  return [{ path, place }, ...inner];
}

/**
 * Returns the innermost of a device's nested script positions that still have an instruction to
 * perform.
 */
export function activePlaces(place: Place): readonly Standing[] {
  return allPlaces(place).filter(
    ({ place: { inner, state } }) => inner.length === 0 && state.pending?.kind !== "EndOfBlock",
  );
}

/**
 * Returns the blocks of the race at this place, if the device is waiting for another role to
 * announce the winner.
 */
export function followedBlocks({
  state: { pending, script },
  inner,
  winner,
}: Place): readonly Place[] {
  const arbiter = pending?.kind === "Fork" ? pending.race?.node.first : undefined;
  return arbiter === undefined || arbiter === script.role || winner !== undefined ? [] : inner;
}

export type Pending<Kind extends Instruction["kind"]> = Extract<
  Instruction,
  { readonly kind: Kind }
>;

/**
 * Computes a key for a device's position in its scripts, from everything that the device's future
 * behaviour depends on.
 */
export class PlaceKeys {
  readonly #bodies = new Map<ScriptBody, number>();
  readonly #isTracked: ((label: string) => boolean) | undefined;

  /**
   * Creates the function that computes state keys for one device's automaton in the model checker.
   * @param isTracked whether the result or a shared decision depends on a step's value. If given,
   * other values are part of the key only while a later write can read them
   */
  constructor(isTracked?: (label: string) => boolean) {
    this.#isTracked = isTracked;
  }

  /** Returns a JSON value that is equal for two places from which a device behaves the same. */
  of({ state, session, inner, winner }: Place): unknown {
    const { frames, performed, latest, sent, selected, pending } = state;
    const at = [latest, ...frames.map(({ body, index }) => [this.#bodyId(body), index])];
    const within = inner.map((each) => this.of(each));
    const named = pending?.kind === "Compute" ? pending.names : undefined;
    return [
      session,
      pending?.kind,
      named,
      selected,
      at,
      this.#liveFacts(state),
      performed,
      sent,
      within,
      winner,
    ];
  }

  /**
   * Returns the values of earlier steps that can still affect the device's behaviour, or all values
   * if no `isTracked` was given.
   */
  #liveFacts(state: InterpreterState): Facts {
    const isTracked = this.#isTracked;
    if (isTracked === undefined) return state.facts;
    const pinned = collectsPinnedLater(state);
    return Object.fromEntries(
      Object.entries(state.facts).filter(([label]) => isTracked(label) || pinned.includes(label)),
    );
  }

  #bodyId(body: ScriptBody): number {
    const known = this.#bodies.get(body);
    if (known !== undefined) return known;
    this.#bodies.set(body, this.#bodies.size);
    return this.#bodies.size - 1;
  }
}

/**
 * Returns the labels of the collects whose current value a later write can still need, because it
 * pins them: it broadcasts which contributions count.
 */
function collectsPinnedLater({
  outer,
  frames,
  pending,
}: InterpreterState): readonly (string | undefined)[] {
  const pinsIn = (body: ScriptBody) =>
    allNodes(body).flatMap((node) => (node.instruction === "WriteToLedger" ? [node.pins] : []));
  const isPastPayload = pending?.kind === "AwaitEvent";
  return [...outer, ...frames].flatMap((frame) => {
    const { body, index, loop } = frame;
    const includesCurrentStep = frame === frames.at(-1) && !isPastPayload;
    const repeated = loop === undefined ? [] : body;
    // Exclude collects inside the loop, because the next iteration starts without the current
    // values.
    const renewed = new Set(allNodes(repeated).map(({ label }) => label));
    return [
      ...pinsIn(body.slice(includesCurrentStep ? index : index + 1)),
      ...pinsIn(repeated).filter((label) => !renewed.has(label)),
    ];
  });
}
