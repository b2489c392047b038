/** A transaction that every participant can make: it is committed, or a device was not heard from. */
import { trialOf } from "aura-choreography/simulator";
import { coordinator } from "./generated/two-phase-commit.coordinator.ts";
import { participant } from "./generated/two-phase-commit.participant.ts";

export const trial = trialOf({
  scripts: { coordinator, participant },
  begin: () => ({ params: { transaction: "pay the rent" } }),
  holds: (ends) => {
    const isSplit =
      ends.some(({ facts }) => facts?.Commit !== undefined) &&
      ends.some(({ facts }) => facts?.RollBack !== undefined);
    return isSplit ? "one device committed what another rolled back" : undefined;
  },
});
