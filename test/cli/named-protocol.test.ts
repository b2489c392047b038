/** The commands run the protocol that was named, and say what they pass over. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { choreographyIn } from "../../cli/explorer/page.ts";
import { workbench } from "../codegen/workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

const head = `import { choreography, many, one, type } from "aura-choreography/dsl";\nimport * as z from "zod";\n`;
/** A protocol whose only step is `Say`. Every run fails if `cents` is negative. */
const saying = (name: string, cents?: number, params = "") =>
  `export const ${name} = choreography("${name}", { roles: { shop: one, buyer: one }, session: "Say", within: "1m", ${params} })
  .broadcast("Say", { by: "shop", schema: z.int().min(0), ${cents === undefined ? "" : `payload: () => ${cents}`} })
  .returns("Say");\n`;
const caller = `export const outer = choreography("outer", { roles: { shop: one, buyer: one }, session: "Call", within: "1m" })
  .call("Call", { choreography: inner, roles: { shop: "shop", buyer: "buyer" }, params: () => ({}) })
  .returns("Call");\n`;
const trial = (as: string, name: string, more = "", folder = ".") =>
  `import { ${name} } from "${folder}/generated/${name}.protocol.ts";
export const ${as} = trialOf({ scripts: ${name}.scripts, ${more} });\n`;
const trials = (...all: string[]) =>
  `import { trialOf } from "aura-choreography/testing";\n${all.join("")}`;

const files = {
  "two/order.ts": head + saying("order", 5),
  "two/refund.ts": head + saying("refund", -5),
  "two/trial.ts": trials(trial("trial", "order")),
  "both/order.ts": head + saying("order") + saying("refund"),
  "both/trial.ts": trials(
    trial("ordering", "order", "actions: { shop: { Say: () => 1 } }"),
    trial("refunding", "refund", "actions: { shop: { Say: () => -1 } }"),
  ),
  "copy/order.ts": head + saying("order", -5),
  "copy/trial.ts": trials(trial("trial", "order", "", "../two")),
  "twice/order.ts": head + saying("order", -5),
  "twice/trial.ts": `export { trial } from "../two/trial.ts";\n${trials(trial("own", "order"))}`,
  "calls/outer.ts": head + saying("inner", 5) + caller,
  "calls/trial.ts": trials(trial("trial", "inner")),
  "old/order.ts": head + saying("order", 5),
  "old/fine.ts": head + saying("fine", 5),
  "far/outer.ts": `${head}import { order as inner } from "../old/order.ts";\n${caller}`,
  "far/order.trial.ts": trials(trial("trial", "order", "", "../old")),
  "mts/order.ts": head + saying("order", 5),
  "mts/trial.mts": trials(trial("trial", "order", 'holds: () => "never"')),
  "parts/order.ts": head + saying("order", 5),
  "parts/trial.ts": 'export { trial } from "./order.trial.ts";',
  "parts/order.trial.ts": trials(trial("trial", "order")),
  "parts/order.trial.js": "",
  "parts/other.trial.mjs": "",
  "only/order.trial.ts": trials(trial("trial", "order", "", "../two")),
  "mixed/own.ts": `${head}export { refund as repay } from "../two/refund.js";\n${saying("own", 5)}`,
  "apart/trial.ts": trials(
    trial("other", "order", "", "../two"),
    trial("trial", "refund", "", "../two"),
  ),
  "inputs/order.ts": head + saying("order", 5, "device: type<{ pin: number }>(), rerun: true"),
  "poll/poll.ts": `${head}export const poll = choreography("poll", { roles: { chair: one, voter: many }, session: "First* . Second* . Third*", params: type<{ quorum: number }>(), within: "1m" })
  .collect("First", { by: "voter", atLeast: 2, schema: z.int(), payload: () => 1 })
  .collect("Second", { by: "voter", atLeast: "quorum", schema: z.int(), payload: () => 1 })
  .collect("Third", { by: "voter", atLeast: ({ params }) => params.quorum, schema: z.int(), payload: () => 1 })
  .returns("nothing");`,
  "typo/trial.ts": trials(trial("trial", "order", "cheater: {}, colour: 1, free: []", "../two")),
  "plain/trial.ts": `import { order } from "../two/generated/order.protocol.ts";
export const trial = { scripts: order.scripts, actions: {} };`,
  "dated/stay.ts": `${head}export const stay = choreography("stay", { roles: { guest: one, host: one }, session: "Stay . Bill", params: z.object({ checkOut: z.date() }), within: "1m" })
  .wait("Stay", { at: "host", until: ({ params }) => params.checkOut })
  .broadcast("Bill", { by: "host", schema: z.int(), payload: () => 1 })
  .returns("Bill");`,
};

