/** The sender fixes clock and random defaults, wherever a transform moves them. */
import * as v from "valibot";
import { afterEach, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { z as z3 } from "zod/v3";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import { outgoing } from "../../../runtime/value/outgoing.ts";
import { parse } from "../../../runtime/value/parse.ts";
import { fromWire } from "../../../runtime/value/wire.ts";

afterEach(() => void vi.useRealTimers());

const limits = { maxBytes: 65_536, maxDepth: 15 };
const toDate = (value: string | number): Date => new Date(value);
const moved = <T>(value: T): { moved: T } => ({ moved: value });
const vMoved = v.transform((value: object) => moved(value));

function readAt(time: number, schema: PayloadSchema<unknown>, wire: unknown): unknown {
  vi.setSystemTime(time);
  return parse(schema, fromWire(wire));
}

describe.each([
  ["a clock", () => Date.now()],
  ["a random number", () => Math.floor(Math.random() * 1e12)],
])("a default from %s", (_, draw) => {
  const date = (): Date => new Date(draw());
  const at = z.object({ at: z.number().default(draw) });
  const at3 = z3.object({ at: z3.number().default(draw) });
  const vAt = v.object({ at: v.optional(v.number(), draw) });
  const vDate = v.pipe(v.number(), v.transform(toDate));

  it.each<readonly [string, PayloadSchema<unknown>, unknown]>([
    ["after a transform", z.object({ at: z.iso.datetime().transform(toDate).default(date) }), {}],
    ["after a transform of a number", z.number().transform(toDate).default(date), undefined],
    ["before a transform", z.object({ at: z.number().transform(toDate).prefault(draw) }), {}],
    ["in a renamed field", at.transform(({ at: when }) => ({ when })), { extra: "stripped" }],
    ["in catch", z.object({ at: z.number().catch(draw) }).transform(moved), { at: "stripped" }],
    ["in an array", z.array(at.transform(moved)), [{}, { at: 1 }, {}]],
    ["in a tuple", z.tuple([z.string(), at]).transform(moved), ["x", {}]],
    ["in a record", z.record(z.string(), at).transform(Object.values), { a: {}, b: {} }],
    ["in a union", z.union([z.string(), z.lazy(() => at)]).transform(moved), {}],
    ["in an intersection", at.and(z.object({ n: z.number() })).transform(moved), { n: 1 }],
    ["in a default", z.object({ inner: at.prefault({}) }).transform(moved), {}],
    ["under optional", z.object({ at: at.shape.at.optional() }).transform(moved), {}],
    [
      "after preprocess",
      z.preprocess((x): unknown => JSON.parse(String(x)), at.transform(moved)),
      "{}",
    ],
    ["in a Set", z.array(at).transform((all) => new Set(all)), [{}]],
    ["in Zod 3", z3.object({ all: z3.array(at3.transform(moved)) }), { all: [{}] }],
    ["in Zod 3's catch", z3.object({ at: z3.number().catch(draw) }).transform(moved), {}],
    ["under Zod 3's brand", at3.brand("At").pipe(at3).transform(moved), {}],
    ["in Valibot", v.array(v.pipe(vAt, vMoved)), [{ extra: "stripped" }]],
    ["before Valibot's transform", v.object({ at: v.optional(vDate, draw) }), {}],
    ["in nullish", v.pipe(v.object({ at: v.nullish(v.number(), draw) }), vMoved), { at: null }],
    ["in exactOptional", v.pipe(v.object({ at: v.exactOptional(v.number(), draw) }), vMoved), {}],
    ["in a fallback", v.object({ at: v.fallback(vDate, date) }), { at: "stripped" }],
    ["later in a pipe", v.pipe(v.string(), v.parseJson(), vAt, vMoved), "{}"],
  ])("is fixed %s", (__, schema, input) => {
    vi.useFakeTimers({ now: 1e12 });
    const sent = outgoing(input, { schema, ...limits });
    if ("issue" in sent) throw new Error(sent.issue);
    expect(readAt(2e12, schema, sent.wire)).toHaveProperty("value");
    expect(readAt(3e12, schema, sent.wire)).toEqual(readAt(1e12, schema, sent.wire));
    expect(JSON.stringify(sent.wire)).not.toContain("stripped");
  });
});

it("a given value stays, even if it equals the default of that moment", () => {
  vi.useFakeTimers({ now: 5 });
  const schema = z.object({ at: z.number().default(() => Date.now()) }).transform(moved);
  expect(outgoing({ at: 5 }, { schema, ...limits })).toEqual({ wire: { at: 5 } });
});

it("a random default that no input parses to is refused, and a constant one works", () => {
  const length = z.string().transform((text) => text.length);
  const send = (schema: z.ZodType) => outgoing({}, { schema: z.object({ schema }), ...limits });
  expect(send(length.default(Math.random))).toHaveProperty(
    "todo",
    expect.stringContaining("prefault"),
  );
  expect(send(length.default(0.5))).toEqual({ wire: {} });
});

it("the params of a call keep the bytes that earlier releases compute", () => {
  const schema = z.object({ n: z.number().default(1) }).transform(moved);
  const wire = { moved: { n: 1 } };
  expect(outgoing({}, { schema, ...limits, isShared: true })).toEqual({ wire });
});

it("a field with a default is not sent if a transform drops it", () => {
  const schema = z
    .object({ pin: z.string().default(""), n: z.number() })
    .transform(({ n }) => moved(n));
  expect(outgoing({ pin: "1234", n: 1 }, { schema, ...limits })).toEqual({
    wire: { pin: "", n: 1 },
  });
});
