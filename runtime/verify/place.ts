/**
 * Represents how far a device has run its scripts in the model checker, as a tree of interpreter
 * states. Each node is a *place*. A script at a fork has one child for each parallel block, and a
 * script at a call has one for each nested session. `PlaceKeys` reduces such a tree to a key, so
 * that the search recognises a state that it has reached before.
 *
 * A *race* is a fork that only one block wins: one role, the *arbiter*, announces which block has
 * ended first. A *collect* is a step that gathers contributions from several devices. A later write
 * may *pin* it, that is, broadcast which of those contributions count for everyone.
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

/** A place together with its path from the root, which says where in the tree a move applies. */
export interface Standing {
  readonly path: PlacePath;
  readonly place: Place;
}

/** Returns `place` and all places nested in it, in pre-order. */
export function allPlaces(place: Place, path: PlacePath = []): readonly Standing[] {
  const inner = place.inner.flatMap((each, index) => allPlaces(each, [...path, index]));
  return [{ path, place }, ...inner];
}

/** Returns the leaves of the tree that still have an instruction to perform. */
export function activePlaces(place: Place): readonly Standing[] {
  return allPlaces(place).filter(
    ({ place: { inner, state } }) => inner.length === 0 && state.pending?.kind !== "EndOfBlock",
  );
}

/**
 * Returns the blocks of the race at this place if the device only *follows* that race: another role
 * is the arbiter, and the device does not know the winner yet. Otherwise the list is empty.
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
 * Computes a key for a tree of places, from everything that the device's future behaviour depends
 * on.
 */
export class PlaceKeys {
  readonly #bodies = new Map<ScriptBody, number>();
  readonly #isTracked: ((label: string) => boolean) | undefined;

  /**
   * By default, a key includes the values of all earlier steps. With `isTracked`, it includes only
   * the tracked values and those of collects that the device may still pin. Places that differ only
   * in other values then share a key, so the search has fewer states to visit.
   * @param isTracked whether the script's result, or a decision that all devices must make alike,
   * depends on the value of the step with this label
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
 * Returns the labels of the collects that this device may still pin. A pin is computed from the
 * collected contributions, so they must stay in the key until then. The pin may be in the rest of
 * an enclosing block, or in the next iteration of an enclosing loop.
 */
function collectsPinnedLater({
  outer,
  frames,
  pending,
}: InterpreterState): readonly (string | undefined)[] {
  const pinsIn = (body: ScriptBody) =>
    allNodes(body).flatMap((node) => (node.instruction === "WriteToLedger" ? [node.pins] : []));
  // A device that waits for the current step's event has no payload left to compute for that step,
  // so only the later steps matter.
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
