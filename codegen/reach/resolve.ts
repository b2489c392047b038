/**
 * Resolves import specifiers as TypeScript does, and distinguishes the user's own files from
 * libraries.
 */
import { realpathSync } from "node:fs";
import { isBuiltin } from "node:module";
import { posix } from "node:path";
import { ts } from "ts-morph";
import { present } from "../../dsl/support/defined-fields.ts";
import { compilerHost } from "../files/compiler-host.ts";
import { packageRoot } from "../files/own-package.ts";
import { LocalPackages, installRootOf } from "./local-packages.ts";
import { Configs } from "./tsconfig.ts";

const packageName = "aura-choreography";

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

/** The user's file to which an import leads, if any. */
export function fileOf(resolution: Resolution): string | undefined {
  return resolution.kind === "own" ? resolution.path : undefined;
}

const declarationEnding = /\.d\.([cm]?)ts$/;

export class Resolver {
  readonly configs: Configs = new Configs();
  readonly packages: LocalPackages = new LocalPackages();
  readonly #resolved = new Map<string, Resolution>();

  resolve(specifier: string, from: string): Resolution {
    const projects = this.configs.governing(from).map(({ path }) => path);
    const key = [specifier, posix.dirname(from), ...projects].join("\0");
    const resolution =
      this.#resolved.get(key) ?? this.resolveWith(this.#optionsFor(from), specifier, from);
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
    if (this.resolve(specifier, from).kind !== "missing") return false;
    const manifest = installedManifest(specifier, from);
    return manifest === undefined || this.packages.copyAround(manifest, from) !== undefined;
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
    const manifest =
      installRootOf(path) && compilerHost.readFile(`${installRootOf(path)}/package.json`);
    return manifest?.includes(`"${packageName}":`) === true ? path : undefined;
  }

  /**
   * Returns whether a tsconfig's `paths`, `baseUrl` or `customConditions` decide where an import leads.
   * @param candidates the options to try; by default, those of the projects of `from`
   */
  isRedirected(
    specifier: string,
    from: string,
    candidates: readonly ts.CompilerOptions[] = this.#optionsFor(from),
  ): boolean {
    const plain = candidates.map(({ moduleResolution }) => present({ moduleResolution }));
    return (
      fileOf(this.resolveWith(plain, specifier, from)) !==
      fileOf(this.resolveWith(candidates, specifier, from))
    );
  }

  /** Resolves an import with the first of `candidates` that finds a file. */
  resolveWith(
    candidates: readonly ts.CompilerOptions[],
    specifier: string,
    from: string,
  ): Resolution {
    if (isAlwaysLibrary(specifier)) {
      const name = isBuiltin(specifier) ? specifier.replace(/^(?:node:)?/, "node:") : packageName;
      return { kind: "library", name };
    }
    for (const options of candidates) {
      const path = resolveModuleFile(specifier, from, options);
      if (path === undefined) continue;
      // This package's files are a library, even through a relative import. Only among the built-in
      // protocols do they count as the author's own code.
      if (packageFolderOf(path) !== undefined && !(isBuiltIn(path) && isBuiltIn(from))) {
        return { kind: "library", name: packageName };
      }
      if (this.isInOtherPackage(path, from)) return { kind: "library", name: specifier };
      if (!declarationEnding.test(path)) return { kind: "own", path };
      const code = [
        resolveModuleFile(specifier, from, { ...options, noDtsResolution: true }),
        path.replace(declarationEnding, ".$1js"),
      ].find((each) => each !== undefined && compilerHost.fileExists(each));
      return { kind: "own", path: code ?? path, types: path };
    }
    return { kind: "missing", name: specifier };
  }

  /**
   * Returns whether `path` is in an installed package other than that of `from`. A workspace package
   * is the user's own, whether a link leads out of node_modules to it or it was copied there.
   */
  isInOtherPackage(path: string, from: string): boolean {
    const root = installRootOf(path);
    return (
      root !== "" &&
      root !== installRootOf(from) &&
      this.packages.copyAround(path, from) === undefined
    );
  }

  /** The options of the projects that govern `from`, and then of the others, for imports that those miss. */
  #optionsFor(from: string): readonly ts.CompilerOptions[] {
    const configs = new Set([...this.configs.governing(from), ...this.configs.around(from)]);
    return configs.size === 0 ? [{}] : [...configs].map(({ options }) => options);
  }
}

/** Returns whether `specifier` names this package or a module of Node, which no setting redirects. */
export function isAlwaysLibrary(specifier: string): boolean {
  return specifier.split("/")[0] === packageName || isBuiltin(specifier);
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
  const { resolvedModule } = ts.resolveModuleName(
    specifier,
    from,
    withBundlerResolution(options),
    compilerHost,
  );
  return resolvedModule?.resolvedFileName;
}

/**
 * Returns the package.json of the package that `specifier` names if that is in node_modules, even
 * if TypeScript resolves no file in it.
 */
function installedManifest(specifier: string, from: string): string | undefined {
  const name = /^(?:@[^/]+\/)?[^./#][^/]*/.exec(specifier)?.[0];
  if (name === undefined) return undefined;
  const manifest = ts.findConfigFile(
    posix.dirname(from),
    compilerHost.fileExists,
    `node_modules/${name}/package.json`,
  );
  const real = manifest === undefined ? "" : realpathSync(manifest).replaceAll("\\", "/");
  return installRootOf(real) === "" ? undefined : real;
}
