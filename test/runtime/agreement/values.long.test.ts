/** Payloads and params: every device reads the same value, whatever the schema does. */
import { type as ark } from "arktype";
import fc from "fast-check";
import * as v from "valibot";
import { describe, expect, it, vi } from "vitest";
import { z } from "zod";
import { event } from "../../../dsl/model/event.ts";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { decode, encode } from "../../../runtime/value/cbor.ts";
import { checkReceipt, localAgents, makeReceipt } from "../../../runtime/index.ts";
import { receiptOf } from "../../../runtime/receipt/receipt.ts";
import { version1Wording } from "../../../runtime/receipt/wording.ts";
import { anything, number, optional, record, table, text } from "../../../runtime/schema.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { outgoing } from "../../../runtime/value/outgoing.ts";
import { fromWire, toWire } from "../../../runtime/value/wire.ts";
import { hear, protocolOf, say, scriptOf, sessionOf } from "../scripts.ts";
import { found, outcomeOf, stageOf } from "../stage.ts";
import { agreed, currentScripts, having, ledgerText, play } from "./play.ts";

type AnySchema = PayloadSchema<unknown>;

function sending(schema: AnySchema, value: unknown, way = "broadcast") {
  const type = event("Value", schema, way === "threshold" ? way : "device");
  const isSealed = way === "sealed";
  return {
    a: [
      having(
        say("Say", () => value, type),
        isSealed ? { sealedTo: "b" } : {},
      ),
    ],
    b: [having(hear("Say", "a"), { event: type, ...(isSealed && { sealed: true }) })],
  };
}

const ofParams = [agreed("Out", [], ({ params }: { params: unknown }) => params)];
const cents = z.number().transform((n) => n * 100);
const date = new Date("2031-02-03T04:05:06.789Z");
const mixed = { f: 1.5, big: 5n, huge: -(2n ** 200n), date, list: [undefined, 1e300] };

const cases: readonly (readonly [string, AnySchema, input: unknown, output: unknown])[] = [
  ["a Zod transform", z.object({ n: cents }), { n: 5 }, { n: 500 }],
  [
    "a Valibot transform",
    v.object({
      n: v.pipe(
        v.number(),
        v.transform((n) => n * 100),
      ),
    }),
    { n: 5 },
    { n: 500 },
  ],
  ["an ArkType morph", ark({ n: ark("number").pipe((n) => n * 100) }), { n: 5 }, { n: 500 }],
  ["a Zod default", z.object({ n: z.number().default(7) }), {}, { n: 7 }],
  ["a Valibot default", v.object({ n: v.optional(v.number(), 7) }), {}, { n: 7 }],
  ["an ArkType default", ark({ n: "number = 7" }), {}, { n: 7 }],
  ["a transformed default", z.object({ n: cents.prefault(2) }), {}, { n: 200 }],
  [
    "an output without an encoding",
    z.array(z.string()).transform((all) => new Set(all)),
    ["x"],
    new Set(["x"]),
  ],
  [
    "a transform that reads key order",
    z.record(z.string(), z.number()).transform(Object.keys),
    { coffee: 1, tea: 1 },
    ["tea", "coffee"],
  ],
  ["an absent optional field", record({ n: optional(text()) }), { n: undefined }, {}],
  ["a required undefined", v.object({ n: v.undefined() }), { n: undefined }, { n: undefined }],
  [
    "keys of Object.prototype",
    table(number()),
    { toString: 1, prototype: 2 },
    { toString: 1, prototype: 2 },
  ],
  ["a transform to a Buffer", z.string().transform((s) => Buffer.from(s)), "a", Buffer.from("a")],
  ["a float", record({ n: number() }), { n: 1.5 }, { n: 1.5 }],
  [
    "a bigint and a Date",
    z.object({ n: z.bigint(), date: z.date() }),
    { n: 5n, date },
    { n: 5n, date },
  ],
  ["values without a schema", anything(), mixed, mixed],
  ["a key that looks like a tag", anything(), { "\0aura:date": 1 }, { "\0aura:date": 1 }],
];

