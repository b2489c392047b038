/** Writes a choreography read from Scribble as a file for its author to fill in. */
import type { AmountCode, Branch, GlobalStep } from "../../dsl/global.ts";
import type { SourceCode } from "../read/source.ts";
import { printImport } from "../write/imports.ts";
import { sourceOf } from "../source-text.ts";
import { fitsLine, indented, maxLineLength } from "../write/layout.ts";
import { languageNames, schemaNames } from "./names.ts";
import { notationOf } from "./notation.ts";
import type { ImportedChoreography } from "./read-scribble.ts";
import { comment, writeDeclarations } from "./write-events.ts";

interface WriteOptions {
  /** The modules of the language and of schemas, as the file is to name them. */
  readonly languageModule?: string;
  readonly schemaModule?: string;
}

/** Widest line of a session type that is sourceOf on several lines. */
const notationWidth = 96;

/** The text of a file that type-checks as it is; `Answers` names what is left to be sourceOf. */
export function writeChoreography(
  imported: ImportedChoreography,
  {
    languageModule = "aura-choreography/dsl",
    schemaModule = "aura-choreography/runtime/schema",
  }: WriteOptions = {},
): string {
  const declarations = writeDeclarations(imported);
  const schemas = schemaNames.filter((name) => isUsed(name, declarations));
  const { file } = imported.headPlace;
  const paragraphs = [
    [
      comment(`${imported.protocol}, read from ${file.slice(file.lastIndexOf("/") + 1)}.`),
      printImport(languageNames, JSON.stringify(languageModule), false),
      printImport(schemas, JSON.stringify(schemaModule), false),
    ].join("\n"),
    ...declarations,
    writeChain(imported),
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

/** Whether some event's schema, or a schema with a name of its own, is made with `name`. */
function isUsed(name: string, declarations: readonly string[]): boolean {
  return declarations.some((text) => new RegExp(`\\b${name}(?:[(<]|,\\s+"device")`).test(text));
}

function writeChain({ exportName, global, events, choices }: ImportedChoreography): string {
  const hasAnswers = choices.length > 0 || events.some((event) => event.answer !== undefined);
  return [
    `export const ${exportName} = choreography(${JSON.stringify(global.name)}, {`,
    writeRoles(Object.keys(global.roles)),
    writeSession(global.session, notationOf(global.steps, notationWidth)),
    "  params: type<object>(),",
    ...(hasAnswers ? ["  device: type<Answers>(),"] : []),
    `  abort: ${global.abort.text},`,
    "})",
    ...writeCalls(global.steps, "  "),
    '  .returns("nothing");',
  ].join("\n");
}

function writeRoles(roles: readonly string[]): string {
  const fields = roles.map((role) => `${role}: one`);
  const line = `  roles: { ${fields.join(", ")} },`;
  if (fitsLine(line)) return line;
  return ["  roles: {", ...fields.map((field) => `    ${field},`), "  },"].join("\n");
}

/** A session type that is too long for a line goes over several. */
function writeSession(flat: string, broken: string): string {
  const line = `  session: ${JSON.stringify(flat)},`;
  return fitsLine(line) ? line : `  session: \`\n${moved(broken, "    ")}\n  \`,`;
}

/** The calls `.send(…)`, `.choice(…)` … of `steps`, each behind `indent`. */
function writeCalls(steps: readonly GlobalStep<SourceCode>[], indent: string): readonly string[] {
  return steps.map((step) => `${indent}.${writeCall(step, indent)}`);
}

/** One call without its dot; its first line stands behind `indent`. */
function writeCall(step: GlobalStep<SourceCode>, indent: string): string {
  const name = JSON.stringify(step.label);
  switch (step.verb) {
    case "send":
      return call(step.verb, name, indent, (inner) =>
        object(
          [
            `by: ${JSON.stringify(step.by)}`,
            `to: ${JSON.stringify(step.to)}`,
            `event: ${step.event.text}`,
            arrowField("payload", step.payload.text, inner),
            `within: ${sourceOf(step.within)}`,
          ],
          inner,
        ),
      );
    case "choice":
      return call(step.verb, name, indent, (inner) =>
        object(
          [
            `by: ${JSON.stringify(step.by)}`,
            arrowField("decide", step.decide.text, inner),
            `branches: ${writeBranches(step.branches, `${inner}  `)}`,
          ],
          inner,
        ),
      );
    case "rec":
      return writeRec(step.label, step.atMost, step.steps, indent);
    case "again":
      return fitsLine(`${indent}.again(${name})`)
        ? `again(${name})`
        : opened("again", [name], indent);
    case "parallel":
      return call(step.verb, name, indent, (inner) => writeBranches(step.blocks, inner));
    default:
      // Scribble has none of the other verbs, so no choreography read from it has.
      throw new TypeError(`no step of a Scribble protocol is a ${step.verb}`);
  }
}

/** `verb("Label", { … })`, or one argument a line where the first line would be long. */
function call(
  verb: string,
  name: string,
  indent: string,
  options: (indent: string) => string,
): string {
  if (fitsLine(`${indent}.${verb}(${name}, {`)) return `${verb}(${name}, ${options(indent)})`;
  return opened(verb, [name, options(`${indent}  `)], indent);
}

function opened(verb: string, parts: readonly string[], indent: string): string {
  return [`${verb}(`, ...parts.map((part) => `${indent}  ${part},`), `${indent})`].join("\n");
}

function writeRec(
  label: string,
  atMost: AmountCode<SourceCode>,
  steps: readonly GlobalStep<SourceCode>[],
  indent: string,
): string {
  const head = `rec(${JSON.stringify(label)}, { atMost: ${sourceOf(atMost)} }, (b) =>`;
  const body = bodyOf(steps, indent, head.length + 2);
  return body.includes("\n") ? `${head}${body},\n${indent})` : `${head}${body})`;
}

function writeBranches(branches: readonly Branch<SourceCode>[], indent: string): string {
  const fields = branches.map(({ label, steps }) => {
    const head = `${label}: (b) =>`;
    return `${head}${bodyOf(steps, `${indent}  `, head.length + 1)}`;
  });
  return object(fields, indent);
}

/**
 * What follows the arrow of `(b) =>`, whose line stands behind `indent`: a single short call on the
 * same line, else a chain on lines of its own. `used` is how much of the line is taken already.
 */
function bodyOf(steps: readonly GlobalStep<SourceCode>[], indent: string, used: number): string {
  const inner = `${indent}  `;
  const [first, ...others] = steps;
  if (first !== undefined && others.length === 0) {
    // Every other call has options of a line each.
    const flat = first.verb === "again" ? ` b.${writeCall(first, "")}` : "\n";
    const room = maxLineLength - indent.length - used;
    if (!flat.includes("\n") && flat.length <= room) return flat;
    return `\n${inner}b.${writeCall(first, inner)}`;
  }
  return ["", `${inner}b`, ...writeCalls(steps, `${inner}  `)].join("\n");
}

/** A field of an object behind `indent`, with its body on a line of its own where it is long. */
function arrowField(name: string, arrow: string, indent: string): string {
  const field = `${name}: ${arrow}`;
  return fitsLine(`${indent}  ${field},`) ? field : field.replace("=> ", `=>\n${indent}    `);
}

/** An object literal of one field a line. */
function object(fields: readonly string[], indent: string): string {
  return ["{", ...fields.map((field) => `${indent}  ${field},`), `${indent}}`].join("\n");
}

/** `text`, whose lines begin at the margin, moved behind `indent`. */
function moved(text: string, indent: string): string {
  return `${indent}${indented(text, indent)}`;
}
