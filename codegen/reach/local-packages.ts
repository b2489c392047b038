/**
 * Recognises a copy of one of the user's packages in node_modules. Package managers copy instead of
 * linking for npm's `install-links`, Yarn's and pnpm's `file:`, and pnpm's injected dependencies. A
 * copy looks like a registry's package, so only the manifests and pnpm's folder names tell.
 */
import { posix } from "node:path";
import { ts } from "ts-morph";
import * as v from "valibot";
import { compilerHost } from "../files/compiler-host.ts";

const optionalText = v.fallback(v.optional(v.string()), undefined);
const specifiers = v.fallback(v.record(v.string(), v.unknown()), {});
const patterns = v.array(v.string());
const manifestShape = v.object({
  name: optionalText,
  version: optionalText,
  workspaces: v.fallback(v.union([patterns, v.object({ packages: patterns })]), []),
  dependencies: specifiers,
  devDependencies: specifiers,
  optionalDependencies: specifiers,
  overrides: specifiers,
  resolutions: specifiers,
});

interface Manifest extends Pick<v.InferOutput<typeof manifestShape>, "name" | "version"> {
  readonly folder: string;
  /** The patterns of its workspace's members. */
  readonly members: readonly string[];
  /** The version range or location of each dependency, by name. */
  readonly dependencies: ReadonlyMap<string, string>;
}

/** One of the user's packages, as a package manager has copied it. */
export interface Copy {
  readonly folder: string;
  /** The folder that it was copied from, unless that is absent, as in a deployed image. */
  readonly original: string | undefined;
}

/** The folder of the installed package that holds `path`; empty outside node_modules. */
export function installRootOf(path: string): string {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? "";
}

export class LocalPackages {
  readonly #manifests = new Map<string, Manifest | undefined>();
  readonly #byProject = new Map<string, ReadonlyMap<string, Manifest>>();

  /** Returns the copy that holds `path`, a file that `from` imports, if it is in one. */
  copyAround(path: string, from: string): Copy | undefined {
    const folder = installRootOf(path);
    if (folder === "") return undefined;
    const [, store = "", name = ""] =
      /([^/]*)\/node_modules\/((?:@[^/]+\/)?[^/]+)$/.exec(folder) ?? [];
    const isFromFolder = /^(?:@?[^@]+@)?file\+(?![^@]*\.(?:tgz|tar|gz)(?:_|$))/.test(store);
    if (folder.includes("/.pnpm/") && !isFromFolder) return undefined;
    const declaring = this.#manifestsAbove(from).find(({ dependencies }) => dependencies.has(name));
    const declared = declaring?.dependencies.get(name) ?? "";
    if (isArchive(declared)) return undefined;
    // A copied manifest's paths start from its original, which the project's list accounts for.
    const named =
      declaring && installRootOf(declaring.folder) === ""
        ? folderIn(declaring, declared)
        : undefined;
    const original =
      named === undefined ? this.#localsAround(folder).get(name) : this.#manifestIn(named);
    // A link to another project's installed package leads to a library too.
    if (installRootOf(named ?? original?.folder ?? "") !== "") return undefined;
    // A plain range selects a workspace's member, or else the registry's package of that name.
    const isMember =
      original !== undefined &&
      !/[:/]/.test(declared) &&
      (declared === "*" || original.version === this.#manifestIn(folder)?.version);
    const isCopy =
      isFromFolder || isMember || LOCATION.test(declared) || declared.startsWith("workspace:");
    return isCopy ? { folder, original: original?.folder } : undefined;
  }

  /**
   * Returns, by name, the members of the workspace in which `installed` lies, and the packages that
   * any of its manifests names by their folder.
   */
  #localsAround(installed: string): ReadonlyMap<string, Manifest> {
    const project = installed.slice(0, installed.indexOf("/node_modules/"));
    const known = this.#byProject.get(project);
    if (known !== undefined) return known;
    const roots = this.#manifestsAbove(`${project}/node_modules`);
    const members = roots.flatMap(memberFolders).flatMap((each) => this.#manifestIn(each) ?? []);
    const locals = new Map(members.map((each) => [each.name ?? "", each]));
    const all = new Set([...roots, ...members]);
    for (const manifest of all) {
      for (const [name, declared] of manifest.dependencies) {
        const folder = folderIn(manifest, declared);
        const found = folder === undefined ? undefined : this.#manifestIn(folder);
        if (found === undefined) continue;
        locals.set(name, found).set(found.name ?? name, found);
        all.add(found);
      }
    }
    this.#byProject.set(project, locals);
    return locals;
  }

  /** The manifests of the folders around `path`, the nearest first. */
  #manifestsAbove(path: string): readonly Manifest[] {
    const folder = posix.dirname(path);
    if (folder === path) return [];
    return [this.#manifestIn(folder) ?? [], this.#manifestsAbove(folder)].flat();
  }

  #manifestIn(folder: string): Manifest | undefined {
    if (!this.#manifests.has(folder)) this.#manifests.set(folder, readManifest(folder));
    return this.#manifests.get(folder);
  }
}

/** The start of a dependency's location on disk. */
const LOCATION = /^(?:file:|link:|portal:|(?:workspace:)?(?=\.\.?\/)|(?=\/))/;

function isArchive(declared: string): boolean {
  return /\.(?:tgz|tar|tar\.gz)$/.test(declared);
}

/** Returns the folder that a dependency of `manifest` names, if it names one. */
function folderIn({ folder }: Manifest, declared: string): string | undefined {
  if (!LOCATION.test(declared) || isArchive(declared)) return undefined;
  const path = declared.replace(LOCATION, "").replaceAll("\\", "/");
  return posix.join(/^(?:\w:)?\//.test(path) ? "" : folder, path, ".").replace(/\/$/, "");
}

function readManifest(folder: string): Manifest | undefined {
  const text = compilerHost.readFile(posix.join(folder, "package.json"));
  const pnpm = compilerHost.readFile(posix.join(folder, "pnpm-workspace.yaml"));
  if (text === undefined && pnpm === undefined) return undefined;
  const config: unknown = ts.parseConfigFileTextToJson("package.json", text ?? "{}").config;
  const parsed = v.safeParse(manifestShape, config);
  if (!parsed.success) return undefined;
  const { name, version, workspaces, ...lists } = parsed.output;
  const entries = Object.values(lists).flatMap((list) => Object.entries(list));
  return {
    folder,
    name,
    version,
    members: [
      ...(Array.isArray(workspaces) ? workspaces : workspaces.packages),
      ...pnpmMembers(pnpm ?? ""),
    ],
    dependencies: new Map(
      entries.flatMap(([key, each]) => (typeof each === "string" ? [[key, each]] : [])),
    ),
  };
}

/** Reads the list `packages` of a pnpm-workspace.yaml, in block or flow style. */
function pnpmMembers(yaml: string): readonly string[] {
  const list = /^packages:(.*(?:\r?\n(?:[\s#\]-].*)?)*)/m.exec(yaml)?.[1] ?? "";
  return (list.replaceAll(/#.*/g, "").match(/[^\s"',[\]]+/g) ?? []).filter((each) => each !== "-");
}

function memberFolders({ folder, members }: Manifest): readonly string[] {
  const included = members.filter((each) => !each.startsWith("!"));
  if (included.length === 0) return [];
  const excluded = members.filter((each) => each.startsWith("!")).map((each) => each.slice(1));
  const manifests = included.map((each) => posix.join(each, "package.json"));
  return ts.sys
    .readDirectory(folder, [".json"], ["**/node_modules", ...excluded], manifests)
    .map((path) => posix.dirname(path));
}
