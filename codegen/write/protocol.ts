/**
 * Prints `NAME.protocol.ts`, the module that an application imports. It holds the protocol's name,
 * its digest and the scripts of all roles.
 */
import type { SourceChoreography } from "../read/choreography.ts";
import { moduleExtension } from "../read/extension.ts";
import type { SourceCode } from "../read/source.ts";
import {
  capitalized,
  choreographyFileSpecifier,
  printImport,
  printNames,
  relocate,
  sourceModule,
} from "./imports.ts";
import { fitsLine, indented } from "./layout.ts";
import { scriptBinding, scriptFile } from "../files/script-names.ts";
import { markLine } from "./script.ts";
import { isContract, uncountedLoops } from "./uncounted.ts";

export function printProtocol(choreography: SourceChoreography): string {
  const { file, global, exportName, languageModule, params } = choreography;
  const names = Object.keys(global.roles);
  // The local name of the choreography's type. It is capitalized so that it cannot collide with a
  // role's name.
  const type = capitalized(`${exportName}Choreography`);
  // A contract leaves actions for the application to pass, and the type of each refers to the
  // choreography's type. An interface saves the compiler from evaluating that for every action.
  const choreographyType = isContract(global) ? `${type}Named` : `typeof ${type}`;
  // A second type argument lists any loops whose iterations a role cannot count, because it has no
  // step in some of them. The actions that it passes for those loops get no `turn`.
  const typeArguments = [choreographyType, ...uncountedLoops(choreography)].join(", ");
  const unchecked = printUncheckedParams(choreography);
  const scriptModule = (role: string) =>
    `./${scriptFile(global.name, role, names)}${moduleExtension(file)}`;
  const localScriptName = (role: string): string =>
    scriptBinding(
      role,
      params?.names.map(({ local }) => local),
    );
  const withAliasIfRenamed = (role: string, separator: string): string =>
    localScriptName(role) === role ? role : `${role}${separator}${localScriptName(role)}`;
  return [
    markLine(choreography),
    "",
    ...names
      .toSorted()
      .map((role) =>
        printImport([withAliasIfRenamed(role, " as ")], JSON.stringify(scriptModule(role)), false),
      ),
    ...(params === undefined ? [] : [printSchemaImports(params, file)]),
    printImport(["ProtocolOf"], JSON.stringify(relocate(languageModule)), true),
    printImport([`${exportName} as ${type}`], JSON.stringify(sourceModule(choreography)), true),
    "",
    ...(isContract(global) ? printChoreographyInterface(type) : []),
    `/** The protocol ${global.name}, with the script of each role. Pass it to a host to run it. */`,
    `export const ${exportName}: ProtocolOf<${typeArguments}>${unchecked.type} = {`,
    `  name: "${global.name}",`,
    `  digest: ${localScriptName(names[0] ?? "")}.digest,`,
    ...printRoles(global.roles),
    ...printRecord(
      "scripts",
      names.map((role) => withAliasIfRenamed(role, ": ")),
    ),
    ...(params === undefined ? [] : [`  params: ${indented(params.text, "  ")},`]),
    ...unchecked.lines,
    "};",
    "",
  ].join("\n");
}

/**
 * Prints an interface that stands for the choreography's type: `FooChoreographyNamed` if `type` is
 * `FooChoreography`. It needs an alias, because an interface cannot extend a `typeof` expression.
 */
function printChoreographyInterface(type: string): readonly string[] {
  return [
    `type ${type}Type = typeof ${type};`,
    "",
    "/** The choreography's type as an interface, so that the compiler evaluates it once. @public */",
    `export interface ${type}Named extends ${type}Type {}`,
    "",
  ];
}

/** Marks a protocol whose params have no schema, in its type and its fields, so that hosts can refuse it. */
export function printUncheckedParams({ hasUncheckedParams }: SourceChoreography): {
  readonly type: string;
  readonly lines: readonly string[];
} {
  return hasUncheckedParams
    ? { type: " & {\n  readonly uncheckedParams: true;\n}", lines: ["  uncheckedParams: true,"] }
    : { type: "", lines: [] };
}

/** Prints the imports that the params schema needs. */
function printSchemaImports({ names }: SourceCode, file: string): string {
  return printNames(
    names.map((name) => ({
      ...name,
      module: name.module === "" ? choreographyFileSpecifier(file) : relocate(name.module),
    })),
  );
}

/** Prints the protocol's field `roles`, which maps each role to `"one"` or `"many"`. */
export function printRoles(roles: Readonly<Record<string, string>>): readonly string[] {
  return printRecord(
    "roles",
    // A role with the name of an `Object` member, such as `constructor`, gets no contextual type
    // from an index signature. Its kind needs `as const`, or it would widen to `string`.
    Object.entries(roles).map(
      ([role, kind]) => `${role}: "${kind}"${role in {} ? " as const" : ""}`,
    ),
  );
}

/** Prints the field `name` as an object literal with `fields`, on one line if it fits. */
export function printRecord(name: string, fields: readonly string[]): readonly string[] {
  const line = `  ${name}: { ${fields.join(", ")} },`;
  return fitsLine(line)
    ? [line]
    : [`  ${name}: {`, ...fields.map((each) => `    ${each},`), "  },"];
}
