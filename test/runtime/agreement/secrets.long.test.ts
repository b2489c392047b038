/** A secret travels only in sealed steps, reaches every reader as a box, and prints nowhere. */
import { inspect } from "node:util";
import { type as ark } from "arktype";
import * as v from "valibot";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";
import { event } from "../../../dsl/model/event.ts";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import {
  anything,
  bytes,
  list,
  optional,
  record,
  secret,
  table,
  text,
} from "../../../runtime/schema.ts";
import type { Secret } from "../../../runtime/schema.ts";
import { runScenario, swarm, trialOf } from "../../../runtime/simulator/index.ts";
import { differing } from "../../../runtime/simulator/runs/properties.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { conceal, isSecret } from "../../../runtime/value/secret.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import { ORDER, awaits, openShop, shopProtocol } from "../../hosts/server/shop.ts";
import { compute, hear, protocolOf, say, sleep } from "../scripts.ts";
import { found } from "../stage.ts";
import { agreed, crash, currentScripts, having, ledgerText, play } from "./play.ts";
import { rotation } from "./rotation/generated/rotation.protocol.ts";

const PIN = "Swordfish";
const Pin = record({ pin: secret(text()) });
type Schema = PayloadSchema<unknown>;
type Told = { readonly Tell: { readonly pin: Secret<string> } };

const typed = (schema: Schema) => ({ event: event("Said", schema, "device") });
const open = (schema: Schema, payload: unknown): ScriptNode =>
  having(
    say("Tell", () => payload),
    typed(schema),
  );
const tell = (schema: Schema, payload: unknown): ScriptNode =>
  having(open(schema, payload), { sealedTo: "b" });
const listen = (schema: Schema): ScriptNode =>
  having(hear("Tell", "a"), { sealed: true, ...typed(schema) });
const done = compute("Done", () => "done");
const printed = (value: unknown): string =>
  inspect(value, {
    showHidden: true,
    depth: null,
    customInspect: false,
    getters: true,
    maxStringLength: null,
  });

/** The value with each box as `{ boxed }`. */
function opened(value: unknown): unknown {
  if (isSecret(value)) return { boxed: opened(value.reveal()) };
  if (Array.isArray(value)) return value.map(opened);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, opened(part)]));
}

async function exchange(schema: Schema, payload: unknown) {
  const seen: unknown[] = [];
  const look = compute("Look", ({ Tell }: Told) => seen.push(Tell) > 0);
  const played = await play({ a: [tell(schema, payload), look], b: [listen(schema), look] });
  return { ...played, seen, error: played.ends.find(({ device }) => device === "a")?.error };
}

it("a box prints as [secret], and has no property that holds its content", () => {
  const box = conceal(PIN);
  expect([String(box), JSON.stringify({ box }), inspect(box)]).toEqual([
    "[secret]",
    '{"box":"[secret]"}',
    "[secret]",
  ]);
  expect(printed([box, { ...box }, structuredClone(box)])).not.toContain(PIN);
  expect(box.reveal()).toBe(PIN);
});

const boxed = { boxed: PIN };
const doubled = z.object({ n: z.number().transform((n) => 2 * n), id: z.string().default("x") });

