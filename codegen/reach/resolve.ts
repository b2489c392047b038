/**
 * Resolves import specifiers as TypeScript does, and distinguishes the user's own files from
 * libraries.
 */
import { realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { ts } from "ts-morph";

const packageName = "aura-choreography";
/**
 * This package's root folder. The compiled module is one level deeper than its source, inside
 * `dist/`.
 */
const packageRoot = fileURLToPath(
  new URL(import.meta.url.endsWith(".ts") ? "../../" : "../../../", import.meta.url),
).replaceAll("\\", "/");

/** The published folder of this package that holds `path`, if any. */
function packageFolderOf(path: string): string | undefined {
  if (!path.startsWith(packageRoot)) return undefined;
  return /^(?:dist\/)?(dsl|runtime|protocols|hosts)\//.exec(path.slice(packageRoot.length))?.[1];
}

/** Whether `path` belongs to a protocol that ships with this package. */
export function isBuiltIn(path: string): boolean {
  return packageFolderOf(path) === "protocols";
}

export type Resolution =
  /** The user's code: the file that runs, and its declaration file if it has one. */
  | { readonly kind: "own"; readonly path: string; readonly types?: string }
  /**
   * An installed package, Node, or this package. The kind is `missing` if the specifier does not
   * resolve.
   */
  | { readonly kind: "library" | "missing"; readonly name: string };

const declarationEnding = /\.d\.([cm]?)ts$/;

export class Resolver {
  readonly #resolved = new Map<string, Resolution>();
  readonly #options = new Map<string, readonly ts.CompilerOptions[]>();

  resolve(specifier: string, from: string): Resolution {
    const key = `${posix.dirname(from)}\0${specifier}`;
    const resolution = this.#resolved.get(key) ?? this.#resolve(specifier, from);
    this.#resolved.set(key, resolution);
    return resolution;
  }

  /**
   * Returns whether an import is unresolved, but could lead to the user's own code after an
   * installation or a build.
   */
  isAbsent(specifier: string, from: string): boolean {
    // A scheme, as in bun:sqlite, belongs to the platform. Yarn's Plug'n'Play has no folders to look in.
    if (/^[a-z]{2,}:/.test(specifier) || "pnp" in process.versions) return false;
    return this.resolve(specifier, from).kind === "missing" && !isInstalled(specifier, from);
  }

  /**
   * Returns the run-time file of a module in an installed package, provided that its package.json
   * depends on aura-choreography.
   */
  dependentPackage(specifier: string, from: string): string | undefined {
    if (specifier === packageName) return undefined;
    const [path = ""] = this.#optionsFor(from).flatMap(
      (options) => resolveModuleFile(specifier, from, { ...options, noDtsResolution: true }) ?? [],
    );
    const manifest = installRootOf(path) && ts.sys.readFile(`${installRootOf(path)}/package.json`);
    return manifest?.includes(`"${packageName}":`) === true ? path : undefined;
  }

  #resolve(specifier: string, from: string): Resolution {
    if (specifier.split("/")[0] === packageName) return { kind: "library", name: packageName };
    if (isBuiltin(specifier)) {
      return { kind: "library", name: specifier.replace(/^(?:node:)?/, "node:") };
    }
    for (const options of this.#optionsFor(from)) {
      const path = resolveModuleFile(specifier, from, options);
      if (path === undefined) continue;
      // This package's files are a library, even through a relative import. Only among the built-in
      // protocols do they count as the author's own code.
      if (packageFolderOf(path) !== undefined && !(isBuiltIn(path) && isBuiltIn(from))) {
        return { kind: "library", name: packageName };
      }
      // A file in another installed package is a library. A workspace package is the user's own,
      // since its resolved symlink leads outside node_modules.
      if (installRootOf(path) !== "" && installRootOf(path) !== installRootOf(from)) {
        return { kind: "library", name: specifier };
      }
      if (!declarationEnding.test(path)) return { kind: "own", path };
      const code = [
        resolveModuleFile(specifier, from, { ...options, noDtsResolution: true }),
        path.replace(declarationEnding, ".$1js"),
      ].find((each) => each !== undefined && ts.sys.fileExists(each));
      return { kind: "own", path: code ?? path, types: path };
    }
    return { kind: "missing", name: specifier };
  }

  /** The options of the nearest tsconfig.json, then those of the projects it references. */
  #optionsFor(from: string): readonly ts.CompilerOptions[] {
    const path = ts.findConfigFile(posix.dirname(from), (file) => ts.sys.fileExists(file)) ?? "";
    const known = this.#options.get(path);
    if (known !== undefined) return known;
    const config = path === "" ? undefined : readConfig(path);
    const referenced = (config?.projectReferences ?? []).map((reference) =>
      readConfig(ts.resolveProjectReferencePath(reference)),
    );
    const options = [config, ...referenced].map((each) =>
      withBundlerResolution(each?.options ?? {}),
    );
    this.#options.set(path, options);
    return options;
  }
}

/** Reads a tsconfig.json and those it extends. It lists no sources, and leaves errors to tsc. */
export function readConfig(path: string): ts.ParsedCommandLine | undefined {
  const host = {
    ...ts.sys,
    readDirectory: () => [],
    onUnRecoverableConfigFileDiagnostic: () => undefined,
  };
  return ts.getParsedCommandLineOfConfigFile(path, {}, host);
}

/**
 * Returns `options` with bundler resolution, which accepts every specifier that the Node modes
 * accept.
 */
function withBundlerResolution(options: ts.CompilerOptions): ts.CompilerOptions {
  const isBundled = options.moduleResolution === ts.ModuleResolutionKind.Bundler;
  return {
    ...options,
    module: ts.ModuleKind.ESNext,
    moduleResolution: ts.ModuleResolutionKind.Bundler,
    customConditions: [...(options.customConditions ?? []), ...(isBundled ? [] : ["node"])],
    allowJs: true,
    resolveJsonModule: true,
    preserveSymlinks: false,
  };
}

function resolveModuleFile(
  specifier: string,
  from: string,
  options: ts.CompilerOptions,
): string | undefined {
  return ts.resolveModuleName(specifier, from, options, ts.sys).resolvedModule?.resolvedFileName;
}

/** The folder of the installed package that holds `path`; empty outside node_modules. */
function installRootOf(path: string): string {
  return /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? "";
}

/**
 * Returns whether the package that `specifier` names is in node_modules, even if TypeScript
 * resolves no file in it.
 */
function isInstalled(specifier: string, from: string): boolean {
  const name = /^(?:@[^/]+\/)?[^./#][^/]*/.exec(specifier)?.[0];
  if (name === undefined) return false;
  const manifest = ts.findConfigFile(
    posix.dirname(from),
    (file) => ts.sys.fileExists(file),
    `node_modules/${name}/package.json`,
  );
  return (
    manifest !== undefined && installRootOf(realpathSync(manifest).replaceAll("\\", "/")) !== ""
  );
}
