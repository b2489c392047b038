/**
 * The members that a user reaches through an export: its own, and those of its arguments and results. An option is
 * usually declared in a type that is not exported, behind aliases, intersections and conditional types.
 */
import { ts } from "ts-morph";
import { hasTag, isOwn } from "./declarations.ts";
import type { Api } from "./declarations.ts";
import { tierOf } from "./tiers.ts";

export interface Member {
  readonly name: string;
  /** A member of a union, an intersection or a conditional type can have several declarations. */
  readonly symbols: readonly ts.Symbol[];
  readonly declarations: readonly ts.Declaration[];
  /** Has the tag `@internal`. */
  readonly isInternal: boolean;
  /** Computed on demand, because some types reach most of the runtime. */
  readonly inner: () => Shape;
}

interface Argument {
  /** Counts from 1. */
  readonly position: number;
  readonly name: string;
  readonly shape: Shape;
}

export interface Shape {
  readonly members: readonly Member[];
  /** The exported types that a value has too. They are not expanded, because each has an entry of its own. */
  readonly named: readonly ts.Symbol[];
  readonly arguments: readonly Argument[];
  readonly result?: Shape;
}

interface Walk {
  readonly checker: ts.TypeChecker;
  /** The types that are named instead of expanded. */
  readonly isNamed: (symbol: ts.Symbol) => boolean;
  /** The members and the signatures on the way here, at which a recursive type stops. */
  readonly path: readonly ts.Declaration[];
  readonly calls: readonly ts.Declaration[];
}

/** The types that a value of this type can have, or holds as a promise or an array. */
function innerTypes(type: ts.Type, checker: ts.TypeChecker): readonly ts.Type[] | undefined {
  if (type.isUnionOrIntersection()) return type.types;
  if ((type.flags & ts.TypeFlags.Substitution) !== 0)
    return [(type as ts.SubstitutionType).baseType];
  if ((type.flags & ts.TypeFlags.Conditional) !== 0) {
    const { trueType, falseType } = (type as ts.ConditionalType).root.node;
    return [trueType, falseType].map((node) => checker.getTypeFromTypeNode(node));
  }
  if ((type.flags & ts.TypeFlags.TypeParameter) !== 0)
    return [checker.getBaseConstraintOfType(type) ?? checker.getUnknownType()];
  if (/^(?:Promise|PromiseLike|Array|ReadonlyArray)$/.test(type.getSymbol()?.name ?? ""))
    return checker.getTypeArguments(type as ts.TypeReference).slice(0, 1);
  return undefined;
}

interface Parts {
  readonly objects: readonly ts.Type[];
  readonly named: readonly ts.Symbol[];
}

function partsOf(
  types: readonly ts.Type[],
  { checker, isNamed }: Pick<Walk, "checker" | "isNamed">,
): Parts {
  const found = new Set(types);
  const objects: ts.Type[] = [];
  const named = new Set<ts.Symbol>();
  for (const type of found) {
    const name = [type.aliasSymbol, type.getSymbol()].find(
      (each) => each !== undefined && isNamed(each),
    );
    const inner = innerTypes(type, checker);
    if (name !== undefined) named.add(name);
    else if (inner !== undefined) for (const each of inner) found.add(each);
    else if ((type.flags & ts.TypeFlags.Object) !== 0) objects.push(type);
  }
  return { objects, named: [...named] };
}

function grouped<Item, Key>(items: readonly Item[], keyOf: (item: Item) => Key): Map<Key, Item[]> {
  const groups = new Map<Key, Item[]>();
  for (const item of items) groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item]);
  return groups;
}

function isPublic(declaration: ts.Declaration): boolean {
  const isPrivate = (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) !== 0;
  return isOwn(declaration) && !isPrivate;
}

function shapeOf(types: readonly ts.Type[], walk: Walk): Shape {
  return shapeOfParts(partsOf(types, walk), walk);
}

function membersOf(objects: readonly ts.Type[], walk: Walk): readonly Member[] {
  const properties = objects
    .flatMap((object) => object.getProperties())
    // Other names are private (`#name`), symbols (`__@name`), or exist only for the compiler (`~name`).
    .filter(({ name, declarations = [] }) => /^[a-z]/i.test(name) && declarations.some(isPublic));
  return [...grouped(properties, ({ name }) => name)].flatMap(([name, symbols]) => {
    const declarations = [...new Set(symbols.flatMap((symbol) => symbol.declarations ?? []))];
    if (declarations.some((declaration) => walk.path.includes(declaration))) return [];
    const inner = (): Shape => {
      const types = symbols.map((symbol) => walk.checker.getTypeOfSymbol(symbol));
      return shapeOf(types, { ...walk, path: [...walk.path, ...declarations] });
    };
    const isInternal = symbols.some((symbol) => hasTag(symbol, "internal"));
    return { name, symbols, declarations, isInternal, inner };
  });
}

function shapeOfParts({ objects, named }: Parts, walk: Walk): Shape {
  const members = membersOf(objects, walk);
  const signatures = objects
    .flatMap((object) => [...object.getCallSignatures(), ...object.getConstructSignatures()])
    .filter(({ declaration }) => declaration !== undefined && isPublic(declaration))
    .filter(({ declaration }) => !walk.calls.some((each) => each === declaration));
  if (signatures.length === 0) return { members, named, arguments: [] };
  const calls = [...walk.calls, ...signatures.flatMap(({ declaration }) => declaration ?? [])];
  const parameters = signatures.flatMap((signature) =>
    signature.parameters.map((symbol, at) => ({ symbol, position: at + 1 })),
  );
  const argumentOf = ([position, all]: [number, typeof parameters]): Argument => {
    const types = all.map(({ symbol }) => walk.checker.getTypeOfSymbol(symbol));
    return { position, name: all[0]?.symbol.name ?? "", shape: shapeOf(types, { ...walk, calls }) };
  };
  const results = signatures.map((signature) => signature.getReturnType());
  return {
    members,
    named,
    arguments: [...grouped(parameters, ({ position }) => position)].map(argumentOf),
    result: shapeOf(results, { ...walk, calls }),
  };
}

/** An export's own members include those of the exported types that it is an alias of. */
export function shapeOfExport(symbol: ts.Symbol, { checker, exported }: Api): Shape {
  const has = (flags: ts.SymbolFlags): boolean => (symbol.flags & flags) !== 0;
  const types = [
    ...(has(ts.SymbolFlags.Value) ? [checker.getTypeOfSymbol(symbol)] : []),
    ...(has(ts.SymbolFlags.Type) ? [checker.getDeclaredTypeOfSymbol(symbol)] : []),
  ];
  // An alias of the internal tier is exported only for the compiler, and is no name to a user.
  const isNamed = (each: ts.Symbol): boolean =>
    exported.has(each) &&
    ((each.flags & ts.SymbolFlags.TypeAlias) === 0 || tierOf(each) !== "internal");
  const parts = partsOf(types, { checker, isNamed: () => false });
  return shapeOfParts(parts, { checker, isNamed, path: [], calls: [] });
}
