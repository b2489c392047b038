/**
 * Finds where one role's generated protocol module still loads another role's code (AURA1812). Such
 * a module exists so that, for example, a browser bundle contains no server code. A *leak* is an import that
 * defeats this.
 */
import { dirname, resolve } from "node:path";
import { ts } from "ts-morph";
import { allNodes } from "../../dsl/projection/script.ts";
import { messageOf } from "../problem.ts";
import type { SourceProblem } from "../problem.ts";
import { allowAdvice, headerAllows } from "./allow.ts";
import { isFrozen, packageFolder, projectFiles } from "../project/project-files.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { Resolver } from "../reach/resolve.ts";
import { keyOf, nodesIn, specifierOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf } from "../reach/targets.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import { actionsOnlyOf, rolesWithin, sourceFileOf } from "../write/role-code.ts";
import type { Role } from "../write/role-code.ts";
import { roleProtocolPath, groupsNeedingRoleModules } from "../role-modules.ts";
import { isCode } from "../read/option-text.ts";
import { SourceMemo } from "../files/source-cache.ts";
import { readText } from "../files/text-file.ts";

/** An import that leads from a role's protocol to a file with other roles' code. */
interface Leak {
  /** The role whose generated protocol module loads other roles' code. */
  readonly role: Role;
  /** The import declaration, in a generated module, at which the import chain starts. */
  readonly first: ts.Node;
  /** The loaded file that holds the other roles' code. */
  readonly file: string;
  /** The other roles whose code is in `file`. */
  readonly owners: readonly string[];
  /**
   * True if the file holds the other roles' inline actions, or loads further modules for those
   * roles.
   */
  readonly isSerious: boolean;
  /** True if the file holds an action of those roles, and not just values that the actions use. */
  readonly hasAction: boolean;
}

export interface Leaks {
  readonly errors: readonly {
    readonly choreography: SourceChoreography;
    readonly problem: SourceProblem;
  }[];
  readonly warnings: readonly string[];
}

/**
 * Returns an error for each leak of an action into a protocol module that the project imports. Any
 * other leak into such a module gets a warning, and so does a serious one (see `Leak.isSerious`).
 * The rest are common and harmless: one file holds functions of several roles, and every device
 * loads all roles anyway.
 * @param locals the projection of each role of each choreography
 * @param generated the text of generated files, by path
 * @param shortPath shortens a file's path
 */
export function leaksIn(
  locals: readonly Role[],
  generated: ReadonlyMap<string, string>,
  shortPath: (path: string) => string,
): Leaks {
  const project = new ImportGraph(generated);
  const isUsed = ({ role }: Leak): boolean => project.isImported(roleProtocolPath(role));
  const isError = (leak: Leak): boolean => leak.hasAction && isUsed(leak);
  const leaks = groupsNeedingRoleModules(locals).flatMap((roles) => {
    const found = possibleLeaks(roles, generated)
      .filter((leak) => leak.isSerious || isUsed(leak))
      .filter(({ role: { choreography } }) => !isFrozen(choreography.file))
      .filter(({ role }) => !headerAllows(role.choreography, "AURA1812"));
    // Report each import once, however many roles it affects.
    const ranked = [...found.filter(isError), ...found];
    const firstFor = ({ first }: Leak) =>
      ranked.find((each) => specifierOf(each.first) === specifierOf(first));
    return found.filter((leak) => leak === firstFor(leak));
  });
  const problemOf = (leak: Leak): SourceProblem => describe(leak, shortPath);
  return {
    errors: leaks
      .filter(isError)
      .map((leak) => ({ choreography: leak.role.choreography, problem: problemOf(leak) })),
    warnings: leaks.filter((leak) => !isError(leak)).map((leak) => messageOf(problemOf(leak))),
  };
}

const knownLeaks = new SourceMemo<readonly Leak[]>();

/** Returns the leaks among one choreography's `roles`, whether or not the project imports their modules. */
function possibleLeaks(
  roles: readonly Role[],
  generated: ReadonlyMap<string, string>,
): readonly Leak[] {
  const choreography = roles[0]?.choreography;
  if (choreography === undefined) return [];
  const find = (): readonly Leak[] => {
    const imports = new ImportGraph(generated);
    return roles
      .filter((role) => generated.has(roleProtocolPath(role)))
      .flatMap((role) => leaksOf(role, roles, imports));
  };
  return knownLeaks.of(sourceFileOf(choreography), find, choreography);
}

