/** The digest by which devices know that they run one protocol. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { edited, rightSource, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeAll(() => {
  bench = workbench();
});
afterAll(() => bench.close());

/** The digest in the script of the one who writes first; all scripts must have the same. */
async function digestOf(source: string): Promise<string> {
  bench.write("poll.ts", source);
  expect((await bench.aura("generate", "poll.ts")).errors).toEqual([]);
  const digests = bench
    .list("generated")
    .flatMap((name) => /digest: "([0-9a-f]{64})"/.exec(bench.read(`generated/${name}`))?.[1] ?? []);
  const [first] = digests;
  expect(digests).toEqual(digests.map(() => first));
  return first ?? "none";
}

describe("the digest changes with", () => {
  it.each([
    ["the name", [['"poll"', '"vote"']]],
    [
      "a role's name",
      [
        ["chair: one", "host: one"],
        ['by: "chair"', 'by: "host"'],
      ],
    ],
    ["a role more", [["voter: many", "voter: many, guest: one"]]],
    [
      "a label",
      [
        ["Ask . Answer", "Open . Answer"],
        ['broadcast("Ask"', 'broadcast("Open"'],
      ],
    ],
    ["an event", [["event: Answer", "event: Ask"]]],
    ["a broadcast's deadline", [["ask, within: 5", "ask, within: 6"]]],
    ["a collect's deadline", [["atLeast: 2, within: 5", "atLeast: 2, within: 6"]]],
    ["a quorum", [["atLeast: 2", "atLeast: 3"]]],
    ["a quorum's parameter", [["atLeast: 2", 'atLeast: "two"']]],
    ["a quorum's function", [["atLeast: 2", "atLeast: () => 2"]]],
    ["the abort event", [["abort: AbortPoll", "abort: Ask"]]],
    ["the result", [['returns("Count")', 'returns("Ask")']]],
  ] as const)("%s", async (_, edits) => {
    expect(await digestOf(edited(...edits))).not.toBe(await digestOf(rightSource));
  });

  it.each([
    ["where a value is computed", 'at: "chair", action: count'],
    ["what is combined", "at: everyone, action: count"],
  ])("%s", async (_, options) => {
    const result: readonly [string, string] = ['returns("Count")', 'returns("Ask")'];
    const other = edited(result, ['at: everyone, action: count, combines: "Answer"', options]);
    expect(await digestOf(other)).not.toBe(await digestOf(edited(result)));
  });

  it("the order of two steps", async () => {
    const two = (first: string, second: string) =>
      edited(
        ["Ask . Answer* . Count", `Ask . Answer* . ${first} . ${second}`],
        [
          '  .local("Count", { at: everyone, action: count, combines: "Answer" })',
          [first, second]
            .map(
              (label) =>
                `  .local("${label}", { at: everyone, action: count, combines: "Answer" })`,
            )
            .join("\n"),
        ],
      );
    expect(await digestOf(two("Count", "Sum"))).not.toBe(await digestOf(two("Sum", "Count")));
  });
});

describe("with the modules beside it, the digest", () => {
  const parts = `import { record, text, where } from "aura-choreography/runtime/schema";
import { isShort, most } from "./limits.ts";
const line = where(text(), isShort, "too long");
export const Ask = event("Ask", record({ text: line, most }), "device");
export const Answer = event("Answer", record({}), "device");
export const AbortPoll = event("AbortPoll", abortPayload, "device");
export const ask = () => 1;
export const reply = () => 1;
export function count({ Answer }) { return total(Answer); }
const total = (all) => all.length;`;
  const limits = `export const most = 5;
export const isShort = (text) => text.length < longest;
const longest = 9;`;

  const digestWith = async (change: readonly [string, string] = ["", ""]) => {
    const [from, to] = change;
    expect(parts + limits).toContain(from);
    bench.write("parts.ts", parts.replace(from, to));
    bench.write("limits.ts", limits.replace(from, to));
    return digestOf(rightSource);
  };

  it.each<[string, readonly [string, string]]>([
    ["an event's schema", ["record({ text: line, most })", "record({ text: line })"]],
    ["what a schema names", ["where(text(), isShort", "where(text(1), isShort"]],
    ["what it names from another module", ["most = 5", "most = 6"]],
    ["a function that it names", ["text.length < longest", "text.length <= longest"]],
    ["the abort event's schema", ['"AbortPoll", abortPayload', '"AbortPoll", record({})']],
    ["what everyone's function uses", ["all.length", "all.length * 2"]],
    ["a constant of a schema's function", ["longest = 9", "longest = 8"]],
    ["what everyone computes", ["return total(Answer)", "return total(Answer) + 1"]],
  ])("changes with %s", async (_, change) => {
    expect(await digestWith(change)).not.toBe(await digestWith());
  });

  it.each<[string, readonly [string, string]]>([
    ["an action of one role", ["reply = () => 1", "reply = () => 2"]],
    ["layout and comments", ["{ text: line, most }", "{\n  text: line, // one\n  most,\n}"]],
  ])("stays with %s", async (_, change) => {
    expect(await digestWith(change)).toBe(await digestWith());
  });
});

describe("the digest stays with", () => {
  it.each([
    ["another action", [["payload: reply", "payload: () => 1"]]],
    ["another check", [["payload: reply,", "payload: reply, accept: ask,"]]],
    ["blanks in the session", [["Ask . Answer* . Count", "Ask.Answer *.\\n Count"]]],
    ["another order of options", [['by: "chair", event: Ask', 'event: Ask, by: "chair"']]],
    ["another name of the constant", [["export const poll", "export const ballot"]]],
  ] as const)("%s", async (_, edits) => {
    expect(await digestOf(edited(...edits))).toBe(await digestOf(rightSource));
  });
});
