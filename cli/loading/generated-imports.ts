/** Finds the generated files that a user's modules load, such as those of a callee or of a trial in another folder. */
import { statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { ts } from "ts-morph";
import { generatedMarkLine } from "../../codegen/files/generated-mark.ts";
import { readSource } from "../../codegen/files/text-file.ts";
import { Resolver, fileOf } from "../../codegen/reach/resolve.ts";

/** Returns the generated files among `modules` and among the user's files that they import, at any depth. */
export function generatedImports(modules: readonly string[]): readonly string[] {
  return importedFiles(modules).filter(
    (file) =>
      /^_?generated$/.test(basename(dirname(file))) && generatedMarkLine.test(readSource(file)),
  );
}

/** Returns `modules` and the user's files that they import, at any depth. */
export function importedFiles(modules: readonly string[]): readonly string[] {
  const files = new Set(modules.filter(isFile));
  const resolver = new Resolver();
  for (const file of files)
    for (const { fileName } of ts.preProcessFile(readSource(file), true, true).importedFiles) {
      const found = fileOf(resolver.resolve(fileName, file.replaceAll("\\", "/")));
      if (found !== undefined && isFile(found)) files.add(resolve(found));
    }
  return [...files];
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
