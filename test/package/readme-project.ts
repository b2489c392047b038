/** A newcomer's project, made from the README alone with the packed package. Reads dist/. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import { readmeBlock } from "../bench/readme.ts";
import { aura } from "../codegen/workbench.ts";
import { versions } from "../messages/compilers.ts";
import type { Version } from "../messages/compilers.ts";
import { root } from "../tidy/source.ts";
import { install, tsc } from "./project.ts";

export const block = (info: string): string => readmeBlock(root, info);
export const programs = ["backend.ts", "test.ts", "server.ts", "client.ts"];

/** Sets the project up for the calling test file. */
export function readmeProject() {
  const project = mkdtempSync(join(tmpdir(), "aura-readme-"));
  const write = (file: string, text: string): void => writeFileSync(join(project, file), text);

  /** Writes tsconfig.json with the README's command. */
  function init(compiler: string): void {
    rmSync(join(project, "tsconfig.json"), { force: true });
    tsc(compiler, project, /npx tsc (--init.*)/.exec(block("sh"))?.[1]?.split(" "));
  }

  function expectQuotedMistakes(version: Version): void {
    init(versions[version]);
    write("wrong-sale.ts", block("ts").replace(/(.*\("Paid",.*\n)(.*\("Confirm",.*\n)/, "$2$1"));
    write("wrong-backend.ts", block("mts backend.ts").replace("params, Paid", "params, Paid, Pay"));
    const refusals = tsc(versions[version], project).replaceAll(/^wrong-/gm, "");
    expect(refusals).toBe(block("text unseen") + block("text swapped"));
  }

  beforeAll(async () => {
    install(project, "zod", "tsx", "tsd");
    init(versions["7.0"]);
    write("sale.ts", block("ts"));
    for (const file of programs) write(file, block(`mts ${file}`));
    const { code, errors } = await aura(project, ["generate", "sale.ts"]);
    if (code !== 0 || errors.length > 0) throw new Error(errors.join("\n"));
  });
  afterAll(() => rmSync(project, { recursive: true, force: true }));
  return { project, write, expectQuotedMistakes };
}
