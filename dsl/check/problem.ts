/**
 * `Problem`, the record of a rule violation in a choreography, and helpers to build and sort
 * problems. `Code` is the type of the author's functions and events in a step: live values at run
 * time, and source text in the generator. It is unrelated to a problem's `code`, the rule's number.
 */
import { partsOf } from "../model/global.ts";
import type { Branch, GlobalStep, Steps } from "../model/global.ts";
import { present } from "../support/defined-fields.ts";
import type { DiagnosticCode } from "./diagnostics.ts";

/**
 * A location in a choreography: a step or a branch (by identity), the header, the session type, or
 * the `returns` at the end.
 */
export type Part<Code> = GlobalStep<Code> | Branch<Code> | "head" | "session" | "end";

/** One rule violation, with its location and advice. */
export interface Problem<Code> {
  readonly code: DiagnosticCode;
  /** The location of the violation. */
  readonly at: Part<Code>;
  /** Related locations, such as the earlier step that this one conflicts with. */
  readonly also: readonly Part<Code>[];
  /** The role that the problem concerns. */
  readonly role?: string;
  /** The label of the offending step or branch. */
  readonly step?: string;
  /** The description of the problem, as a sentence without a full stop. */
  readonly what: string;
  /** The advice for fixing it, as a sentence without a full stop. */
  readonly todo: string;
  /** For a merge conflict, the role's local type in each of the two branches, by branch label. */
  readonly locals?: Readonly<Record<string, string>>;
}

/** A `Problem` without its location. */
export type Fault<Code> = Pick<Problem<Code>, "code" | "what" | "todo"> &
  Partial<Pick<Problem<Code>, "also" | "role" | "locals">>;

/** Builds a frozen `Problem` from `fault` and its location `at`. */
export function problemAt<Code>(at: Part<Code>, fault: Fault<Code>): Problem<Code> {
  const { code, what, todo, role, locals, also = [] } = fault;
  const step = typeof at === "string" ? {} : { step: at.label };
  const where = { at, also: Object.freeze([...also]), ...present({ role }), ...step };
  return Object.freeze({
    code,
    ...where,
    what,
    todo,
    ...present({ locals: locals && Object.freeze(locals) }),
  });
}

/** Returns the position of each part in source order, by which problems are sorted. */
export function textOrder<Code>(steps: Steps<Code>): ReadonlyMap<Part<Code>, number> {
  const order = new Map<Part<Code>, number>([
    ["head", 0],
    ["session", 1],
  ]);
  const visit = (list: Steps<Code>): void => {
    for (const step of list) {
      order.set(step, order.size);
      for (const part of partsOf(step)) {
        order.set(part, order.size);
        visit(part.steps);
      }
    }
  };
  visit(steps);
  return order.set("end", order.size);
}

/**
 * Returns the entry of `names` that `name` most likely misspells, or `undefined` if none is close.
 */
export function nearest(name: string, names: readonly string[]): string | undefined {
  const ranked = names
    .map((each) => ({ each, distance: editDistance(name.toLowerCase(), each.toLowerCase()) }))
    .sort((a, b) => a.distance - b.distance);
  const [best] = ranked;
  return best !== undefined && best.distance <= Math.max(1, name.length / 3)
    ? best.each
    : undefined;
}

/** Computes the Levenshtein distance, keeping one row of the table at a time. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (const [i, letter] of a.split("").entries()) {
    const next = [i + 1];
    for (const [j, other] of b.split("").entries()) {
      const changed = (row[j] ?? 0) + (letter === other ? 0 : 1);
      next.push(Math.min((row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1, changed));
    }
    row = next;
  }
  return row.at(-1) ?? 0;
}
