/** Finds the tsconfig that governs a file, as `tsc -b` and editors choose it. */
import { posix, sep } from "node:path";
import { ts } from "ts-morph";
import { compilerHost } from "../files/compiler-host.ts";
import { sourceLine } from "../files/generated-mark.ts";

/** A tsconfig file, merged with those that it extends. */
export interface Config {
  readonly path: string;
  readonly options: ts.CompilerOptions;
  /** The paths of the projects that it references. */
  readonly references: readonly string[];
  /** Why the options may be incomplete, as when the file is half written. */
  readonly fault: string | undefined;
  /** False if it only lists other projects. */
  readonly hasSources: boolean;
  /** Tells whether `files`, `include` and `exclude` select `file`. */
  includes(file: string): boolean;
}

export function nearestConfig(path: string): string | undefined {
  return ts.findConfigFile(posix.dirname(path.replaceAll(sep, "/")), compilerHost.fileExists);
}

/** The compiler's codes for an `extends` that is unreadable, missing or circular. */
const extendsErrors: ReadonlySet<number> = new Set([5083, 6053, 18_000]);
/** The compiler's syntax errors have lower codes. Later ones include options that only a newer compiler knows. */
const FIRST_SEMANTIC_ERROR = 2000;

export function readConfig(path: string): Config {
  const blanks: string[] = [];
  const parse = (readDirectory: ts.ParseConfigHost["readDirectory"]) =>
    ts.getParsedCommandLineOfConfigFile(path, undefined, {
      ...compilerHost,
      readDirectory,
      readFile: (file) => {
        const text = compilerHost.readFile(file);
        if (text?.trim() === "") blanks.push(file);
        return text;
      },
      onUnRecoverableConfigFileDiagnostic: () => undefined,
    });
  // Listing the sources is slow, so it waits until a file in one of their folders asks.
  const parsed = parse(() => []);
  const folders = Object.keys(parsed?.wildcardDirectories ?? {});
  let listed: ReadonlySet<string> | undefined;
  return {
    path,
    options: parsed?.options ?? {},
    references: (parsed?.projectReferences ?? []).map(ts.resolveProjectReferencePath),
    fault:
      faultOf(parsed) ?? (blanks.length > 0 ? "is empty, or extends an empty file" : undefined),
    hasSources: folders.length > 0 || (parsed?.fileNames.length ?? 0) > 0,
    includes: (file) => {
      if (parsed?.fileNames.includes(file) === true) return true;
      const lowered = file.toLowerCase();
      if (!folders.some((folder) => lowered.startsWith(folder.toLowerCase()))) return false;
      listed ??= new Set(parse((...query) => ts.sys.readDirectory(...query))?.fileNames);
      return listed.has(file);
    },
  };
}

function faultOf(parsed: ts.ParsedCommandLine | undefined): string | undefined {
  if (parsed === undefined) return "cannot be read";
  const codes = ts.getConfigFileParsingDiagnostics(parsed).map(({ code }) => code);
  if (codes.some((code) => code < FIRST_SEMANTIC_ERROR))
    return "has a syntax error, or extends a file with one";
  return codes.some((code) => extendsErrors.has(code))
    ? "extends a file that cannot be read"
    : undefined;
}

/** Reads each tsconfig once. */
export class Configs {
  readonly #read = new Map<string, Config>();
  readonly #governing = new Map<string, readonly Config[]>();

  /**
   * Returns the projects that compile `file`, the preferred one first. If none includes it, any
   * project may import it, so all are returned.
   */
  governing(file: string): readonly Config[] {
    const found = this.#governing.get(file) ?? this.#choose(file);
    this.#governing.set(file, found);
    return found;
  }

  /** Returns the tsconfig.json nearest to `file`, and then all that it references, transitively. */
  around(file: string): readonly Config[] {
    return this.#withReferences(nearestConfig(file));
  }

  #choose(file: string): readonly Config[] {
    const around = this.around(file);
    // As an editor does, also ask the solutions further up, but not for a build's JavaScript.
    const above = /\.[cm]?tsx?$/.test(file) ? configsAbove(around[0]?.path) : [];
    const solutions = above.filter((path) => this.#at(path).references.length > 0);
    if (around.length <= 1 && solutions.length === 0) return around;
    const owners = this.#ownersAmong(around, file);
    if (owners.length > 0) return owners;
    const source = sourceOf(file);
    if (source !== undefined) return this.governing(source);
    for (const solution of solutions) {
      const referenced = this.#ownersAmong(this.#withReferences(solution).slice(1), file);
      if (referenced.length > 0) return referenced;
    }
    const compiling = around.filter(({ hasSources }) => hasSources);
    return compiling.length > 0 ? compiling : around;
  }

  /**
   * Returns those of `projects` that include `file`. A project leaves a file to one that it
   * references, since it then only reads that one's output.
   */
  #ownersAmong(projects: readonly Config[], file: string): readonly Config[] {
    const including = projects.filter((each) => each.includes(file));
    const owners = including.filter((each) =>
      this.#withReferences(each.path).every(
        (other) => other === each || !including.includes(other),
      ),
    );
    // In a cycle of references, each leaves it to the next.
    return owners.length > 0 ? owners : including;
  }

  #withReferences(first: string | undefined): readonly Config[] {
    const found = new Set(first === undefined ? [] : [this.#at(first)]);
    for (const { references } of found) for (const path of references) found.add(this.#at(path));
    return [...found];
  }

  #at(path: string): Config {
    const config = this.#read.get(path) ?? readConfig(path);
    this.#read.set(path, config);
    return config;
  }
}

/** Returns each tsconfig.json in the folders above that of `config`, the nearest first. */
function configsAbove(config: string | undefined): readonly string[] {
  const next = config === undefined ? undefined : nearestConfig(posix.dirname(config));
  return next === undefined || next === config ? [] : [next, ...configsAbove(next)];
}

/**
 * Returns the source of a generated file or of a fragment's expansion, whose imports these repeat.
 */
function sourceOf(file: string): string | undefined {
  const expanded = /^(.+)\.\d+\.instance\.ts$/.exec(file)?.[1];
  if (expanded !== undefined || !/\/generated\/[^/]+$/.test(file)) return expanded;
  const name = sourceLine.exec(compilerHost.readFile(file) ?? "")?.[1];
  return name === undefined ? undefined : posix.join(file, "../..", posix.basename(name));
}
