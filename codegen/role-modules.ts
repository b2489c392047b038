/**
 * Decides which per-role protocol modules to generate. They let a bundle load one role's code
 * without the others', so a choreography without inline actions needs none.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { asInput } from "./files/inputs.ts";
import { isBuiltIn } from "./reach/resolve.ts";
import type { SourceChoreography } from "./read/choreography.ts";
import { generatedFolder } from "./read/source.ts";
import { calleeRoles, hasPrivateCode } from "./write/role-code.ts";
import type { Role } from "./write/role-code.ts";
import { outlinesFile, roleProtocolFile } from "./files/script-names.ts";
import { calleeScriptsIn } from "./write/instructions.ts";
import { printOutlines } from "./write/outlines.ts";
import { printRoleProtocol } from "./write/role-protocol.ts";

type File = readonly [path: string, text: string];

export function roleProtocolPath({ choreography, role }: Role): string {
  const { name, roles } = choreography.global;
  return pathOf(choreography, roleProtocolFile(name, role, Object.keys(roles)));
}

function pathOf({ file }: SourceChoreography, name: string): string {
  return resolve(file, "..", generatedFolder, `${name}.ts`);
}

/** Groups `locals` by choreography, keeping only the choreographies that need per-role modules. */
export function groupsNeedingRoleModules(locals: readonly Role[]): readonly (readonly Role[])[] {
  return [...new Set(locals.map(({ choreography }) => choreography))]
    .filter(({ file }) => !isBuiltIn(file))
    .map((one) => locals.filter(({ choreography }) => choreography === one))
    .filter(hasPrivateCode);
}

/**
 * Returns the text, by path, of the per-role modules for the projected roles `locals`. A callee's
 * modules are included if any of them is missing on disk.
 */
export function roleModulesOf(locals: readonly Role[]): ReadonlyMap<string, string> {
  const groups = groupsNeedingRoleModules(locals);
  const called = groups
    .flatMap(calleesNeedingRoleModules)
    .filter((roles) => !roles.flatMap(pathsOf).every((path) => asInput(path, existsSync)));
  return new Map([...called.flatMap(filesOf), ...groups.flatMap(filesOf)]);
}

function pathsOf(role: Role): readonly string[] {
  const { choreography } = role;
  return [roleProtocolPath(role), pathOf(choreography, outlinesFile(choreography.global.name))];
}

/**
 * Returns one protocol module per role, plus the module of outlines: each role's script without its
 * own code.
 */
function filesOf(roles: readonly Role[]): readonly File[] {
  const choreography = roles[0]?.choreography;
  if (choreography === undefined) return [];
  return [
    ...roles.map((role): File => [roleProtocolPath(role), printRoleProtocol(role)]),
    [
      pathOf(choreography, outlinesFile(choreography.global.name)),
      printOutlines(choreography, roles),
    ],
  ];
}

function calleesNeedingRoleModules(roles: readonly Role[]): readonly (readonly Role[])[] {
  const called = roles.flatMap(({ choreography, body }) =>
    calleeScriptsIn(body).map(({ scripts }) => calleeRoles(choreography, scripts)),
  );
  return [...new Set(called)]
    .filter(hasPrivateCode)
    .flatMap((each) => [each, ...calleesNeedingRoleModules(each)]);
}
