/** A risk stops every command, until an allow comment accepts it. The comment keeps the digest. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { compile, openProject } from "../../codegen/compile.ts";
import { digestOf } from "../../codegen/digest/digest.ts";
import { LiveScripts } from "../../codegen/plugin/live-scripts.ts";
import { diagnostics } from "../../dsl/check/diagnostics.ts";
import { riskCases } from "../cli/check-cases.ts";
import { risksIn, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const ofKind = (kind: string) => riskCases.filter(({ code }) => diagnostics[code].rule === kind);

it.each(ofKind("warning"))("$code is printed, and fails no command", async ({ text, says }) => {
  bench.write("poll.ts", text);
  for (const command of [["generate"], ["generate", "--check"], ["check"]])
    expect(await bench.aura(...command, "poll.ts")).toMatchObject({ code: 0, errors: [says] });
});

it.each(ofKind("risk"))("$code is an error, until it is allowed", async (each) => {
  const { code, text, says, others = {} } = each;
  for (const [path, source] of Object.entries({ "poll.ts": text, ...others }))
    bench.write(path, source);
  expect(await bench.aura("check", "poll.ts")).toEqual({ code: 1, out: [says], errors: [] });
  const refusal = { code: 1, out: [], errors: [expect.stringContaining(`(${code})`)] };
  expect(await bench.aura("generate", "poll.ts")).toEqual(refusal);
  expect(await bench.aura("generate", "--check", "poll.ts")).toEqual(refusal);
  const plugin = new LiveScripts(bench.folder);
  plugin.refresh();
  expect(plugin.failures.map(({ message }) => message)).toEqual([says]);
  expect(bench.list("generated")).toEqual([]);

  const { choreographies } = compile(openProject().addSourceFileAtPath(`${bench.folder}/poll.ts`));
  const [digest] = choreographies.slice(-1).map((one) => digestOf(one).digest);
  const [, comment, label = "poll"] =
    /write (\/\/ @allow \w+) in the (?:header|options of '(.*)')\. \(/.exec(says) ?? [];
  const start = text.indexOf("{", text.lastIndexOf(`("${label}", {`)) + 1;
  bench.write("poll.ts", `${text.slice(0, start)} ${comment}\n${text.slice(start)}`);
  expect(await bench.aura("generate", "poll.ts")).toMatchObject({ code: 0, errors: [] });
  expect(bench.read("generated/poll.chair.ts")).toContain(`"${digest}"`);
});

const HEAD = 'import { choreography, one } from "aura-choreography/dsl";';
const HEADER = 'roles: { a: one, b: one }, session: "Ask . { Yes | No }", within: 5';

/** `Ask`, `Yes` and `No` each break AURA1606. The digits mark places for a comment. */
const chain = `choreography("poll", { /*0*/ ${HEADER} })
  /*1*/
  .broadcast("Ask", /*2*/ { /*3*/ by: "a", within: 5000, /*4*/ }) /*5*/
  /*6*/
  .choice("Yes | No", { by: "a", branches: {
    Yes: (b) =>
      /*7*/
      b.broadcast("Yes", { by: "a", within: 5000 }),
    No: (b) => b.broadcast("No", { by: "a", within: 5000 }) /*8*/,
  } })
  .returns("nothing")`;

describe.each([
  ["a choreography", `${HEAD}\nexport const poll = ${chain};`],
  ["a fragment", `${HEAD}\nconst make = () => ${chain};\nexport const poll = make();`],
])("in %s, an allow comment", (_, source) => {
  const refusedWith = (place: number, comment: string): readonly string[] => {
    bench.write("poll.ts", source.replace(`/*${place}*/`, comment));
    return risksIn(bench.folder, "poll.ts").flatMap((text) => /step (\w+)/.exec(text)?.[1] ?? []);
  };

  it.each(
    [undefined, "Ask", "Ask", "Ask", "Ask", "Ask", undefined, "Yes", "No"].map((step, place) => ({
      step,
      place,
    })),
  )("at place $place covers only $step", ({ step, place }) =>
    expect(refusedWith(place, "/* @allow AURA1606 */")).toEqual(
      ["Ask", "Yes", "No"].filter((label) => label !== step),
    ),
  );

  it("lists codes, and may give a reason", () => {
    expect(refusedWith(3, "// @allow AURA1632, AURA1606: a slow link\n")).toEqual(["Yes", "No"]);
    expect(refusedWith(3, "// @allow AURA1632, not AURA1606\n")).toEqual(["Ask", "Yes", "No"]);
  });
});

describe("a contract that has been generated", () => {
  const risky = `${HEAD}
export const limit = () => 5;
export const poll = choreography("poll", { roles: { a: one, b: one }, session: "Ask . Tell", within: limit })
  .broadcast("Ask", { /* @allow AURA1606 */ by: "a", within: 5000 }).broadcast("Tell", { by: "b" }).returns("nothing");`;
  const withoutComment = (path: string): void =>
    bench.write(path, bench.read(path).replace("/* @allow AURA1606 */", ""));

  beforeEach(() => {
    bench.write("poll.ts", risky);
    risksIn(bench.folder, "poll.ts");
  });

  it.each([["draw"], ["verify"], ["simulate"], ["attack"], ["freeze", "--as", "v1"]])(
    "is refused by aura %s",
    async (command, ...flags) => {
      withoutComment("poll.ts");
      const { code, errors } = await bench.aura(command, "poll.ts", ...flags);
      expect([code > 0, errors]).toEqual([true, [expect.stringContaining("(AURA1606)")]]);
    },
  );

  it("is not judged again once it is frozen", async () => {
    expect((await bench.aura("freeze", "poll.ts", "--as", "v1")).code).toBe(0);
    withoutComment("frozen/poll.v1/src/poll.ts");
    for (const command of [["check", "frozen/poll.v1/src/poll.ts"], ["check"], ["generate"]])
      expect(await bench.aura(...command)).toMatchObject({ code: 0, errors: [] });
  });
});
