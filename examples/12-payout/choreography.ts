/** A server plans a payment, a person approves it, and the server pays exactly that, once, across crashes and upgrades. */
import { choreography, event, everyone, one, type } from "aura-choreography/dsl";
import { abortPayload, integer, record, text } from "aura-choreography/runtime/schema";
import { withFee } from "./fees.ts";
import type { Services } from "./services.ts";

export const Proposed = event("Proposed", record({ to: text(), cents: integer() }), "device");
export const Approved = event("Approved", record<object>({}), "device");
export const Refused = event("Refused", record<object>({}), "device");
export const Paid = event("Paid", record({ reference: text() }), "device");
export const Cancelled = event("Cancelled", abortPayload, "device");

export const payout = choreography("payout", {
  roles: { server: one, approver: one },
  session: "Plan . Propose . Order . { Approve | Refuse . abort } . Execute . Receipt",
  params: record({ invoice: text() }),
  device: type<Services>(),
  rerun: false,
  abort: Cancelled,
})
  // The quote differs on each call. After a restart, the journalled one counts.
  .local("Plan", { at: "server", action: ({ device, params }) => device.quote(params.invoice) })
  .broadcast("Propose", { by: "server", event: Proposed, payload: ({ Plan }) => Plan, within: 600 })
  .local("Order", { at: everyone, action: ({ Propose }) => withFee(Propose) })
  .choice("Approve | Refuse", {
    by: "approver",
    decide: async ({ device, Order, signal }) =>
      (await device.ask(Order, signal)) ? "Approve" : "Refuse",
    branches: {
      Approve: (b) =>
        b.broadcast("Approve", {
          by: "approver",
          event: Approved,
          payload: () => ({}),
          within: 86400,
        }),
      Refuse: (b) =>
        b
          .broadcast("Refuse", {
            by: "approver",
            event: Refused,
            payload: () => ({}),
            within: 86400,
          })
          .abort("abort", { by: "approver", reason: "the payment was refused", within: 600 }),
    },
  })
  // A crash inside the action runs it again with the same key. Once it has returned, it never runs again.
  .local("Execute", {
    at: "server",
    once: true,
    action: ({ device, Plan, idempotencyKey }) => device.pay(withFee(Plan), idempotencyKey),
  })
  .broadcast("Receipt", {
    by: "server",
    event: Paid,
    payload: ({ Execute }) => ({ reference: Execute }),
    within: 600,
  })
  .returns("Receipt");
