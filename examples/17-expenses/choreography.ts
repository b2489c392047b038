/** An expense claim. A manager decides, or after three days a director. Finance orders the payout, and the payment provider confirms it. */
import { choreography, everyone, one, type } from "aura-choreography/dsl";
import * as z from "zod";

export const refusal = z.object({
  reason: z.string().trim().min(1, "Give a reason").max(200, "That is too long"),
});

export const expense = choreography("expense", {
  roles: { employee: one, manager: one, director: one, finance: one, provider: one },
  session: `first ( { Approve | Reject } || Day . Remind . Days . Escalate . { Grant | Deny } )
    . { Payout . Settled . Outcome | Outcome }`,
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
  // The manager's prompt stays open through the reminder and the escalation. The first decision closes the other prompt.
  .parallel(
    "Approve || Day",
    {
      Approve: (block) =>
        block.choice("Approve | Reject", {
          by: "manager",
          branches: {
            Approve: (b) => b.broadcast("Approve", { by: "manager", interrupts: true }),
            Reject: (b) =>
              b.broadcast("Reject", { by: "manager", schema: refusal, interrupts: true }),
          },
        }),
      Day: (block) =>
        block
          .wait("Day", { at: "finance", epochs: "1d" })
          .local("Remind", { at: "finance", result: type<void>(), once: true })
          .wait("Days", { at: "finance", epochs: "2d" })
          .send("Escalate", { by: "finance", to: "director" })
          .choice("Grant | Deny", {
            by: "director",
            branches: {
              Grant: (b) => b.broadcast("Grant", { by: "director" }),
              Deny: (b) => b.broadcast("Deny", { by: "director", schema: refusal }),
            },
          }),
    },
    { first: "finance" },
  )
  .choice("Payout | Outcome", {
    by: everyone,
    decide: ({ Approve, Grant }) => ((Approve ?? Grant) === undefined ? "Outcome" : "Payout"),
    branches: {
      Payout: (b) =>
        b
          .broadcast("Payout", { by: "finance", schema: z.string(), once: true })
          .broadcast("Settled", {
            by: "provider",
            schema: z.object({ transfer: z.string().min(1).max(40) }),
          })
          .local("Outcome", {
            at: everyone,
            action: ({ Settled }) => ({ isPaid: true, detail: Settled.transfer }),
          }),
      Outcome: (b) =>
        b.local("Outcome", {
          at: everyone,
          action: ({ Reject, Deny }) => ({
            isPaid: false,
            detail: (Reject ?? Deny)?.reason ?? "",
          }),
        }),
    },
  })
  .returns("Outcome");
