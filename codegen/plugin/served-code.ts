/** Finds the files that hold the actions of server-side roles, which no browser bundle may include. */
import { existsSync } from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { ts } from "ts-morph";
import type { Project } from "ts-morph";
import { codeOf, fileOf, reachableFrom } from "../check/leaks.ts";
import { openProject } from "../compile.ts";
import { roleProtocolFile, scriptFile } from "../files/script-names.ts";
import { sourceOfBuilt } from "../project/built-files.ts";
import { entriesOf } from "../project/generated-files.ts";
import { graphOf } from "../reach/graph.ts";
import { generatedFolder } from "../read/source.ts";
import { actionsOnlyOf, sourceFileOf } from "../write/role-code.ts";
import type { Role } from "../write/role-code.ts";
import { hostCallsIn } from "./host-calls.ts";
import type { HostCall } from "./host-calls.ts";
import type { PluginOptions } from "./options.ts";
import { Values } from "./values.ts";

/** A file with actions of a role that runs on a server. */
interface ServedFile {
  readonly role: string;
  readonly protocol: string;
  readonly path: string;
  /** For a generated file, the module that a page should import instead. */
  readonly instead?: string;
}

export class ServedCode {
  readonly #root: string;
  readonly #project: Project = openProject();
  /** The calls of `serve` and `connect`, by file. */
  readonly #calls: ReadonlyMap<string, readonly HostCall[]>;
  readonly #files: readonly ServedFile[];

