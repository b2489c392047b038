/** What the generator and the live chain make of a contract. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { choreography, everyone, one } from "../../dsl/index.ts";
import { workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

function generated(steps: string, session = "Say", head = 'within: "10s"') {
  bench.write(
    "talk.ts",
    `import { choreography, event, everyone, one, type } from "aura-choreography";
import { integer, text } from "aura-choreography/runtime/schema";
export const Said = event("Said", text(), "device");
export const fields = { n: integer() };
export const talk = choreography("talk", { roles: { a: one, b: one }, session: "${session}", ${head} })
${steps}.returns("nothing");`,
  );
  const { refused, warnings = [] } = generate({ cwd: bench.folder, files: ["talk.ts"] });
  const script = refused.length === 0 ? bench.read("generated/talk.a.ts") : "";
  const digest = /digest: "(\w+)"/.exec(script)?.[1];
  return { refusals: refused.map(({ message }) => message), warnings, script, digest };
}

const say = (options: string) => `.send("Say", { by: "a", to: "b", ${options} })`;

it("keeps the digest when an action moves out of the choreography", () => {
  const inline = generated(say('event: Said, payload: () => "hi", within: 5'));
  const passed = generated(say("event: Said, within: 5"));
  expect(passed.script).toContain("payload: passedAction");
  expect(passed.digest).toMatch(/^\w{64}$/);
  expect(passed.digest).toBe(inline.digest);
});

it("carries rerun into scripts, role protocols and frozen versions, under the same digest", async () => {
  const step = say('event: Said, payload: () => "hi", within: 5');
  const plain = generated(step, "Say", "rerun: true");
  const quiet = generated(step, "Say", "rerun: false");
  expect(plain.script).toContain("rerun: true");
  expect([plain.refusals, quiet.digest]).toEqual([[], plain.digest]);
  await bench.aura("freeze", "talk.ts", "--as", "v1");
  for (const file of [
    "generated/talk.protocol.ts",
    "generated/talk.a.protocol.ts",
    "frozen/talk.v1/index.ts",
  ])
    expect(await import(`${bench.folder}/${file}`)).toHaveProperty("talk.scripts.a.rerun", false);
});

it("refuses a rerun that it cannot read", () => {
  expect(generated(say("within: 5"), "Say", "rerun: 1 > 2").refusals).toEqual([
    expect.stringContaining("the option 'rerun' is not the literal true or false"),
  ]);
});

it("gives another digest to another schema, an empty message, and another default deadline", () => {
  const digests = [
    generated(say("schema: text()")),
    generated(say("schema: text({ max: 9 })")),
    generated(say("")),
    generated(say("schema: text()"), "Say", 'within: "11s"'),
    generated(say('schema: text(), within: "10s"')),
  ].map(({ digest }) => digest);
  expect(new Set(digests).size).toBe(5);
  expect(digests).not.toContain(undefined);
});

it.each(['{ "~standard": text()["~standard"] }', "{ ...text() }", "fields.n"])(
  "accepts %s as a schema",
  (schema) => expect(generated(say(`schema: ${schema}`)).refusals).toEqual([]),
);

const fork = (by: string, yes: string, no: string) => `.choice("Yes | No", { by: ${by}, branches: {
  Yes: (b) => b.broadcast("Yes", { by: "a" })${yes},
  No: (b) => b.broadcast("No", { by: "a" })${no},
} })`;
const both = "{ Yes . Say | No . Say }";

it("lets two branches have one step, however its schema is laid out", () => {
  const steps = fork('"a"', say("schema: text({ max: 9 })"), say("schema: text({\nmax: 9,\n})"));
  expect(generated(steps, both).refusals).toEqual([]);
});

it.each([
  ["an event and a schema", say("event: Said, schema: text()"), "Say", "Leave schema out"],
  ["fields as a schema", say("schema: { n: integer() }"), "Say", "Wrap the fields"],
  ["an array as a schema", say("schema: [integer()]"), "Say", "z.array(z.int())"],
  ["a string as a schema", say('schema: "string" as never'), "Say", "a plain value"],
  ["a constant's fields as a schema", say("schema: fields"), "Say", "Wrap the fields"],
  ["a type as a schema", say("schema: type<number>()"), "Say", "cannot validate"],
  ["a value as a result", '.local("Say", { at: "a", result: 5 })', "Say", "result: z.boolean()"],
  [
    "a result's schema at everyone",
    '.local("Say", { at: everyone, action: () => 1, result: integer() })',
    "Say",
    "Leave result out",
  ],
  ["a payload without a schema", say("payload: () => 1"), "Say", "as the type of its payload"],
  ["a local step without a type", '.local("Say", { at: "a" })', "Say", "action or result"],
  [
    "an open step at everyone",
    '.local("Say", { at: everyone, result: type<1>() })',
    "Say",
    "Give this step its action",
  ],
  [
    "an open choice by everyone",
    fork("everyone", "", ""),
    "{ Yes | No }",
    "Give this step its decide",
  ],
  [
    "two schemas for one label",
    fork('"a"', say("schema: text()"), say("schema: integer()")),
    both,
    "with different events",
  ],
  [
    "a reserved label",
    '.broadcast("IncrementCounter", { by: "a" })',
    "IncrementCounter",
    "Rename the step",
  ],
  ["another event than the session names", say("schema: text()"), "Say{a → b}(Said)", "'Said'"],
])("refuses %s", (_, steps, session, message) => {
  expect(generated(steps, session).refusals).toEqual([expect.stringContaining(message)]);
});

it("refuses a step without a deadline if the head has none, and milliseconds in the head", () => {
  expect(generated(say(""), "Say", "").refusals).toEqual([
    expect.stringContaining("give the header a within"),
  ]);
  expect(generated(say(""), "Say", "within: 30_000").refusals).toEqual([
    expect.stringContaining("AURA1606"),
  ]);
});

it("refuses the same in a live chain that was not type-checked", () => {
  const open = choreography("talk", { roles: { a: one, b: one }, session: "Say", within: 5 });
  const [send, local] = [
    { by: "a", to: "b" },
    { at: everyone, result: {} },
  ];
  const untyped = (verb: "send" | "local", options: object) => (): unknown =>
    Reflect.apply(open[verb], open, ["Say", options]);
  expect(untyped("send", { ...send, payload: () => 1 })).toThrow("as the type of its payload");
  expect(untyped("send", { ...send, event: {}, schema: {} })).toThrow("Leave schema out");
  expect(untyped("local", local)).toThrow("Give this step its action");
  expect(untyped("local", { at: "a" })).toThrow("action or result");
});
