/**
 * Random choreographies as contracts, and with inline and passed actions mixed, through the generator, the runtime and
 * the compiler. `PROGRAMS=N` runs N programs, from `SEED`.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { generate } from "../../../codegen/generate.ts";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { knowledgeIn, knownTo } from "../../../dsl/model/knowledge.ts";
import type { Trial } from "../../../runtime/simulator/index.ts";
import { withActions } from "../../../runtime/simulator/trial.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { complaints, sampledVersions } from "../../messages/compilers.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { root } from "../../tidy/source.ts";
import { isBlurred } from "../blurred.ts";
import { randomCaller, randomChoreography } from "../choreography.ts";
import { difference } from "../play.ts";
import { racesFrom } from "../races.ts";
import type { Global } from "../steps.ts";
import { Actions, isContract } from "./actions.ts";
import { Style, contractSource } from "./source.ts";

interface Program {
  /** Its folder: the seed, and the variant. */
  readonly name: string;
  readonly global: Global;
  readonly style: Style;
  readonly actions: Actions;
}

const count = Number(process.env["PROGRAMS"] ?? sized(6, 300));
const folder = mkdtempSync(join(root, ".fuzz-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Most roles return any value that they know, also one that may be missing. */
function withPrivateResults(drawn: Global, seed: number): Global {
  const { result: _, ...global } = drawn;
  const [chance, { atEnd }] = [new Chance(seed, "results"), knowledgeIn(global)];
  const results = Object.keys(global.roles).flatMap((role) => {
    const labels = knownTo([role], atEnd);
    const label = labels[chance.below(labels.length + 1)];
    return label === undefined ? [] : [[role, label] as const];
  });
  return { ...global, results: Object.fromEntries(results) };
}

function programsFrom(first: number): readonly Program[] {
  const programs: Program[] = [];
  for (let seed = first, found = 0; found < count; seed += 1) {
    const drawn = found % 3 === 2 ? randomCaller(seed) : randomChoreography(seed);
    const global = found % 2 === 1 ? withPrivateResults(drawn, seed) : drawn;
    if (checkGlobal(global).length > 0 || isBlurred(global)) continue;
    found += 1;
    for (const style of [new Style(seed, false), new Style(seed, true)]) {
      if (!isContract(global, style)) continue;
      const name = `${seed}-${style.isMixed ? "mixed" : "contract"}`;
      programs.push({ name, global, style, actions: new Actions(global, style) });
    }
  }
  for (const [seed, global] of racesFrom(first, Math.ceil(count / 4))) {
    const style = new Style(seed, false);
    programs.push({ name: `${seed}-race`, global, style, actions: new Actions(global, style) });
  }
  return programs;
}

/** What differs from the reference, inline or as generated. */
async function faultOf({ name, global, style, actions }: Program): Promise<string | undefined> {
  const path = join(folder, name, "generated/fuzz.protocol.ts");
  const { fuzz } = (await import(path)) as { fuzz: Trial };
  const scripts = withActions(fuzz.scripts, actions.functions());
  const fault =
    (await difference(global, style.seed)) ?? (await difference(global, style.seed, scripts));
  // Other decisions mean another run than the reference's. They only show the actions more contexts.
  for (const run of [1, 2]) {
    const erratic = actions.functions(new Chance(run, name));
    await difference(global, run, withActions(fuzz.scripts, erratic));
  }
  return fault;
}

const programs = programsFrom(seedOfRun());
const faults: string[] = [];

beforeAll(async () => {
  for (const { name, global, style } of programs) {
    mkdirSync(join(folder, name));
    writeFileSync(join(folder, name, "choreography.ts"), contractSource(global, style));
  }
  const files = programs.map(({ name }) => `${name}/choreography.ts`);
  const refusals = () => generate({ files, cwd: folder }).refused.map(({ message }) => message);
  const first = refusals();
  // AURA1607 asks for a step's own deadline, which the reference has anyway.
  const advised = programs.filter(({ name }) =>
    first.some((message) => message.startsWith(`${name}/`) && message.includes("AURA1607")),
  );
  for (const { name, global, style } of advised)
    writeFileSync(join(folder, name, "choreography.ts"), contractSource(global, style, "step"));
  faults.push(...(advised.length === 0 ? first : refusals()));
  for (const program of programs) {
    const fault = await faultOf(program).catch(String);
    if (fault !== undefined) faults.push(`${program.name}: ${program.global.session}: ${fault}`);
  }
}, 1e9);

it("a contract writes the events and has the results of the inline run and the reference", () => {
  expect(faults).toEqual([]);
  expect(programs.reduce((sum, { actions }) => sum + actions.called, 0)).toBeGreaterThan(count * 4);
});

it.each(sampledVersions)(
  "its actions compile on TypeScript %s, and no context's type promises a value that was absent",
  { timeout: 1e9 },
  async (version) => {
    for (const { name, actions } of programs) {
      writeFileSync(join(folder, name, `actions-${name}.ts`), actions.source());
      // Shows that the compiler would notice: here, no step's value counts as present.
      const wrong = actions.source((field) => !/^[AP]/.test(field));
      writeFileSync(join(folder, name, "control.ts"), wrong);
    }
    const compilerOptions = { noEmit: true, noUnusedLocals: false };
    const config = {
      extends: "../tsconfig.json",
      compilerOptions,
      include: ["*/*.ts"],
      exclude: [],
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config));
    const found = await complaints(version, join(folder, "tsconfig.json"));
    expect(found.filter(({ program }) => program !== "control")).toEqual([]);
    expect(found.length).toBeGreaterThan(count);
  },
);
