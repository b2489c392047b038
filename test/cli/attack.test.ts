/** `aura attack`, as its users run it. */
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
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
