/** Finds where a digest may cover other code than the application runs (AURA1809). */
import { ts } from "ts-morph";
import { digestOf } from "../digest/digest.ts";
import { compilerHost } from "../files/compiler-host.ts";
import {
  filesOfBuild,
  isCompiledSource,
  isCompilerOutput,
  jsonIn,
  matchesSource,
  newerSource,
  packageAround,
  sourceOfBuilt,
} from "../project/built-files.ts";
import { originalOf, staleFileOf } from "../project/copied-files.ts";
import type { SourceProblem } from "../problem.ts";
import type { FollowedImport } from "../reach/graph.ts";
import { fileOf } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { placeOfNode } from "../read/source.ts";
import { bindingsOf } from "../reach/scope.ts";
import { nodesIn, specifierOf } from "../reach/syntax.ts";
import { allowAdvice, headerAllows, statementAllows } from "./allow.ts";

/** The export conditions that a bundler sets for some builds of an application and not for others. */
const buildConditions: readonly string[] = ["browser", "node", "development", "production"];

/** A reason to doubt a digest, at the import or the use of the code in question. */
interface Doubt extends Pick<SourceProblem, "what" | "todo" | "files"> {
  readonly node: ts.Node;
}

export function importErrors(choreography: SourceChoreography): readonly SourceProblem[] {
  const { unread, imports } = digestOf(choreography);
  const entries = imports.flatMap(({ from, file }) =>
    file === undefined || packageAround(file.fileName) === packageAround(from.fileName)
      ? []
      : file.fileName,
  );
  const doubts = [
    ...unread.map(({ use, cause }) => ({
      node: use,
      what: `${cause}, so the digest may differ from that of a complete build`,
      todo: "Install or build it, or correct the import; then run aura generate",
    })),
    ...imports.flatMap((each) => new ImportCheck(each).doubts(choreography.file, entries)),
  ];
  return errorsOf(doubts, choreography);
}

/**
 * Returns the errors for an import of `choreography` that a bundler resolves to `path`.
 * @param path a real path with forward slashes
 */
export function bundlerErrors(
  choreography: SourceChoreography,
  followed: FollowedImport,
  path: string,
): readonly SourceProblem[] {
  return errorsOf(new ImportCheck(followed).bundledAs(path), choreography);
}

/** The advice names the header, because the import may be in a build, where no comment lasts. */
function errorsOf(
  doubts: readonly Doubt[],
  choreography: SourceChoreography,
): readonly SourceProblem[] {
  const code = "AURA1809";
  if (doubts.length === 0 || headerAllows(choreography, code)) return [];
  // One cause, such as a broken tsconfig, can show at many imports.
  const byCause = new Map<string, Doubt[]>();
  for (const doubt of doubts) byCause.set(doubt.what, [...(byCause.get(doubt.what) ?? []), doubt]);
  return [...byCause.values()]
    .filter((same) => !same.some(({ node }) => statementAllows(importOf(node), code)))
    .flatMap((same) => same.slice(0, 1))
    .map(({ node, todo, ...doubt }) => ({
      ...doubt,
      code,
      protocol: choreography.global.name,
      todo: `${todo}. ${allowAdvice(code, "in the header")}`,
      places: [placeOfNode(node)],
    }));
}

/** Returns the import statement of the name `node`, or else `node`. */
function importOf(node: ts.Node): ts.Node {
  const [declaration] =
    (ts.isIdentifier(node) && bindingsOf(node.getSourceFile()).get(node.text)) || [];
  return ts.findAncestor(declaration, ts.isImportDeclaration) ?? node;
}

/** Compares the file that the digest read for an import with the files that could run instead. */
class ImportCheck {
  readonly #import: FollowedImport;
  readonly #from: string;
  /** The file that the digest covers; `undefined` for a library. */
  readonly #digested: string | undefined;

  constructor(followed: FollowedImport) {
    this.#import = followed;
    this.#from = followed.from.fileName;
    this.#digested = fileOf(followed.resolver.resolve(followed.specifier, this.#from));
  }

  /**
   * @param contract the path of the choreography whose digest followed the import
   * @param entries the files through which this digest enters other packages
   */
  doubts(contract: string, entries: readonly string[]): readonly Doubt[] {
    const digested = this.#digested;
    const stale =
      digested === undefined
        ? []
        : [...this.#staleCopy(digested), ...this.#staleBuild(digested, entries)];
    if (this.#import.specifier.startsWith(".")) return stale;
    return [...this.#brokenSettings(), ...stale, ...this.#rivals(contract)];
  }

  bundledAs(path: string): readonly Doubt[] {
    return this.#compare(
      this.#import.resolver.isInOtherPackage(path, this.#from) ? undefined : path,
      "in the bundler",
      "Give the tsconfig the bundler's aliases as paths, and its conditions as customConditions",
      () => true,
    );
  }

  #brokenSettings(): readonly Doubt[] {
    const configs = this.#import.resolver.configs.around(this.#from);
    const folder = this.#digested === undefined ? undefined : packageAround(this.#digested);
    const manifests = (folder === undefined ? [] : [`${folder}/package.json`])
      .filter((path) => jsonIn(path) === undefined)
      .map((path) => ({ path, fault: "is not JSON" }));
    return [...configs, ...manifests].flatMap(({ path, fault }) =>
      fault === undefined
        ? []
        : this.#doubt(
            `${path} ${fault}, so the digest may cover other code than the application runs`,
            "Correct it; then run aura generate",
            [path],
          ),
    );
  }