describe("sender and receiver read the schema's output", () => {
  it.each(cases)("of %s, as a payload and as params", async (_, schema, input, output) => {
    const expected = { a: output, b: output };
    expect((await play(sending(schema, input))).results).toStrictEqual(expected);
    expect(
      (await play({ a: ofParams, b: ofParams }, { schema, params: input })).results,
    ).toStrictEqual(expected);
  });

  it.each(["sealed", "threshold"])("in a %s event", async (way) => {
    const { results } = await play(
      sending(z.object({ n: cents, date: z.date() }), { n: 0.5, date }, way),
    );
    expect(results).toEqual({ a: { n: 50, date }, b: { n: 50, date } });
  });

  it.each(["broadcast", "sealed", "threshold"])(
    "of an asynchronous schema, in a %s event",
    async (way) => {
      const valibot = v.objectAsync({
        n: v.pipeAsync(
          v.number(),
          v.transformAsync(async (n) => n * 100),
        ),
      });
      for (const schema of [valibot, z.object({ n: cents.refine(async (n) => n > 0) })]) {
        const played = await play(sending(schema, { n: 5, secret }, way));
        expect(played.results).toEqual({ a: { n: 500 }, b: { n: 500 } });
        expect(ledgerText(played)).not.toContain(secret);
      }
    },
  );

  it("in the params of a call", async () => {
    const callee = currentScripts({ a: ofParams, b: ofParams }, z.object({ n: cents }));
    const call = (role: string) => [
      {
        instruction: "RunSubProtocol",
        label: "Sub",
        script: found(callee[role]),
        roles: { a: "a", b: "b" },
        params: () => ({ n: 5 }),
      } as const,
    ];
    expect((await play({ a: call("a"), b: call("b") })).results).toEqual({
      a: { n: 500 },
      b: { n: 500 },
    });
  });

  it.each([z.number(), cents])("with a default that differs on each call", async (n) => {
    let ids = 0;
    const schema = z.array(z.object({ n, id: z.number().default(() => (ids += 1)) }));
    const { results } = await play(sending(schema, [{ n: 1 }, { n: 2 }]));
    expect(results["a"]).toMatchObject([{ id: expect.any(Number) }, { id: expect.any(Number) }]);
    expect(results["b"]).toEqual(results["a"]);
  });

  it("with one key order, so that JSON and tie-breaks agree", async () => {
    const votes = { coffee: 2, tea: 2 };
    const { a, b } = sending(record({ coffee: number(), tea: number() }), votes);
    const out = agreed("Out", ["Say"], ({ Say, params }: { Say: object; params: object }) =>
      JSON.stringify([Say, params]),
    );
    const protocol = protocolOf(currentScripts({ a: [...a, out], b: [...b, out] }));
    const [first, second] = localAgents("a", "b");
    const run = first.start(protocol, { participants: { a: "a", b: "b" }, params: votes });
    const joined = second.join(await second.invitations(protocol).next(), {});
    const json = '[{"coffee":2,"tea":2},{"tea":2,"coffee":2}]';
    expect(await Promise.all([run.result, joined.result])).toEqual([json, json]);
  });
});

const secret = "hunter2";

class Hidden {
  readonly #content: unknown;

  constructor(content: unknown) {
    this.#content = content;
  }

  reveal(): unknown {
    return this.#content;
  }
}

const hidden = (content: unknown): Hidden => new Hidden(content);
const money = z.object({ unit: z.string().default("EUR"), items: z.array(z.string()) });

it.each<readonly [string, AnySchema]>([
  ["private fields", money.transform(hidden)],
  ["a closure", money.transform((all) => ({ reveal: () => all }))],
  [
    "an instance from Valibot",
    v.pipe(
      v.object({ unit: v.optional(v.string()), items: v.array(v.unknown()) }),
      v.transform((all) => hidden(all)),
    ),
  ],
  [
    "an instance from ArkType",
    ark({ "+": "delete", "unit?": "string", items: "string[]" }).pipe(hidden),
  ],
])("a transform to %s keeps all fields but the stripped ones", async (_, schema) => {
  const value = { unit: "USD", items: ["tea", "milk"] };
  const { a, b } = sending(schema, { ...value, secret });
  const out = agreed("Out", ["Say"], ({ Say }: { Say: Hidden }) => Say.reveal());
  const played = await play({ a: [...a, out], b: [...b, out] });
  expect(played.results).toEqual({ a: value, b: value });
  expect(ledgerText(played)).not.toContain(secret);
});

