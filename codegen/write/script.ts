/**
 * Prints a role's script: its instructions as a data literal, which the runtime interprets. The
 * compiler checks the literal against the role's local type, the role's part of the choreography as
 * the DSL's types compute it. So a script whose choreography has changed its steps fails to compile
 * until it is generated again.
 */
import { posix } from "node:path";
import { keysOption } from "../../dsl/check/keys.ts";
import { streamsOf } from "../../dsl/projection/streams.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import { digestOf } from "../digest/digest.ts";
import { carriedLegacyDigest } from "../digest/legacy.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { ImportedName, ProjectedRole } from "../read/source.ts";
import { printDates } from "./dates.ts";
import { stepsByLabel } from "./describe.ts";
import {
  expectedTypeName,
  nameScripts,
  importsOfUserCode,
  printImports,
  scriptParams,
  typesOfScript,
  checkTypeName,
} from "./imports.ts";
import { calleeScriptsIn, writeBody } from "./instructions.ts";
import { indented, printValue } from "./layout.ts";
import { writeRecursions, writeStreams } from "./recursions.ts";
import { scriptBinding } from "../files/script-names.ts";
import { generatedMark } from "../files/generated-mark.ts";

/**
 * The line that disables type checks in a generated file. It is for code copied from a fragment (a
 * function that returns a choreography), since the copy lacks the function's type arguments. The
 * compiler has checked the original.
 */
export const uncheckedLine = "// @ts-nocheck";

/**
 * Returns the opening of a generated file: the "do not edit" line, followed by `uncheckedLine` if
 * the file needs it.
 */
export function firstLine(choreography: SourceChoreography): string {
  const isUntyped = choreography.instance?.isUntyped === true;
  return [markLine(choreography), ...(isUntyped ? [uncheckedLine] : [])].join("\n");
}

/**
 * Prints the protocol's name as a string literal. Each call of a fragment gives a protocol with a
 * name of its own, but its type keeps the name that the fragment declares, so the literal is then
 * cast.
 */
export function printName({ global: { name }, instance }: SourceChoreography): string {
  const typed = instance?.declaredName ?? name;
  return typed === name ? `"${name}"` : `"${name}" as string as "${typed}"`;
}

/** Returns the "do not edit" comment that names the source file. */
export function markLine({ file }: SourceChoreography): string {
  return `${generatedMark} from ../${posix.basename(file)}: do not edit, run "aura generate".`;
}

/** Returns the text of a role's script file. */
export function printScript(script: ProjectedRole<SourceChoreography>): string {
  const { choreography } = script;
  const { global } = choreography;
  const { names, lines } = scriptParts(script);
  return [
    firstLine(choreography),
    `// ${global.name}: ${global.session.trim().split(/\s+/).join(" ")}`,
    "",
    printImports(names, choreography),
    "",
    ...lines,
    "",
  ].join("\n");
}

/** Returns the declarations of a script, and the names that they import. */
export function scriptParts(script: ProjectedRole<SourceChoreography>): {
  readonly names: readonly ImportedName[];
  readonly lines: readonly string[];
} {
  const { choreography, role, body } = script;
  const { global, exportName } = choreography;
  const params = scriptParams(choreography);
  const binding = scriptBinding(role);
  const userImports = importsOfUserCode(script, params);
  const taken = [role, exportName, ...typesOfScript, ...userImports.map(({ local }) => local)];
  const scripts = nameScripts(calleeScriptsIn(body), taken);
  const steps = writeBody(body, stepsByLabel(global.steps), scripts.nameOf);
  const recursions = writeRecursions(recursionsOf(global, body));
  const streams = writeStreams(streamsOf(global, role));
  const lines = [
    `interface ${expectedTypeName} extends ScriptOf<typeof ${exportName}, "${role}"> {}`,
    "",
    `/** The instructions that the role ${role} runs in ${global.name}. */`,
    `${binding === role ? "export " : ""}const ${binding} = {`,
    `  protocol: ${printName(choreography)},`,
    `  role: "${role}",`,
    ...versionLines(choreography),
    ...(params === undefined ? [] : [`  params: ${indented(params.text, "  ")},`]),
    ...keysLines(global),
    ...(choreography.rerun === undefined ? [] : [`  rerun: ${choreography.rerun},`]),
    `  abort: ${indented(global.abort.text, "  ")},`,
    `  steps: ${printValue(steps, "  ", "steps: ,".length)},`,
    ...(recursions.items.length === 0
      ? []
      : [`  recursions: ${printValue(recursions, "  ", "recursions: ,".length)},`]),
    ...(streams.items.length === 0
      ? []
      : [`  streams: ${printValue(streams, "  ", "streams: ,".length)},`]),
    ...printDates(global),
    `} as const satisfies ActionsOf<${expectedTypeName}>;`,
    ...(binding === role ? [] : [`export { ${binding} as ${role} };`]),
    "",
    "/** Fails to compile if the choreography's steps have changed: run `aura generate`. @public */",
    `export type ${checkTypeName} = Unchanged<ChangeIn<typeof ${binding}, ${expectedTypeName}>>;`,
  ];
  return { names: [...userImports, ...scripts.names], lines };
}

/** Prints the field `keys` of a script or an outline, if the header has that option. */
export function keysLines({ keys }: SourceChoreography["global"]): readonly string[] {
  return keys === undefined ? [] : [`  ${keysOption(keys)},`];
}

/**
 * Prints the fields that identify a script's version: `digest`, `format`, and `legacyDigest` if the
 * script also accepts sessions of format 1. While an import does not resolve, it also prints a
 * comment (`remembered`) that saves the digests of the last complete build.
 */
export function versionLines(choreography: SourceChoreography): readonly string[] {
  const { legacy, remembered } = carriedLegacyDigest(choreography);
  return [
    `  digest: "${digestOf(choreography).digest}",`,
    ...(legacy === undefined ? [] : [`  legacyDigest: "${legacy}",`]),
    ...(remembered === undefined ? [] : [`  ${remembered}`]),
    // Built-in protocols omit `format`, because their stored sessions depend on the rules without
    // it. They verify their results cryptographically.
    ...(isBuiltIn(choreography.file) ? [] : ["  format: 2,"]),
  ];
}
