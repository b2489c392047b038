/** A broken rule: which, where, and what to do. */
import { partsOf } from "../model/global.ts";
import type { Branch, GlobalStep, Steps } from "../model/global.ts";
import { present } from "../support/defined-fields.ts";
import type { DiagnosticCode } from "./diagnostics.ts";

/** A part of a choreography: the very object of it, or a part that is no step. @tier internal */
export type Part<Code> = GlobalStep<Code> | Branch<Code> | "head" | "session" | "end";

/** One broken rule. @tier internal */
export interface Problem<Code> {
  readonly code: DiagnosticCode;
  /** The part that breaks it. */
  readonly at: Part<Code>;
  /** Other parts that have to do with it. */
  readonly also: readonly Part<Code>[];
  /** The role that it is about. */
  readonly role?: string;
  /** Label of the step or branch that breaks it. */
  readonly step?: string;
  /** What is wrong: a sentence without its full stop. */
  readonly what: string;
  /** What to do: a sentence without its full stop. */
  readonly todo: string;
  /** What the role would do in each of two branches, where it cannot tell them apart. */
  readonly locals?: Readonly<Record<string, string>>;
}

/** What there is to say of a part. */
export type Fault<Code> = Pick<Problem<Code>, "code" | "what" | "todo"> &
  Partial<Pick<Problem<Code>, "also" | "role" | "locals">>;

/** The problem that `fault` is at `at`. */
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

/** Where each part stands in the text: the order in which problems are told. */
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

/** The name among `names` that is closest to `name`, if one is close. */
export function nearest(name: string, names: readonly string[]): string | undefined {
  const ranked = names
    .map((each) => ({ each, distance: editDistance(name.toLowerCase(), each.toLowerCase()) }))
    .sort((a, b) => a.distance - b.distance);
  const [best] = ranked;
  return best !== undefined && best.distance <= Math.max(1, name.length / 3)
    ? best.each
    : undefined;
}

/** Levenshtein's distance, a row at a time. */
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