  /** @param sources the files that may call `serve` or `connect` */
  constructor(
    allRoles: readonly Role[],
    sources: readonly string[],
    root: string,
    { served: named = [], exposed = [] }: PluginOptions,
  ) {
    this.#root = root;
    const files = sources.flatMap((path) => this.#project.addSourceFileAtPathIfExists(path) ?? []);
    this.#calls = new Map(files.map((file) => [file.getFilePath(), hostCallsIn(file, allRoles)]));
    const calls = [...this.#calls.values()].flat();
    const runsOn = (host: HostCall["host"], role: Role): boolean =>
      calls.some((call) => call.host === host && call.roles.includes(role));
    const hides = (host: HostCall["host"]): boolean =>
      calls.some((call) => call.host === host && call.passed.size === 0);
    // Behind a wrapper of `serve`, the server plays the roles that its clients leave.
    const isLeftToServer = ({ choreography }: Role): boolean =>
      hides("serve") &&
      !hides("connect") &&
      allRoles.some((each) => each.choreography === choreography && runsOn("connect", each));
    // A role that a client plays needs its code there, even if some server plays it too.
    const served = allRoles.filter(
      (each) =>
        isNamed(named, each.choreography.global.name, each.role) ||
        ((runsOn("serve", each) || isLeftToServer(each)) && !runsOn("connect", each)),
    );
    const clientsBeside = ({ choreography }: Role): readonly Role[] =>
      allRoles.filter((each) => each.choreography === choreography && !served.includes(each));
    this.#files = [
      ...served.flatMap((role) => inlineFiles(role, clientsBeside(role))),
      ...passedFiles(calls, clientsBeside),
    ].filter(
      ({ protocol, role, path }) =>
        !isNamed(exposed, protocol, role) && !exposed.some((file) => resolve(root, file) === path),
    );
  }

  /**
   * Returns an error message for each served role that has actions in a browser bundle.
   * @param modules the paths of the bundle's modules
   */
  leaksIn(modules: Iterable<string>): readonly string[] {
    if (this.#files.length === 0) return [];
    const paths = new Set([...modules].flatMap((id) => sourcesOf(resolve(this.#root, id))));
    const leaked = this.#files.filter(({ path }) => paths.has(path));
    return leaked
      .filter((file) => file === leaked.find((each) => isSameRole(each, file)))
      .map((file) => this.#messageFor(file));
  }

  /** Returns whether the program that starts at `entry` calls `serve`, and never `connect`. */
  isServer(entry: string): boolean {
    const file = this.#project.addSourceFileAtPathIfExists(resolve(this.#root, entry));
    const modules = file === undefined ? [] : graphOf(file).modules();
    const calls = modules.flatMap(({ fileName }) => this.#calls.get(fileName) ?? []);
    return calls.length > 0 && calls.every(({ host }) => host === "serve");
  }

  #messageFor({ role, protocol, path, instead }: ServedFile): string {
    const named = (file: string): string => relative(this.#root, file).replaceAll(sep, "/");
    const [todo, exposed] =
      instead === undefined
        ? ["Move what the browser needs from that file into another one", named(path)]
        : [`In the browser, import the protocol from ${named(instead)}`, `${protocol}.${role}`];
    return (
      `The browser bundle gets ${named(path)}, which holds actions of '${role}', a role of ${protocol} that is served. ` +
      `${todo}. If anybody may read that code, pass the plugin { exposed: ["${exposed}"] }.`
    );
  }
}

function isNamed(names: readonly string[], protocol: string, role: string): boolean {
  return names.includes(role) || names.includes(`${protocol}.${role}`);
}

function isSameRole(one: ServedFile, other: ServedFile): boolean {
  return one.protocol === other.protocol && one.role === other.role;
}

/** Returns the path of a bundler's module, and of the source that it was compiled from. */
function sourcesOf(id: string): readonly string[] {
  const path = id.replace(/\?.*/, "");
  const source = path.includes("node_modules")
    ? undefined
    : sourceOfBuilt(path.replaceAll(sep, "/"));
  // For a bundle's chunk, the source is only a guess, and has another name.
  const stemOf = (file: string): string => basename(file).replace(/\.\w+$/, "");
  return source !== undefined && stemOf(source) === stemOf(path) ? [path, resolve(source)] : [path];
}

/** Returns the files that define the actions which `serve` is passed, and which no client needs. */
function passedFiles(
  calls: readonly HostCall[],
  clientsBeside: (role: Role) => readonly Role[],
): readonly ServedFile[] {
  const ofClients = calls.filter(({ host }) => host === "connect");
  const passedByClients = new Set(ofClients.flatMap(({ passed }) => [...passed.values()].flat()));
  return calls
    .filter(({ host }) => host === "serve")
    .flatMap(({ protocol, roles, passed }) => {
      const clients = roles.flatMap(clientsBeside);
      const isShared = isNeededBy(clients);
      return [...passed]
        .filter(([role]) => !clients.some((client) => client.role === role))
        .flatMap(([role, functions]) =>
          functions
            .filter((each) => !passedByClients.has(each) && !isShared(each))
            .map((each) => ({ role, protocol, path: fileOf(each) })),
        );
    });
}

/**
 * Returns the files with the actions that the choreography itself defines for `served`, except
 * those that `clients` use too.
 */
function inlineFiles(served: Role, clients: readonly Role[]): readonly ServedFile[] {
  const { choreography, role } = served;
  const { name: protocol, roles } = choreography.global;
  const values = new Values(graphOf(sourceFileOf(choreography)));
  const isShared = isNeededBy(clients);
  const actions = actionsOnlyOf([served], clients).flatMap((action) => {
    const functions = values.functionsIn(values.of(action.node));
    const own = functions.filter((each) => !isShared(each));
    // Without a function, a `retry` is only a setting, but any other action comes from a library.
    const hasCode = functions.length > 0 ? own.length > 0 : action.field !== "retry";
    return action.isPrivate && hasCode ? { owner: action.owner, code: [action.node, ...own] } : [];
  });
  const client = `${roleProtocolFile(protocol, clients[0]?.role ?? role, Object.keys(roles))}.ts`;
  const folder = dirname(choreography.file);
  // If every role is served, a page has no protocol to import.
  const instead = clients.length > 0 && { instead: resolve(folder, generatedFolder, client) };
  const files = [
    ...actions
      .flatMap(({ owner }) => generatedFilesOf(owner))
      .map((path) => ({ path, ...instead })),
    ...actions.flatMap(({ code }) => code.map((node) => ({ path: fileOf(node) }))),
    ...(actions.length > 0 && clients.length > 0 ? frozenEntriesOf(served, client) : []),
  ];
  return files.map((file) => ({ role, protocol, ...file }));
}

/** Returns a test of whether the scripts of `clients` use a function, directly or not. */
function isNeededBy(clients: readonly Role[]): (code: ts.Node) => boolean {
  // Nodes are compared by position, since the server's sources are parsed apart from the scripts'.
  const keyOf = (node: ts.Node): string => `${fileOf(node)} ${node.pos} ${node.end}`;
  const needed = new Set(
    clients
      .flatMap((role) => [
        ...reachableFrom(codeOf([role]), graphOf(sourceFileOf(role.choreography))),
      ])
      .flatMap((part) => (typeof part === "string" ? [] : keyOf(part))),
  );
  return (code) => ts.findAncestor(code, (node) => needed.has(keyOf(node))) !== undefined;
}

/** The generated files that can hold a copy of the role's inline actions. */
function generatedFilesOf({ choreography: { file, global }, role }: Role): readonly string[] {
  return [scriptFile, roleProtocolFile].map((nameOf) =>
    resolve(
      file,
      "..",
      generatedFolder,
      `${nameOf(global.name, role, Object.keys(global.roles))}.ts`,
    ),
  );
}

/**
 * Returns the entry of each frozen version that loads every role's code, although that version has
 * a module for the client alone.
 * @param client the file name of that module
 */
function frozenEntriesOf(
  { choreography: { file } }: Role,
  client: string,
): readonly Pick<ServedFile, "path" | "instead">[] {
  const frozen = resolve(file, "../frozen");
  return entriesOf(frozen)
    .map(({ name }) => ({
      path: join(frozen, name, "index.ts"),
      instead: join(frozen, name, client),
    }))
    .filter(({ instead }) => existsSync(instead));
}