function describe(
  { role, first, file, owners }: Leak,
  shortPath: (path: string) => string,
): SourceProblem {
  const clause = ts.isImportDeclaration(first) ? first.importClause : undefined;
  const names = clause
    ?.getText()
    .replaceAll(/[{}]|,(?=\s*})/g, "")
    .replaceAll(/\s+/g, " ")
    .trim();
  return {
    code: "AURA1812",
    protocol: role.choreography.global.name,
    what:
      `${shortPath(roleProtocolPath(role))} is not free of other roles' code: it needs ${names} from "${specifierOf(first)}", ` +
      `and so loads ${shortPath(file)}, which holds code of ${owners.join(" and ")}`,
    todo:
      `Move ${names} to a module that neither holds nor imports that code, or pass those actions at run time. ` +
      allowAdvice("AURA1812", "in the header"),
    places: [role.choreography.headerPlace],
  };
}

/**
 * Returns the files that the protocol module of `role` loads and that hold code which only the
 * other `roles` need.
 */
function leaksOf(role: Role, roles: readonly Role[], imports: ImportGraph): readonly Leak[] {
  const graph = graphOf(sourceFileOf(role.choreography));
  const others = roles
    .filter((each) => each !== role)
    .map((other) => ({ other, nodes: actionsOnlyOf([other], [role]).map(({ node }) => node) }));
  const otherRolesActions = new Set(others.flatMap(({ nodes }) => nodes));
  const actions = new Set([...otherRolesActions].flatMap((node) => withDeclaration(node, graph)));
  const neededByRole = reachableFrom(
    codeOf(roles).filter((node) => !otherRolesActions.has(node)),
    graph,
  );
  const loaded = imports.loadedBy(roleProtocolPath(role));
  const found = others.flatMap(({ other, nodes }) =>
    [...reachableFrom(nodes, graph)].flatMap((part) =>
      typeof part === "string" || neededByRole.has(part)
        ? []
        : { part, owner: other.role, file: fileOf(part) },
    ),
  );
  return [...loaded].flatMap(([file, first]) => {
    const foreignParts = found.filter((each) => each.file === file);
    if (first === undefined || foreignParts.length === 0) return [];
    const parts = foreignParts.map(({ part }) => part);
    const foreign = [...reachableFrom(parts, graph)].filter((each) => !neededByRole.has(each));
    const hasAction = parts.some((part) => actions.has(part));
    if (!hasAction && !foreign.some(mayBeSecret)) return [];
    const loadsMore = foreign.some((each) => typeof each === "string" || fileOf(each) !== file);
    const owners = [...new Set(foreignParts.map(({ owner }) => owner))];
    const isSerious = loadsMore || parts.some((part) => otherRolesActions.has(part));
    return { role, first, file, owners, isSerious, hasAction };
  });
}

/** Returns an action's expression and, if that is a name, the declaration that it names. */
function withDeclaration(action: ts.Node, graph: ModuleGraph): readonly ts.Node[] {
  let name = unwrapped(action);
  while (ts.isPropertyAccessExpression(name)) name = unwrapped(name.expression);
  const targets = ts.isIdentifier(name) ? targetsOf(name, graph) : [];
  return [action, ...targets.flatMap((target) => (target.kind === "code" ? target.part : []))];
}

/**
 * Returns whether a helper may hold a key, a client or a setting. Plain functions and numbers, as
 * in a module of arithmetic, belong to no role, whichever roles happen to use them.
 */
function mayBeSecret(part: ts.Node | string): boolean {
  if (typeof part === "string") return part.startsWith("node:") && part !== "node:crypto";
  const isValue = (node: ts.Node): boolean =>
    (ts.isStringLiteralLike(node) || ts.isNewExpression(node)) &&
    ts.findAncestor(node, ts.isFunctionLike) === undefined;
  return nodesIn(part).some((node) => isValue(node) || keyOf(node) === "process");
}