const rows = Array.from({ length: 300 }, (_, n) => ({ n, secret }));
const row = z.object({ n: cents }).transform(({ n }) => ({ renamed: n }));

it.each<readonly [string, AnySchema, unknown]>([
  ["list", z.array(row), rows],
  ["record", z.record(z.string(), row), Object.fromEntries(rows.entries())],
])("a long %s is stripped in a few parses", (_, { "~standard": standard }, value) => {
  const validate = vi.fn<typeof standard.validate>(standard.validate);
  const schema = { "~standard": { ...standard, validate } };
  const sent = JSON.stringify(outgoing(value, { schema, maxBytes: 65_536, maxDepth: 31 }));
  expect(sent).toContain('{"n":299}');
  expect(sent).not.toContain(secret);
  expect(validate.mock.calls.length).toBeLessThan(20);
});

it.each<readonly [string, AnySchema, unknown]>([
  ["without a transform", z.object({ n: z.number() }), { n: 1, secret }],
  ["beside a transform", z.object({ n: cents }), { n: 1, secret, callback: () => 1 }],
  [
    "under a renamed field",
    z.object({ in: z.object({ n: cents }) }).transform((all) => ({ out: all.in })),
    { in: { n: 1, secret } },
  ],
  [
    "in one variant of a union",
    z.array(
      z.union([
        z.object({ n: cents }),
        z.object({ secret: z.string().transform((s) => s.length) }),
      ]),
    ),
    [{ n: 1, secret }, { secret: "public" }],
  ],
  ["at the end of a tuple", v.tuple([v.pipe(v.number(), v.transform(String))]), [1, secret]],
  ["by ArkType", ark({ "+": "delete", n: "string.numeric.parse" }), { n: "1", secret }],
])("a field stripped %s never reaches the ledger", async (_, schema, params) => {
  const played = await play(sending(schema, params), { schema, params });
  expect(played.ends.map(({ error }) => error)).toEqual([undefined, undefined]);
  expect(ledgerText(played)).not.toContain(secret);
});

const throwing = (): never => {
  throw new Error(secret);
};
const validator = (validate: AnySchema["~standard"]["validate"]): AnySchema => ({
  "~standard": { version: 1, vendor: "test", validate },
});
const circular: Record<string, unknown> = {};
circular["self"] = circular;
let ticks = 0;

it.each<readonly [string, AnySchema, unknown]>([
  ["the field 'a.0' is not a finite number", anything(), { a: [Number.NaN] }],
  ["the field 'm' is an instance of Map", anything(), { m: new Map([[secret, 1]]) }],
  ["the field 'f' is a function", anything(), { f: throwing }],
  ["the field 'd' is an invalid Date", anything(), { d: new Date("") }],
  ["the field 's' is text with a lone surrogate", anything(), { s: "\ud800" }],
  ["circular or nested too deeply", anything(), circular],
  ["the limit is 32768", anything(), "x".repeat(40_000)],
  ["refuses the field 'n'", ark({ n: "string.email >= 20" }), { n: secret }],
  ["refuses it", ark({ n: "string >= 20" }).or({ m: "number" }), { n: secret }],
  ["another value each time", z.number().transform((n) => n + (ticks += 1)), 1],
  ["threw an exception", validator(throwing), 1],
  ["threw an exception", z.number().transform(throwing), 1],
  ["threw an exception", z.number().refine(async () => throwing()), 1],
  ["(too_big)", z.string().max(3), secret],
  ["arrives as a Uint8Array", z.instanceof(Buffer), Buffer.from(secret)],
  [
    "whether the field 'n' is used",
    z.object({ n: z.unknown().optional() }).transform(hidden),
    { n: secret },
  ],
])("the sender fails without blame or a leak: %s", async (message, schema, value) => {
  const played = await play(sending(schema, value, "sealed"));
  expect(played.results).toEqual({ a: "InvalidInput", b: "Aborted" });
  expect(played.ends[0]?.error?.message).toContain(message);
  expect(played.blamed).toEqual([]);
  expect(ledgerText(played)).not.toContain(secret);
});