it.each<readonly [string, Schema, unknown, unknown]>([
  ["alone", secret(text()), PIN, boxed],
  ["in a record", Pin, { pin: PIN }, { pin: boxed }],
  ["given as a box", Pin, { pin: conceal(PIN) }, { pin: boxed }],
  ["in a list", list(secret(text())), [PIN, conceal(PIN)], [boxed, boxed]],
  [
    "in a table",
    table(secret(bytes(1))),
    { k: Uint8Array.of(7) },
    { k: { boxed: Uint8Array.of(7) } },
  ],
  [
    "if optional",
    record({ a: optional(secret(text())), b: optional(secret(text())) }),
    { a: PIN },
    { a: boxed },
  ],
  ["in another secret", secret(Pin), { pin: PIN }, { boxed: { pin: boxed } }],
  ["around Zod, in a record", record({ pin: secret(z.string()) }), { pin: PIN }, { pin: boxed }],
  ["around ArkType", secret(ark("string")), PIN, boxed],
  [
    "in Zod",
    z.object({ pin: secret(z.string()), old: z.optional(secret(text())) }),
    { pin: PIN },
    { pin: boxed },
  ],
  ["in a Zod union", z.array(z.union([secret(z.number()), secret(text())])), [PIN], [boxed]],
  ["in Zod Mini", mini.object({ pin: secret(mini.string()) }), { pin: PIN }, { pin: boxed }],
  [
    "if asynchronous",
    z.object({ pin: secret(z.string().refine(async () => true)) }),
    { pin: PIN },
    { pin: boxed },
  ],
  [
    "with a transform and a default",
    z.object({ s: secret(doubled) }),
    { s: conceal({ n: 2, extra: PIN }) },
    { s: { boxed: { n: 4, id: "x" } } },
  ],
])("sender and receiver read a box: %s", async (_, schema, payload, expected) => {
  const played = await exchange(schema, payload);
  expect(played.results).toEqual({ a: true, b: true });
  expect(played.seen.map(opened)).toEqual([expected, expected]);
  expect(ledgerText(played) + printed([played.seen, played.ends, played.trace])).not.toContain(PIN);
});

it("the sender fixes a changing default inside a secret", async () => {
  let count = 0;
  const inner = v.pipe(
    v.object({ id: v.optional(v.number(), () => (count += 1)) }),
    v.transform(({ id }) => [id]),
  );
  const { seen, results } = await exchange(secret(inner), {});
  expect(results).toEqual({ a: true, b: true });
  expect(opened(seen[0])).toEqual(opened(seen[1]));
});

it("an action that erases revealed bytes does not change them for the next", async () => {
  const Key = secret(bytes(1));
  const erase = compute(
    "Erase",
    ({ Tell }: { Tell: Secret<Uint8Array> }) => Tell.reveal().fill(0).length,
  );
  const read = compute("Read", ({ Tell }: { Tell: Secret<Uint8Array> }) => Tell.reveal()[0]);
  const { results } = await play({
    a: [tell(Key, Uint8Array.of(7)), erase, read],
    b: [listen(Key), erase, read],
  });
  expect(results).toEqual({ a: 7, b: 7 });
});

describe("a schema's refusal does not quote the secret", () => {
  const quoting = z.string().refine(() => false, { error: ({ input }) => `bad ${String(input)}` });
  const throwing = z.string().transform((given): unknown => JSON.parse(given));

  it.each<readonly [string, Schema]>([
    ["Zod", z.object({ pin: secret(quoting) })],
    ["Valibot", record({ pin: secret(v.number()) })],
    ["ArkType", record({ pin: secret(ark("'open'")) })],
    ["an exception", z.object({ pin: secret(throwing) })],
    [
      "a rejected promise",
      z.object({ pin: secret(z.string().refine((given) => Promise.reject(new Error(given)))) }),
    ],
  ])("%s", async (_, schema) => {
    const played = await exchange(schema, { pin: PIN });
    expect(played.error?.code).toBe("InvalidInput");
    expect(ledgerText(played) + printed(played.ends)).not.toContain(PIN);
  });

  const loose = secret(z.record(z.string(), z.any()));
  const odd = { [PIN]: { deep: new Map() } };
  it.each<readonly [string, Schema, unknown]>([
    ["a part of it", loose, odd],
    ["a part of it", loose, conceal(odd)],
    ["a part of the field 'keys.0'", z.object({ keys: z.array(loose) }), { keys: [odd] }],
    ["a part of it", z.object({ key: loose }).transform(({ key }) => [key]), { key: odd }],
    ["the field 'open.deep'", z.object({ key: loose, open: z.any() }), { key: {}, open: odd[PIN] }],
  ])("in the path of what cannot be sent: %s (%#)", async (name, schema, payload) => {
    const played = await exchange(schema, payload);
    expect(played.error?.what).toContain(`: ${name} is an instance of Map`);
    expect(ledgerText(played) + printed(played.ends)).not.toContain(PIN);
  });

  it("in the path of what cannot be journalled", () => {
    expect(snapshotOf({ keys: [conceal({ [PIN]: () => 1 })] })).toMatchObject({
      message: "the field 'keys.0' is a secret that is not plain data",
    });
  });

  it("in its issues", () => {
    const { error } = z
      .object({ pin: secret(table(secret(quoting))) })
      .safeParse({ pin: { [PIN]: PIN } });
    expect(error?.issues).toMatchObject([
      { path: ["pin"], message: expect.stringContaining("invalid secret") },
    ]);
    expect(printed(error)).not.toContain(PIN);
  });

  it.each<readonly [string, Schema]>([
    ["Zod 3", Reflect.apply(z3.object, undefined, [{ pin: secret(text()) }])],
    [
      "an asynchronous field of a record",
      record({ pin: secret(z.string().refine(async () => true)) }),
    ],
  ])("and says what to write for %s", async (_, schema) => {
    const { error } = await exchange(schema, { pin: PIN });
    expect(String(error?.cause)).toContain("Wrap the whole payload");
  });
});

