/** Shared values are compared completely and as they were when computed, or reported as uncompared. */
import { expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { checkReceipt, localAgents, makeReceipt } from "../../../runtime/index.ts";
import { compute, hear, protocolOf, say } from "../scripts.ts";
import { agreed, currentScripts, having, play } from "./play.ts";

class Money {
  readonly #cents: number;
  readonly unit = "EUR";
  constructor(cents: number) {
    this.#cents = cents;
  }
  get cents(): number {
    return this.#cents;
  }
}

class Box {
  readonly #content: number;
  constructor(content: number) {
    this.#content = content;
  }
  open(): number {
    return this.#content;
  }
}

class Cart {
  cache: unknown;
  readonly items: number[];
  constructor(...items: number[]) {
    this.items = items;
  }
}

class Rounded extends Cart {
  toJSON(): number {
    return this.items.length;
  }
}

class Chain {
  get next(): Chain[] {
    return [new Chain(), new Chain()];
  }
}

const fields = new WeakMap<object, number>();
const read = (owner: object, field: typeof fields) => field.get(owner);

class Lowered {
  readonly unit = "EUR";
  constructor(cents: number) {
    fields.set(this, cents);
  }
  get cents() {
    return read(this, fields);
  }
}

class Summary {
  readonly #items: number[];
  readonly unit = "EUR";
  constructor(item: number) {
    this.#items = [item];
  }
  get items(): number {
    return this.#items.length;
  }
}

class Quote {
  readonly until = 5;
  get left(): number {
    return this.until - performance.now();
  }
}

class Prices {
  readonly unit = "EUR";
  readonly byUnit = new Map([["EUR", 1]]);
  price() {
    return this.byUnit.get(this.unit);
  }
}

class Bill {
  #isReady = false;
  sum = 0;
  get total(): number {
    if (!this.#isReady) [this.sum, this.#isReady] = [200, true];
    return this.sum;
  }
}

const out = (make: () => unknown): ScriptNode => agreed("Out", [], make);
const pair = (make: (n: number) => unknown, atB: number, ...more: readonly ScriptNode[]) => ({
  a: [say("Hi", "x"), out(() => make(1)), ...more],
  b: [hear("Hi", "a"), out(() => make(atB)), ...more],
});
const errorsOf = async (steps: Parameters<typeof play>[0]) =>
  (await play(steps)).ends.map(({ error }) => error?.code);
const [bothFail, bothPass] = [
  ["Disagreement", "Disagreement"],
  [undefined, undefined],
];

it.each<readonly [string, (n: number) => unknown]>([
  ["private field", (n) => ({ total: [new Money(n)] })],
  ["Error's own field", (n) => Object.assign(new Error("no"), { code: n })],
  ["Error's cause", (n) => new Error("no", { cause: new Money(n) })],
  ["AggregateError", (n) => new AggregateError([n], "no")],
  ["Set's order", (n) => new Set([n, 3 - n])],
  ["Map's order", (n) => new Map([n, 3 - n].map((key) => [key, 0]))],
  ["private field that a compiler has lowered", (n) => new Lowered(n)],
  ["Error's own line", (n) => Object.assign(new SyntaxError("bad CSV"), { line: n })],
  ["non-enumerable property", (n) => Object.defineProperty(new Cart(), "n", { value: n })],
  ["symbol property", (n) => Object.assign(new Cart(), { [Symbol("n")]: n })],
  ["symbol", (n) => Symbol(n)],
  ["typed array's kind", (n) => (n === 1 ? Int8Array : Int16Array).of(5)],
  ["DataView", (n) => new DataView(Uint8Array.of(n).buffer)],
  ["RegExp", (n) => Object.assign(/a/g, { lastIndex: n })],
  ["boxed value", (n) => Object(n === 1 ? 1 : "1") as object],
  ["sign of zero", (n) => [new Set(), n === 1 ? 0 : -0]],
])("a different %s is a Disagreement, and an equal one is not", async (_, make) => {
  expect(await errorsOf(pair(make, 2))).toEqual(bothFail);
  expect(
    await errorsOf(
      pair(
        make,
        2,
        agreed("Last", [], () => 0),
      ),
    ),
  ).toEqual(bothFail);
  expect(await errorsOf(pair(make, 1))).toEqual(bothPass);
});

it("a negative zero in plain data fails the device that has none", async () => {
  expect(await errorsOf(pair((n) => (n === 1 ? 0 : -0), 2))).toContain("Disagreement");
});

async function both(steps: Parameters<typeof play>[0], name = "test") {
  const scripts = Object.entries(currentScripts(steps));
  const named = scripts.map(([role, script]) => [role, { ...script, protocol: name }] as const);
  const protocol = { ...protocolOf(Object.fromEntries(named)), name };
  const [a, b] = localAgents("a", "b");
  const run = a.start(protocol, { participants: { a: "a", b: "b" } });
  await Promise.all([run.result, b.join(await b.invitations(protocol).next(), {}).result]);
  return checkReceipt(JSON.stringify(makeReceipt(a.ledger, run.session.id)));
}

it.each<readonly [string, (n: number) => unknown, boolean]>([
  ["closure", (n) => () => n, true],
  ["box", (n) => new Box(n), true],
  ["lossy", (n) => new Rounded(n), true],
  ["endless", () => new Chain(), true],
  ["accessor", (n) => Object.defineProperty(new Cart(), "n", { get: () => n }), true],
  ["summary", (n) => new Summary(n), true],
  ["clock", () => new Quote(), false],
  ["lookup", () => new Prices(), false],
  ["money", () => new Money(1), false],
  ["json", () => new Rounded(1), false],
  ["error", () => new TypeError("no"), false],
])("a %s value succeeds, and is reported if it was not compared", async (name, make, isHidden) => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  await both(pair(make, 2), name);
  const warning = `${name}: the values of Out were not compared`;
  expect(warn.mock.calls).toEqual(isHidden ? [[expect.stringContaining(warning)]] : []);
});

const returning = (label: string, nodes: readonly ScriptNode[]): readonly ScriptNode[] => [
  ...nodes,
  { instruction: "Return", label },
];
const caching = (label: string): ScriptNode =>
  compute(
    "Own",
    (facts: Record<string, Cart>) => void Object.assign(facts[label] ?? {}, { cache: 1 }),
  );

it("a role may change its own copy of the result, and the receipt has no doubt", async () => {
  const { a, b } = pair(() => new Cart(1), 1);
  const steps = { a: returning("Out", [...a, caching("Out")]), b };
  expect((await both(steps)).doubts).toEqual([]);
});

it("a role may change its own copy of a value that a later step includes", async () => {
  const { a, b } = pair(() => new Cart(1), 1);
  const wrap = agreed("Both", ["Out"], ({ Out }: { Out: Cart }) => [Out]);
  expect(await errorsOf({ a: [...a, caching("Out"), wrap], b: [...b, wrap] })).toEqual(bothPass);
});

it("a role may change its own copy of a transformed payload", async () => {
  const type = event(
    "Said",
    z.number().transform((n) => new Cart(n)),
    "device",
  );
  const a = returning("Hi", [say("Hi", () => 1, type), caching("Hi")]);
  expect(await errorsOf({ a, b: [having(hear("Hi", "a"), { event: type })] })).toEqual(bothPass);
});

it("a change by a step at everyone is compared", async () => {
  const { a, b } = pair(() => new Cart(), 1);
  const add = (n: number): ScriptNode =>
    agreed("Added", ["Out"], ({ Out }: { Out: Cart }) => Out.items.push(n) && Out);
  expect(await errorsOf({ a: [...a, add(1)], b: [...b, add(2)] })).toEqual(bothFail);
});

it("a private field compares alike whether or not a compiler has lowered it", async () => {
  expect(await errorsOf(pair((n) => (n === 1 ? new Money(7) : new Lowered(7)), 2))).toEqual(
    bothPass,
  );
});

it("comparing runs no getter that could change the value", async () => {
  const { ends } = await play(pair(() => new Bill(), 1));
  expect(ends.map(({ result }) => result instanceof Bill && [result.sum, result.total])).toEqual([
    [0, 200],
    [0, 200],
  ]);
});

it("a role may fill a cache that a step at everyone fills too", async () => {
  const { a, b } = pair(() => new Cart(1), 1);
  const fill = agreed("Filled", ["Out"], ({ Out }: { Out: Cart }) => [
    Object.assign(Out, { cache: 1 }),
  ]);
  expect((await both({ a: [...a, caching("Out"), fill], b: [...b, fill] })).doubts).toEqual([]);
});
