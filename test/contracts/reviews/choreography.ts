/** A person's step that is asked more than once. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

export const approval = choreography("approval", {
  roles: { employee: one, manager: one },
  session: "Claim . Review",
  within: "1d",
})
  .broadcast("Claim", { by: "employee", schema: z.int() })
  .broadcast("Review", { by: "manager", schema: z.boolean() })
  .returns("Review");

export const claims = choreography("claims", {
  roles: { employee: one, manager: one },
  session: "rec Next { Claim . Review . Next }",
  within: "1d",
})
  .rec("Next", { until: "cancelled", checkpointEvery: 1 }, (loop) =>
    loop
      .broadcast("Claim", { by: "employee", schema: z.int() })
      .broadcast("Review", { by: "manager", schema: z.boolean() })
      .again("Next"),
  )
  .returns("nothing");

/** The callee's `turn` is the same in each iteration. */
export const rounds = choreography("rounds", {
  roles: { employee: one, manager: one },
  session: "rec Next { Round . Next }",
  within: "1d",
})
  .rec("Next", { until: "cancelled" }, (loop) =>
    loop
      .call("Round", {
        choreography: approval,
        roles: { employee: "employee", manager: "manager" },
        params: () => ({}),
      })
      .again("Next"),
  )
  .returns("nothing");
