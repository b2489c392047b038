/** An expense claim. A manager decides, finance orders the payout, and the payment provider confirms it. */
import { choreography, everyone, one } from "aura-choreography";
import * as z from "zod";

export const expense = choreography("expense", {
  roles: { employee: one, manager: one, finance: one, provider: one },
  session: "{ Approve . Payout . Settled | Reject } . Outcome",
  params: z.object({
    claimant: z.string(),
    purpose: z.string().trim().min(1, "Say what it was for").max(80, "Use at most 80 characters"),
    euros: z
      .number("Enter an amount such as 12.50")
      .positive("Enter more than 0")
      .max(5000, "The limit is 5,000")
      .multipleOf(0.01, "Use whole cents"),
  }),
  within: "7d",
})
  .choice("Approve | Reject", {
    by: "manager",
    branches: {
      Approve: (b) =>
        b
          .broadcast("Approve", { by: "manager" })
          .send("Payout", { by: "finance", to: "provider", schema: z.string(), once: true })
          .broadcast("Settled", {
            by: "provider",
            schema: z.object({ transfer: z.string().min(1).max(40) }),
          }),
      Reject: (b) =>
        b.broadcast("Reject", {
          by: "manager",
          schema: z.object({
            reason: z.string().trim().min(1, "Give a reason").max(200, "That is too long"),
          }),
        }),
    },
  })
  .local("Outcome", {
    at: everyone,
    action: ({ Settled, Reject }) => ({
      isPaid: Settled !== undefined,
      detail: Settled?.transfer ?? Reject?.reason ?? "",
    }),
  })
  .returns("Outcome");
