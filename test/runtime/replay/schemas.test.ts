/** A schema that reads a clock or a database cannot take back what it has accepted. */
import { type } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import * as z from "zod";
import { z as z3 } from "zod/v3";
import { event } from "../../../dsl/model/event.ts";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import { Pinned } from "../../../dsl/model/pinned.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import * as own from "../../../runtime/schema.ts";
import { mayVary } from "../../../runtime/value/varying.ts";
import { crash, having, play } from "../agreement/play.ts";
import { compute, gather, say, scriptOf, sleep } from "../scripts.ts";
import { never, waits } from "./hosts.ts";

const yes = () => true;

it.each<[PayloadSchema<unknown>, PayloadSchema<unknown>]>([
  [
    z.object({ a: z.array(z.email().max(9)), b: z.int() }),
    z.object({ a: z.array(z.email().refine(yes)) }),
  ],
  [z.record(z.string(), z.date()), z.record(z.string().refine(yes), z.date())],
  [z.string().trim().optional(), z.string().transform(Number).optional()],
  [z.int().min(1), z.int().min(1_800_000_000_000)],
  [z3.date(), z3.date().min(new Date(0))],
  [v.pipe(v.string(), v.isoDate()), v.pipe(v.string(), v.minValue("2027-01-01"))],
  [z.string().default(""), z.string().catch(() => "")],
  [v.fallback(v.string(), ""), v.fallback(v.string(), () => "")],
  [
    v.object({ a: v.string() }),
    v.object({
      get a() {
        return v.string();
      },
    }),
  ],
  [z.date(), z.date().min(new Date(0))],
  [z3.object({ a: z3.string().min(1) }), z3.object({ a: z3.string().refine(yes) })],
  [v.pipe(v.string(), v.email()), v.union([v.null(), v.pipe(v.string(), v.check(yes))])],
  [own.table(own.bytes(2)), own.table(own.where(own.bytes(2), yes, ""))],
  [z.object({ a: own.secret(own.text()) }), z.object({ a: own.secret(z.string().refine(yes)) })],
  [type({ a: "string" }), type({ a: type("string").narrow(yes) })],
])("journals only for a schema that runs the application's code (%#)", (shape, refined) => {
  expect([mayVary(shape), mayVary(refined)]).toEqual([false, true]);
});

/** `a` restarts after `expire`, and then sends what it knows under the label. */
function story() {
  let isOld = false;
  const expire = (label: string): ScriptNode[] => [
    sleep("Nap", 2),
    compute("Expire", () => (isOld = true)),
    sleep("Rest", 5),
    say("Known", (context: Record<string, unknown>) => ({ text: JSON.stringify(context[label]) })),
  ];
  return { isFresh: () => !isOld, expire, told: waits("Known", "a"), faults: [crash("a")] };
}

const unreachable = (): never => {
  throw new Error("no database");
};

describe.each<[string, (isFresh: () => boolean) => PayloadSchema<unknown>]>([
  ["refuses", (isFresh) => z.string().refine(isFresh)],
  ["throws", (isFresh) => z.string().refine(() => isFresh() || unreachable())],
  ["refuses later", (isFresh) => z.string().refine(async () => isFresh())],
  ["hangs", (isFresh) => z.string().refine(async () => isFresh() || never())],
  [
    "refuses to make an instance",
    (isFresh) =>
      z
        .string()
        .refine(isFresh)
        .transform((text) => new URL(text)),
  ],
  ["has a format of its own and refuses", (isFresh) => z.stringFormat("fresh", isFresh)],
  ["overwrites differently", (isFresh) => z.string().overwrite((text) => (isFresh() ? text : ""))],
  [
    "refuses a property",
    (isFresh) => z.string().check(z.property("length", z.number().refine(isFresh))),
  ],
  [
    "fails to word a variant's error",
    (isFresh) => v.union([v.null(() => (isFresh() ? "" : unreachable())), v.string()]),
  ],
  [
    "has a Valibot action of its own that throws",
    (isFresh) =>
      v.pipe(v.string(), {
        ...v.trim(),
        type: "fresh",
        "~run": (dataset) => (isFresh() ? dataset : unreachable()),
      } as v.GenericTransformation<string, string>),
  ],
  ["is ArkType's and refuses", (isFresh) => type("string").narrow(isFresh)],
])("a schema that %s on replay", (_, schemaOf) => {
  it.each(["a", "b"])("leaves the payload of %s as it was", async (by) => {
    const { isFresh, expire, told, faults } = story();
    const Link = event("Link", schemaOf(isFresh), "device");
    const step = (role: string) =>
      role === by ? say("Link", () => "tea:1", Link) : waits("Link", by, { event: Link });
    const { results, blamed } = await play(
      { a: [step("a"), ...expire("Link")], b: [step("b"), told] },
      { faults },
    );
    expect([results["a"], results["b"], blamed]).toEqual([
      { text: '"tea:1"' },
      { text: '"tea:1"' },
      [],
    ]);
  });
});

it("still judges a new event with the same payload", async () => {
  let refusals = 0;
  const Code = event(
    "Code",
    z.string().refine(() => refusals === 0),
    "device",
  );
  const { results } = await play(
    {
      a: [
        waits("First", "b", { event: Code }),
        sleep("Rest", 7),
        compute("Spend", () => (refusals += 1)),
        waits("Second", "b", { event: Code }),
      ],
      b: [say("First", () => "x", Code), say("Second", () => "x", Code)],
    },
    { faults: [crash("a")] },
  );
  expect(results["a"]).toBe("Rejected");
});

it("keeps a message to a third role, and so the later ones of its author", async () => {
  const { isFresh, expire, told, faults } = story();
  const Code = event("Code", z.string().refine(isFresh), "device");
  const { results } = await play(
    {
      a: [waits("Go", "b"), ...expire("Go")],
      b: [say("Code", () => "x", Code), say("Go", "go"), told],
      c: [waits("Code", "b", { event: Code })],
    },
    { faults },
  );
  expect(results["b"]).toEqual({ text: '{"text":"go"}' });
});

it("keeps pinned contributions", async () => {
  const { isFresh, expire, faults } = story();
  const Bid = event("Bid", z.string().refine(isFresh), "device");
  const bids = having(gather("Bid", "v", 2), { event: Bid });
  const pin = say(
    "Pin",
    (known: { Bid: { hash: string }[] }) => known.Bid.slice(0, 2).map(({ hash }) => hash),
    Pinned,
  );
  const { results } = await play(
    {
      a: [bids, waits("Pin", "b", { event: Pinned, pins: "Bid" }), ...expire("Pin")],
      b: [bids, having(pin, { pins: "Bid" })],
      v: [say("Bid", () => "five", Bid)],
    },
    { faults },
  );
  expect(results["a"]).toEqual({ text: expect.stringMatching(/five.*five/) });
});

it("keeps the params and the inputs of a call", async () => {
  const { isFresh, expire, faults } = story();
  const params = v.pipe(
    v.string(),
    v.check(() => isFresh()),
    v.transform(Number),
  );
  const sum = having(
    compute("Sum", (known: { params: number }) => known.params + 1),
    { given: [] },
  );
  const call: ScriptNode = {
    instruction: "RunSubProtocol",
    label: "Call",
    script: { ...scriptOf("a", sum), format: 2, params },
    roles: { a: "a" },
    params: () => "41",
    inputs: () => (isFresh() ? { pin: 7 } : unreachable()),
  };
  expect((await play({ a: [call, ...expire("Call")] }, { faults })).results).toEqual({
    a: { text: "42" },
  });
});
