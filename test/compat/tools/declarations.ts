/** The exports of the built package, as its declaration files and its modules have them. */
import { readFileSync } from "node:fs";
import { ts } from "ts-morph";

interface Export {
  readonly name: string;
  /** The declared symbol, behind any re-export. */
  readonly symbol: ts.Symbol;
  readonly isValue: boolean;
}

interface Entry {
  /** A key of `exports` in package.json, such as `./server`. */
  readonly subpath: string;
  /** The name to import, such as `aura-choreography/server`. */
  readonly specifier: string;
  readonly exports: readonly Export[];
}

export interface Api {
  readonly entries: readonly Entry[];
  readonly checker: ts.TypeChecker;
  /** The symbols of all entries' exports. */
  readonly exported: ReadonlySet<ts.Symbol>;
}

const printer = ts.createPrinter({ removeComments: true });

/** A node's code on one line, without comments and the modifiers that say nothing to a caller. */
export function textOf(node: ts.Node): string {
  return printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replaceAll(/import\("[^"]*"\)\.|\b(?:export|declare|readonly) /g, "")
    .replaceAll(/\s+/g, " ");
}

/** False for a declaration of a dependency or of the standard library. */
export function isOwn(node: ts.Node): boolean {
  return !node.getSourceFile().fileName.includes("node_modules");
}

export function hasTag(symbol: ts.Symbol, tag: string): boolean {
  return symbol.getJsDocTags().some(({ name }) => name === tag);
}

function exportOf(exported: ts.Symbol, values: object, checker: ts.TypeChecker): Export {
  const isAlias = (exported.flags & ts.SymbolFlags.Alias) !== 0;
  const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
  return { name: exported.name, symbol, isValue: exported.name in values };
}

export async function readApi(): Promise<Api> {
  const manifest: { name: string; exports: Record<string, { types?: string }> } = JSON.parse(
    readFileSync("package.json", "utf8"),
  );
  const roots = Object.values(manifest.exports).flatMap(({ types }) => types ?? []);
  // The compiler of ts-morph has no standard library on disk, and members inherited through `Pick` need one.
  const library = "node_modules/typescript-5.9/lib/lib.es5.d.ts";
  const program = ts.createProgram([library, ...roots], {
    module: ts.ModuleKind.NodeNext,
    noLib: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const exportsOf = async (specifier: string, types: string): Promise<readonly Export[]> => {
    const file = program.getSourceFile(types);
    const module = file && checker.getSymbolAtLocation(file);
    if (module === undefined) throw new Error(`${types} is missing: run "npm run build"`);
    const values: object = await import(specifier);
    return checker
      .getExportsOfModule(module)
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .map((symbol) => exportOf(symbol, values, checker));
  };
  const entries: Entry[] = [];
  for (const [subpath, { types }] of Object.entries(manifest.exports)) {
    const specifier = manifest.name + subpath.slice(1);
    const exports = types === undefined ? [] : await exportsOf(specifier, types);
    entries.push({ subpath, specifier, exports });
  }
  const symbols = entries.flatMap(({ exports }) => exports.map(({ symbol }) => symbol));
  return { entries, checker, exported: new Set(symbols) };
}
