/** Writes a choreography read from Scribble as a file for its author to fill in. */
import type { AmountCode, Branch, GlobalStep, Send } from "../../dsl/model/global.ts";
import type { SourceCode } from "../read/source.ts";
import { printImport } from "../write/imports.ts";
import { sourceOf } from "../read/option-text.ts";
import { fitsLine, indented, maxLineLength } from "../write/layout.ts";
import { asContract } from "./as-contract.ts";
import type { Contents } from "./as-contract.ts";
import { languageNames, schemaNames } from "./names.ts";
import { notationOf } from "./notation.ts";
import type { ImportedChoreography } from "./read-scribble.ts";
import { comment, openedObject, writeDeclarations } from "./write-events.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

interface WriteOptions {
  /** The modules of the language and of schemas, as the file is to name them. */
  readonly languageModule?: string;
  readonly schemaModule?: string;
  /** Leaves out the functions, which each role then passes in `actions`. */
  readonly contract?: boolean | undefined;
}

/** Widest line of a session type that is written on several lines. */
const notationWidth = 96;

/** The text of a file that type-checks as it is; `Answers` names what is left to be written. */
export function writeChoreography(
  imported: ImportedChoreography,
  {
    languageModule = "aura-choreography/dsl",
    schemaModule = "aura-choreography/runtime/schema",
    contract = false,
  }: WriteOptions = {},
): string {
  const contents = contract ? asContract(imported) : withAnswers(imported);
  const { declarations } = contents;
  const chain = writeChain(imported, contents);
  const code = contract ? [...declarations, chain] : declarations;
  const schemas = schemaNames.filter((name) => isUsed(name, code));
  const language = languageNames.filter(
    (name) => !contract || name === "one" || isUsed(name, code),
  );
  const { file } = imported.headPlace;
  const paragraphs = [
    [
      comment(`${imported.protocol}, read from ${file.slice(file.lastIndexOf("/") + 1)}.`),
      printImport(language, JSON.stringify(languageModule), false),
      ...(schemas.length === 0 ? [] : [printImport(schemas, JSON.stringify(schemaModule), false)]),
    ].join("\n"),
    ...declarations,
    chain,
  ];
  return `${paragraphs.join("\n\n")}\n`;
}

/** Whether some event's schema, or a schema with a name of its own, is made with `name`. */
function isUsed(name: string, declarations: readonly string[]): boolean {
  return declarations.some((text) => new RegExp(`\\b${name}(?:[(<]|,\\s+"device")`).test(text));
}

/** Each function asks the device's inputs. */
function withAnswers(imported: ImportedChoreography): Contents {
  const { global, events, choices } = imported;
  const hasAnswers = choices.length > 0 || events.some((event) => event.answer !== undefined);
  const device = hasAnswers ? ["device: type<Answers>()"] : [];
  return {
    declarations: writeDeclarations(imported),
    head: ["params: type<object>()", ...device, `abort: ${global.abort.text}`],
    steps: global.steps,
  };
}

function writeChain(
  { exportName, global }: ImportedChoreography,
  { head, steps }: Contents,
): string {
  return [
    `export const ${exportName} = choreography(${JSON.stringify(global.name)}, {`,
    writeRoles(Object.keys(global.roles)),
    writeSession(global.session, notationOf(global.steps, notationWidth)),
    ...head.map((field) => `  ${field},`),
    "})",
    ...writeCalls(steps, "  "),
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
            ...messageFields(step, inner),
            ...(step.isHeadWithin === true ? [] : [`within: ${sourceOf(step.within)}`]),
          ],
          inner,
        ),
      );
    case "choice":
      return call(step.verb, name, indent, (inner) =>
        object(
          [
            `by: ${JSON.stringify(step.by)}`,
            ...arrowField("decide", step.decide, inner),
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

/** An empty message of a contract has none. */
function messageFields({ event, payload }: Send<SourceCode>, indent: string): readonly string[] {
  if (event.implied === undefined)
    return [`event: ${event.text}`, ...arrowField("payload", payload, indent)];
  const { text } = event.implied;
  if (text === "") return [];
  return [
    `schema: ${fitsLine(`${indent}  schema: ${text},`) ? text : openedObject(text, `${indent}  `)}`,
  ];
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
  const bound = atMost === UNTIL_CANCELLED ? 'until: "cancelled"' : `atMost: ${sourceOf(atMost)}`;
  const head = `rec(${JSON.stringify(label)}, { ${bound} }, (b) =>`;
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
    const space = maxLineLength - indent.length - used;
    if (!flat.includes("\n") && flat.length <= space) return flat;
    return `\n${inner}b.${writeCall(first, inner)}`;
  }
  return ["", `${inner}b`, ...writeCalls(steps, `${inner}  `)].join("\n");
}

/** A field of an object behind `indent`, with its body on a line of its own where it is long; none if a role passes it. */
function arrowField(name: string, arrow: SourceCode, indent: string): readonly string[] {
  if (arrow.isPassed === true) return [];
  const field = `${name}: ${arrow.text}`;
  return [fitsLine(`${indent}  ${field},`) ? field : field.replace("=> ", `=>\n${indent}    `)];
}

/** An object literal of one field a line. */
function object(fields: readonly string[], indent: string): string {
  return ["{", ...fields.map((field) => `${indent}  ${field},`), `${indent}}`].join("\n");
}

/** `text`, whose lines begin at the margin, moved behind `indent`. */
function moved(text: string, indent: string): string {
  return `${indent}${indented(text, indent)}`;
}
