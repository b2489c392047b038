/** An expense claim: a manager approves it, finance pays, and the payment provider confirms. */
import * as z from "zod";
import { choreography, one } from "../../../dsl/index.ts";

export const claim = choreography("claim", {
  roles: { manager: one, finance: one, provider: one },
  session: "Approve . Payout . Settled . Done",
  params: z.object({ cents: z.int() }),
  within: "7d",
})
  .send("Approve", { by: "manager", to: "finance", schema: z.object({ note: z.string().min(1) }) })
  .send("Payout", { by: "finance", to: "provider", schema: z.int(), once: true })
  .send("Settled", { by: "provider", to: "finance", schema: z.string() })
  .broadcast("Done", { by: "finance", schema: z.string() })
  .returns("Done");
