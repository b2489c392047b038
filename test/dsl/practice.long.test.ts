/**
 * Protocols from practice and from the literature, as users write them: each is accepted, holds in every run of a
 * small world, and is run by simulated devices.
 */
import { cpSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { SymbolicScripts } from "../../cli/loading/symbolic-scripts.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { runScenario, swarm } from "../../runtime/simulator/index.ts";
import { familiesIn } from "../../runtime/simulator/trial.ts";
import { verify } from "../../runtime/verify/verify.ts";
import { aura } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";
import { beginnings } from "./practice/trials.ts";

// As deep as the sources: they import the language by its path.
const folder = mkdtempSync(join(root, "test/dsl/.practice-"));
afterAll(() => rmSync(folder, { recursive: true }));
cpSync(join(root, "test/dsl/practice"), folder, { recursive: true });
const files = readdirSync(folder).filter((name) => !/^(?:events|trials)\./.test(name));

const sources = openProject();
const compiled = files.map((name) => compile(sources.addSourceFileAtPath(join(folder, name))));
const choreographies = compiled.flatMap(({ choreographies: found, locals }) =>
  found.map((each) => ({ name: each.global.name, each, locals })),
);

/** One of each, and a hundred with `npm run soak`. */
const worlds = Array.from({ length: process.env["SOAK"] === undefined ? 1 : 100 }, (_, at) => at);

const scriptsOf = new Map<string, Readonly<Record<string, Script>>>();

const isScript = (value: unknown): value is Script =>
  typeof value === "object" && value !== null && "protocol" in value && "steps" in value;

beforeAll(async () => {
  await aura(folder, ["generate", ...files]);
  for (const name of readdirSync(join(folder, "generated"))) {
    const exported: object = await import(pathToFileURL(join(folder, "generated", name)).href);
    for (const script of Object.values(exported).filter(isScript)) {
      scriptsOf.set(script.protocol, {
        ...scriptsOf.get(script.protocol),
        [script.role]: script,
      });
    }
  }
});

it("are accepted, and each has a trial", async () => {
  const { code, out, errors } = await aura(folder, ["check", ...files]);
  expect({ code, errors }).toEqual({ code: 0, errors: [] });
  expect(out.filter((line) => line.endsWith("is accepted."))).toHaveLength(files.length);
  expect(compiled.flatMap(({ problems }) => problems)).toEqual([]);
  const names = choreographies.map(({ name }) => name);
  expect(names.toSorted()).toEqual(Object.keys(beginnings).toSorted());
  expect(names.length).toBeGreaterThanOrEqual(32);
});

describe.each(choreographies)("$name", ({ name, each, locals }) => {
  it("holds in every run of a small world", () => {
    const symbolic = new SymbolicScripts(sources);
    const { scripts, families } = symbolic.protocolOf(each, locals);
    const devices = Object.fromEntries(families.map((family) => [family, 2]));
    const { meaning } = symbolic;
    const seen = verify(scripts, { devices, faults: 1, timeouts: "any", meaning });
    const { counterexamples, unreached, isExhaustive } = seen;
    expect({ counterexamples, unreached, isExhaustive }).toEqual({
      counterexamples: [],
      unreached: [],
      isExhaustive: true,
    });
  });

  it.each(worlds)("runs in world %i", async (seed) => {
    const scripts = scriptsOf.get(name) ?? {};
    const { roles } = each.global;
    const families = Object.keys(roles).filter((role) => roles[role] === "many");
    expect([...familiesIn(scripts)].toSorted()).toEqual(families.toSorted());
    const begin = beginnings[name] ?? (() => ({}));
    // Some worlds are without faults, the first among them.
    const limits = seed % 3 === 0 ? { faults: [] } : {};
    const scenario = swarm(seed, { devices: 5, threshold: 2, ...limits });
    const { broken } = await runScenario({ scripts, begin }, scenario);
    expect(broken).toEqual([]);
  });
});
