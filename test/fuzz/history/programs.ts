/** Random contracts with choices, loops, families, calls and races, through the generator. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "../../../codegen/generate.ts";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { allSteps } from "../../../dsl/model/global.ts";
import { sized } from "../../seed.ts";
import { root } from "../../tidy/source.ts";
import { isBlurred } from "../blurred.ts";
import { randomCaller, randomChoreography } from "../choreography.ts";
import { isContract } from "../contracts/actions.ts";
import { Style, contractSource } from "../contracts/source.ts";
import type { Deal } from "../hosts/compile.ts";
import { racesFrom } from "../races.ts";
import type { Global } from "../steps.ts";

export interface Program {
  readonly global: Global;
  readonly style: Style;
  readonly protocol: Deal;
}

function hasMembersChoiceInLoop({ steps }: Global): boolean {
  return allSteps(steps)
    .flatMap((step) => (step.verb === "rec" ? allSteps(step.steps) : []))
    .some((step) => step.verb === "choice" && "only" in step);
}

function globalsFrom(first: number, count: number): readonly (readonly [number, Global])[] {
  const found: [number, Global][] = [];
  for (let seed = first; found.length < count; seed += 1) {
    const needsCall = found.length % 2 === 0;
    const global = needsCall ? randomCaller(seed) : randomChoreography(seed);
    if (needsCall && global.steps[0]?.verb !== "call") continue;
    if (found.length % 4 === 1 && !hasMembersChoiceInLoop(global)) continue;
    // The generator takes many seconds for deeply nested calls.
    if (contractSource(global, new Style(seed, false)).length > sized(3000, Infinity)) continue;
    const isValid = checkGlobal(global).length === 0 && !isBlurred(global);
    if (isValid && "f" in global.roles && isContract(global, new Style(seed, false)))
      found.push([seed, global]);
  }
  return [...found, ...racesFrom(first, Math.ceil(count / 4))];
}

export function programsFrom(first: number, count: number): Promise<readonly Program[]> {
  return programsOf(globalsFrom(first, count));
}

export async function programsOf(
  globals: readonly (readonly [seed: number, Global])[],
): Promise<readonly Program[]> {
  const cwd = mkdtempSync(join(root, ".fuzz-"));
  try {
    const programs: Program[] = [];
    for (const [at, [seed, global]] of globals.entries()) {
      const [style, file] = [new Style(seed, false), join(cwd, `${at}/choreography.ts`)];
      mkdirSync(join(cwd, `${at}`));
      // A server chooses the ids of a family's members.
      const source = contractSource(global, style);
      writeFileSync(file, source.replaceAll('["dave", "erin"]', "known.participants.f"));
      const [refusal] = generate({ files: [file], cwd }).refused;
      // The generator has rules that `checkGlobal` lacks.
      if (refusal?.code === "NotProjectable") continue;
      if (refusal !== undefined) throw refusal;
      const path = join(cwd, `${at}/generated/fuzz.protocol.ts`);
      programs.push({ global, style, protocol: ((await import(path)) as { fuzz: Deal }).fuzz });
    }
    return programs;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
