/** The dates of a choreography, as they are written into each script. */
import { datesOf } from "../../dsl/dates.ts";
import type { GlobalType } from "../../dsl/global.ts";
import type { ImportedName, SourceCode } from "../read/source.ts";
import { codeIn, writtenName } from "./delay.ts";
import { flatFields } from "./instructions.ts";
import { printValue } from "./layout.ts";

/** The value of the script's field `dates`, or `undefined` if no step has one. */
export function printDates(global: GlobalType<SourceCode>): string | undefined {
  const fields = Object.entries(datesOf(global)).map(
    ([name, date]) => [writtenName(name), { fields: flatFields(date) }] as const,
  );
  return fields.length === 0 ? undefined : printValue({ fields }, "  ", "dates: ,".length);
}

export function namesInDates(global: GlobalType<SourceCode>): readonly ImportedName[] {
  return codeIn(datesOf(global)).flatMap(({ names }) => names);
}
