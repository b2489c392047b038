/**
 * Two-phase commit (Gray: "Notes on Data Base Operating Systems", 1978). `?` marks a step that the session can
 * do without: a missing vote leads to a rollback instead of an error.
 */
import { choreography, many, one } from "aura-choreography/dsl";
import * as z from "zod";

export const twoPhaseCommit = choreography("two-phase-commit", {
  roles: { coordinator: one, participant: many },
  session: "Prepare . Vote*? . { Commit | RollBack }",
  params: z.object({ transaction: z.string() }),
  within: "5s",
})
  .broadcast("Prepare", { by: "coordinator" })
  .collect("Vote", {
    by: "participant",
    schema: z.object({ yes: z.boolean() }),
    atLeast: "all",
    onTimeout: "absent",
  })
  .choice("Commit | RollBack", {
    by: "coordinator",
    branches: {
      Commit: (b) => b.broadcast("Commit", { by: "coordinator" }),
      RollBack: (b) => b.broadcast("RollBack", { by: "coordinator" }),
    },
  })
  .returns("nothing");
