/**
 * Warns if one role's generated protocol module still loads another role's code. Such a module
 * exists so that, for example, a browser bundle contains no server code. A *leak* is an import that
 * defeats this.
 */
import { dirname, resolve } from "node:path";
import { ts } from "ts-morph";
import { allNodes } from "../../dsl/projection/script.ts";
import { packageFolder, projectFiles } from "../project/project-files.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { Resolver } from "../reach/resolve.ts";
import { nodesIn, specifierOf } from "../reach/syntax.ts";
import { targetsOf } from "../reach/targets.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import { actionsOnlyOf, rolesWithin, sourceFileOf } from "../write/role-code.ts";
import type { Role } from "../write/role-code.ts";
import { roleProtocolPath, groupsNeedingRoleModules } from "../role-modules.ts";
import { isCode } from "../read/option-text.ts";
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
}

/**
 * Returns a warning for each leak that is serious (see `Leak.isSerious`), or whose role's protocol
 * module the project actually imports. Other leaks are common and harmless: one file holds
 * functions of several roles, and every device loads all roles anyway.
 * @param locals the projection of each role of each choreography
 * @param generated the text of generated files, by path
 * @param shortPath shortens a file's path
 */
export function leakWarnings(
  locals: readonly Role[],
  generated: ReadonlyMap<string, string>,
  shortPath: (path: string) => string,
): readonly string[] {
  const imports = new ImportGraph(generated);
  return groupsNeedingRoleModules(locals).flatMap((roles) => {
    const leaks = roles
      .filter((role) => generated.has(roleProtocolPath(role)))
      .flatMap((role) => leaksOf(role, roles, imports))
      .filter(({ isSerious, role }) => isSerious || imports.isImported(roleProtocolPath(role)));
    // Warn once per import, however many roles it affects.
    const leakByImport = new Map(leaks.toReversed().map((leak) => [specifierOf(leak.first), leak]));
    return [...leakByImport.values()].toReversed().map((leak) => warningOf(leak, shortPath));
  });
}

function warningOf(
  { role, first, file, owners }: Leak,
  shortPath: (path: string) => string,
): string {
  const clause = ts.isImportDeclaration(first) ? first.importClause : undefined;
  const names = clause
    ?.getText()
    .replaceAll(/[{}]|,(?=\s*})/g, "")
    .replaceAll(/\s+/g, " ")
    .trim();
  return (
    `${shortPath(roleProtocolPath(role))} is not free of other roles' code: it needs ${names} from "${specifierOf(first)}", ` +
    `and so loads ${shortPath(file)}, which holds code of ${owners.join(" and ")}. ` +
    `Move ${names} to a module that neither holds nor imports that code, or pass those actions at run time.`
  );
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
    const loadsMore = [...reachableFrom(parts, graph)].some(
      (each) => !neededByRole.has(each) && (typeof each === "string" || fileOf(each) !== file),
    );
    const owners = [...new Set(foreignParts.map(({ owner }) => owner))];
    return {
      role,
      first,
      file,
      owners,
      isSerious: loadsMore || parts.some((part) => otherRolesActions.has(part)),
    };
  });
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

function fileOf(node: ts.Node): string {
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
  const specifiers = textOf(path).matchAll(/["']([^"'\n]*\.[\w-]+\.protocol(?:\.[jt]s)?)["']/g);
  return [...specifiers].map(([, specifier = ""]) => [path, specifier]);
}

function textOf(path: string): string {
  const text = readText(path);
  return typeof text === "string" ? text : "";
}
