/** `aura simulate`: what it says of a protocol that holds, and of one that breaks. */
import { readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { encodeScenario } from "../../cli/loading/scenario-text.ts";
import { swarm } from "../../runtime/simulator/index.ts";
import { edited, rightSource, workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const bench = workbench();
afterAll(() => bench.close());
const bug = (name: string) => join(root, "test/runtime/simulator/bugs", `${name}.ts`);
const simulate = (...args: readonly string[]) => bench.aura("simulate", ...args);

describe("a protocol that breaks", () => {
  it("is shown in its smallest run, which a command shows again", async () => {
    const { code, out } = await simulate(bug("own-view"), "--runs", "3", "--devices", "3");
    expect(code).toBe(1);
    expect(out[0]).toContain("own-view.ts: 3 runs.");
    const said = out.slice(out.findIndex((line) => line.startsWith("Violated: agreement")));
    expect(said[1]).toMatch(/^ {2}\w+ and \w+ differ in their result: /);
    expect(said[3]).toMatch(/^epoch {2}alice +bob/);
    const [, protocol = "", word = ""] =
      / simulate (\S+) --replay (\S+)$/.exec(said.at(-1) ?? "") ?? [];
    const again = await simulate(protocol, "--replay", word);
    expect(again.code).toBe(1);
    expect(again.out.slice(again.out.indexOf(""))).toEqual([
      "",
      ...said.with(0, "Violated: agreement, in 1 run"),
    ]);
  });

  it("is one object in JSON", async () => {
    const word = encodeScenario({
      ...swarm(1, { devices: 2, threshold: 2, faults: [] }),
      faults: [{ kind: "mute", devices: ["bob"], at: 0 }],
    });
    const { code, out } = await simulate(bug("endless-wait"), "--replay", word, "--json");
    expect(code).toBe(1);
    expect(JSON.parse(out.join("\n"))).toMatchObject({
      runs: 1,
      broken: [
        {
          property: "progress",
          what: "alice, as member, waits for Vote since epoch 0: 1 of 2 received, missing: bob",
          again: expect.stringContaining(word),
        },
      ],
    });
  });
});

it.each(["simulate", "attack"])(
  "%s refuses scripts of an earlier choreography",
  async (command) => {
    bench.write("poll/poll.ts", rightSource);
    expect((await bench.aura("generate", "poll/poll.ts")).errors).toEqual([]);
    bench.write("poll/poll.ts", edited(["payload: ask, within: 5", "payload: ask, within: 9"]));
    const { code, errors } = await bench.aura(command, "poll");
    expect(code).toBe(2);
    expect(errors.join("\n")).toBe(
      "poll/generated/poll.chair.ts is out of date. Run aura generate poll/poll.ts.",
    );
  },
);

it.each([
  ["plain", "", false],
  ["typed", "device: type<{ key: string }>(), rerun: true,", true],
])(
  "prints what an action threw, and advises a trial only for inputs: %s",
  async (name, head, advises) => {
    bench.write(
      `${name}/choreography.ts`,
      `import { choreography, one, type } from "aura-choreography/dsl";
    export const pay = choreography("pay", { roles: { a: one, b: one }, ${head} session: "Sum . Pay", within: 9 })
      .local("Sum", { at: "a", action: (): number => { throw new Error("paid\\ntwice\\u001B[2J"); } })
      .send("Pay", { by: "a", to: "b" })
      .returns("nothing");`,
    );
    expect((await bench.aura("generate", `${name}/choreography.ts`)).errors).toEqual([]);
    const { code, out } = await simulate(name, "--runs", "1", "--faults", "none");
    expect(code).toBe(1);
    expect(out.join("\n")).toContain("Cause: Error: paid twice\uFFFD[2J.");
    expect(out.join("\n").includes("Write a trial.ts")).toBe(advises);
  },
);

it("words a disagreement at the end of a role that returns nothing", async () => {
  bench.write(
    "odd/choreography.ts",
    `import { choreography, everyone, many } from "aura-choreography/dsl";
    import * as v from "valibot";
    export const inner = choreography("inner", { roles: { m: many }, session: "Share* . Last", within: 60 })
      .collect("Share", { by: "m", schema: v.string(), payload: ({ self }): string => self, atLeast: 2 })
      .local("Last", { at: everyone, combines: "Share", action: ({ Share }) => Share.map(({ payload }) => payload).join() })
      .returns("Last");
    export const odd = choreography("odd", { roles: { m: many }, session: "In" })
      .call("In", { choreography: inner, roles: { m: "m" }, params: () => ({}) })
      .returns("nothing");`,
  );
  expect((await bench.aura("generate", "odd/choreography.ts")).errors).toEqual([]);
  const { out } = await simulate("odd", "--runs", "4", "--faults", "none", "--devices", "4");
  expect(out.join("\n")).toContain("Disagreement at the end of role m");
  expect(out.join("\n")).not.toContain("completed.");
});

it("says which wait is too short where no device has a fault", async () => {
  const scripts = JSON.stringify(join(root, "test/runtime/scripts.ts"));
  const poll = (wait: string) => `import { compute, gather, say, scriptOf } from ${scripts};
    const wait = { ...gather("Vote", "member", "all")${wait} };
    const member = scriptOf("member", say("Vote", "yes"), wait, compute("Done", () => 1));
    export const trial = { scripts: { member } };`;
  bench.write("long.ts", poll(""));
  bench.write("short.ts", poll(", within: 1"));
  const options = ["--runs", "40", "--devices", "3"];
  const hint = /^Timeout at Vote: \d+ of these occurred without any fault/m;
  expect((await simulate("short.ts", ...options)).out.join("\n")).toMatch(hint);
  expect((await simulate("long.ts", ...options)).out.join("\n")).not.toMatch(hint);
});

it("lists what no run reached, and aims unless it is told not to", async () => {
  const paxos = [
    join(root, "test/runtime/simulator/paxos/trial.ts"),
    "--runs",
    "8",
    "--devices",
    "4",
  ];
  const never = "   never  branch Retry of Chosen | Retry";
  expect((await simulate(...paxos, "--faults", "delay", "--no-aim")).out).toContain(never);
  expect((await simulate(...paxos, "--faults", "delay", "--aim")).out).not.toContain(never);
});

it("says where a second run differs from the first", async () => {
  bench.write(
    "scripts.ts",
    `export * from ${JSON.stringify(join(root, "test/runtime/scripts.ts"))};`,
  );
  bench.write(
    "restless.ts",
    `import { compute, gather, say, scriptOf } from "./scripts.ts";
    let runs = 0;
    const text = () => ({ text: String(runs++) });
    const member = scriptOf("member", say("Vote", text), gather("Vote", "member", "all"), compute("Done", () => 1));
    export const trial = { scripts: { member } };`,
  );
  const run = ["restless.ts", "--runs", "1", "--devices", "2"];
  expect((await simulate(...run)).code).toBe(0);
  const { code, out } = await simulate(...run, "--check");
  expect(code).toBe(1);
  expect(out.join("\n")).toMatch(
    /Violated: determinism, .*\n {2}step 1 was "0 \w+ writes Vote \w+", and then "/,
  );
});

describe("a scenario in a file", () => {
  const folder = join(root, "examples/scenarios");

  it.each(readdirSync(folder))("%s ends as it says", async (file) => {
    const { code, out } = await simulate(join(folder, file));
    expect(out.join("\n")).not.toContain("Broken");
    expect(code).toBe(0);
  });

  it.each(["builtin:dkg", "builtin:", "builtin:../examples/09-lottery"])(
    "lists the built-in protocols for %s",
    async (name) => {
      const { code, errors } = await simulate(name);
      expect(code).not.toBe(0);
      expect(errors.join("\n")).toMatch(/is not a built-in protocol.* one of counters, dkd, /);
    },
  );

  it("names a step that is written, where a fault begins with one", async () => {
    const protocol = JSON.stringify(relative(bench.folder, bug("own-view")));
    bench.write(
      "misspelt.toml",
      `name = "misspelt"
      protocol = ${protocol}
      devices = ["alice", "bob"]
      threshold = 2
      faults = [{ kind = "mute", devices = ["bob"], step = "Reveel" }]
      expect = { end = "result" }`,
    );
    const { code, errors } = await simulate("misspelt.toml");
    expect(code).toBe(2);
    expect(errors.join("\n")).toMatch(/^misspelt.toml: step: nobody writes 'Reveel'. Name one of /);
  });

  it("fails where it ends otherwise", async () => {
    const protocol = JSON.stringify(relative(bench.folder, bug("own-view")));
    bench.write(
      "wrong.toml",
      `name = "wrong"
      protocol = ${protocol}
      devices = ["alice", "bob"]
      threshold = 2
      expect = { end = "abort", blamed = ["bob"] }`,
    );
    const { code, out } = await simulate("wrong.toml");
    expect(code).toBe(1);
    expect(out).toContain("  alice ended with a result.");
    expect(out).toContain("  blamed: nobody, not bob.");
  });
});

it.each([
  [["--faults", "flood"], "Unknown fault 'flood'. Choose from crash, pause, "],
  [["--runs", "many"], "Give a whole number"],
  [["--devices", "2", "--threshold", "3"], "the threshold is 3"],
  [["--replay", "nonsense"], "--replay: the replay code is invalid"],
])("refuses %j", async (options, why) => {
  const { code, errors } = await simulate(bug("own-view"), ...options);
  expect(code).toBe(2);
  expect(errors.join("\n")).toContain(why);
});
