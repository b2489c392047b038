/** Collects the generator's warnings: risks that cost memory or time, or that are often intended. */
import { planStreams } from "../../dsl/projection/streams.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { replayRisks } from "./checkpoints.ts";
import { raceWarnings } from "./races.ts";
import { riskWarnings } from "./risks.ts";
import type { Risk } from "./risks.ts";

/**
 * Returns the warnings for all `choreographies`, without duplicates.
 * @param displayPath shortens a file's path for the message
 */
export function warningsIn(
  choreographies: readonly SourceChoreography[],
  displayPath: (path: string) => string,
): readonly string[] {
  const warnings = choreographies.flatMap((each) =>
    riskWarnings(
      [...raceWarnings(each.global), ...streamRisks(each), ...replayRisks(each)],
      each,
      displayPath,
    ),
  );
  return [...new Set(warnings)];
}

function streamRisks({ global }: SourceChoreography): readonly Risk[] {
  return planStreams(global).obstacles.map(({ rec, what, todo }) => ({
    code: "AURA1430",
    step: rec,
    what: `the stream keeps all of its events in memory, because ${what}`,
    todo,
  }));
}
