/**
 * Prints the protocol module for a device that plays one role. It has that role's script, and only
 * outlines of the others (their scripts without functions), so that a bundle contains no other
 * role's code.
 */
import { posix } from "node:path";
import type { ImportedName } from "../read/source.ts";
import { generatedFolder } from "../read/source.ts";
import { moduleExtension } from "../read/extension.ts";
import { calleeRoles, hasPrivateCode } from "./role-code.ts";
import type { Role } from "./role-code.ts";
import {
  outlinesFile,
  roleProtocolFile,
  scriptBinding,
  scriptFile,
} from "../files/script-names.ts";
import { withCopies } from "./copies.ts";
import type { Copies } from "./copies.ts";
import {
  capitalized,
  freeName,
  calleeScriptSpecifier,
  printRelocatedImports,
  scriptTypes,
  typeImport,
  typesOfScript,
} from "./imports.ts";
import { calleeScriptsIn } from "./instructions.ts";
import { printRecord, printRoles, printUncheckedParams } from "./protocol.ts";
import { firstLine, scriptParts } from "./script.ts";
import { uncountedLoops } from "./uncounted.ts";

export function printRoleProtocol(projected: Role): string {
  const { choreography, role } = projected;
  const { file, global, exportName, languageModule, params } = choreography;
  const script = scriptBinding(role);
  const generatedImport = (name: string, imported: string, as: string): ImportedName => ({
    ...typeImport(imported, `./${generatedFolder}/${name}${moduleExtension(file)}`, as),
    typeOnly: false,
  });
  const roleScript = inlinedScript(projected) ?? {
    names: [
      generatedImport(scriptFile(global.name, role, Object.keys(global.roles)), role, script),
    ],
    lines: [],
  };
  const used = new Set([exportName, script, ...roleScript.names.map((name) => name.local)]);
  const outlines =
    roleScript.lines.length > 0 ? "role_outlines" : freeName("role", "outlines", used);
  // An inlined script refers to the choreography's type by its export name, so the protocol then
  // needs another local name.
  const [source, protocol] =
    roleScript.lines.length > 0
      ? [exportName, "role_protocol"]
      : [capitalized(`${exportName}Choreography`), exportName];
  const names = [
    ...roleScript.names,
    generatedImport(outlinesFile(global.name), "outlines", outlines),
    typeImport("RoleProtocolOf", languageModule),
    typeImport(exportName, "", source),
  ];
  const unchecked = printUncheckedParams(choreography);
  const type = `RoleProtocolOf<${[`typeof ${source}`, `"${role}"`, ...uncountedLoops(choreography)].join(", ")}>`;
  return [
    firstLine(choreography),
    "",
    printRelocatedImports(names, choreography),
    "",
    ...roleScript.lines,
    `/** The protocol ${global.name} for a device that plays only ${role}, without the other roles' code. */`,
    `${protocol === exportName ? "export " : ""}const ${protocol}: ${type}${unchecked.type} = {`,
    `  name: "${global.name}",`,
    `  digest: ${script}.digest,`,
    ...printRoles(global.roles),
    ...printRecord("scripts", [`...${outlines}`, script === role ? role : `${role}: ${script}`]),
    ...(params === undefined ? [] : [`  params: ${script}.params,`]),
    ...unchecked.lines,
    "};",
    ...(protocol === exportName ? [] : [`export { ${protocol} as ${exportName} };`]),
    "",
  ].join("\n");
}

/**
 * Returns the role's script as text for the role's protocol module, with copies of the declarations
 * that it uses from the choreography's file. Importing that file instead would bring the other
 * roles' code into the bundle. Returns `undefined` if neither this script nor a callee's has
 * declarations to copy, so that the ordinary script module can be imported.
 */
function inlinedScript(projected: Role): Copies | undefined {
  const { choreography, role, body } = projected;
  const { names, lines } = scriptParts(projected);
  // Maps the script module of each callee with inlined private code to its one-role protocol
  // module, which is imported instead.
  const calleeModules = new Map(
    calleeScriptsIn(body).flatMap(({ scripts, role: played }) => {
      const roles = calleeRoles(choreography, scripts);
      const callee = roles.find((each) => each.role === played);
      if (callee === undefined || !hasPrivateCode(roles) || inlinedScript(callee) === undefined)
        return [];
      const file = posix.join(
        scripts.folder,
        roleProtocolFile(scripts.name, played, scripts.roles),
      );
      return [[calleeScriptSpecifier(scripts, played), `./${file}${scripts.extension}`] as const];
    }),
  );
  const taken = [role, choreography.exportName, "RoleProtocolOf", ...typesOfScript];
  const copies = withCopies(names, choreography, taken);
  if (copies.lines.length === 0 && calleeModules.size === 0) return undefined;
  return {
    names: [
      ...copies.names.map((name) => ({
        ...name,
        module: calleeModules.get(name.module) ?? name.module,
      })),
      ...scriptTypes.map((name) => typeImport(name, choreography.languageModule)),
    ],
    lines: [...copies.lines, ...lines, ""],
  };
}
