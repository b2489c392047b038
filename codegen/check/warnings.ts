/** Collects the generator's warnings: risks in a choreography that do not stop generation. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { planStreams } from "../../dsl/projection/streams.ts";
import { deadlineRisks } from "./deadlines.ts";
import { replayRisks } from "./checkpoints.ts";
import { commitRisks } from "./commits.ts";
import { durationWarnings } from "./durations.ts";
import { emptyMessageRisks } from "./empty-messages.ts";
import { importWarnings } from "./imports.ts";
import { lateInterruptRisks } from "./late-interrupts.ts";
import { localTimeWarnings } from "./local-time.ts";
import { lockRisks } from "./locks.ts";
import { loopDateRisks } from "./loop-dates.ts";
import { payoutRisks } from "./payouts.ts";
import { raceRisks } from "./races.ts";
import { schemaWarnings } from "./schemas.ts";
import { earlyDateRisks, vetoRisks } from "./waits.ts";
import { digestOf } from "../digest/digest.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { placeOfNode } from "../read/source.ts";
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
  const finders = [
    importWarnings,
    schemaWarnings,
    localTimeWarnings,
    durationWarnings,
    (each: SourceChoreography) => stepWarnings(each, choreographies, displayPath),
  ];
  return [
    ...new Set(
      choreographies.flatMap((each) => finders.flatMap((find) => find(each, displayPath))),
    ),
  ];
}

/**
 * Throws if a choreography's digest (its version hash) covers an import that cannot be read. Call
 * it before reporting scripts as out of date: they may be correct, and regenerating them would
 * record a wrong digest.
 */
export function requireReadableImports(
  choreographies: readonly SourceChoreography[],
  displayPath: (path: string) => string,
): void {
  const [first] = choreographies.flatMap((each) => digestOf(each).unread);
  if (first === undefined) return;
  const { file, line, column } = placeOfNode(first.use);
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the scripts are out of date, or only seem so because ${first.cause} at ${displayPath(file)}:${line}:${column}`,
    todo: "Install or build it, or correct the import. If they are still out of date then, run aura generate",
  });
}

/**
 * Returns the warnings of all checks that inspect the steps: locks, vetoes, deadlines, races,
 * streams, checkpoints and commit points.
 */
function stepWarnings(
  choreography: SourceChoreography,
  project: readonly SourceChoreography[],
  displayPath: (path: string) => string,
): readonly string[] {
  const { global } = choreography;
  const streamRisks = planStreams(global).obstacles.map(({ rec, what, todo }): Risk => ({
    code: "AURA1430",
    step: rec,
    what: `the stream keeps all of its events in memory, because ${what}`,
    todo,
  }));
  return riskWarnings(
    [
      ...lockRisks(global),
      ...vetoRisks(global),
      ...emptyMessageRisks(global),
      ...deadlineRisks(global),
      ...raceRisks(global),
      ...lateInterruptRisks(global),
      ...streamRisks,
      ...replayRisks(choreography),
      ...commitRisks(
        global,
        project.map((each) => each.global),
      ),
      ...payoutRisks(global),
      ...loopDateRisks(global),
      ...earlyDateRisks(global),
    ],
    choreography,
    displayPath,
  );
}
