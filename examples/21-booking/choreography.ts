/** A rental booking: offers, a payment, a right to cancel until check-in, a complaint and a payout. */
import { choreography, everyone, one } from "aura-choreography/dsl";
import * as z from "zod";

export const euros = z.int("Enter whole euros").min(0, "Enter 0 or more").max(9999, "Too much");
export const price = z.object({ euros: euros.min(1, "Enter at least 1") });
export const note = z.object({ text: z.string().trim().min(1, "Say why").max(200) });

export const booking = choreography("booking", {
  roles: { guest: one, host: one, platform: one, provider: one, agent: one },
  session: `rec Haggle { Offer . { Accept | Counter . Haggle | Decline . abort } }
    . first ( Paid . CheckIn || Cancel . abort )
    . Arrived . Stay . Complaint? . { Review . Ruling? | Clear } . Refund . Payout`,
  params: z
    .object({ checkIn: z.date("Enter a date"), checkOut: z.date("Enter a date") })
    .refine((stay) => stay.checkIn < stay.checkOut, {
      path: ["checkOut"],
      error: "Enter a later date",
    }),
  within: "2d",
})
  .rec("Haggle", { atMost: 3 }, (haggle) =>
    haggle.broadcast("Offer", { by: "guest", schema: price }).choice("Accept | Counter | Decline", {
      by: "host",
      branches: {
        Accept: (b) => b.broadcast("Accept", { by: "host" }),
        Counter: (b) => b.broadcast("Counter", { by: "host", schema: price }).again("Haggle"),
        Decline: (b) =>
          b.broadcast("Decline", { by: "host" }).abort("abort", { by: "host", reason: "declined" }),
      },
    }),
  )
  // The guest can cancel until check-in. That ends the session, and so undoes the payment.
  // The payment has the same date, or a slow one would keep Cancel open after check-in.
  .parallel(
    "Paid || Cancel",
    {
      Paid: (b) =>
        b
          .broadcast("Paid", {
            by: "provider",
            schema: z.object({ payment: z.string() }),
            until: ({ params }) => params.checkIn,
          })
          .wait("CheckIn", { at: "platform", until: ({ params }) => params.checkIn }),
      Cancel: (b) =>
        b
          .broadcast("Cancel", { by: "guest", schema: note, interrupts: true })
          .abort("abort", { by: "platform", reason: "cancelled" }),
    },
    { first: "platform" },
  )
  // From here the payment is final. So no later step may time out: each is optional, or the platform's own.
  .broadcast("Arrived", { by: "platform", commits: true })
  .wait("Stay", { at: everyone, until: ({ params }) => params.checkOut })
  .broadcast("Complaint", { by: "guest", schema: note, onTimeout: "absent" })
  .choice("Review | Clear", {
    by: "platform",
    decide: ({ Complaint }) => (Complaint === undefined ? "Clear" : "Review"),
    branches: {
      Review: (b) =>
        b.broadcast("Review", { by: "platform" }).send("Ruling", {
          by: "agent",
          to: "platform",
          schema: z.object({ euros }),
          // The refund tells everybody the amount anyway, and so the history keeps it after the end.
          sealed: false,
          within: "7d",
          onTimeout: "absent",
        }),
      Clear: (b) => b.broadcast("Clear", { by: "platform" }),
    },
  })
  .broadcast("Refund", { by: "platform", schema: z.object({ euros }), once: true, commits: true })
  .broadcast("Payout", { by: "platform", schema: z.object({ euros }), once: true })
  .returns("Payout");
