/** The commands on contracts in a user's project. Reads dist/. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync, symlinkSync } from "node:fs";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Explored } from "../../cli/explorer/model.ts";
import { faultFreeWorld } from "../../cli/explorer/play.ts";
import { written } from "../codegen/scribble/corpus.ts";
import { workbench } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";
import { run, tsc } from "./project.ts";

const bench = workbench();
afterAll(() => bench.close());

const aura = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [join(root, "aura.js"), ...args], { cwd: bench.folder });

async function succeed(...args: readonly string[]): Promise<void> {
  expect(await bench.aura(...args)).toMatchObject({ code: 0, errors: [] });
}

const manual = readFileSync("docs/internals/semantics.md", "utf8");
const scribble = [
  ...written,
  ...[...manual.matchAll(/```scribble\n([^`]*)```\n\nAccepted/g)].map(([, text = ""]) => text),
  "protocol Reserved(role A, role B) { Abort(int) from A to B; CommitSnapshot() from B to A; Object(int) from A to B; }",
];

const frozen = `import { fleet } from "aura-choreography/testing";
import { bank, customer, shop } from "./shop/actions.js";
import { sale as old } from "./shop/frozen/payment.v1/index.js";
import { sale } from "./shop/generated/sale.protocol.js";

const { result } = await fleet("a", "b", "c").play(old, {
  params: { item: "tea" },
  participants: { customer: "a", shop: "b", bank: "c" },
  actions: { bank, customer, shop },
});
console.log(result, old.digest === sale.digest);`;

let complaints = "";

beforeAll(async () => {
  bench.write("package.json", '{ "type": "module" }');
  bench.write("node_modules/.keep", "");
  symlinkSync(root, join(bench.folder, "node_modules/aura-choreography"));
  for (const file of ["actions.ts", "choreography.ts"]) {
    const text = readFileSync(`test/contracts/shop/${file}`, "utf8");
    const own = text.replace("../../../dsl/index.ts", "aura-choreography/dsl");
    bench.write(`shop/${file}`, own.replace(".protocol.ts", ".protocol.js"));
  }
  await succeed("new", "poll");
  await succeed("new", "whole", "--inline");
  for (const [at, text] of scribble.entries()) {
    bench.write("p.scr", text);
    await succeed("import", "p.scr", "--contract", "-o", `imported/${at}/choreography.ts`);
  }
  await succeed("generate");
  await succeed("freeze", "shop/choreography.ts", "--as", "v1");
  bench.write("frozen.ts", frozen);
  complaints = tsc("typescript", bench.folder);
});

it("compiles what new, import --contract and freeze write", () => {
  expect(scribble.length).toBeGreaterThan(written.length + 1);
  expect(complaints).toBe("");
});

it.each(["poll", "whole"])("the starter %s passes its test, and its program runs", (name) => {
  expect(run(bench.folder, `dist/${name}/test.js`).stdout).toBe(`${name}: all devices count 1\n`);
  expect(run(bench.folder, `dist/${name}/main.js`).stdout).toContain("laptop: 1 said yes");
  expect(bench.list(name).filter((file) => file.endsWith(".js"))).toEqual([]);
});

it("a frozen contract runs, and keeps its digest", () => {
  expect(run(bench.folder, "dist/frozen.js")).toMatchObject({ stdout: "410 true\n", stderr: "" });
});

/** What `aura explore` puts in its page. */
async function explored(...args: readonly string[]) {
  expect((await aura("explore", "shop", ...args, "--out", "page.html")).stderr).toBe("");
  return pageData();
}

function pageData() {
  const [, data = ""] =
    /Object\.assign\(globalThis, (\{"explored".*\})\)/.exec(bench.read("page.html")) ?? [];
  return runInNewContext(`(${data})`) as { explored: Explored; simulator: string };
}

it("explore makes up payloads and params, and says who passes an action", async () => {
  const { name, runs, steps } = (await explored()).explored;
  expect(name).toBe("sale");
  expect(runs).toMatchObject([{ title: expect.stringContaining("pass --actions"), broken: [] }]);
  expect(JSON.stringify(steps)).toContain("customer passes it at run time");
});

it("explore reruns a contract in its page, with the modules and params that it was given", async () => {
  const { simulator } = await explored("--actions", "shop/actions.ts", "--params", '{"item":"t"}');
  const worker = `globalThis.addEventListener = (_, hear) => hear({ data: ${JSON.stringify(faultFreeWorld(3))} });
    globalThis.postMessage = (answer) => console.log(JSON.stringify(answer));`;
  bench.write("worker.cjs", `${worker}\n${simulator}`);
  const { stdout } = run(bench.folder, "worker.cjs");
  expect(JSON.parse(stdout)).toMatchObject({ run: { broken: [] } });
  expect(stdout).toContain("Elm Street");
});

