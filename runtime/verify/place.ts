/** Where a device stands in its scripts, as the interpreter has it. */
import type { ScriptBody } from "../../dsl/projection/script.ts";
import type { Instruction, InterpreterState } from "../interpreter/instruction.ts";

/** A script, or a block of one, under way. */
export interface Place {
  readonly state: InterpreterState;
  /** Its session, by the calls that lead there; the outermost is `""`. */
  readonly session: string;
  /** The blocks of its fork, or the script that it calls. */
  readonly inner: readonly Place[];
}

/** A place in the tree of places: the index among the inner ones at each level. */
export type PlacePath = readonly number[];

export interface Standing {
  readonly path: PlacePath;
  readonly place: Place;
}

/** `place` and all inside it, each before those inside it. */
export function allPlaces(place: Place, path: PlacePath = []): readonly Standing[] {
  const inner = place.inner.flatMap((each, index) => allPlaces(each, [...path, index]));
  return [{ path, place }, ...inner];
}

/** Those that something is to be done at. */
export function activePlaces(place: Place): readonly Standing[] {
  return allPlaces(place).filter(
    ({ place: { inner, state } }) => inner.length === 0 && state.pending?.kind !== "EndOfBlock",
  );
}

export type Pending<Kind extends Instruction["kind"]> = Extract<
  Instruction,
  { readonly kind: Kind }
>;

/** Tells places apart by all that the future depends on. */
export class PlaceKeys {
  readonly #bodies = new Map<ScriptBody, number>();

  of({ state, session, inner }: Place): unknown {
    const { frames, facts, performed, latest, sent, selected, pending } = state;
    const at = [latest, ...frames.map(({ body, index }) => [this.#bodyOf(body), index])];
    const within = inner.map((each) => this.of(each));
    const named = pending?.kind === "Compute" ? pending.names : undefined;
    return [session, pending?.kind, named, selected, at, facts, performed, sent, within];
  }

  #bodyOf(body: ScriptBody): number {
    const known = this.#bodies.get(body);
    if (known !== undefined) return known;
    this.#bodies.set(body, this.#bodies.size);
    return this.#bodies.size - 1;
  }
}
