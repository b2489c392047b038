/** `checkpointEvery` in the generator and its commands: scripts, digests, refusals and the suggestion. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { acquire, cooldown, polling, release, rest } from "./protection-cases.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const EVERY_8 = "atMost: 500, checkpointEvery: 8";
const LOOP = "rec Next { { More . Next | Stop } }";
const tell = (label: string, more = "") => `.broadcast("${label}", { by: "chair", ${more} })`;
const loop = (options: string, first = "", [name, more, stop] = ["Next", "More", "Stop"]) =>
  `.rec("${name}", { ${options} }, (l) => l${first}.choice("${more} | ${stop}", { by: "chair", decide: () => "${stop}", branches: { ${more}: (b) => b${tell(more)}.again("${name}"), ${stop}: (b) => b${tell(stop)} } }))`;
const withHeader = (header: string, text: string) =>
  text
    .replace("within: 10 })", `within: 10, ${header} })`)
    .replace("{ choreography,", "{ type, choreography,");

function generated(text: string) {
  bench.write("poll.ts", text);
  const { warnings = [], refused } = generate({ files: ["poll.ts"], cwd: bench.folder });
  return { warnings, errors: refused.map(({ message }) => message) };
}

function scriptWith(options: string): string {
  const text = polling(LOOP, [loop(options)]);
  expect(generated(text)).toEqual({ warnings: [], errors: [] });
  return bench.read("generated/poll.clerk.ts");
}

const digestIn = (script: string) => /digest: "(\w+)"/.exec(script)?.[1];

it("writes the length into the scripts and the digest", () => {
  const scripts = [
    "atMost: 500",
    EVERY_8,
    "atMost: 500, checkpointEvery: 1000",
    'until: "cancelled"',
    'until: "cancelled", checkpointEvery: 1',
  ].map(scriptWith);
  expect(new Set(scripts.map(digestIn)).size).toBe(5);
  const lengths = scripts.map((script) => /length: (\d+)/.exec(script)?.[1]);
  expect(lengths).toEqual([undefined, "8", "1000", "64", "1"]);
  const imports = scripts.map((script) => /^import .*boundedLoop/m.test(script));
  expect(imports).toEqual([false, true, true, false, false]);
});

it.each(["0", "-8", "1.5", "1001", "1e9", '"8"', "MINUTE", "() => 8", "undefined"])(
  "refuses the length %s",
  (length) => {
    const { errors } = generated(polling(LOOP, [loop(`atMost: 500, checkpointEvery: ${length}`)]));
    expect(errors).toEqual([expect.stringMatching(/a number literal from 1 to 1000.*AURA1413/)]);
  },
);

const blocks = (options: string, more = "") =>
  `.parallel("More || Quit", { More: (p) => p${loop(options)}, Quit: (p) => p${tell("Quit")} }${more})`;

it.each([
  [`first ( ${LOOP} || Quit )`, [blocks(EVERY_8, ', { first: "chair" }')], "it is inside a race"],
  [`( ${LOOP} || Quit )`, [blocks(EVERY_8)], "it is inside a parallel block"],
  [`Take . ${LOOP} . Give`, [acquire(), loop(EVERY_8), release()], "it runs under the lock 'keys'"],
  [
    `${LOOP} . rec Last { { Go . Last | End } }`,
    [loop(EVERY_8), loop(EVERY_8, "", ["Last", "Go", "End"])],
    "the loop 'Last' follows it",
  ],
  [
    `Hello . ${LOOP} . Look`,
    [tell("Hello"), loop(EVERY_8), '.check("Look", { at: "clerk", of: "Hello" })'],
    "'Look' reads the events of 'Hello', a step before it. Move 'Hello' into the loop",
  ],
  [
    "rec Next { Rest . { More . Next | Stop } }",
    [loop('until: "cancelled", checkpointEvery: 8', cooldown("everyone"))],
    "'Rest' waits for vetoes",
  ],
])("refuses checkpoints in %s", (session, steps, cause) => {
  const { errors } = generated(polling(session, steps));
  expect(errors).toEqual([expect.stringContaining(`cannot have checkpoints, because ${cause}`)]);
});

it("refuses a bounded loop whose replay may rebuild state on device", () => {
  const errorsWith = (header: string, options = EVERY_8) =>
    generated(withHeader(header, polling(LOOP, [loop(options)]))).errors;
  const device = "device: type<object>(), rerun: true";
  expect(errorsWith(device)).toEqual([expect.stringContaining("AURA1415")]);
  expect(errorsWith("device: type<object>(), rerun: false")).toEqual([]);
  expect(errorsWith(device, 'until: "cancelled", checkpointEvery: 8')).toEqual([]);
});

const RESTING = "rec Next { Rest . { More . Next | Stop } }";
const sleeping = (options: string, epochs = '"1d"') => loop(options, rest(epochs));
const asking = (within: string, more = "") =>
  loop("atMost: 500", tell("Rest", `schema: text(), within: ${within}, ${more}`));
const TEXT = 'import { text } from "aura-choreography/runtime/schema";';

it.each([
  ["a long loop that sleeps", true, RESTING, [sleeping("atMost: 101")]],
  ["a long loop that may prompt", true, RESTING, [asking('"1h"')]],
  ["a short loop", false, RESTING, [sleeping("atMost: 100")]],
  ["a short sleep", false, RESTING, [sleeping("atMost: 500", '"59s"')]],
  ["a short deadline", false, RESTING, [asking('"30s"')]],
  ["an inline action", false, RESTING, [asking('"1h"', 'payload: () => ""')]],
  ["a loop that has them", false, RESTING, [sleeping(EVERY_8)]],
  ["a loop that declines them", false, RESTING, [sleeping("/* @allow AURA1433 */ atMost: 500")]],
  [
    "a loop that cannot have them",
    false,
    `Hello . ${RESTING} . Look`,
    [tell("Hello"), sleeping("atMost: 500"), '.check("Look", { at: "clerk", of: "Hello" })'],
  ],
  [
    "a loop after a stream, which would lose its segments",
    false,
    `rec First { { Go . First | End } } . ${RESTING}`,
    [loop('until: "cancelled"', "", ["First", "Go", "End"]), sleeping("atMost: 500")],
  ],
])("suggests checkpoints for %s: %s", (_, isSuggested, session, steps) => {
  const { warnings, errors } = generated(polling(session, steps, TEXT));
  expect([errors, warnings.some((text) => text.endsWith("(AURA1433)"))]).toEqual([[], isSuggested]);
});

