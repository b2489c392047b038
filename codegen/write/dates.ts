/**
 * Prints the `dates` field of a script. A step's "date" is the absolute time that its `until`
 * function computes. The field holds every such function of the choreography, with the values that
 * it may read.
 */
import { datesOf } from "../../dsl/model/dates.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import type { ImportedName, SourceCode } from "../read/source.ts";
import { codeIn, writtenName } from "./delay.ts";
import { flatFields } from "./instructions.ts";
import { printValue } from "./layout.ts";

/**
 * Returns the lines of the script's field `dates`, or none if no step has a date.
 * @param suffix text to append to the value, such as a `satisfies` clause
 */
export function printDates(global: GlobalType<SourceCode>, suffix = ""): readonly string[] {
  const fields = Object.entries(datesOf(global)).map(
    ([name, date]) => [writtenName(name), { fields: flatFields(date) }] as const,
  );
  const value = printValue({ fields }, "  ", `dates: ${suffix},`.length);
  return fields.length === 0 ? [] : [`  dates: ${value}${suffix},`];
}

/** Returns the names that a script must import for the code in its `dates` field. */
export function namesInDates(global: GlobalType<SourceCode>): readonly ImportedName[] {
  return codeIn(datesOf(global)).flatMap(({ names }) => names);
}
