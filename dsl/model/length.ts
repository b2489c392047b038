/**
 * How long a choreography can take at most, in epochs from when all have begun it: each wait goes on
 * to its deadline. What depends on parameters stays a formula, with their names in it.
 */
import { amountText, numberOf, sameCode } from "./code.ts";
import type {
  AmountCode,
  Branch,
  EventStep,
  GlobalStep,
  GlobalType,
  Rec,
  Steps,
} from "./global.ts";
import { allSteps, isEventStep, partsOf } from "./global.ts";
import { isInterrupting } from "./races.ts";
import { UNTIL_CANCELLED } from "./stream.ts";

/** A sum: how often each product of names is in it; `""` is the number alone. */
type Sum = ReadonlyMap<string, number>;

/** The ways through some steps, each with its greatest length, from when they begin. */
interface Ways {
  /** To their end; `undefined` where none comes there. */
  readonly on: Sum | undefined;
  /** Back to the start of a recursion around them, by its label. */
  readonly back: ReadonlyMap<string, Sum>;
  /** To the end of the session. */
  readonly over: Sum;
}

const UNTIL = "time until";
const none: Sum = new Map();
const nowhere: Ways = Object.freeze({ on: undefined, back: new Map(), over: none });

/** The most epochs that `global` takes: `35`, or `5 + 3 × rounds`. */
export function lengthOf(global: Pick<GlobalType<unknown>, "roles" | "steps">): string {
  const { on = none, over } = waysThrough(global.steps, isCompared(global.roles));
  return sumText(larger(on, over));
}

/** The most epochs until `step` is done, its own wait among them; `undefined` where `global` has no such step. */
export function lengthUntil(
  global: Pick<GlobalType<unknown>, "roles" | "steps">,
  step: GlobalStep<unknown>,
): string | undefined {
  const way = wayTo(step, global.steps);
  return way && sumText(waysThrough(way, isCompared(global.roles)).on ?? none);
}

/** Whether a length counts the iterations of a stream, so that it is no bound. */
export function isUnbounded(length: string): boolean {
  return length.split(" ").some((term) => Number(term) >= UNTIL_CANCELLED - 1);
}

/** Whether the steps can take longer than this span, for some values of the params. */
export function canOutlast(steps: Steps<unknown>, span: AmountCode<unknown>): boolean {
  const { on = none, over } = waysThrough(steps, false);
  const sameAs = (step: GlobalStep<unknown>): boolean =>
    "within" in step && sameCode(step.within, span);
  const label = allSteps(steps).find(sameAs)?.label;
  const limit = amountOf(span, `within of '${label}'`);
  return [...larger(on, over)].some(([name, count]) => count > (limit.get(name) ?? 0));
}

export function hasDate(length: string): boolean {
  return length.includes(UNTIL);
}

/** The steps that a run takes which comes to `target`: of a recursion, all turns before that one, too. */
function wayTo(target: GlobalStep<unknown>, steps: Steps<unknown>): Steps<unknown> | undefined {
  for (const [at, step] of steps.entries()) {
    if (step === target) return steps.slice(0, at + 1);
    for (const part of partsOf(step)) {
      const inside = wayTo(target, part.steps);
      if (inside === undefined) continue;
      return [...steps.slice(0, at), ...(step.verb === "rec" ? [lastTurn(step, inside)] : inside)];
    }
  }
  return undefined;
}

/** Turns that go back, and the one of which only `inside` is taken. */
function lastTurn(rec: Rec<unknown>, inside: Steps<unknown>): Rec<unknown> {
  const { label } = rec;
  const left = { verb: "abort", label: "abort", by: "", reason: "", within: 0 } as const;
  const branches = [[...rec.steps, left], inside].map((steps) => ({ label, steps }));
  return { ...rec, steps: [{ verb: "choice", label, by: "", decide: "", branches }] };
}

function sumText(sum: Sum): string {
  const [[, number] = ["", 0], ...named] = [...sum].toSorted(([a], [b]) => (a < b ? -1 : 1));
  const terms = named.map(([name, often]) => (often === 1 ? name : `${often} × ${name}`));
  return [...(number === 0 && terms.length > 0 ? [] : [String(number)]), ...terms].join(" + ");
}

/** Whether devices say at the end what they counted: two of them have nobody to compare with. */
function isCompared(roles: GlobalType<unknown>["roles"]): boolean {
  return Object.keys(roles).length > 2 || Object.values(roles).includes("many");
}

function waysThrough(steps: Steps<unknown>, compared: boolean, since: Sum = none): Ways {
  let on: Sum | undefined = since;
  let ends = nowhere;
  for (const step of steps) {
    if (on === undefined) break;
    const start: Sum = on;
    const ways = waysOf(step, compared);
    const back = new Map([...ways.back].map(([label, way]) => [label, plus(start, way)]));
    ends = either(ends, { on: undefined, back, over: plus(start, ways.over) });
    on = ways.on && plus(start, ways.on);
  }
  return { ...ends, on };
}

