/** The Markdown reference of the everyday exports, from their doc comments. */
import { ts } from "ts-morph";
import { commentOf } from "./comments.ts";
import type { Comment } from "./comments.ts";
import type { Api } from "./declarations.ts";
import { shapeOfExport } from "./members.ts";
import type { Member, Shape } from "./members.ts";
import { signatureOf } from "./signatures.ts";
import { tierOf } from "./tiers.ts";

const INTRODUCTION = `<!-- "npm run api" writes this page from the doc comments. Edit those instead. -->

# Everyday API

This page has every export of the [tier](api.md#tiers) \`everyday\`, with its options and members.
The [language reference](language.md#verbs) has the verbs of a choreography. Your editor shows the long types that are left out here, and the exports of the other tiers.`;

/** An entry refers to another for the members that they share, unless they are so few that repeating them is easier to read. */
const MOST_REPEATED = 2;

/** An entry of the page. */
interface Item {
  readonly name: string;
  readonly heading: string;
  readonly symbol: ts.Symbol;
  readonly specifiers: readonly string[];
  readonly shape: Shape;
}

function kindOf({ flags }: ts.Symbol): string {
  if ((flags & ts.SymbolFlags.Class) !== 0) return "class";
  if ((flags & ts.SymbolFlags.Function) !== 0) return "function";
  return (flags & ts.SymbolFlags.Value) === 0 ? "type" : "const";
}

function itemsOf(api: Api): readonly Item[] {
  // `dsl/types` exists for declaration output, and nobody should import from it.
  const entries = api.entries.filter(({ subpath }) => subpath !== "./dsl/types");
  return [...api.exported]
    .filter((symbol) => tierOf(symbol) === "everyday")
    .map((symbol): Item => {
      const specifiers = entries
        .filter(({ exports }) => exports.some((each) => each.symbol === symbol))
        .map(({ specifier }) => specifier);
      const { name } = symbol;
      const kind = kindOf(symbol);
      const shape = shapeOfExport(symbol, api);
      const heading =
        name === "default"
          ? `default export of ${specifiers[0]?.split("/")[1]}`
          : `${kind} ${name}`;
      // A constant, such as a schema or a choreography, is passed on whole.
      const members = kind === "const" ? [] : shape.members;
      return { name, heading, symbol, specifiers, shape: { ...shape, members } };
    })
    .toSorted((a, b) => a.name.localeCompare(b.name, "en"));
}

/**
 * The entry that describes each member which several have. A function describes its own options. Otherwise the type
 * with the fewest members does, which is the base of the others.
 */
function ownersOf(items: readonly Item[]): ReadonlyMap<ts.Declaration, Item> {
  const claims = [
    ...items.flatMap((item) => item.shape.arguments.map(({ shape }) => ({ item, shape }))),
    ...items
      .map((item) => ({ item, shape: item.shape }))
      .toSorted((a, b) => a.shape.members.length - b.shape.members.length),
  ];
  const pairs = claims.flatMap(({ item, shape }) =>
    shape.members.flatMap(({ declarations }) => declarations.map((each) => [each, item] as const)),
  );
  return new Map(pairs.toReversed());
}

function code(text: string): string {
  return text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``;
}

function linkTo({ name, heading }: Item): string {
  return `[${code(name)}](#${heading.toLowerCase().replaceAll(" ", "-")})`;
}

function indented(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}

/** The exported types that a shape, its arguments or its result have. */
function namedIn(shape: Shape | undefined): readonly ts.Symbol[] {
  if (shape === undefined) return [];
  const inner = [...shape.arguments.map((each) => each.shape), shape.result];
  return [...shape.named, ...inner.flatMap(namedIn)];
}

/** For a member that only some cases of a union have, the sentence that names those cases. */
function conditionOf({ declarations }: Member, all: readonly Member[]): readonly string[] {
  const tag = all.find(
    (each) =>
      each.declarations.length > 1 &&
      each.declarations.every((declaration) => signatureOf(declaration).startsWith(': "')),
  );
  const cases = (tag?.declarations ?? []).filter(({ parent }) =>
    declarations.some((declaration) => declaration.parent === parent),
  );
  if (tag === undefined || cases.length === 0 || cases.length === tag.declarations.length)
    return [];
  const values = cases.map((declaration) => signatureOf(declaration).slice(": ".length));
  return [`Only if ${code(tag.name)} is ${code(values.join(" | "))}.`];
}

class Reference {
  readonly #api: Api;
  readonly #items: readonly Item[];
  readonly #owners: ReadonlyMap<ts.Declaration, Item>;

  constructor(api: Api) {
    this.#api = api;
    this.#items = itemsOf(api);
    this.#owners = ownersOf(this.#items);
  }

