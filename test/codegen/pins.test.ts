/** What the generator writes for a step that pins. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { edited, workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeAll(() => {
  bench = workbench();
});
afterAll(() => bench.close());

/** The poll, with a second collect, and a pin of one of them. */
const pinning = (pins: string, ...edits: readonly (readonly [string, string])[]) =>
  edited(
    ["Ask . Answer* . Count", "Ask . Answer* . More* . Pin . Count"],
    [
      '  .local("Count"',
      `  .collect("More", { by: "voter", event: Answer, payload: reply, atLeast: 2, within: 5 })
  .broadcast("Pin", { by: "chair", pins: "${pins}", within: 15 })
  .local("Count"`,
    ],
    ...edits,
  );

const generate = async (source: string): Promise<readonly string[]> => {
  bench.write("poll.ts", source);
  return (await bench.aura("generate", "poll.ts")).errors;
};

it("is an event of the runtime's, which says the hashes of what is pinned", async () => {
  expect(await generate(pinning("Answer"))).toEqual([]);
  const [chair, voter] = ["chair", "voter"].map((role) => bench.read(`generated/poll.${role}.ts`));
  expect(chair).toContain('import { Pinned } from "aura-choreography/dsl";');
  expect(chair).toContain("payload: ({ Answer }) => Answer.map(({ hash }) => hash),");
  expect(voter).toContain("// Pin: wait for chair (the list of the Answer messages that count).");
  await generate(pinning("More"));
  const digestIn = (text = "") => /digest: "(\w+)"/.exec(text)?.[1];
  expect(digestIn(bench.read("generated/poll.chair.ts"))).not.toBe(digestIn(chair));
});

it("is told from an event of the author's own by its name", async () => {
  const own: readonly [string, string] = ["payload: ask", "payload: Pinned"];
  const imported: readonly [string, string] = ["AbortPoll, ", "AbortPoll, Pinned, "];
  const [error] = await generate(pinning("Answer", own, imported));
  expect(error).toContain("'Pinned' is the event of a pin, and something else in an action");
});