function waysOf(step: GlobalStep<unknown>, compared: boolean): Ways {
  if (isEventStep(step)) return waitsFor(step, compared);
  switch (step.verb) {
    case "wait":
      return { ...nowhere, on: dateOf(step) ?? amountOf(step.epochs, `epochs of '${step.label}'`) };
    case "abort":
      return { ...nowhere, over: amountOf(step.within, "within of abort") };
    case "again":
      return { ...nowhere, back: new Map([[step.label, none]]) };
    case "choice":
    case "parallel":
      return inParts(partsOf(step), compared);
    case "rec":
      return turnsOf(step, compared);
    case "call":
    case "acquire":
    case "release":
      return called(step, compared);
    default:
      return { ...nowhere, on: none };
  }
}

/** An interrupt can come at the last moment of the other blocks. */
function inParts(parts: readonly Branch<unknown>[], compared: boolean): Ways {
  const through = (interrupts: boolean, since: Sum): Ways =>
    parts
      .filter((part) => isInterrupting(part) === interrupts)
      .map(({ steps }) => waysThrough(steps, compared, since))
      .reduce(either, nowhere);
  const others = through(false, none);
  return either(others, through(true, larger(others.on ?? none, others.over)));
}

function dateOf(step: GlobalStep<unknown>): Sum | undefined {
  return "until" in step ? new Map([[`${UNTIL} '${step.label}'`, 1]]) : undefined;
}

/** The others may be heard of what they counted until `within` after it. */
function waitsFor(step: EventStep<unknown>, compared: boolean): Ways {
  const within = dateOf(step) ?? amountOf(step.within, `within of '${step.label}'`);
  if ("failover" in step) {
    // The vote can take twice as long again, and its outcome is confirmed like any agreed event.
    const voted = times(within, new Map([["", 3]]));
    return { ...nowhere, on: voted, over: plus(voted, within) };
  }
  const isShared = step.verb === "broadcast" || (step.verb === "collect" && step.atLeast === "all");
  const isOpen = compared && isShared && step.onTimeout === undefined;
  return { ...nowhere, on: within, over: isOpen ? plus(within, within) : within };
}

/** All turns but the last go back. */
function turnsOf(step: Rec<unknown>, compared: boolean): Ways {
  const { on, back, over } = waysThrough(step.steps, compared);
  const again = back.get(step.label);
  const outer = new Map([...back].filter(([label]) => label !== step.label));
  if (again === undefined) return { on, back, over };
  const most = numberOf(step.atMost);
  const before =
    most === undefined
      ? times(again, amountOf(step.atMost, `atMost of '${step.label}'`))
      : times(again, new Map([["", Math.max(most - 1, 0)]]));
  return {
    on: on && plus(before, on),
    back: new Map([...outer].map(([label, way]) => [label, plus(before, way)])),
    over: plus(before, over),
  };
}

/** What is called has parameters of its own: they are named by it. */
function called(
  step: Extract<GlobalStep<unknown>, { verb: "call" | "acquire" | "release" }>,
  compared: boolean,
): Ways {
  const { name, steps } = step.callee;
  const { on, over } = waysThrough(steps, compared);
  const ofCallee = (sum: Sum): Sum =>
    new Map([...sum].map(([key, count]) => [key === "" ? key : `${key} of ${name}`, count]));
  if (step.verb === "call" && step.within !== undefined) {
    const longest = larger(amountOf(step.within, `within of '${step.label}'`), ofCallee(over));
    return { ...nowhere, on: longest, over: longest };
  }
  const canBeAbsent = step.verb === "call" && step.onAbort !== undefined;
  const after = canBeAbsent ? larger(on ?? none, over) : on;
  return { ...nowhere, on: after && ofCallee(after), over: ofCallee(over) };
}

function amountOf(amount: AmountCode<unknown>, what: string): Sum {
  const number = numberOf(amount);
  if (number !== undefined) return new Map([["", number]]);
  const text = amountText(amount);
  return new Map([[/^[\w$]+$/.test(text) ? text : what, 1]]);
}

function either(a: Ways, b: Ways): Ways {
  const on = a.on && b.on ? larger(a.on, b.on) : (a.on ?? b.on);
  const back = new Map(a.back);
  for (const [label, way] of b.back) back.set(label, larger(way, back.get(label) ?? none));
  return { on, back, over: larger(a.over, b.over) };
}

/** At least as much as either. */
function larger(a: Sum, b: Sum): Sum {
  return joined(a, b, Math.max);
}

function plus(a: Sum, b: Sum): Sum {
  return joined(a, b, (x, y) => x + y);
}

function joined(a: Sum, b: Sum, join: (x: number, y: number) => number): Sum {
  const names = new Set(["", ...a.keys(), ...b.keys()]);
  return new Map([...names].map((name) => [name, join(a.get(name) ?? 0, b.get(name) ?? 0)]));
}

function times(a: Sum, b: Sum): Sum {
  return [...a].reduce(
    (sum, [name, count]) =>
      plus(
        sum,
        new Map(
          [...b].map(([other, often]) => [
            [other, name].filter((each) => each !== "").join(" × "),
            count * often,
          ]),
        ),
      ),
    none,
  );
}
