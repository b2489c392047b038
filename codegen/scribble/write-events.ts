/**
 * Prints the declarations of a choreography imported from Scribble: its payload types, its events,
 * and `Answers`, the interface of the functions that the author implements to compute payloads and
 * decide choices.
 */
import type { DeclaredChoice, DeclaredEvent } from "./to-global.ts";
import { labelFrom, nameGiver, takenTypes, uncapitalized } from "./names.ts";
import type { NameGiver } from "./names.ts";
import type { Payload, PlainType, ValueType } from "./call.ts";
import type { ImportedChoreography } from "./read-scribble.ts";
import { capitalized } from "../write/imports.ts";
import { fitsLine } from "../write/layout.ts";

/** The source of a TypeScript type, and of the schema that validates its values. */
interface Written {
  readonly type: string;
  readonly schema: string;
}

const plain: Readonly<Record<PlainType, Written>> = {
  number: { type: "number", schema: "number()" },
  integer: { type: "number", schema: "integer()" },
  string: { type: "string", schema: "text()" },
  boolean: { type: "boolean", schema: "boolean()" },
  bytes: { type: "Uint8Array", schema: "bytes()" },
};

/**
 * Returns the declarations that precede the chain, in order. Each becomes a paragraph of the file.
 */
export function writeDeclarations(imported: ImportedChoreography): readonly string[] {
  const { events, choices, global } = imported;
  const names = namesFor(imported);
  const opaque = opaqueTypes(events, names);
  const payloads = writePayloads(events, opaque, names);
  return [
    ...[...opaque.values()].map((each) => each.declaration),
    ...payloads.flatMap(({ declaration }) => (declaration === undefined ? [] : [declaration])),
    ...events.map((event, index) => writeEvent(event.name, payloads[index]?.schema ?? "")),
    writeAbort(global.abort.text),
    ...writeAnswers(events, choices, payloads),
  ];
}

/**
 * Returns each event's schema by name, and the declarations that those use. They are for a contract
 * (a choreography without inline actions), which infers its types from the schemas and needs no
 * interfaces.
 */
export function writeSchemas(imported: ImportedChoreography): {
  readonly declarations: readonly string[];
  readonly schemas: ReadonlyMap<string, string>;
} {
  const names = namesFor(imported);
  const opaque = opaqueTypes(imported.events, names);
  const schemas = imported.events.map((event) => {
    const { schema } = writePayload(event, opaque, names);
    return [event.name, schema.replace(/^record<\w+>/, "record")] as const;
  });
  return {
    declarations: [...opaque.values()].map(({ alone }) => alone),
    schemas: new Map(schemas),
  };
}

function namesFor({ exportName, global, events }: ImportedChoreography): NameGiver {
  const own = [exportName, global.abort.text, ...events.map((event) => event.name)];
  return nameGiver([...takenTypes, ...own]);
}

interface OpaqueType extends Written {
  readonly declaration: string;
  /** The declaration of the schema alone, without the interface, as a contract needs it. */
  readonly alone: string;
}

/**
 * Declares a placeholder type and schema for each Scribble payload type that has no TypeScript
 * equivalent.
 */
function opaqueTypes(
  events: readonly DeclaredEvent[],
  names: NameGiver,
): ReadonlyMap<string, OpaqueType> {
  const values = events.flatMap(({ payload }) => payload.map(({ type }) => innermost(type)));
  const types = new Map<string, OpaqueType>();
  for (const value of values) {
    if (value.kind !== "opaque" || types.has(value.name)) continue;
    const wanted = labelFrom(value.name);
    // Add a suffix if an event already has the name of the type.
    const type = names.give(events.some(({ name }) => name === wanted) ? `${wanted}Value` : wanted);
    const schema = names.give(`${uncapitalized(type)}Schema`);
    const origin = value.external === undefined ? "" : `, ${JSON.stringify(value.external)}`;
    const constant = `export const ${schema} = table(anything());`;
    const alone = `${comment(`The Scribble type ${value.name}${origin}: fill in its schema.`)}\n${constant}`;
    const declaration = [
      comment(`The Scribble type ${value.name}${origin}: fill in its fields, and their schema.`),
      `export interface ${type} {`,
      "  readonly [field: string]: unknown;",
      "}",
      "",
      constant,
    ].join("\n");
    types.set(value.name, { type, schema, declaration, alone });
  }
  return types;
}

function innermost(type: ValueType): ValueType {
  return type.kind === "list" ? innermost(type.of) : type;
}

interface WrittenPayload extends Written {
  readonly declaration?: string;
}

/**
 * Prints the payload type of each event. Events whose payload comes from the same function share
 * one type.
 */
function writePayloads(
  events: readonly DeclaredEvent[],
  opaque: ReadonlyMap<string, OpaqueType>,
  names: NameGiver,
): readonly WrittenPayload[] {
  const byAnswer = new Map<string, Written>();
  return events.map((event) => {
    const before = byAnswer.get(event.answer ?? "");
    if (before !== undefined) return before;
    const { declaration, ...written } = writePayload(event, opaque, names);
    if (event.answer !== undefined) byAnswer.set(event.answer, written);
    return declaration === undefined ? written : { ...written, declaration };
  });
}

