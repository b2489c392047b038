/** A manager approves an expense, and a payment provider confirms the payout. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

export const expense = choreography("expense", {
  roles: { manager: one, finance: one, provider: one },
  session: "Approve . Payout . Settled . Done",
  params: z.object({ purpose: z.string() }),
  within: "7d",
  sealed: false,
})
  .send("Approve", { by: "manager", to: "finance", schema: z.object({ note: z.string() }) })
  .send("Payout", { by: "finance", to: "provider" })
  .send("Settled", { by: "provider", to: "finance", schema: z.string() })
  .broadcast("Done", { by: "finance", schema: z.string() })
  .returns("Done");

export const review = choreography("review", {
  roles: { leadAuthor: one, reviewer: many },
  session: "Draft . Vote*",
  within: "36h",
})
  .broadcast("Draft", { by: "leadAuthor" })
  .collect("Vote", { by: "reviewer", schema: z.boolean(), atLeast: "all" })
  .returns("nothing");