it.each([throwing, async () => throwing()])(
  "an invitation that breaks the validator is declined",
  async (validate) => {
    const steps = { a: [hear("Hi", "b")], b: [say("Hi", "hi")] };
    const params = validator(validate) as PayloadSchema<object>;
    const [a, b] = localAgents("a", "b");
    const run = a.start(protocolOf(currentScripts(steps)), { participants: { a: "a", b: "b" } });
    const stop = new AbortController();
    const next = b
      .invitations({ ...protocolOf(currentScripts(steps, params)), params })
      .until(stop.signal)
      .next();
    await expect(run.result).rejects.toThrow(/threw an exception/);
    stop.abort();
    expect((await next).done).toBe(true);
  },
);

it("a receipt shows the decoded values", async () => {
  const [a] = localAgents("a");
  const protocol = protocolOf(currentScripts({ a: sending(anything(), { n: 1.5, date }).a }));
  const { session, result } = a.start(protocol, { participants: { a: "a" }, params: { big: 5n } });
  await result;
  const receipt = makeReceipt(a.ledger, session.id);
  const proof = {
    roster: a.ledger.state.roster,
    votes: [],
    events: a.ledger.events({ session: session.id }),
  };
  const version1 = receiptOf(proof, version1Wording);
  const byFormat1 = JSON.stringify(version1)
    .replace("big: 5", "big: { “\uFFFDaura:bigint”: “5” }")
    .replace("n: 1.5", "n: { “\uFFFDaura:float”: 0x3ff8000000000000 }")
    .replace(date.toISOString(), `{ “\uFFFDaura:date”: ${date.getTime()} }`);
  expect(checkReceipt(byFormat1)).toEqual(version1);
  const { params, events } = receipt;
  expect([params, events[1]?.says]).toEqual(["big: 5", "n: 1.5, date: 2031-02-03T04:05:06.789Z"]);
});

describe("under the rules of the built-in protocols", () => {
  const send = (schema: AnySchema, value: unknown) => {
    const stage = stageOf(2);
    const session = sessionOf(stage.roster, { a: "alice", b: "bob" });
    return stage.play({
      script: scriptOf("a", ...sending(schema, value).a),
      session,
      device: "alice",
    });
  };

  it("a value outside the data model is tagged", async () => {
    expect(outcomeOf(await send(z.date(), date)).result).toEqual(date);
  });

  it("an untagged form is preferred", async () => {
    expect(outcomeOf(await send(z.coerce.date(), date.toISOString())).result).toEqual(date);
    expect(outcomeOf(await send(anything(), 5n)).result).toBe(5);
  });
});

describe("the wire form", () => {
  const limits = { maxBytes: 1 << 20, maxDepth: 16 };

  it("is unchanged for format 1 values, and fixed for the others", () => {
    const old = { a: [1, -2, "x", null, true, 2n ** 63n], b: new Uint8Array(2) };
    expect(encode(toWire(old, limits))).toEqual(encode(old));
    expect([1.5, -255n, new Date(1)].map((value) => toHex(encode(toWire(value, limits))))).toEqual([
      "a16b00617572613a666c6f6174483ff8000000000000",
      "a16c00617572613a626967696e74632d6666",
      "a16a00617572613a6461746501",
    ]);
  });

  it("round-trips", () => {
    const values = [
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.string(),
      fc.constantFrom(undefined, null, 2n ** 53n, -(2n ** 53n), 1n - 2n ** 53n, -(2n ** 64n)),
    ];
    const key = fc.constantFrom("a", "bb", "__proto__", "\0aura:bigint", "\0aura:\0aura:");
    fc.assert(
      fc.property(fc.anything({ values, key, maxDepth: 3 }), (value) => {
        const read = fromWire(decode(encode(toWire(value, limits)), limits));
        expect(canonicalText(read)).toBe(canonicalText(value));
      }),
      { numRuns: 300 },
    );
  });

  it.each([
    { "\0aura:bigint": "05" },
    { "\0aura:float": new Uint8Array(8) },
    { "\0aura:date": 9e15 },
  ])("does not decode a tag that is not canonical", (wire) => expect(fromWire(wire)).toEqual(wire));
});