/**
 * Prints an event's payload type. A single unnamed value is the payload itself, and otherwise the
 * values become fields of a record.
 */
function writePayload(
  { name, payload }: DeclaredEvent,
  opaque: ReadonlyMap<string, OpaqueType>,
  names: NameGiver,
): WrittenPayload {
  const [only, ...others] = payload;
  if (only === undefined) return { type: "object", schema: "nothing" };
  if (only.name === undefined && others.length === 0) return writeValue(only.type, opaque);
  const fields = fieldsOf(payload, opaque);
  const type = names.give(`${name}Payload`);
  const declaration = [
    comment(`The payload of ${name}.`),
    `export interface ${type} {`,
    ...fields.map((field) => `  readonly ${field.name}: ${field.type};`),
    "}",
  ].join("\n");
  const schemas = fields.map((field) => `${field.name}: ${field.schema}`);
  return { type, schema: `record<${type}>({ ${schemas.join(", ")} })`, declaration };
}

function fieldsOf(
  payload: Payload,
  opaque: ReadonlyMap<string, OpaqueType>,
): readonly (Written & { readonly name: string })[] {
  const names = nameGiver(["constructor", "__proto__"]);
  return payload.map(({ name, type }, index) => {
    const word = (name ?? "").replaceAll(/[^A-Za-z0-9_]/g, "");
    const wanted = /^[A-Za-z_]/.test(word) ? word : `value${index + 1}`;
    return { name: names.give(wanted), ...writeValue(type, opaque) };
  });
}

function writeValue(type: ValueType, opaque: ReadonlyMap<string, OpaqueType>): Written {
  switch (type.kind) {
    case "plain":
      return plain[type.plain];
    case "opaque": {
      const known = opaque.get(type.name);
      if (known !== undefined) return { type: known.type, schema: known.schema };
      throw new TypeError(`the type ${type.name} has no declaration`);
    }
    case "list": {
      const item = writeValue(type.of, opaque);
      return {
        type: `readonly ${item.type.startsWith("readonly ") ? `(${item.type})` : item.type}[]`,
        schema: `list(${item.schema})`,
      };
    }
  }
}

/** The declaration of an event, on one line or with its schema's fields on a line each. */
export function writeEvent(name: string, schema: string): string {
  const start = `export const ${name} = event(`;
  const line = `${start}"${name}", ${schema}, "device");`;
  if (fitsLine(line)) return line;
  const schemaText = fitsLine(`  ${schema},`) ? schema : multilineRecord(schema, "  ");
  return [start, `  "${name}",`, `  ${schemaText},`, `  "device",`, ");"].join("\n");
}

/** Reformats `record<Payload>({ a: …, b: … })` with one field per line. */
export function multilineRecord(schema: string, indent: string): string {
  const [, opens, inner] = /^(record(?:<\w+>)?\(\{) (.*) \}\)$/.exec(schema) ?? [];
  if (opens === undefined || inner === undefined) return schema;
  const fields = inner.split(/, (?=[A-Za-z_]\w*: )/);
  return [opens, ...fields.map((field) => `${indent}  ${field},`), `${indent}})`].join("\n");
}

function writeAbort(name: string): string {
  return `/** The event that a device writes when it aborts the session. */
${writeEvent(name, "abortPayload")}`;
}

/**
 * Prints the `Answers` interface, with a function for each non-empty payload and for each choice.
 */
function writeAnswers(
  events: readonly DeclaredEvent[],
  choices: readonly DeclaredChoice[],
  payloads: readonly Written[],
): readonly string[] {
  const seen = new Set<string>();
  const payloadAnswers = events.flatMap(({ name, by, answer }, index) => {
    if (answer === undefined || seen.has(answer)) return [];
    seen.add(answer);
    return [
      `  ${comment(`Returns the payload that ${by} sends as ${name}.`)}`,
      `  readonly ${answer}: () => ${payloads[index]?.type ?? "object"};`,
    ];
  });
  const choiceAnswers = choices.flatMap(({ answer, by, labels }) => [
    `  ${comment(`Returns the branch that ${by} chooses.`)}`,
    `  readonly ${answer}: () =>${union(answer, labels)};`,
  ]);
  const fields = [...payloadAnswers, ...choiceAnswers];
  if (fields.length === 0) return [];
  return [
    [
      "/** The private inputs of each device. Implement these functions. */",
      "export interface Answers {",
      ...fields,
      "}",
    ].join("\n"),
  ];
}

function union(answer: string, labels: readonly string[]): string {
  const names = [...new Set(labels)].map((label) => JSON.stringify(label));
  const line = ` ${names.join(" | ")}`;
  if (fitsLine(`  readonly ${answer}: () =>${line};`)) return line;
  return names.map((name) => `\n    | ${name}`).join("");
}

/** Prints `text` as a one-line doc comment, escaping anything that would close it early. */
export function comment(text: string): string {
  const safe = text.replaceAll("*/", "* /").replaceAll(/\s+/g, " ");
  return `/** ${capitalized(safe)} */`;
}
