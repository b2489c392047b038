/**
 * Follows every path that continues from one step, through choices, loops, parallel blocks and
 * calls. Paths with the same facts are merged, so the work does not double with each choice.
 */
import {
  canBeMissing,
  isEventStep,
  ownerOf,
  partsOf,
  receiversOf,
  rolesAt,
} from "../../dsl/model/global.ts";
import type { Callee, GlobalStep, Steps } from "../../dsl/model/global.ts";
import { isRace, rolesIn } from "../../dsl/model/races.ts";

/** A step of a choreography or of a callee. Its roles have the names of the outermost choreography. */
export interface Move {
  readonly step: GlobalStep<unknown>;
  /** The roles that perform the step. For a race, that is the arbiter. */
  readonly roles: readonly string[];
  /** The roles that wait for the step's message, or for the record of a race's winner. */
  readonly receivers: readonly string[];
  /** The branches, blocks, loop body or callee. */
  readonly parts: readonly (readonly Move[])[];
  /** The steps that contain this one, outermost first. */
  readonly within: Steps<unknown>;
}

/** What holds on one path, as texts that each analysis defines. */
export type Facts = ReadonlySet<string>;

export interface Analysis {
  readonly origin: Move;
  /** The facts right after `origin`. */
  readonly start: Facts;
  /**
   * Returns the facts after a later move, or `undefined` to drop the path. A race counts after its
   * blocks. A block in parallel with `origin` begins without facts.
   */
  readonly after: (move: Move, facts: Facts) => Facts | undefined;
}

export function movesOf({ steps, roles }: Callee): readonly Move[] {
  return movesIn(steps, Object.keys(roles), (role) => role, []);
}

function movesIn(
  steps: Steps<unknown>,
  names: readonly string[],
  outerName: (role: string) => string,
  within: Steps<unknown>,
): readonly Move[] {
  return steps.map((step) => {
    const around = [...within, step];
    if ("callee" in step) {
      const player = (role: string): string => outerName(step.roles[role] ?? role);
      const parts = [movesIn(step.callee.steps, Object.keys(step.roles), player, around)];
      return { step, roles: [], receivers: [], parts, within };
    }
    const owner = isRace(step) ? step.first : ownerOf(step);
    const told = isEventStep(step) ? receiversOf(step, names) : [];
    return {
      step,
      roles: owner === undefined ? [] : rolesAt(owner, names).map(outerName),
      receivers: (isRace(step) ? rolesIn(step, names) : told).map(outerName),
      parts: partsOf(step).map((part) => movesIn(part.steps, names, outerName, around)),
      within,
    };
  });
}

export function allMoves(moves: readonly Move[]): readonly Move[] {
  return moves.flatMap((move) => [move, ...move.parts.flatMap(allMoves)]);
}

/** Returns whether the session can continue without the move, or without a call around it. */
export function isOptional({ step, within }: Move): boolean {
  return [step, ...within].some(canBeMissing);
}

/** Returns whether the step declares a side effect, with `once` or `undo`. */
export function hasEffect(step: GlobalStep<unknown>): boolean {
  return "once" in step || "undo" in step;
}

export function isCall(step: GlobalStep<unknown>): boolean {
  return "callee" in step;
}

export function withFacts(facts: Facts, added: readonly string[]): Facts {
  return new Set([...facts, ...added]);
}

/** Returns the facts of each path that leads through the analysis's origin to the end of `moves`. */
export function follow(moves: readonly Move[], analysis: Analysis): readonly Facts[] {
  return new Flow(analysis).sequence(moves, [undefined], new Map()).filter((each) => !!each);
}

/** The facts of each path. A path that has not passed the origin has `undefined`. */
type Paths = readonly (Facts | undefined)[];

/** The paths that jump to the start of each enclosing loop, by its label. */
type Jumps = ReadonlyMap<string, (Facts | undefined)[]>;

class Flow {
  readonly #analysis: Analysis;

  constructor(analysis: Analysis) {
    this.#analysis = analysis;
  }

  sequence(moves: readonly Move[], paths: Paths, jumps: Jumps): Paths {
    return moves.reduce((now, move) => distinct(this.#move(move, now, jumps)), paths);
  }

  #move(move: Move, paths: Paths, jumps: Jumps): Paths {
    const { step, parts } = move;
    if (step.verb === "again") jumps.get(step.label)?.push(...paths);
    if (step.verb === "again" || step.verb === "abort" || paths.length === 0) return [];
    if (step.verb === "rec") return this.#loop(move, paths, jumps);
    if (step.verb === "parallel" && !isRace(step))
      return paths.flatMap((path) => this.#together(parts, path, jumps));
    if (parts.length === 0) return this.#past(move, paths);
    const ends = parts.flatMap((part) => this.sequence(part, paths, jumps));
    return isRace(step) ? this.#past(move, ends) : ends;
  }

  #past(move: Move, paths: Paths): Paths {
    const { origin, start, after } = this.#analysis;
    return paths.flatMap((facts): Paths => {
      // The origin of a later iteration begins a path of its own.
      if (facts === undefined) return move === origin ? [start] : [undefined];
      return [after(move, facts)].filter((each) => each !== undefined);
    });
  }

  #loop({ step, parts: [body = []] }: Move, paths: Paths, jumps: Jumps): Paths {
    const seen = new Set<string>();
    const ends: (Facts | undefined)[] = [];
    for (let entering = paths; entering.length > 0;) {
      for (const path of entering) seen.add(keyOf(path));
      const again: (Facts | undefined)[] = [];
      ends.push(...this.sequence(body, entering, new Map([...jumps, [step.label, again]])));
      entering = distinct(again).filter((path) => !seen.has(keyOf(path)));
    }
    return ends;
  }

  /** Parallel blocks end together, so the facts of all of them hold afterwards. */
  #together(blocks: Move["parts"], path: Facts | undefined, jumps: Jumps): Paths {
    const own = path
      ? undefined
      : blocks.find((each) => allMoves(each).includes(this.#analysis.origin));
    if (path === undefined && own === undefined) return [undefined];
    const ends = blocks.map((block) =>
      this.sequence(block, [block === own ? undefined : (path ?? new Set())], jumps),
    );
    return ends.reduce((some, others) =>
      distinct(
        some.flatMap((one) => others.map((other) => one && other && withFacts(one, [...other]))),
      ),
    );
  }
}

function distinct(paths: Paths): Paths {
  return [...new Map(paths.map((path) => [keyOf(path), path])).values()];
}

function keyOf(path: Facts | undefined): string {
  return JSON.stringify(path ? [...path].toSorted() : null);
}
