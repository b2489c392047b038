/**
 * Finds the files that hold the actions of server-side roles, by analysing a project's calls of
 * `serve`, so that the plugin can warn if a browser bundle includes them.
 */
import { basename, dirname, join, resolve } from "node:path";
import { ts } from "ts-morph";
import type { SourceFile } from "ts-morph";
import { openProject } from "../compile.ts";
import { graphOf } from "../reach/graph.ts";
import { nodesIn } from "../reach/syntax.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { generatedFolder, placeOfNode } from "../read/source.ts";
import { actionsOnlyOf, sourceFileOf } from "../write/role-code.ts";
import type { Role } from "../write/role-code.ts";
import { roleProtocolFile, scriptFile } from "../files/script-names.ts";
import { Values, isNode } from "./values.ts";
import type { Value } from "./values.ts";

/**
 * The files that hold the actions of one role that runs on a server, with the advice to give if a
 * browser bundle includes one.
 */
export interface ServedCode {
  readonly role: string;
  readonly protocol: string;
  readonly files: readonly string[];
  readonly todo: string;
}

/**
 * The roles that one call of `serve` runs on the server, and the files with the actions that it
 * passes for them.
 */
interface ServeCall {
  readonly roles: readonly Role[];
  readonly passed: readonly ServedCode[];
}

/**
 * Returns the files that hold each server-side role's actions, whether the choreography defines
 * them inline or `serve` is passed them.
 * @param servers the sources that may call `serve`
 * @param named further server-side roles, as `ROLE` or `PROTOCOL.ROLE`
 */
export function servedCode(
  allRoles: readonly Role[],
  servers: readonly string[],
  named: readonly string[],
): readonly ServedCode[] {
  const project = openProject();
  const calls = servers
    .flatMap((path) => project.addSourceFileAtPathIfExists(path) ?? [])
    .flatMap((file) => serveCallsIn(file, allRoles));
  const served = allRoles.filter(
    (each) =>
      calls.some(({ roles }) => roles.includes(each)) ||
      named.includes(each.role) ||
      named.includes(`${each.choreography.global.name}.${each.role}`),
  );
  const inline = served.map((role) => {
    const others = allRoles.filter((each) => each.choreography === role.choreography);
    return inlineCode(
      role,
      others.filter((each) => !served.includes(each)),
    );
  });
  return [...inline, ...calls.flatMap(({ passed }) => passed)];
}

/**
 * Analyses the calls of `serve` in `file`. A call serves the roles in its option `role` or, if that
 * cannot be read, those for which it passes `actions`. If its protocol cannot be traced to a
 * generated file, matching roles of every protocol count.
 */
function serveCallsIn(file: SourceFile, allRoles: readonly Role[]): readonly ServeCall[] {
  const values = new Values(graphOf(file));
  const calls = nodesIn(file.compilerNode).filter(ts.isCallExpression);
  return calls.flatMap(({ expression, arguments: [protocol, settings] }) => {
    if (protocol === undefined || settings === undefined) return [];
    if (!values.of(expression).some(isServe)) return [];
    const option = (name: string) =>
      values.of(settings).flatMap((each) => values.members(each, name));
    const actions = option("actions").flatMap((each) => [each, ...values.results(each)]);
    const actionsOf = (role: string) =>
      values.functionsIn(actions.flatMap((each) => values.members(each, role)));
    const names = option("role")
      .flatMap((each) => [each, ...values.members(each)])
      .flatMap((each) => (isNode(each) && ts.isStringLiteralLike(each) ? each.text : []));
    const modules = values.of(protocol).flatMap(generatedModule);
    const roles = allRoles.filter(
      ({ choreography, role }) =>
        (names.length > 0 ? names.includes(role) : actionsOf(role).length > 0) &&
        (modules.length === 0 || modules.some((path) => isModuleOf(choreography, path))),
    );
    // Also include roles that are only named in `role`. Their protocol may come from another
    // package, and so be missing from `allRoles`, while their actions are in this one.
    const passed = [...new Set([...names, ...roles.map(({ role }) => role)])].map((role) => ({
      role,
      protocol: roles[0]?.choreography.global.name ?? protocol.getText(),
      files: actionsOf(role).map(fileOf),
      todo: "Move what the browser needs from that module into another one",
    }));
    return { roles, passed };
  });
}

function isServe(value: Value): boolean {
  return value.kind === "library" && value.module === "aura-choreography" && value.name === "serve";
}

/**
 * Returns the path of the generated file from which `value` is imported, or `[]` for any other
 * value.
 */
function generatedModule(value: Value): string | readonly string[] {
  return value.kind === "library" ? (value.generated ?? []) : [];
}

function isModuleOf({ file, global }: SourceChoreography, path: string): boolean {
  const isBeside = resolve(path, "../..") === resolve(file, "..");
  return isBeside && basename(path).startsWith(`${global.name}.`);
}

/**
 * Returns the files with the actions that the choreography itself defines for `served`, except
 * those that `clients` use too.
 */
function inlineCode(served: Role, clients: readonly Role[]): ServedCode {
  const { choreography, role } = served;
  const values = new Values(graphOf(sourceFileOf(choreography)));
  const functionsOf = ({ node }: { readonly node: ts.Node }) => values.functionsIn(values.of(node));
  const shared = new Set(actionsOnlyOf(clients, []).flatMap(functionsOf));
  const files = actionsOnlyOf([served], clients).flatMap((action) => {
    const functions = functionsOf(action);
    const own = functions.filter((each) => !shared.has(each));
    if (functions.length > 0 && own.length === 0) return [];
    return [...generatedFilesOf(action.owner), ...[action.node, ...own].map(fileOf)];
  });
  const { name, roles } = choreography.global;
  const client = roleProtocolFile(name, clients[0]?.role ?? role, Object.keys(roles));
  const todo = `In the browser, import the protocol from ${generatedFolder}/${client}.ts, and nothing from a file with that role's code`;
  return { role, protocol: name, files, todo };
}

/** The generated files that can hold a copy of the role's inline actions. */
function generatedFilesOf({ choreography: { file, global }, role }: Role): readonly string[] {
  return [scriptFile, roleProtocolFile].map((nameOf) =>
    join(
      dirname(file),
      generatedFolder,
      `${nameOf(global.name, role, Object.keys(global.roles))}.ts`,
    ),
  );
}

function fileOf(node: ts.Node): string {
  return resolve(placeOfNode(node).file);
}

/**
 * Returns a warning for each served role that has actions in a browser bundle.
 * @param modules the absolute paths of a browser bundle's modules
 */
export function servedRoleWarnings(
  served: readonly ServedCode[],
  modules: ReadonlySet<string>,
  named: (path: string) => string,
): readonly string[] {
  const warnings = served.flatMap(({ role, protocol, files, todo }) => {
    const file = files.find((path) => modules.has(path));
    if (file === undefined) return [];
    return `The browser bundle gets ${named(file)}, which holds actions of '${role}', a role of ${protocol} that is served. ${todo}.`;
  });
  return [...new Set(warnings)];
}
