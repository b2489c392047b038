/** The coordinator commits only if every participant has voted "yes" in time. */
import type { RoleActions } from "aura-choreography/dsl";
import type { twoPhaseCommit } from "./generated/two-phase-commit.protocol.ts";

export const coordinator: RoleActions<typeof twoPhaseCommit, "coordinator"> = {
  "Commit | RollBack": ({ Vote, participants }) =>
    Vote.filter(({ payload }) => payload.yes).length === participants.participant.length
      ? "Commit"
      : "RollBack",
};
