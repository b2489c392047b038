/**
 * Lays out the files of a frozen version (the self-contained copy of a protocol that `aura freeze`
 * writes), and rewrites their imports to point at each other. Built JavaScript may be converted to
 * unchecked TypeScript, because `tsc` would otherwise leave its copy out of the build.
 */
import { posix } from "node:path";
import { asCommonJs, asTypeScript, facade, isEsModule, isJavaScript } from "./javascript.ts";
import { isWithin } from "./sources.ts";
import type { Import, Source } from "./sources.ts";
import { generatedMark, generatedMarkLine } from "../files/generated-mark.ts";

/**
 * The suffix of a facade: a module that re-exports converted JavaScript with the types of its
 * declaration file.
 */
const FACADE = ".typed.ts";

export class Copies {
  /** Maps each original path to the path of its copy. */
  readonly #copyPaths: ReadonlyMap<string, string>;
  readonly #sources: readonly Source[];
  readonly #extension: string;
  /**
   * Maps each JavaScript file that is converted to TypeScript to the path of its converted copy.
   */
  readonly #converted: ReadonlyMap<string, string>;

  /**
   * Plans a copy of each of `sources`, keeping their layout below their common folder.
   * @param folder the folder that receives the copies
   * @param extension the extension in the project's imports of TypeScript modules: `.ts` or `.js`
   * @param toConvert the JavaScript files to copy as TypeScript
   */
  constructor(
    sources: readonly Source[],
    folder: string,
    extension: string,
    toConvert: readonly Source[],
  ) {
    const paths = sources.map(({ path }) => path);
    const root = paths.reduce(commonFolder, posix.dirname(paths[0] ?? ""));
    this.#copyPaths = new Map(
      paths.map((path) => [
        path,
        posix.join(folder, escapeIgnoredFolders(posix.relative(root, path))),
      ]),
    );
    this.#sources = sources;
    this.#extension = extension;
    this.#converted = new Map(
      toConvert.map((each) => [
        each.path,
        `${this.#copyPathOf(each.path)}.code.${isEsModule(each) ? "mts" : "cts"}`,
      ]),
    );
  }

  /** Returns the text of every file to write, by path. */
  files(): ReadonlyMap<string, string> {
    return new Map([
      ...this.#sources.flatMap((source) => [
        ...this.#packageJsonFor(source),
        ...this.#typeStubs(source),
      ]),
      ...this.#facades(),
      ...this.#sources.map((source) => this.#file(source)),
    ]);
  }

  /**
   * Returns the specifier with which the file `from` imports the copy of `path`, or `path` itself
   * if it has no copy.
   */
  specifier(from: string, path: string): string {
    const relative = posix.relative(posix.dirname(from), this.#copyPathOf(path));
    const name = relative.replace(
      this.#extension === ".ts" ? /\.d\.([cm]?)ts$/ : /(?:\.d)?\.([cm]?)tsx?$/,
      ".$1js",
    );
    return name.startsWith("../") ? name : `./${name}`;
  }

  #copyPathOf(path: string): string {
    return this.#copyPaths.get(path) ?? path;
  }

  /**
   * Returns the path and text of the copy of `source`, converted to TypeScript if it is in
   * `#converted`.
   */
  #file(source: Source): readonly [string, string] {
    const outputPath = this.#converted.get(source.path);
    if (outputPath === undefined)
      return [this.#copyPathOf(source.path), this.#relinkedText(source)];
    if (isEsModule(source)) return [outputPath, asTypeScript(this.#relinkedText(source))];
    const required = source.imports
      .filter(({ target }) => target.kind === "own")
      .map((each) => this.#relink(each, source.path));
    return [outputPath, asCommonJs(this.#relinkedText(source), required)];
  }

  /**
   * Returns the path and text of a facade for each converted module that TypeScript code imports.
   */
  #facades(): readonly (readonly [string, string])[] {
    const facades = new Map<string, string>();
    for (const { path: from, imports } of this.#sources)
      for (const { target } of imports) {
        if (target.kind !== "own" || target.types === undefined) continue;
        const outputPath = this.#moduleFor(from, target.path, target.types);
        const code = this.#converted.get(target.path);
        const source = this.#sources.find(({ path }) => path === target.path);
        if (
          !source ||
          code === undefined ||
          !outputPath.endsWith(FACADE) ||
          facades.has(outputPath)
        )
          continue;
        const types = this.specifier(outputPath, target.types);
        facades.set(
          outputPath,
          facade(source, target.types, this.specifier(outputPath, code), types),
        );
      }
    return [...facades];
  }

  /**
   * Returns the file that `from` should import for the module `path`. For a converted module,
   * JavaScript imports the code, a declaration file the types, and TypeScript the facade with both.
   */
  #moduleFor(from: string, path: string, types: string | undefined): string {
    const code = this.#converted.get(path);
    if (code === undefined) return path;
    if (types === undefined || isJavaScript(from)) return code;
    return /\.d\.[cm]?ts$/.test(from) ? types : this.#copyPathOf(path) + FACADE;
  }

  /**
   * Returns a source's text with its imports pointed at the copies, and a generated file's first
   * line marked as frozen. It rewrites the last import first, so that earlier offsets stay valid.
   */
  #relinkedText({ path, text, imports }: Source): string {
    const relinked = imports.reduceRight((result, each) => {
      const { specifier } = each;
      const moved = JSON.stringify(this.#relink(each, path));
      return result.slice(0, specifier.getStart()) + moved + result.slice(specifier.end);
    }, text);
    return relinked.replace(generatedMarkLine, `${generatedMark} and frozen: do not edit.`);
  }

  /**
   * Returns the specifier that the copy of `from` must use for one of its imports. The user's own
   * code is imported from its copy, or from its original place if it is shared. A package keeps its
   * name.
   */
  #relink({ specifier: { text }, target }: Import, from: string): string {
    const isRelative = text.startsWith(".");
    if (target.kind === "own" && (isRelative || this.#copyPaths.has(target.path))) {
      const module = this.#moduleFor(from, target.path, target.types);
      const name = this.specifier(this.#copyPathOf(from), module);
      // tsc does not rewrite extensions inside `require`, so name the emitted JavaScript file.
      return this.#converted.get(from)?.endsWith(".cts") === true
        ? name.replace(/(?<=\.[cm])ts$/, "js")
        : name;
    }
    if (!isRelative) return text;
    return posix.relative(
      posix.dirname(this.#copyPathOf(from)),
      posix.join(posix.dirname(from), text),
    );
  }

  /**
   * Returns a package.json that sets the module type of a copied `.js` file, since the original one
   * is not copied. Returns none if TypeScript is copied in or below that folder, whose module type
   * it would change too.
   */
  #packageJsonFor(source: Source): readonly (readonly [string, string])[] {
    const { path } = source;
    const folder = posix.dirname(path);
    const hasTypeScript = this.#sources.some(
      (each) =>
        isWithin(folder, each.path) &&
        (/(?<!\.d)\.tsx?$/.test(each.path) || this.#converted.has(each.path)),
    );
    if (!path.endsWith(".js") || hasTypeScript) return [];
    const type = isEsModule(source) ? "module" : "commonjs";
    return [[posix.join(this.#copyPathOf(path), "../package.json"), `{ "type": "${type}" }\n`]];
  }

  /**
   * Returns declaration stubs beside copied JavaScript. A relative import only finds declarations
   * there, whereas a package can keep them elsewhere.
   */
  #typeStubs({ imports }: Source): readonly (readonly [string, string])[] {
    return imports.flatMap(({ target }) => {
      if (target.kind !== "own" || this.#converted.has(target.path)) return [];
      const types = this.#sources.find(({ path }) => path === target.types);
      const stub = this.#copyPathOf(target.path).replace(/\.([cm]?)js$/, ".d.$1ts");
      if (types === undefined || stub === this.#copyPathOf(types.path)) return [];
      const exported = /\b(?:export|as) default\b/.test(types.text) ? ["*", "{ default }"] : ["*"];
      const from = JSON.stringify(this.specifier(stub, types.path));
      return [[stub, exported.map((names) => `export ${names} from ${from};\n`).join("")] as const];
    });
  }
}

function commonFolder(folder: string, path: string): string {
  return isWithin(folder, path) ? folder : commonFolder(posix.dirname(folder), path);
}

/**
 * Prefixes `_` to folder names that projects usually ignore or clean, because a frozen version must
 * be committed.
 */
function escapeIgnoredFolders(path: string): string {
  return path.replaceAll(/(?<=^|\/)(generated|dist|build|out|node_modules|\.pnpm)(?=\/)/g, "_$1");
}