async function freePort(): Promise<string> {
  const probe = createServer().listen(0, "127.0.0.1");
  await once(probe, "listening");
  const port = String((probe.address() as AddressInfo).port);
  await once(probe.close(), "close");
  return port;
}

it("run takes one role from a module that holds a handle open, and the other from the trial", async () => {
  const port = await freePort();
  bench.write(
    "live.mjs",
    `setInterval(() => undefined, 1000);
    export const actions = { guest: { Answer: async () => ({ yes: false }) } };`,
  );
  const [host, guest] = await Promise.all([
    aura("run", "poll", "--port", port, "--role", "host", "--params", '{"topic":"Tea"}'),
    aura("run", "poll", "--port", port, "--role", "guest", "--actions", "live.mjs"),
  ]);
  expect([host.stdout, guest.stdout]).toEqual(["0\n", "0\n"]);
  expect(host.stderr).toContain(`Using the actions of ${join("poll", "trial.ts")}.`);
});

describe("with two contracts in one folder", () => {
  const contract = (name: string) => `import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";
export const ${name} = choreography("${name}", { roles: { shop: one, buyer: one }, session: "Due", params: z.object({ at: z.date() }), within: "1m" })
  .broadcast("Due", { by: "shop", schema: z.string(), payload: ({ params }) => "${name} " + params.at.getUTCFullYear() })
  .returns("Due");`;
  const params = ["--params", '{"at":"2030-06-01"}'];

  beforeAll(async () => {
    for (const name of ["order", "refund"]) bench.write(`two/${name}.ts`, contract(name));
    bench.write(
      "two/trial.ts",
      `import { trialOf } from "aura-choreography/testing";
import { order } from "./generated/order.protocol.js";
import { refund } from "./generated/refund.protocol.js";
export const trial = trialOf({ scripts: order.scripts });
export const refunding = trialOf({ scripts: refund.scripts, cheaters: { shop: { late: { Due: (honest) => honest + " or later" } } } });`,
    );
    await succeed("generate", "two/order.ts", "two/refund.ts");
  });

  it("explore shows the named one, and its page runs that with a date and a cheater", async () => {
    await aura("explore", "two", "--protocol", "refund", ...params, "--out", "page.html");
    const { explored: shown, simulator } = pageData();
    expect(shown).toMatchObject({ name: "refund", doubts: [] });
    const { world, cheaters: [cheater] = [] } = shown.runs[0] ?? {};
    const faults = [{ kind: "corrupt", devices: world?.scenario.devices, at: 0, cheater }];
    const data = JSON.stringify({ ...world, scenario: { ...world?.scenario, faults } });
    const worker = `globalThis.addEventListener = (_, hear) => hear({ data: ${data} });
      globalThis.postMessage = (answer) => console.log(JSON.stringify(answer));`;
    bench.write("worker.cjs", `${worker}\n${simulator}`);
    expect(run(bench.folder, "worker.cjs").stdout).toContain("refund 2030 or later");
  });

  it("attack runs the named one and its cheater on several threads", async () => {
    const { stdout } = await aura("attack", "two/refund.ts", ...params, "--jobs", "2", "--json");
    const reports = JSON.parse(stdout) as readonly { name: string; protocol: string }[];
    expect(new Set(reports.map(({ protocol }) => protocol))).toEqual(new Set(["refund"]));
    expect(reports.map(({ name }) => name)).toContain("shop:cheat:late");
  });

  it("run passes a date between its terminals", async () => {
    const terminal = ["run", "two/refund.ts", "--port", await freePort(), "--role"];
    const ends = await Promise.all([
      aura(...terminal, "shop"),
      aura(...terminal, "buyer", ...params),
    ]);
    expect(ends.map(({ stdout }) => stdout)).toEqual(['"refund 2030"\n', '"refund 2030"\n']);
  });
});

it("says so if a command waits for a promise that never settles", async () => {
  bench.write(
    "stalled.ts",
    `import { trialOf } from "aura-choreography/testing";
    import { whole } from "./whole/generated/whole.protocol.js";
    export const trial = trialOf({ scripts: whole.scripts, begin: () => new Promise(() => undefined) });`,
  );
  await expect(aura("attack", "stalled.ts")).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining("a promise that never settles"),
  });
});
