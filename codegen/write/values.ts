/**
 * Prints the generated modules that hold the values of a fragment instance. A fragment is a
 * function that returns a choreography, and the scripts for one call of it import that call's
 * arguments and the function's constants from these modules.
 */
import type { Name, Uses } from "../fragments/copier.ts";
import { textOf } from "../fragments/origin.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { moduleExtension } from "../read/extension.ts";
import type { ImportedName } from "../read/source.ts";
import { valuesFile } from "../files/script-names.ts";
import { printNames, relocate } from "./imports.ts";
import { markLine, uncheckedLine } from "./script.ts";

/**
 * Returns the text of each value module, by file name without the extension. It is empty unless the
 * choreography is a fragment instance.
 */
export function printValues(choreography: SourceChoreography): ReadonlyMap<string, string> {
  const { instance, exportName, file } = choreography;
  if (instance === undefined) return new Map();
  const { names, files, type } = instance;
  const common = valuesFile(instance.name, 0);
  const importsOf = (uses: Uses, into: string): readonly ImportedName[] =>
    [...uses].flatMap(([{ local, from }, { typeOnly }]) => {
      if (from !== undefined) return { ...from, local, typeOnly, module: relocate(from.module) };
      const module = `./${files.get(local)}${moduleExtension(file)}`;
      if (files.get(local) === into) return [];
      return { local, imported: local, module, attributes: "", typeOnly };
    });
  const print = (name: string): string => {
    const own = names.filter(({ local }) => files.get(local) === name);
    const typed = name === common && type !== undefined ? [type] : [];
    const imports = printNames([...own, ...typed].flatMap(({ uses }) => importsOf(uses, name)));
    return [
      markLine(choreography),
      uncheckedLine,
      ...(imports === "" ? [] : ["", imports]),
      "",
      ...own.map(printDeclaration),
      ...typed.map(({ text }) => `export declare const ${exportName}: ${text};`),
      "",
    ].join("\n");
  };
  const all = new Set([...files.values(), ...(type === undefined ? [] : [common])]);
  return new Map([...all].map((name) => [name, print(name)]));
}

function printDeclaration({ declaration }: Name): string {
  return textOf(declaration).replaceAll("\r\n", "\n").trimEnd();
}
