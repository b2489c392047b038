/** `aura attack`, as its users run it. */
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { aura as run, workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const aura = (...args: readonly string[]) => run(root, ["attack", ...args]);
const lottery = "examples/09-lottery";

describe("aura attack", () => {
  it("prints what became of each attack, what went through first", async () => {
    const { code, out } = await aura(lottery, "--only", "repeat");
    expect(code).toBe(0);
    expect(out).toEqual([
      "  attack                noticed by             blamed  outcome",
      "  server:repeat:Commit  evidence: WrongBranch          the honest result",
      "  server:repeat:Reveal  evidence: WrongBranch          the honest result",
      "",
      expect.stringMatching(
        /^lottery: 2 attacks: 0 bad, 0 for you to judge\. --only left out \d+\. Replay one with --only <attack>\.$/,
      ),
    ]);
  });

  it("tells of a single one what the device does, the same for the same seed", async () => {
    const args = [lottery, "--only", "server:lie:Reveal.number=zeros", "--devices", "2"];
    const { out } = await aura(...args);
    expect(out.at(-1)).toBe("lottery: alice writes zeros as 'number' of Reveal.");
    expect(await aura(...args)).toMatchObject({ out });
  });

  it("prints the outcome of an aborted session as aborted", async () => {
    const { out } = await aura(lottery, "--only", "server:omit:Commit");
    expect(out[1]).toMatch(/ aborted$/);
  });

  const bench = workbench();
  afterAll(() => bench.close());
  bench.write(
    "trial.ts",
    `import { trial as lottery } from ${JSON.stringify(join(root, lottery, "trial.ts"))};
    const { server } = lottery.scripts;
    const accept = () => ({ accepted: true });
    const steps = server.steps.map((node) => ("accept" in node ? { ...node, accept } : node));
    export const trial = { ...lottery, scripts: { server: { ...server, steps } } };`,
  );

  it("exits with 1 where honest devices are harmed", async () => {
    const { code, out } = await bench.aura("attack", ".", "--only", "number=zeros", "--json");
    expect(code).toBe(1);
    expect(JSON.parse(out.join(""))).toMatchObject([
      { name: "server:lie:Reveal.number=zeros", harm: "bad", noticed: [], blamed: [] },
    ]);
  });

  it.each([
    [[lottery, "--devices", "many"], /Give a whole number/],
    [[lottery, "--threshold", "4"], /from 1 to 3/],
    [[lottery, "--only", "nothing"], /Name one such as server:omit:Commit/],
    [["test/fixtures/protocols/bookseller"], /Write a trial/],
  ])("exits with 2 for %j", async (args, message) => {
    const { code, errors } = await aura(...args);
    expect(code).toBe(2);
    expect(errors.join("\n")).toMatch(message);
  });
});

describe("aura attack, with a trial's cheaters", () => {
  const rental = "test/runtime/simulator/attack/rental";

  it("points to free, and lists the steps that it did not attack", async () => {
    const { code, out } = await aura(rental, "--only", "cheat");
    expect(code).toBe(1);
    expect(out[1]).toMatch(/^BAD +guest:cheat:a refund /);
    expect(out).toContainEqual(expect.stringContaining('add free: ["Stay.Dispute"] to the trial'));
    expect(out).toContain("Refuse of host was not attacked: the honest run does not reach it.");
    expect(out.at(-1)).toMatch(
      /^rental: 2 attacks: 1 bad, .* 1 of its steps or roles not attacked/,
    );
  });

  it("exits with 2 if one tested nothing", async () => {
    const bench = workbench();
    bench.write(
      "idle.ts",
      `import { rentalWith } from ${JSON.stringify(join(root, rental, "trial.ts"))};
      export const trial = rentalWith({ cheaters: { host: { idle: { Code: (honest) => honest } } } });`,
    );
    const { code, out } = await bench.aura("attack", "idle.ts", "--only", "idle");
    bench.close();
    expect(code).toBe(2);
    expect(out[1]).toMatch(/^ERROR +host:cheat:idle +not tested: the cheater returned the honest/);
  });
});

describe("aura attack, judging a private result", () => {
  const bench = workbench();
  afterAll(() => bench.close());
  const pair = (name: string, session: string, schema = "z.string()") =>
    `export const ${name} = choreography("${name}", { roles: { a: one, b: one }, session: "${session}", within: "1m" })
      .send("Key", { by: "a", to: "b", sealed: true, schema: ${schema}, payload: () => "right", accept: () => accepted })`;
  const derived = (name: string, value: string) =>
    `${pair(name, "Key . Kept")}.local("Kept", { at: "b", action: ({ Key }) => ${value} }).returns({ b: "Kept" });`;
  const contracts = {
    hidden: `${pair("hidden", "Key", "secret(z.string())")}.returns({ b: "Key" });`,
    set: derived("set", "new Set([Key])"),
    instance: derived("instance", "new Box(Key)"),
    unmoved: derived("unmoved", "new Set([Key.length])"),
    closure: derived("closure", "({ open: () => Key })"),
    echoed: `${pair("echoed", "Key . Echo")}
      .send("Echo", { by: "b", to: "a", schema: z.string(), payload: ({ Key }) => Key, accept: () => accepted })
      .returns({ b: "Echo" });`,
    checked: `${pair("checked", "Key . Echo . Back")}
      .send("Echo", { by: "b", to: "a", schema: z.string(), payload: ({ Key }) => Key })
      .send("Back", { by: "a", to: "b", schema: z.string(), payload: ({ Echo }) => Echo, accept: () => accepted })
      .returns({ b: "Back" });`,
    sum: `export const sum = choreography("sum", { roles: { a: many, b: one }, session: "Key* . Proof* . Sum", within: "1m", sealed: false })
      .distribute("Key", { by: "a", to: "b", atLeast: "all", schema: z.string(), payload: () => "right" })
      .distribute("Proof", { by: "a", to: "b", atLeast: 2, schema: z.int(), payload: () => 1,
        accept: (proof) => (BigInt(1) / BigInt(proof) === 1n ? accepted : rejected("BadProof", "not 1")) })
      .local("Sum", { at: "b", action: ({ Key }) => Key.map(({ payload }) => payload).join() })
      .returns({ b: "Sum" });`,
    agreed: `export const agreed = choreography("agreed", { roles: { a: many, b: one }, session: "Key* . All . Done*", within: "1m" })
      .collect("Key", { by: "a", atLeast: "all", schema: z.string(), payload: () => "right" })
      .local("All", { at: everyone, action: ({ Key }) => Key?.length })
      .collect("Done", { by: "a", atLeast: "all" })
      .returns("All");`,
  };

  beforeAll(async () => {
    bench.write(
      "box.ts",
      "export class Box { #text: string; constructor(text: string) { this.#text = text; } get text() { return this.#text; } }",
    );
    bench.write(
      "contracts.ts",
      `import { accepted, choreography, everyone, many, one, rejected } from "aura-choreography/dsl";
      import { secret } from "aura-choreography/runtime/schema";
      import * as z from "zod";
      import { Box } from "./box.ts";
      ${Object.values(contracts).join("\n")}`,
    );
    const { code, errors } = await bench.aura("generate");
    if (code !== 0) throw new Error(errors.join("\n"));
  });

  let trials = 0;
  async function attacked(name: string, cheats: string, ...args: readonly string[]) {
    const file = `cheat${(trials += 1)}.ts`;
    bench.write(
      file,
      `import { ${name} } from "./generated/${name}.protocol.ts";
      export const trial = { scripts: ${name}.scripts, cheaters: { a: { own: { ${cheats} } } } };`,
    );
    const { out } = await bench.aura("attack", file, "--json", "--only", "a:cheat:own", ...args);
    const reports: unknown = JSON.parse(out.join(""));
    return Array.isArray(reports) ? (reports as readonly unknown[])[0] : reports;
  }
  const WRONG = 'Key: () => "wrong"';

  it.each([
    ["hidden", "bad", "another result"],
    ["set", "bad", "another result"],
    ["echoed", "bad", "another result"],
    ["checked", "unclear", "another result"],
    ["instance", "unclear", "a result that cannot be compared"],
    ["closure", "unclear", "a result that cannot be compared"],
    ["unmoved", "none", "the honest result"],
  ])("rates an unnoticed cheat in %s as %s", async (name, harm, outcome) => {
    expect(await attacked(name, WRONG)).toMatchObject({
      harm,
      outcome: expect.stringContaining(outcome),
    });
  });

  it("does not let blame at one step hide a forgery at another", async () => {
    const devices = ["--devices", "4"];
    expect(await attacked("sum", "Proof: () => 2", ...devices)).toMatchObject({ harm: "none" });
    expect(await attacked("sum", `${WRONG}, Proof: () => 2`, ...devices)).toMatchObject({
      harm: "unclear",
      blamed: ["bob"],
    });
  });

  it("says how to reject a message on which accept throws", async () => {
    expect(await attacked("sum", "Proof: () => 0", "--devices", "4")).toMatchObject({
      harm: "bad",
      advice: expect.stringMatching(/^An accept threw at Proof: .* return rejected\(/),
    });
  });

  it.each(["simulate", "attack"])(
    "%s gives a single role that only receives to one device",
    async (command) => {
      bench.write(
        "single.ts",
        `import { sum } from "./generated/sum.protocol.ts";
      export const trial = { scripts: sum.scripts, holds: (ends) => "b is " + ends.filter(({ role }) => role === "b").map(({ device }) => device) + "!" };`,
      );
      const flags =
        command === "attack" ? ["--only", "a:repeat:Key"] : ["--runs", "1", "--faults", "none"];
      const { out } = await bench.aura(command, "single.ts", "--devices", "4", ...flags);
      expect(out.join("\n")).toContain("b is alice!");
    },
  );

  it("counts the attacker's own false commitment as an abort", async () => {
    expect(await attacked("agreed", WRONG, "--only", "b:hurry:Key")).toMatchObject({
      harm: "none",
      noticed: [expect.stringContaining("Disagreement")],
    });
  });
});