describe("the runtime refuses, before it writes", () => {
  const calling = (
    role: string,
    params: (known: Told) => unknown,
    schema?: Schema,
  ): ScriptNode => ({
    instruction: "RunSubProtocol",
    label: "Sub",
    script: found(currentScripts({ a: [done], b: [done] }, schema)[role]),
    roles: { a: "a", b: "b" },
    given: ["Tell"],
    params,
  });
  const after = (next: (role: string) => readonly ScriptNode[]) => ({
    a: [tell(Pin, { pin: PIN }), ...next("a")],
    b: [listen(Pin), ...next("b")],
  });
  const measured = z.object({ pin: secret(text()) }).transform(({ pin }) => pin.reveal().length);
  const inMap = z.object({ pin: secret(text()) }).transform(({ pin }) => new Map([[1, pin]]));

  it.each<readonly [string, Parameters<typeof play>[0], string]>([
    [
      "a plain value for a secret in an unsealed step",
      { a: [open(Pin, { pin: PIN }), done] },
      "the field 'pin' holds a secret. Send it in a step with sealed: true",
    ],
    [
      "a secret that a transform consumes",
      { a: [open(measured, { pin: PIN }), done] },
      "holds a secret",
    ],
    ["a secret that a transform moves", { a: [open(inMap, { pin: PIN }), done] }, "holds a secret"],
    [
      "a box in an unsealed step",
      { a: [open(anything(), [conceal(PIN)]), done] },
      "the field '0' holds a secret",
    ],
    [
      "a box in a plain field",
      { a: [tell(anything(), { pin: conceal(PIN) }), done], b: [listen(anything()), done] },
      "Wrap its schema in secret",
    ],
    [
      "a box in a call's params",
      after((role) => [calling(role, ({ Tell }) => Tell)]),
      "invalid parameters: the field 'pin' holds a secret",
    ],
    [
      "a callee with secret params",
      after((role) => [calling(role, () => ({ pin: PIN }), Pin)]),
      "invalid parameters: the field 'pin' holds a secret",
    ],
    [
      "a secret in the result",
      after(() => [agreed("Out", ["Tell"], ({ Tell }: Told) => [Tell])]),
      "the result holds a secret",
    ],
  ])("%s", async (_, steps, message) => {
    const played = await play(steps);
    expect(played.ends.map(({ error }) => error?.message).join()).toContain(message);
    expect(played.ends.filter(({ error }) => error === undefined)).toEqual([]);
    expect(ledgerText(played) + printed(played.ends)).not.toContain(PIN);
  });

  it.each([
    [Pin, PIN],
    [undefined, conceal(PIN)],
  ])("a secret in the params", async (params, pin) => {
    const protocol = {
      ...protocolOf(currentScripts({ a: [done] }, params)),
      ...(params && { params }),
    };
    await expect(
      fleet("a").play(protocol, { participants: { a: "a" }, params: { pin } }),
    ).rejects.toThrow("invalid parameters: the field 'pin' holds a secret");
  });
});

