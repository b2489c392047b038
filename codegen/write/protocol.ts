/**
 * Prints `NAME.protocol.ts`, the module that an application imports. It holds the protocol's name,
 * its digest and the scripts of all roles.
 */
import type { SourceChoreography } from "../read/choreography.ts";
import { moduleExtension } from "../read/extension.ts";
import type { SourceCode } from "../read/source.ts";
import {
  capitalized,
  ownModule,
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
  // The name is capitalized so that it cannot collide with a role.
  const type = capitalized(`${exportName}Choreography`);
  const source = isContract(global) ? `${type}Named` : `typeof ${type}`;
  const scriptOf = (role: string) =>
    `./${scriptFile(global.name, role, names)}${moduleExtension(file)}`;
  const bound = (role: string): string =>
    scriptBinding(
      role,
      params?.names.map(({ local }) => local),
    );
  const renamed = (role: string, separator: string): string =>
    bound(role) === role ? role : `${role}${separator}${bound(role)}`;
  return [
    markLine(choreography),
    "",
    ...names
      .toSorted()
      .map((role) => printImport([renamed(role, " as ")], JSON.stringify(scriptOf(role)), false)),
    ...(params === undefined ? [] : [printSchemaNames(params, file)]),
    printImport(["ProtocolOf"], JSON.stringify(relocate(languageModule)), true),
    printImport([`${exportName} as ${type}`], JSON.stringify(sourceModule(choreography)), true),
    "",
    ...(isContract(global) ? printNamedType(type) : []),
    `/** The protocol ${global.name}, with the script of each role. Pass it to a host to run it. */`,
    `export const ${exportName}: ProtocolOf<${[source, ...uncountedLoops(choreography)].join(", ")}> = {`,
    `  name: "${global.name}",`,
    `  digest: ${bound(names[0] ?? "")}.digest,`,
    ...printRoles(global.roles),
    ...printRecord(
      "scripts",
      names.map((role) => renamed(role, ": ")),
    ),
    ...(params === undefined ? [] : [`  params: ${indented(params.text, "  ")},`]),
    "};",
    "",
  ].join("\n");
}

function printNamedType(type: string): readonly string[] {
  return [
    `type ${type}Type = typeof ${type};`,
    "",
    "/** The choreography's type as an interface, so that the compiler evaluates it once. @public */",
    `export interface ${type}Named extends ${type}Type {}`,
    "",
  ];
}

/** Prints the imports that the params schema needs. */
function printSchemaNames({ names }: SourceCode, file: string): string {
  return printNames(
    names.map((name) => ({
      ...name,
      module: name.module === "" ? ownModule(file) : relocate(name.module),
    })),
  );
}

export function printRoles(roles: Readonly<Record<string, string>>): readonly string[] {
  return printRecord(
    "roles",
    // A key such as `constructor` gets no contextual type from an index signature.
    Object.entries(roles).map(
      ([role, kind]) => `${role}: "${kind}"${role in {} ? " as const" : ""}`,
    ),
  );
}

export function printRecord(name: string, fields: readonly string[]): readonly string[] {
  const line = `  ${name}: { ${fields.join(", ")} },`;
  return fitsLine(line)
    ? [line]
    : [`  ${name}: {`, ...fields.map((each) => `    ${each},`), "  },"];
}
