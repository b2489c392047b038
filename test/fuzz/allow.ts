/** Lets the generator accept contracts that are risky by chance or on purpose, so that their runs can be tested. */
import { diagnostics } from "../../dsl/check/diagnostics.ts";

const codes = Object.entries(diagnostics).flatMap(([code, { rule }]) =>
  rule === "risk" ? code : [],
);

/** Adds a comment that allows every risk to each header and step of `source`. */
export function allowingRisks(source: string): string {
  const verbs = "broadcast|send|collect|distribute|local|wait|choice|rec|call|acquire|release";
  const opening = new RegExp(`(?:\\bchoreography|\\.(?:${verbs}))\\(`, "g");
  return source.replaceAll(opening, `$&/* @allow ${codes.join(" ")} */ `);
}
