/** Where a device stands in its scripts, as the interpreter has it. */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody } from "../../dsl/projection/script.ts";
import type { Facts, Instruction, InterpreterState } from "../interpreter/instruction.ts";

/** A script, or a block of one, under way. */
export interface Place {
  readonly state: InterpreterState;
  /** Its session, by the calls that lead there; the outermost is `""`. */
  readonly session: string;
  /** The blocks of its fork, or the script that it calls. */
  readonly inner: readonly Place[];
  /** In a race, the winner that this device knows of. `inner` then has only that block. */
  readonly winner?: string;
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

/** The blocks of the race at this place, while the device waits for another role to name the winner. */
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

/** Tells places apart by all that the future depends on. */
export class PlaceKeys {
  readonly #bodies = new Map<ScriptBody, number>();
  readonly #isTracked: ((label: string) => boolean) | undefined;

  /** @param isTracked if given, other values count only while a pin can read them */
  constructor(isTracked?: (label: string) => boolean) {
    this.#isTracked = isTracked;
  }

  of({ state, session, inner, winner }: Place): unknown {
    const { frames, performed, latest, sent, selected, pending } = state;
    const at = [latest, ...frames.map(({ body, index }) => [this.#bodyOf(body), index])];
    const within = inner.map((each) => this.of(each));
    const named = pending?.kind === "Compute" ? pending.names : undefined;
    return [
      session,
      pending?.kind,
      named,
      selected,
      at,
      this.#live(state),
      performed,
      sent,
      within,
      winner,
    ];
  }

  #live(state: InterpreterState): Facts {
    const isTracked = this.#isTracked;
    if (isTracked === undefined) return state.facts;
    const pinned = pinsAhead(state);
    return Object.fromEntries(
      Object.entries(state.facts).filter(([label]) => isTracked(label) || pinned.includes(label)),
    );
  }

  #bodyOf(body: ScriptBody): number {
    const known = this.#bodies.get(body);
    if (known !== undefined) return known;
    this.#bodies.set(body, this.#bodies.size);
    return this.#bodies.size - 1;
  }
}

/** The collects whose present value a later write can pin. */
function pinsAhead({ outer, frames, pending }: InterpreterState): readonly (string | undefined)[] {
  const pinsIn = (body: ScriptBody) =>
    allNodes(body).flatMap((node) => (node.instruction === "WriteToLedger" ? [node.pins] : []));
  const isPastPayload = pending?.kind === "AwaitEvent";
  return [...outer, ...frames].flatMap((frame) => {
    const { body, index, loop } = frame;
    const isAhead = frame === frames.at(-1) && !isPastPayload;
    const repeated = loop === undefined ? [] : body;
    // The next iteration starts without the values of this one.
    const renewed = new Set(allNodes(repeated).map(({ label }) => label));
    return [
      ...pinsIn(body.slice(isAhead ? index : index + 1)),
      ...pinsIn(repeated).filter((label) => !renewed.has(label)),
    ];
  });
}
