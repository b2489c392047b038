/**
 * Prints a choreography that was imported from Scribble as a TypeScript file for the author to
 * complete.
 */
import { hasBystanders } from "../../dsl/check/bystanders.ts";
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
import { comment, multilineRecord, writeDeclarations } from "./write-events.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

interface WriteOptions {
  /** The specifiers from which the file imports the language and the schema builders. */
  readonly languageModule?: string;
  readonly schemaModule?: string;
  /**
   * Prints a contract: a choreography without payload and decision functions, which each role
   * passes in `actions` instead.
   */
  readonly contract?: boolean | undefined;
}

/** The maximum line width of a session type that is wrapped. */
const notationWidth = 96;

/**
 * Returns the source of a file that type-checks as it is. Unless it is a contract, its `Answers`
 * interface lists the functions that the author must implement.
 */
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
  const { file } = imported.headerPlace;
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

/**
 * Returns whether any of `declarations` uses the import `name`: as a call, with type arguments, or
 * as the schema in `event("…", name, "device")`.
 */
function isUsed(name: string, declarations: readonly string[]): boolean {
  return declarations.some((text) => new RegExp(`\\b${name}(?:[(<]|,\\s+"device")`).test(text));
}

/**
 * Returns the contents of a choreography with inline code, in which each payload and decision calls
 * a function on `device`.
 */
function withAnswers(imported: ImportedChoreography): Contents {
  const { global, events, choices } = imported;
  const hasAnswers = choices.length > 0 || events.some((event) => event.answer !== undefined);
  const device = hasAnswers ? ["device: type<Answers>()", "rerun: false"] : [];
  return {
    declarations: writeDeclarations(imported),
    header: ["params: type<object>()", ...device, `abort: ${global.abort.text}`],
    steps: global.steps,
  };
}

function writeChain(
  { exportName, global }: ImportedChoreography,
  { header: opening, steps }: Contents,
): string {
  return [
    `export const ${exportName} = choreography(${JSON.stringify(global.name)}, {`,
    writeRoles(Object.keys(global.roles)),
    writeSession(global.session, notationOf(global.steps, notationWidth)),
    ...opening.map((field) => `  ${field},`),
    // In Scribble's semantics, only its receiver learns of a message.
    ...(hasBystanders(global) ? ["  sealed: true,"] : []),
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

/**
 * Prints the `session` option on one line (`flat`) if it fits, and otherwise wrapped (`broken`).
 */
function writeSession(flat: string, broken: string): string {
  const line = `  session: ${JSON.stringify(flat)},`;
  return fitsLine(line) ? line : `  session: \`\n${indentAll(broken, "    ")}\n  \`,`;
}

/**
 * Prints `steps` as the chain calls `.send(…)`, `.choice(…)` and so on, each indented by `indent`.
 */
function writeCalls(steps: readonly GlobalStep<SourceCode>[], indent: string): readonly string[] {
  return steps.map((step) => `${indent}.${writeCall(step, indent)}`);
}

/** Prints one verb call without its leading dot, for a line that is indented by `indent`. */
function writeCall(step: GlobalStep<SourceCode>, indent: string): string {
  const name = JSON.stringify(step.label);
  switch (step.verb) {
    case "send":
      return writeVerbCall(step.verb, name, indent, (inner) =>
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
      return writeVerbCall(step.verb, name, indent, (inner) =>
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
        : multilineCall("again", [name], indent);
    case "parallel":
      return writeVerbCall(step.verb, name, indent, (inner) => writeBranches(step.blocks, inner));
    default:
      // Scribble has none of the other verbs, so this is unreachable.
      throw new TypeError(`no step of a Scribble protocol is a ${step.verb}`);
  }
}

/**
 * Prints a message's `event` and `payload`, or its `schema` in a contract. A contract's empty
 * message has neither.
 */
function messageFields({ event, payload }: Send<SourceCode>, indent: string): readonly string[] {
  if (event.implied === undefined)
    return [`event: ${event.text}`, ...arrowField("payload", payload, indent)];
  const { text } = event.implied;
  if (text === "") return [];
  return [
    `schema: ${fitsLine(`${indent}  schema: ${text},`) ? text : multilineRecord(text, `${indent}  `)}`,
  ];
}

/** Prints `verb("Label", { … })`, or one argument per line if the first line would be too long. */
function writeVerbCall(
  verb: string,
  name: string,
  indent: string,
  options: (indent: string) => string,
): string {
  if (fitsLine(`${indent}.${verb}(${name}, {`)) return `${verb}(${name}, ${options(indent)})`;
  return multilineCall(verb, [name, options(`${indent}  `)], indent);
}

function multilineCall(verb: string, parts: readonly string[], indent: string): string {
  return [`${verb}(`, ...parts.map((part) => `${indent}  ${part},`), `${indent})`].join("\n");
}

function writeRec(
  label: string,
  atMost: AmountCode<SourceCode>,
  steps: readonly GlobalStep<SourceCode>[],
  indent: string,
): string {
  const bound = atMost === UNTIL_CANCELLED ? 'until: "cancelled"' : `atMost: ${sourceOf(atMost)}`;
  const opening = `rec(${JSON.stringify(label)}, { ${bound} }, (b) =>`;
  const body = bodyOf(steps, indent, opening.length + 2);
  return body.includes("\n") ? `${opening}${body},\n${indent})` : `${opening}${body})`;
}

function writeBranches(branches: readonly Branch<SourceCode>[], indent: string): string {
  const fields = branches.map(({ label, steps }) => {
    const opening = `${label}: (b) =>`;
    return `${opening}${bodyOf(steps, `${indent}  `, opening.length + 1)}`;
  });
  return object(fields, indent);
}

/**
 * Prints the body after `(b) =>`: a single short call on the same line, or else a chain on its own
 * lines. `used` is the width already taken on the arrow's line.
 */
function bodyOf(steps: readonly GlobalStep<SourceCode>[], indent: string, used: number): string {
  const inner = `${indent}  `;
  const [first, ...others] = steps;
  if (first !== undefined && others.length === 0) {
    // Only `again` can stay on the arrow's line. The other calls have multi-line options.
    const flat = first.verb === "again" ? ` b.${writeCall(first, "")}` : "\n";
    const space = maxLineLength - indent.length - used;
    if (!flat.includes("\n") && flat.length <= space) return flat;
    return `\n${inner}b.${writeCall(first, inner)}`;
  }
  return ["", `${inner}b`, ...writeCalls(steps, `${inner}  `)].join("\n");
}

/**
 * Prints an option whose value is an arrow function, breaking after the arrow if it is too long. It
 * prints nothing if the role passes the function.
 */
function arrowField(name: string, arrow: SourceCode, indent: string): readonly string[] {
  if (arrow.isPassed === true) return [];
  const field = `${name}: ${arrow.text}`;
  return [fitsLine(`${indent}  ${field},`) ? field : field.replace("=> ", `=>\n${indent}    `)];
}

/** Prints an object literal with one field per line. */
function object(fields: readonly string[], indent: string): string {
  return ["{", ...fields.map((field) => `${indent}  ${field},`), `${indent}}`].join("\n");
}

/** Indents every line of `text`, including the first. */
function indentAll(text: string, indent: string): string {
  return `${indent}${indented(text, indent)}`;
}