beforeAll(async () => {
  for (const [path, text] of Object.entries(files)) bench.write(path, text);
  const sources = Object.keys(files).filter((path) => !path.includes("trial"));
  const { code, errors } = await bench.aura("generate", ...sources);
  if (code !== 0) throw new Error(errors.join("\n"));
  bench.write("mixed/index.ts", 'export * from "../two/refund.ts";');
  bench.write("old/order.ts", head + saying("order", 6));
  bench.write("two/order2.ts", head + saying("order", -5));
}, 60_000);

const calm = ["--runs", "1", "--faults", "none", "--jobs", "1"];
async function said(...args: string[]): Promise<{ code: number; out: string; errors: string }> {
  const { code, out, errors } = await bench.aura(...args);
  return { code, out: out.join("\n"), errors: errors.join("\n") };
}

describe("aura simulate", () => {
  it.each([
    ["two/order.ts", 0, "two/order.ts: 1 run", /^$/],
    ["two/refund.ts", 1, "step Say", /^two.trial\.ts is not used: it is for order/],
    ["two", 0, "two: 1 run. The roles of order", /also has refund, which does not run/],
    ["two --protocol refund", 1, "Replay: aura simulate two --protocol refund", /not used/],
    ["two --protocol repay", 2, "", /no protocol 'repay'\. Choose from order, refund/],
    ["two/order2.ts", 2, "", /order2\.ts has no generated scripts/],
    ["both/order.ts", 2, "", /several protocols: order, refund\. Choose one with --protocol/],
    ["both/order.ts --protocol order", 0, "a result", /^$/],
    ["both/trial.ts --protocol refund", 1, "The roles of refund", /^$/],
    ["copy/order.ts", 1, "step Say", /it is for another version or copy of order/],
    ["twice/order.ts", 1, "step Say", /^$/],
    ["calls/outer.ts", 0, "calls/outer.ts: 1 run", /it is for inner/],
    ["calls/outer.ts --protocol inner", 0, "The roles of inner", /^$/],
    ["old/fine.ts", 0, "a result", /^$/],
    ["old/order.ts", 2, "", /is out of date/],
    ["far/outer.ts", 2, "", /is out of date/],
    ["far/order.trial.ts", 2, "", /is out of date\. Run aura generate .*old.order\.ts/],
    ["mts/order.ts", 0, "a result", /^mts.trial\.mts is not used: .* Pass its path/],
    ["mts/trial.mts", 1, "never", /^$/],
    ["parts", 0, "a result", /^parts.other\.trial\.mjs is not used: .*$/],
    ["only", 2, "", /Name the trial's file/],
    ["inputs/order.ts --params {}", 0, "a result", /order declares no params/],
    [
      'poll --params {"quorum":2} --devices 2',
      0,
      "Infeasible at First",
      /^No run returned a result.* raise --devices/,
    ],
    ['poll --params {"quorum":2} --devices 3', 0, "a result", /^$/],
    [
      "typo",
      0,
      "a result",
      /^The field 'cheater' .* Did you mean 'cheaters'\?\n.*'colour' .* A trial has .*$/,
    ],
    ["plain", 0, "a result", /^The field 'actions' .* Pass the trial to trialOf/],
    ["two/order.ts --params {}", 0, "a result", /order declares no params/],
  ])("%s", async (args, code, out, errors) => {
    expect(await said("simulate", ...args.split(" "), ...calm)).toEqual({
      code,
      out: expect.stringContaining(out),
      errors: expect.stringMatching(errors),
    });
  });

  it("runs a scenario file's protocol, and names the flags that it ignores", async () => {
    bench.write(
      "two/refund.toml",
      `name = "n"\nprotocol = "refund.ts"\ndevices = ["a", "b"]\nthreshold = 2\nexpect = { end = "result" }`,
    );
    const { code, out, errors } = await said(
      "simulate",
      "two/refund.toml",
      "--json",
      "--runs",
      "5",
    );
    expect({ code, ...JSON.parse(out) }).toMatchObject({ code: 1, protocol: "refund", runs: 1 });
    expect(errors).toContain("Ignoring --runs: the scenario file fixes the run.");
  });

  it("names the actions that no role gets", async () => {
    bench.write("first.ts", "export const shop = { Say: () => 1 };");
    bench.write(
      "second.ts",
      "export const shop = { Say: () => 2 }, byuer = { Say: { accept() {} } };",
    );
    const actions = ["--actions", "first.ts", "--actions", "second.ts"];
    const { errors } = await said("simulate", "both", "--protocol", "order", ...actions, ...calm);
    expect(errors.split("\n")).toEqual([
      "The actions 'shop' in first.ts are not used: other actions for that role take their place.",
      expect.stringMatching(/^The actions 'byuer' in second\.ts are not used: the roles are /),
    ]);
  });

  it("takes a date of this century, which is no endless wait", async () => {
    const params = ["--params", '{"checkOut":"2030-06-01T12:00:00+02:00","chekIn":1}'];
    expect(await said("simulate", "dated/stay.ts", ...params, "--runs", "5")).toEqual({
      code: 0,
      out: expect.stringContaining("a result"),
      errors: "The schema of stay drops 'chekIn' from --params.",
    });
  });
});

it("aura attack does not run a neighbour's trial", async () => {
  const { code, errors } = await said("attack", "two/refund.ts");
  expect(code).toBe(2);
  expect(errors).toContain("fails even without an attack: protocol refund");
});

it("aura run takes neither the scripts of a namesake nor the actions of another trial", async () => {
  expect((await said("run", "two/order2.ts", "--role", "shop")).errors).toContain(
    "has no generated protocol",
  );
  bench.write("lone/order.ts", head + saying("order"));
  bench.write(
    "lone/trial.ts",
    trials(trial("trial", "order", "actions: { shop: { Say: () => 1 } }", "../both")),
  );
  await bench.aura("generate", "lone/order.ts");
  expect((await said("run", "lone/order.ts", "--role", "shop")).errors).toMatch(
    /trial\.ts is not used: .*\n.*no actions for shop/,
  );
});

it("aura verify says which choreography it writes for SPIN", async () => {
  const promela = ["verify", "calls/outer.ts", "--promela", "model.pml"];
  expect((await said(...promela)).errors).toContain("For that of outer, add --protocol outer");
  const { out } = await said("verify", "calls/outer.ts", "--protocol", "outer", "--json");
  expect(out).toContain('"outer"');
  expect(out).not.toContain('"protocol": "inner"');
});

describe.each([["simulate", ...calm], ["verify"]])(
  "aura %s and a re-export",
  (command, ...flags) => {
    const note = /^refund is not tested: .* only re-exports it\. Name two.refund\.ts, which/;
    it.each([
      ["mixed/own.ts", 0, note],
      ["mixed/own.ts --protocol own", 0, /^$/],
      ["mixed/own.ts --protocol refund", 2, note],
      ["mixed/index.ts", 2, note],
    ])("%s", async (args, code, errors) => {
      expect(await said(command, ...args.split(" "), ...flags)).toMatchObject({
        code,
        errors: expect.stringMatching(errors),
      });
    });
  },
);

it.each(["apart", "apart/trial.ts"])(
  "aura explore %s finds the choreography by the trial's imports",
  (path) => {
    expect(choreographyIn(path, bench.folder, "refund").name).toBe("refund");
  },
);

it("aura verify names a --param that the model does not read", async () => {
  const params = ["quorum=2", "Third=2", "qorum=2"].flatMap((each) => ["--param", each]);
  const small = ["--devices", "2", "--faults", "0", "--timeouts", "none"];
  expect(await said("verify", "poll/poll.ts", ...params, ...small)).toMatchObject({
    code: 0,
    errors:
      "--param qorum is not used: no quorum or loop bound has that name. Choose from quorum, Third.",
  });
});