it("suggests them for only one of two loops in a row", () => {
  const last = loop("atMost: 500", '.wait("Nap", { at: everyone, epochs: "1d" })', [
    "Last",
    "Go",
    "End",
  ]);
  const session = `${RESTING} . rec Last { Nap . { Go . Last | End } }`;
  const { warnings } = generated(polling(session, [sleeping("atMost: 500"), last]));
  expect(warnings).toEqual([expect.stringMatching(/step Next: .*AURA1433/)]);
});

it("suggests none if the loop may rebuild state on device", () => {
  const text = withHeader(
    "device: type<object>(), rerun: true",
    polling(RESTING, [sleeping("atMost: 500")]),
  );
  expect(generated(text)).toEqual({ warnings: [], errors: [] });
});

it("does not fail a command with its suggestion", async () => {
  bench.write("poll.ts", polling(RESTING, [sleeping("atMost: 500")]));
  for (const command of [["check"], ["generate"], ["generate", "--check"]]) {
    const { code, errors } = await bench.aura(...command, "poll.ts");
    expect([code, errors]).toEqual([0, [expect.stringMatching(/^warning: .*AURA1433/)]]);
  }
});

it("keeps the checkpoints of a fragment", () => {
  const fragment = `import { choreography, one } from "aura-choreography/dsl";
const fragment = () =>
  choreography("poll", { roles: { chair: one, clerk: one }, session: "${LOOP}", within: 10, rerun: false })${loop(EVERY_8)}.returns("nothing");
export const poll = fragment();`;
  expect(generated(fragment)).toEqual({ warnings: [], errors: [] });
  expect(bench.read("generated/poll-poll.clerk.ts")).toContain("length: 8");
});

it("draws the checkpoints", async () => {
  bench.write("poll.ts", polling(LOOP, [loop(EVERY_8)]));
  await bench.aura("draw", "poll.ts");
  expect(bench.read("diagrams/poll.mmd")).toContain(
    "loop Next, up to 500 iterations, checkpoint every 8",
  );
});
