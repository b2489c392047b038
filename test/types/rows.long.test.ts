/**
 * Many of one construct in a row. The compiler shares equal types, so its counters stay low even if each step's type
 * contains all earlier ones. It compares and prints them as trees, though, so the length of a declaration shows it.
 * Needs a build.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { constructs, writeRow } from "../bench/row-programs.ts";
import { compileAsUser, inUserFolder } from "../bench/user-project.ts";
import { sampledVersions } from "../messages/compilers.ts";
import type { Version } from "../messages/compilers.ts";

/** Compiles `project`, and returns the length of its contract's declaration file. */
async function declaredBytes(version: Version, project: string): Promise<number> {
  const out = `${project}-${version}`;
  const emit = ["--noEmit", "false", "--declaration", "--emitDeclarationOnly"];
  await compileAsUser(version, project, [...emit, "--rootDir", project, "--outDir", out]);
  return statSync(join(out, "row.d.ts")).size;
}

it.each(constructs)("40 %s in a row compile to a type of linear size, and run", (construct) =>
  inUserFolder(async (folder) => {
    const [few, many] = [writeRow(folder, construct, 4), writeRow(folder, construct, 40)];
    for (const version of sampledVersions) {
      const small = await declaredBytes(version, few);
      expect(await declaredBytes(version, many)).toBeLessThan(11 * small);
    }
    const { play }: { play: () => Promise<unknown> } = await import(join(many, "main.ts"));
    expect(await play()).toBe(2);
  }),
);
