/** A trial is checked against its scripts. */
import { expectError, expectType } from "tsd";
import { coordinator } from "../fixtures/protocols/two-phase-commit/generated/two-phase-commit.coordinator.ts";
import { participant } from "../fixtures/protocols/two-phase-commit/generated/two-phase-commit.participant.ts";
import { trialOf } from "../../runtime/simulator/trial.ts";

const scripts = { coordinator, participant };
const transaction = "pay";

trialOf({
  scripts,
  begin: () => ({ params: { transaction }, inputs: () => ({ refuses: new Set([transaction]) }) }),
  holds: (ends) => {
    for (const { role, facts } of ends) {
      expectType<"coordinator" | "participant">(role);
      expectType<string | undefined>(facts?.Commit?.committed);
    }
    return undefined;
  },
});

// Parameters and inputs are what the actions take, those inside of branches included.
expectError(trialOf({ scripts, begin: () => ({ params: { transaction: 1 } }) }));
expectError(trialOf({ scripts, begin: () => ({ params: {} }) }));
expectError(trialOf({ scripts, begin: () => ({ inputs: () => ({ refuses: "pay" }) }) }));