/** Returns the syntax nodes of all user code in the scripts of `roles`. */
export function codeOf(roles: readonly Role[]): readonly ts.Node[] {
  return roles
    .flatMap(rolesWithin)
    .flatMap(({ choreography: { params, global }, body }) => [
      { params, abort: global.abort },
      ...allNodes(body),
    ])
    .flatMap((node) => Object.values<unknown>({ ...node, choreography: undefined }))
    .flatMap((value) => (isCode(value) ? (expressionOf(value)?.compilerNode ?? []) : []));
}

/**
 * Returns `roots`, the declarations that they use transitively, and the names of the packages that
 * those use.
 */
export function reachableFrom(
  roots: readonly ts.Node[],
  graph: ModuleGraph,
): ReadonlySet<ts.Node | string> {
  const reached = new Set<ts.Node | string>(roots);
  for (const each of reached) {
    if (typeof each === "string") continue;
    for (const target of nodesIn(each).flatMap((node) => targetsOf(node, graph))) {
      if (target.kind === "code") reached.add(target.part);
      else if (!["aura-choreography", "generated"].includes(target.module))
        reached.add(target.module);
    }
  }
  return reached;
}

export function fileOf(node: ts.Node): string {
  return resolve(placeOfNode(node).file);
}

/** The run-time import graph of the generated modules and the user's modules. */
class ImportGraph {
  readonly #generated: ReadonlyMap<string, string>;
  readonly #resolver = new Resolver();
  readonly #importCache = new Map<string, readonly (readonly [ts.Node, string])[]>();
  readonly #roleImportsByPackage = new Map<string, readonly (readonly [string, string])[]>();

  constructor(generated: ReadonlyMap<string, string>) {
    this.#generated = generated;
  }

  /**
   * Returns each module that `path` loads transitively, with the import through which generated
   * code first reaches it.
   */
  loadedBy(path: string): ReadonlyMap<string, ts.Node | undefined> {
    const loaded = new Map<string, ts.Node | undefined>([[path, undefined]]);
    for (const [file, first] of loaded) {
      for (const [node, next] of this.#importsOf(file)) {
        const isGenerated = dirname(next).endsWith("generated");
        if (!loaded.has(next)) loaded.set(next, first ?? (isGenerated ? undefined : node));
      }
    }
    return loaded;
  }

  /** Returns whether any source file of the package imports the generated module `path`. */
  isImported(path: string): boolean {
    const folder = packageFolder(resolve(path, "../.."));
    const sources =
      this.#roleImportsByPackage.get(folder) ?? projectFiles(folder).sources.flatMap(roleImportsOf);
    this.#roleImportsByPackage.set(folder, sources);
    return sources.some(([from, specifier]) => this.#resolveImport(specifier, from) === path);
  }

  /**
   * Returns the imports of the module `path` that lead to user or generated code, each with its
   * resolved path.
   */
  #importsOf(path: string): readonly (readonly [ts.Node, string])[] {
    const known = this.#importCache.get(path);
    if (known !== undefined) return known;
    const text = this.#generated.get(path) ?? textOf(path);
    const found = nodesIn(ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true)).flatMap(
      (node) => {
        const specifier = specifierOf(node);
        const target = specifier === undefined ? undefined : this.#resolveImport(specifier, path);
        return target === undefined ? [] : [[node, target] as const];
      },
    );
    this.#importCache.set(path, found);
    return found;
  }

  #resolveImport(specifier: string, from: string): string | undefined {
    // A generated module may not be written yet.
    const path = resolve(from, "..", `${specifier.replace(/\.[jt]s$/, "")}.ts`);
    if (this.#generated.has(path)) return path;
    const found = this.#resolver.resolve(specifier, from.replaceAll("\\", "/"));
    return found.kind === "own" ? resolve(found.path) : undefined;
  }
}

/** Finds a source file's imports of single-role protocol modules, by a text search. */
function roleImportsOf(path: string): readonly (readonly [from: string, specifier: string])[] {
  return roleSpecifiersIn(textOf(path)).map((specifier) => [path, specifier]);
}

export function roleSpecifiersIn(text: string): readonly string[] {
  const specifiers = text.matchAll(/["']([^"'\n]*\.[\w-]+\.protocol(?:\.[jt]s)?)["']/g);
  return [...specifiers].map(([, specifier = ""]) => specifier);
}

function textOf(path: string): string {
  const text = readText(path);
  return typeof text === "string" ? text : "";
}
