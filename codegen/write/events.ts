/**
 * Prints `NAME.events.ts`, which holds the events that a choreography's file declares, and its
 * implied events. A step without the option `event` implies one, made from its label and its
 * `schema`.
 */
import type { SourceChoreography } from "../read/choreography.ts";
import { impliedEvents, impliedName } from "../read/contract.ts";
import { ownEvents } from "../read/own-events.ts";
import type { SourceCode } from "../read/source.ts";
import { withCopies } from "./copies.ts";
import { choreographyFileSpecifier, printNames, relocate } from "./imports.ts";
import { fitsLine, indented } from "./layout.ts";
import { markLine } from "./script.ts";

/**
 * Returns the text of the events file, or `undefined` if all events are imported from other
 * modules.
 */
export function printEvents(choreography: SourceChoreography): string | undefined {
  const { file, global } = choreography;
  const events = [...ownEvents(global)];
  const implied = impliedEvents(global);
  if (events.length + implied.length === 0) return undefined;
  const used = [...events.map(([, code]) => code), ...implied].flatMap((code) => code.names);
  const copies = withCopies(used, choreography, [impliedName, "stepEvent"]);
  // Do not import the events that this file declares itself.
  const names = copies.names.filter(
    ({ module, local }) => module !== "" || !ownEvents(global).has(local),
  );
  const specifierFromGenerated = (module: string): string =>
    module === "" ? choreographyFileSpecifier(file) : relocate(module);
  const fields = implied.map(printImplied);
  return [
    markLine(choreography),
    "",
    printNames(names.map((name) => ({ ...name, module: specifierFromGenerated(name.module) }))),
    "",
    ...events.map(([name, { text }]) => `export const ${name} = ${text};`),
    ...copies.lines,
    ...(fields.length === 0 ? [] : [`export const ${impliedName} = {`, ...fields, "};"]),
    "",
  ].join("\n");
}

/**
 * Prints one property of the record of implied events. `text` is the schema's source, and
 * `"device"` means that the event needs only its author's signature.
 */
function printImplied({ key, name, text }: NonNullable<SourceCode["implied"]>): string {
  const given = [`"${name}"`, indented(text, "    "), '"device"'];
  const line = `  ${key}: stepEvent(${given.join(", ")}),`;
  if (fitsLine(line) && !text.includes("\n")) return line;
  return [`  ${key}: stepEvent(`, ...given.map((each) => `    ${each},`), "  ),"].join("\n");
}
