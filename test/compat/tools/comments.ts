/** Doc comments as Markdown. */
import { ts } from "ts-morph";

/** Returns a name as code, with a link if the page has an entry for it. */
export type Linker = (name: string) => string;

export interface Comment {
  /** The paragraphs and list items of the description, and then those of the tags. Each is one line. */
  readonly lines: readonly string[];
  readonly examples: readonly string[];
}

const LABELS: Readonly<Record<string, string>> = {
  throws: "Throws",
  returns: "Returns",
  see: "See",
};

/** The text between the delimiters, without the leading asterisks. */
function textOfComment(declaration: ts.Declaration): string {
  const comment = ts.getJSDocCommentsAndTags(declaration).findLast(ts.isJSDoc);
  return (comment?.getText() ?? "")
    .replaceAll("\r\n", "\n")
    .replace(/^\/\*\*/, "")
    .replace(/\*\/$/, "")
    .replaceAll(/^ *\* ?/gm, "");
}

/** Markdown would take `<T>` in prose for a tag, and a path to a page of the manual is better as a link. */
function markdownOf(prose: string, link: Linker): string {
  return prose
    .replaceAll(/`[^`]*`|</g, (match) => (match === "<" ? "\\<" : match))
    .replaceAll(/\{@link ([\w.]+)\}/g, (_, name: string) => link(name))
    .replaceAll(/`?\bdocs\/([\w/-]+\.md(?:#[\w-]+)?)`?/g, "[$1](../$1)");
}

function tagLine(name: string, text: string): readonly string[] {
  if (name === "param")
    return [`${text.replace(/^(\w+) /, "Parameter `$1`: ").replace(/\.$/, "")}.`];
  const label = LABELS[name];
  const sentence = text.replace(/^ProtocolError\b/, "`ProtocolError`").replace(/\.$/, "");
  return label === undefined ? [] : [`${label} ${sentence}.`];
}

function unwrapped(text: string): string {
  return text.trim().replaceAll(/\s*\n\s*/g, " ");
}

export function commentOf(declaration: ts.Declaration, link: Linker): Comment {
  const [description = "", ...rest] = textOfComment(declaration).split(
    /(?<=^|\s)@(tier|example|param|returns|throws|see|internal)\b/,
  );
  const tags = rest.flatMap((name, at) => (at % 2 === 0 ? { name, text: rest[at + 1] ?? "" } : []));
  const lines = [
    ...description.split(/\n\s*\n|\n(?=- )/).map(unwrapped),
    ...tags.flatMap(({ name, text }) => tagLine(name, unwrapped(text))),
  ];
  return {
    lines: lines.filter((line) => line !== "").map((line) => markdownOf(line, link)),
    // The doc comment's own test has already run an example that is marked `run`.
    examples: tags
      .filter(({ name }) => name === "example")
      .map(({ text }) => text.trim().replace("```ts run", "```ts")),
  };
}
