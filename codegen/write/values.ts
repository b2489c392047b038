/**
 * Prints the "value modules" of a fragment instance. A fragment is a function that returns a
 * choreography, and an instance is one call of it. The instance's scripts cannot import that call's
 * arguments or the function's local constants, so those are copied into generated modules.
 */
import type { TopLevelName, Uses } from "../fragments/copier.ts";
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
  const firstModule = valuesFile(instance.name, 0);
  const importsOf = (uses: Uses, importingModule: string): readonly ImportedName[] =>
    [...uses].flatMap(([{ local, from }, { typeOnly }]) => {
      // A name with `from` is an import of the original source. Any other is declared in a value
      // module.
      if (from !== undefined) return { ...from, local, typeOnly, module: relocate(from.module) };
      const module = `./${files.get(local)}${moduleExtension(file)}`;
      if (files.get(local) === importingModule) return [];
      return { local, imported: local, module, attributes: "", typeOnly };
    });
  const printModule = (name: string): string => {
    const declaredHere = names.filter(({ local }) => files.get(local) === name);
    // The first module also declares the instance's own type, if `type` gives its source.
    const typeDeclarations = name === firstModule && type !== undefined ? [type] : [];
    const imports = printNames(
      [...declaredHere, ...typeDeclarations].flatMap(({ uses }) => importsOf(uses, name)),
    );
    return [
      markLine(choreography),
      uncheckedLine,
      ...(imports === "" ? [] : ["", imports]),
      "",
      ...declaredHere.map(printDeclaration),
      ...typeDeclarations.map(({ text }) => `export declare const ${exportName}: ${text};`),
      "",
    ].join("\n");
  };
  const all = new Set([...files.values(), ...(type === undefined ? [] : [firstModule])]);
  return new Map([...all].map((name) => [name, printModule(name)]));
}

function printDeclaration({ declaration }: TopLevelName): string {
  return textOf(declaration).replaceAll("\r\n", "\n").trimEnd();
}
