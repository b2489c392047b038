/** The risks in choreographies that do not stop generation. */
import { durationWarnings } from "./check-durations.ts";
import { localTimeWarnings } from "./check-local-time.ts";
import { schemaWarnings } from "./check-schemas.ts";
import { digestOf } from "./digest/digest.ts";
import type { SourceChoreography } from "./read/choreography.ts";
import { placeOfNode } from "./read/source.ts";

/** @param named shortens a file's path */
export function warningsIn(
  choreographies: readonly SourceChoreography[],
  named: (path: string) => string,
): readonly string[] {
  const finders = [importWarnings, schemaWarnings, localTimeWarnings, durationWarnings];
  return [
    ...new Set(choreographies.flatMap((each) => finders.flatMap((find) => find(each, named)))),
  ];
}

function importWarnings(
  choreography: SourceChoreography,
  named: (path: string) => string,
): readonly string[] {
  return digestOf(choreography).unread.map(({ use, cause }) => {
    const { file, line, column } = placeOfNode(use);
    return (
      `${named(file)}:${line}:${column}: ${cause}, so the digest may differ from that of a complete build. ` +
      "Install or build it, or correct the import; then run aura generate. (AURA1809)"
    );
  });
}