it("a box in the journal survives a restart", async () => {
  let calls = 0;
  const keep = having(
    compute("Keep", ({ Tell }: Told) => ({ kept: Tell.pin, call: (calls += 1) })),
    { once: true },
  );
  const use = compute(
    "Use",
    ({ Keep, Tell }: Told & { Keep: { kept: Secret<string> } }) =>
      Keep.kept.reveal() + Tell.pin.reveal(),
  );
  const rest = [keep, sleep("Rest", 8), use];
  const played = await play(
    { a: [tell(Pin, { pin: PIN }), ...rest], b: [listen(Pin), ...rest] },
    { faults: [crash("a"), crash("b")] },
  );
  expect(played.results).toEqual({ a: PIN + PIN, b: PIN + PIN });
  expect(calls).toBe(2);
});

it("a generated loop carries a box in last, wherever a device crashes", async () => {
  for (const at of [0, 1, 2, 3, 4, 5, 6]) {
    const seen: string[] = [];
    const trial = trialOf({
      scripts: rotation.scripts,
      actions: {
        issuer: {
          Key: ({ turn, last }) => ({ key: turn === 1 ? (last.Key?.key ?? "") : `${PIN}${turn}` }),
        },
        holder: {
          Kept: ({ Key }) => Key.key,
          "More | Done": ({ turn, last, Kept }) => {
            seen[turn] = `${last.Kept?.reveal()} ${Kept.reveal()}`;
            return turn < 2 ? "More" : "Done";
          },
        },
      },
    });
    const faults = [crash("alice", at), crash("bob", at + 1)];
    const scenario = { ...swarm(1, { devices: 2, faults: [] }), faults, healed: 10 };
    const { ends, broken } = await runScenario(trial, scenario);
    expect([broken, ends.map(({ error }) => error)]).toEqual([[], [undefined, undefined]]);
    expect(seen).toEqual([`undefined ${PIN}0`, `${PIN}0 ${PIN}0`, `${PIN}0 ${PIN}2`]);
  }
});

it("devices compare the content of boxes that everyone computes", async () => {
  const computing = (content: string) => [agreed("Same", ["Tell"], () => conceal(content)), done];
  const run = async (other: string) =>
    (
      await play({
        a: [tell(Pin, { pin: PIN }), ...computing(PIN)],
        b: [listen(Pin), ...computing(other)],
      })
    ).results;
  expect(await run(PIN)).toEqual({ a: "done", b: "done" });
  expect(Object.values(await run("Other"))).toContain("Disagreement");
});

it("the simulator reports differing secrets without them", () => {
  const [report] = differing("Key", [
    { device: "a", value: [conceal(PIN)] },
    { device: "b", value: [conceal("x")] },
  ]);
  expect(report).toBe(
    "a and b differ in their Key: a value with a secret, and a value with a secret",
  );
});

it("a server and its client exchange a secret, which is in no receipt", async () => {
  const [seen, records]: [unknown[], unknown[]] = [[], []];
  const sealed = having(
    say("Tell", () => ({ pin: PIN })),
    { sealedTo: "shop", ...typed(Pin) },
  );
  const heard = having(awaits("Tell", "customer"), { sealed: true, ...typed(Pin) });
  const paid = say("Paid", ({ Tell }: Told) => (seen.push(Tell), { text: "paid" }));
  const protocol = shopProtocol(
    [ORDER, heard, paid],
    [say("Order", "tea"), sealed, awaits("Paid", "shop")],
  );
  const note = (...entry: unknown[]): void => void records.push(entry);
  const { buy, pass } = openShop(protocol, { onReceipt: note });
  const customer = buy();
  await pass(15);
  expect(customer.value).toEqual({ text: "paid" });
  expect(seen.map(opened)).toEqual([{ pin: boxed }]);
  expect(records).toHaveLength(1);
  expect(printed([records, await customer.run.receipt()])).not.toContain(PIN);
});
