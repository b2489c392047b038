/** Collects the errors of well-formed choreographies that can give a wrong result. An allow comment lifts each. */
import { isFrozen } from "../project/project-files.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { commitRisks } from "./commits.ts";
import { deadlineRisks } from "./deadlines.ts";
import { durationErrors } from "./durations.ts";
import { emptyMessageRisks } from "./empty-messages.ts";
import { importErrors } from "./imports.ts";
import { keptEffectRisks } from "./kept-effects.ts";
import { lateCommitRisks } from "./late-commits.ts";
import { lateInterruptRisks } from "./late-interrupts.ts";
import { localTimeErrors } from "./local-time.ts";
import { lockRisks } from "./locks.ts";
import { loopDateRisks } from "./loop-dates.ts";
import { payoutRisks } from "./payouts.ts";
import { raceRisks } from "./races.ts";
import { riskErrors } from "./risks.ts";
import type { Risk } from "./risks.ts";
import { schemaErrors } from "./schemas.ts";
import { earlyDateRisks, vetoRisks } from "./waits.ts";

/**
 * Returns the errors of one file's `choreographies`, one for each rule and place. A frozen version
 * has none, since its sessions must finish as they began.
 */
export function refusalsIn(
  choreographies: readonly SourceChoreography[],
): readonly SourceProblem[] {
  const errors = choreographies
    .filter(({ file }) => !isFrozen(file))
    .flatMap((each) => [
      ...importErrors(each),
      ...schemaErrors(each),
      ...localTimeErrors(each),
      ...durationErrors(each),
      ...stepErrors(each, choreographies),
    ]);
  const keyOf = ({ what, step, places }: SourceProblem): string =>
    JSON.stringify([what, step, places]);
  return [...new Map(errors.map((error) => [keyOf(error), error])).values()];
}

function stepErrors(
  choreography: SourceChoreography,
  all: readonly SourceChoreography[],
): readonly SourceProblem[] {
  const { global } = choreography;
  const uncommitted = commitRisks(
    global,
    all.map((each) => each.global),
  );
  const isNew = ({ step }: Risk): boolean => !uncommitted.some((risk) => risk.step === step);
  return riskErrors(
    [
      ...lockRisks(global),
      ...vetoRisks(global),
      ...emptyMessageRisks(global),
      ...deadlineRisks(global),
      ...raceRisks(global),
      ...lateInterruptRisks(global),
      ...uncommitted,
      ...lateCommitRisks(global).filter(isNew),
      ...keptEffectRisks(global),
      ...payoutRisks(global),
      ...loopDateRisks(global),
      ...earlyDateRisks(global),
    ],
    choreography,
  );
}
