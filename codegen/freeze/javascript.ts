/**
 * Converts built JavaScript for a frozen version, the copy of a protocol that `aura freeze` writes.
 * `tsc` would leave JavaScript out of its `outDir`, so it is copied as unchecked TypeScript. A
 * facade module then gives that copy the types of its declaration file.
 */
import { ts } from "ts-morph";
import { reservedWords } from "../write/imports.ts";
import type { Source } from "./sources.ts";

const UNCHECKED = "// @ts-nocheck\n";

export function isJavaScript(path: string): boolean {
  return /\.[cm]?js$/.test(path);
}

export function isEsModule({ path, text }: Source): boolean {
  if (!path.endsWith(".js")) return path.endsWith(".mjs");
  return ts.isExternalModule(ts.createSourceFile(path, text, ts.ScriptTarget.Latest));
}

/**
 * Returns the JavaScript files to convert: those with declaration files, and all that they load.
 * Returns none at all if any of them is not in strict mode, since conversion could change its
 * behaviour.
 *
 * Other JavaScript is left alone. The project needs `allowJs` for it, so `tsc` emits it anyway, and
 * converting it would lose its JSDoc types.
 */
export function javaScriptToConvert(sources: readonly Source[]): readonly Source[] {
  const targetsOf = ({ imports }: Source) =>
    imports.flatMap(({ target }) => (target.kind === "own" ? target : []));
  const sourceAt = ({ path }: { readonly path: string }): readonly Source[] =>
    sources.filter((each) => each.path === path && isJavaScript(path));
  const declared = sources.flatMap(targetsOf).filter(({ types }) => types !== undefined);
  const built = new Set(declared.flatMap(sourceAt));
  for (const source of built)
    for (const next of targetsOf(source).flatMap(sourceAt)) built.add(next);
  return [...built].every(isStrict) ? [...built] : [];
}

/**
 * Returns whether `source` runs in strict mode, as its TypeScript copy will: it is an ES module, or
 * starts with `"use strict"`.
 */
function isStrict(source: Source): boolean {
  if (isEsModule(source)) return true;
  const [first] = ts.createSourceFile(source.path, source.text, ts.ScriptTarget.Latest).statements;
  return (
    first !== undefined &&
    ts.isExpressionStatement(first) &&
    ts.isStringLiteral(first.expression) &&
    first.expression.text === "use strict"
  );
}

/**
 * Wraps CommonJS source as unchecked TypeScript.
 * @param required the modules that it loads with `require`, which `tsc` does not follow
 */
export function asCommonJs(text: string, required: readonly string[]): string {
  const imports = required.map((each) => `import type {} from ${JSON.stringify(each)};\n`);
  // Reset `exports` to drop the `__esModule` flag that tsc adds, which would change what a default
  // import gets.
  return asTypeScript(text, `${imports.join("")}module.exports = exports = {};\n`);
}

export function asTypeScript(text: string, prologue: string = ""): string {
  return UNCHECKED + prologue + text.replace(/^#!.*|(?<=^|\n)\/\/ *@ts-check\b/g, "");
}

/**
 * Returns the source of a module that has the values of the module `code` and the types of the
 * module `types`. Its `declare` statements shadow those of `export *` for the compiler, and are
 * erased at run time.
 * @param declarations the path of the original of `types`
 */
export function facade(source: Source, declarations: string, code: string, types: string): string {
  const program = ts.createProgram([declarations], {
    module: ts.ModuleKind.Preserve,
    noLib: true,
    types: [],
  });
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(declarations);
  const module = file && checker.getSymbolAtLocation(file);
  const exported = module === undefined ? [] : checker.getExportsOfModule(module);
  const codeSpecifier = JSON.stringify(code);
  const typesSpecifier = JSON.stringify(types);
  const defaultExport = exported.find(({ name }) => name === "default");
  const lines = [
    `import type * as $types from ${typesSpecifier};`,
    `export * from ${codeSpecifier};`,
    ...exported.flatMap((symbol) => {
      const { name } = symbol;
      if (symbol === defaultExport) return [];
      if ((resolveAlias(symbol, checker).flags & ts.SymbolFlags.Value) === 0)
        return `export type { ${name} } from ${typesSpecifier};`;
      if (reservedWords.has(name))
        return [
          `import { ${name} as $${name}Code } from ${codeSpecifier};`,
          `const $${name}: typeof $types.${name} = $${name}Code;`,
          `export { $${name} as ${name} };`,
        ];
      const aliases = typeAliases(symbol, name, `$types.${name}`, checker);
      return [`declare const ${name}: typeof $types.${name};`, ...aliases].map(
        (line) => `export ${line}`,
      );
    }),
  ];
  if (defaultExport !== undefined || !isEsModule(source))
    lines.push(
      `import $code from ${codeSpecifier};`,
      `import type $declared from ${typesSpecifier};`,
      "const $default: typeof $declared = $code;",
      ...(defaultExport === undefined
        ? []
        : typeAliases(defaultExport, "$default", "$declared", checker)),
      "export default $default;",
    );
  return `${UNCHECKED}${lines.join("\n")}\n`;
}

function resolveAlias(symbol: ts.Symbol, checker: ts.TypeChecker): ts.Symbol {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/**
 * Returns aliases for the types that the name of a class, an enum or a namespace declares besides
 * its value.
 */
function typeAliases(
  symbol: ts.Symbol,
  name: string,
  original: string,
  checker: ts.TypeChecker,
): readonly string[] {
  const target = resolveAlias(symbol, checker);
  const members = (
    target.flags & ts.SymbolFlags.Namespace ? checker.getExportsOfModule(target) : []
  )
    .filter((each) => /^[\w$]+$/.test(each.name) && each.name !== "default")
    .flatMap((each) =>
      typeAlias(resolveAlias(each, checker), each.name, `${original}.${each.name}`),
    );
  return [
    ...typeAlias(target, name, original),
    ...(members.length > 0 ? [`declare namespace ${name} { ${members.join(" ")} }`] : []),
  ];
}

function typeAlias(symbol: ts.Symbol, name: string, original: string): readonly string[] {
  if ((symbol.flags & ts.SymbolFlags.Type) === 0) return [];
  const declaration = symbol.declarations?.find(
    (each) =>
      ts.isClassDeclaration(each) ||
      ts.isInterfaceDeclaration(each) ||
      ts.isTypeAliasDeclaration(each),
  );
  const names = declaration?.typeParameters?.map((each) => each.name.text) ?? [];
  if (names.length === 0) return [`type ${name} = ${original};`];
  const optional = names.map((each) => `${each} = any`);
  return [`type ${name}<${optional.join(", ")}> = ${original}<${names.join(", ")}>;`];
}