  text(): string {
    const rows = this.#api.entries.flatMap(({ specifier }) => {
      const items = this.#items.filter(({ specifiers }) => specifiers.includes(specifier));
      return items.length === 0 ? [] : `| ${code(specifier)} | ${items.map(linkTo).join(", ")} |`;
    });
    const index = ["| Entry point | Everyday exports |", "|---|---|", ...rows].join("\n");
    const entries = this.#items.flatMap((item) => this.#entry(item));
    return `${[INTRODUCTION, index, ...entries].join("\n\n")}\n`;
  }

  #comment(declaration: ts.Declaration): Comment {
    return commentOf(declaration, (name) => {
      const item = this.#items.find((each) => each.name === name);
      return item === undefined ? code(name) : linkTo(item);
    });
  }

  /** The sentence that links to the entries of the types in a shape, if it has any. */
  #links(shape: Shape, from: Item): readonly string[] {
    const links = [...new Set(namedIn(shape))].flatMap((symbol) =>
      this.#items.filter((item) => item.symbol === symbol && item !== from).map(linkTo),
    );
    return links.length === 0 ? [] : [`See ${links.join(", ")}.`];
  }

  #entry(item: Item): readonly string[] {
    const { name, heading, symbol, specifiers, shape } = item;
    const { declarations = [] } = symbol;
    const described = declarations.flatMap((declaration) => {
      const signature = signatureOf(declaration);
      const { lines } = this.#comment(declaration);
      return signature === "" ? lines : [code(name + signature), ...lines];
    });
    const list = this.#list(shape, item);
    return [
      `## ${heading}`,
      `From ${specifiers.map(code).join(", ")}.`,
      ...new Set(described),
      ...this.#links(shape, item),
      ...(list.length === 0 ? [] : [list.join("\n")]),
      ...declarations.flatMap((declaration) => this.#comment(declaration).examples),
    ];
  }

  /** The list of a shape's members, and of those of its arguments and its result. */
  #list(shape: Shape, item: Item): readonly string[] {
    const part = (title: string, inner: Shape | undefined): readonly string[] => {
      const lines = inner === undefined ? [] : this.#list(inner, item);
      return lines.length === 0 ? [] : [`- ${title}:`, ...indented(lines)];
    };
    return [
      ...shape.arguments.flatMap(({ name, shape: inner }) =>
        part(`In ${code(name.startsWith("__") ? "options" : name)}`, inner),
      ),
      ...part("In the result", shape.result),
      ...this.#members(shape, item),
    ];
  }

  #members({ members, named }: Shape, item: Item): readonly string[] {
    // An intersection can repeat a member of a linked type, only to infer its type.
    const linked = this.#items
      .filter(({ symbol }) => named.includes(symbol))
      .flatMap(({ shape }) => shape.members.map(({ name }) => name));
    // A `witness` only carries the type of `type<T>()`.
    const shown = members.filter(
      ({ name, isInternal }) => !isInternal && ![...linked, "witness"].includes(name),
    );
    const ownerOf = ({ declarations }: Member): Item => {
      const [owner, ...others] = new Set(declarations.map((each) => this.#owners.get(each)));
      return owner === undefined || others.length > 0 ? item : owner;
    };
    const ownedBy = (owner: Item): readonly Member[] =>
      shown.filter((member) => ownerOf(member) === owner);
    const others = [...new Set(shown.map(ownerOf))].filter(
      (owner) => owner !== item && ownedBy(owner).length > MOST_REPEATED,
    );
    return [
      ...shown
        .filter((member) => !others.includes(ownerOf(member)))
        .flatMap((member) => this.#member(member, conditionOf(member, members), item)),
      ...others.map((owner) => {
        const names = ownedBy(owner).map(({ name }) => code(name));
        return `- As in ${linkTo(owner)}: ${names.join(", ")}`;
      }),
    ];
  }

  /** One list item for each overload or case that has a comment. If none has, one item with all their types. */
  #member(member: Member, condition: readonly string[], item: Item): readonly string[] {
    const { name, symbols, declarations, inner } = member;
    const shape = inner();
    const isOptional = symbols.some(({ flags }) => (flags & ts.SymbolFlags.Optional) !== 0);
    const isStatic = declarations.some(
      (each) => (ts.getCombinedModifierFlags(each) & ts.ModifierFlags.Static) !== 0,
    );
    const head = `${isStatic ? `${item.name}.` : ""}${name}${isOptional ? "?" : ""}`;
    const cases = declarations.map((declaration) => ({
      signature: signatureOf(declaration),
      lines: this.#comment(declaration).lines,
    }));
    const documented = cases.filter(({ lines }) => lines.length > 0);
    const types = [...new Set(cases.map((each) => each.signature))];
    const signature = types.every((type) => type.startsWith(": "))
      ? `: ${types.map((type) => type.slice(": ".length)).join(" | ")}`
      : (types[0] ?? "");
    const texts = (documented.length > 0 ? documented : [{ signature, lines: [] }]).map((each) => {
      const text = [...condition, ...each.lines, ...this.#links(shape, item)]
        .map((line) => (line.startsWith("- ") ? `\n  ${line}` : ` ${line}`))
        .join("");
      return `- ${code(head + each.signature)}${text === "" ? "" : ` —${text}`}`;
    });
    const lines = [...new Set(texts)].flatMap((text) => text.split("\n"));
    return [...lines, ...indented(this.#list(shape, item))];
  }
}

export function referenceOf(api: Api): string {
  return new Reference(api).text();
}
