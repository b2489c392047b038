/** Finds a project's calls of `serve` and `connect`, which tell where each role runs. */
import { basename, resolve } from "node:path";
import { ts } from "ts-morph";
import type { SourceFile } from "ts-morph";
import { graphOf } from "../reach/graph.ts";
import { nodesIn } from "../reach/syntax.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { Role } from "../write/role-code.ts";
import { Values, isNode } from "./values.ts";
import type { Value } from "./values.ts";

const HOSTS = ["serve", "connect"] as const;

export interface HostCall {
  readonly host: (typeof HOSTS)[number];
  readonly protocol: string;
  /** The roles that it runs, as far as their choreography is in this project. */
  readonly roles: readonly Role[];
  /** The functions that it passes as `actions`, by the name of each role that it runs. */
  readonly passed: ReadonlyMap<string, readonly ts.Node[]>;
}

/**
 * Analyses the calls in `file`. A call runs the roles in its option `role` or, if that cannot be
 * read, those for which it passes `actions`. If its protocol cannot be traced to a module, matching
 * roles of every protocol count.
 */
export function hostCallsIn(file: SourceFile, allRoles: readonly Role[]): readonly HostCall[] {
  const values = new Values(graphOf(file));
  const calls = nodesIn(file.compilerNode).filter(ts.isCallExpression);
  return calls.flatMap(({ expression, arguments: [protocol, settings] }) => {
    if (protocol === undefined || settings === undefined) return [];
    const callees = values.of(expression);
    const host = HOSTS.find((name) => callees.some((callee) => isExport(callee, name)));
    if (host === undefined) return [];
    const option = (name: string) =>
      values.of(settings).flatMap((each) => values.members(each, name));
    const actions = option("actions").flatMap((each) => [each, ...values.results(each)]);
    const actionsOf = (role: string) =>
      values.functionsIn(actions.flatMap((each) => values.members(each, role)));
    const names = option("role")
      .flatMap((each) => [each, ...values.members(each)])
      .flatMap((each) => (isNode(each) && ts.isStringLiteralLike(each) ? each.text : []));
    const sources = values.of(protocol);
    const modules = sources.flatMap(generatedModule);
    const isTraced = modules.length > 0 || (sources.length > 0 && sources.every(isInstalled));
    const roles = allRoles.filter(
      ({ choreography, role }) =>
        (names.length > 0 ? names.includes(role) : actionsOf(role).length > 0) &&
        (!isTraced || modules.some((path) => isModuleOf(choreography, path))),
    );
    // Also include roles that are only named in `role`. Their protocol may come from another
    // package, and so be missing from `allRoles`, while their actions are in this one.
    const all = [...names, ...roles.map(({ role }) => role)];
    return {
      host,
      protocol: roles[0]?.choreography.global.name ?? protocol.getText(),
      roles,
      passed: new Map(all.map((role) => [role, actionsOf(role)])),
    };
  });
}

function isExport(value: Value, name: string): boolean {
  return value.kind === "library" && value.module === "aura-choreography" && value.name === name;
}

function isInstalled(value: Value): boolean {
  const last = value.kind === "library" ? value.via?.at(-1) : undefined;
  return last !== undefined && last.file === undefined;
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