  /** Resolves the import as other projects and other builds do. */
  #rivals(contract: string): readonly Doubt[] {
    const { resolver, specifier } = this.#import;
    const [own, ...others] = resolver.configs.governing(this.#from);
    const options = own?.options ?? {};
    const compareWith = (rival: ts.CompilerOptions, where: string, todo: string) => {
      const found = resolver.resolveWith([rival], specifier, this.#from);
      // An import that one project cannot resolve is an error of that project's compiler.
      return found.kind === "missing" ? [] : this.#compare(fileOf(found), where, todo);
    };
    // tsx, esbuild and Next.js ignore references, and apply the nearest tsconfig.json.
    const nearest = resolver.configs
      .around(this.#from)
      .slice(0, 1)
      .filter(
        (each) => each !== own && resolver.isRedirected(specifier, this.#from, [each.options]),
      );
    const projects = [...others, ...nearest].flatMap(({ path, options: rival }) =>
      compareWith(
        rival,
        `with ${path}`,
        "Give both tsconfigs the same paths and customConditions",
      ).map((doubt) => ({ ...doubt, files: [...(doubt.files ?? []), path] })),
    );
    if (this.#digested === undefined) return projects;
    // A bundle has one set of conditions, so the application's also apply inside a package.
    const shared = resolver.configs.governing(contract)[0]?.options.customConditions ?? [];
    const conditions = [...shared, ...buildConditions].flatMap((condition) =>
      compareWith(
        {
          ...options,
          ...(condition === "browser" && { moduleResolution: ts.ModuleResolutionKind.Bundler }),
          customConditions: [...(options.customConditions ?? []), condition],
        },
        `under the condition "${condition}"`,
        "Export the code that the contract uses from one file under all conditions",
      ),
    );
    // A package can name its source as its types, which the digest then reads, and run its build.
    const emitted = this.#digested.replace(/\.([cm]?)tsx?$/, ".$1js");
    return [
      ...projects,
      ...conditions,
      ...compareWith(
        { ...options, noDtsResolution: true },
        "at run time",
        "Let the package's types and its code come from the same source",
      ),
      ...(emitted !== this.#digested && compilerHost.fileExists(emitted)
        ? this.#staleBuilds(emitted)
        : []),
    ];
  }

  /**
   * A source and its builds count as the same code while those builds are current.
   * @param mustMatch selects the builds for which a later date is not enough. By default those of
   * tsc, since a package's own bundler may write code that cannot be compared.
   */
  #compare(
    rival: string | undefined,
    where: string,
    todo: string,
    mustMatch: (built: string) => boolean = isCompilerOutput,
  ): readonly Doubt[] {
    const digested = this.#digested;
    if (rival === digested) return [];
    if (rival !== undefined && digested !== undefined && originOf(rival) === originOf(digested)) {
      const stale = this.#staleBuilds(rival);
      if (stale.length > 0) return stale;
      const builds = [rival, digested].filter(mustMatch);
      if (builds.every((built) => matchesSource(built, this.#import.resolver))) return [];
      const old = this.#staleBuilds(digested);
      if (old.length > 0) return old;
    }
    const named = (path: string | undefined): string => path ?? "an installed package";
    const what = `the digest takes "${this.#import.specifier}" from ${named(digested)}, but ${where} it is ${named(rival)}`;
    const files = [digested, rival].filter((path) => path !== undefined);
    return [this.#doubt(`${what}, so an edit there keeps the digest`, todo, files)];
  }

  /** The digest reads a package's copy, since that runs. An edit of its original would go unnoticed. */
  #staleCopy(path: string): readonly Doubt[] {
    const copy = this.#import.resolver.packages.copyAround(path, this.#from);
    const stale = copy === undefined ? undefined : staleFileOf(copy, path);
    if (stale === undefined) return [];
    return [
      this.#doubt(
        `${stale.copied} differs from its original ${stale.original}, so the digest may differ from that of a new installation`,
        "Delete node_modules and install again; then run aura generate",
        [stale.copied, stale.original],
      ),
    ];
  }

  /** The dates of a copy's files are those of its installation, so a build is judged by its original. */
  #uncopied(path: string): string | undefined {
    const copy = this.#import.resolver.packages.copyAround(path, this.#from);
    return copy === undefined ? path : originalOf(copy, path);
  }

  /** Checks a build that the digest does not read, and so also the files that it imports. */
  #staleBuilds(entry: string): readonly Doubt[] {
    const files = filesOfBuild(entry, this.#import.resolver);
    return files.flatMap((file) => this.#staleBuild(file, [entry]));
  }

  /** @param entries are compared in place of `built` if they import it, since a chunk has no source of its own */
  #staleBuild(path: string, entries: readonly string[]): readonly Doubt[] {
    const { resolver } = this.#import;
    const built = this.#uncopied(path);
    if (built === undefined) return [];
    const source = sourceOfBuilt(built);
    const newer = source === undefined ? undefined : newerSource(built, source, resolver);
    if (newer === undefined) return [];
    // A checkout or a comment makes a source newer too, and an incremental build then writes nothing.
    if (isCompiledSource(built, resolver)) return [];
    const importers = entries
      .flatMap((entry) => this.#uncopied(entry) ?? [])
      .filter(
        (entry) =>
          packageAround(entry) === packageAround(built) &&
          filesOfBuild(entry, resolver).includes(built),
      );
    const compared = importers.length > 0 ? importers : [built];
    if (compared.every((entry) => matchesSource(entry, resolver))) return [];
    return [
      this.#doubt(
        `${built} is older than its source ${newer}, so the digest may cover other code than the application runs`,
        "Build that package; then run aura generate",
        [built, newer],
      ),
    ];
  }

  #doubt(what: string, todo: string, files: readonly string[]): Doubt {
    const { from, specifier } = this.#import;
    const statement = nodesIn(from).find((node) => specifierOf(node) === specifier);
    return { node: statement ?? from, what, todo, files };
  }
}

function originOf(path: string): string {
  return sourceOfBuilt(path) ?? path;
}
