/** Goods and services that go on, or go from hand to hand. */
import { sha256 } from "@noble/hashes/sha2.js";
import { accepted, choreography, everyone, one, rejected, type } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { Answered, Counted, Done, GaveUp, Promised, Showed, done, isSame } from "./events.ts";

/** A subscription is paid for month by month, until the customer cancels or a payment fails. */
export const subscription = choreography("subscription", {
  roles: { customer: one, shop: one, bank: one },
  session: `
    Subscribe . rec Month {
      Charge . { Paid . { Renew . Month | Cancel } | Bounced }
    } . Months`,
  params: type<{ readonly price: number }>(),
  device: type<{ readonly balance: number; readonly months: number }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .broadcast("Subscribe", {
    by: "customer",
    event: Counted,
    payload: ({ params }) => ({ number: params.price }),
    within: 10,
  })
  .rec(
    "Month",
    { atMost: 24, last: type<{ readonly Charge: { readonly number: number } }>() },
    (m) =>
      m
        .send("Charge", {
          by: "shop",
          to: "bank",
          event: Counted,
          payload: ({ Subscribe, last }) => ({
            number: (last.Charge?.number ?? 0) + Subscribe.number,
          }),
          within: 40,
        })
        .choice("Paid | Bounced", {
          by: "bank",
          decide: ({ device, Charge }) => (Charge.number <= device.balance ? "Paid" : "Bounced"),
          branches: {
            Paid: (b) =>
              b
                .broadcast("Paid", { by: "bank", event: Done, payload: done, within: 50 })
                .choice("Renew | Cancel", {
                  by: "customer",
                  decide: ({ device, turn }) => (turn + 1 < device.months ? "Renew" : "Cancel"),
                  branches: {
                    Renew: (c) =>
                      c
                        .broadcast("Renew", {
                          by: "customer",
                          event: Done,
                          payload: done,
                          within: 30,
                        })
                        .again("Month"),
                    Cancel: (c) =>
                      c.broadcast("Cancel", {
                        by: "customer",
                        event: Done,
                        payload: done,
                        within: 30,
                      }),
                  },
                }),
            Bounced: (b) =>
              b.broadcast("Bounced", { by: "bank", event: Done, payload: done, within: 50 }),
          },
        }),
  )
  .local("Months", { at: everyone, action: ({ Bounced }) => Bounced === undefined })
  .returns("Months");

export const opens = (
  { bytes }: { readonly bytes: Uint8Array },
  { Lock }: { readonly Lock: { readonly hash: Uint8Array } },
): Verdict =>
  isSame(sha256(bytes), Lock.hash) ? accepted : rejected("OtherWord", "it does not open the lock");

/** The courier is paid once it shows the word that only the receiver could give it. */
export const delivery = choreography("delivery", {
  roles: { sender: one, courier: one, receiver: one },
  session: "Lock . Word . Collect . { Receipt . Proof | Return . Back }",
  params: {},
  device: type<{ readonly isHome: boolean }>(),
  rerun: true,
  abort: GaveUp,
  sealed: false,
})
  .broadcast("Lock", {
    by: "sender",
    event: Promised,
    payload: ({ entropy }) => ({ hash: sha256(entropy("word")(32)) }),
    within: 10,
  })
  .send("Word", {
    by: "sender",
    to: "receiver",
    event: Showed,
    payload: ({ entropy }) => ({ bytes: entropy("word")(32) }),
    accept: opens,
    sealed: true,
    within: 10,
  })
  .broadcast("Collect", { by: "courier", event: Done, payload: done, within: 30 })
  .choice("Receipt | Return", {
    by: "receiver",
    decide: ({ device }) => (device.isHome ? "Receipt" : "Return"),
    branches: {
      Receipt: (b) =>
        b
          .send("Receipt", {
            by: "receiver",
            to: "courier",
            event: Showed,
            payload: ({ Word }) => Word,
            accept: opens,
            sealed: true,
            within: 50,
          })
          .broadcast("Proof", {
            by: "courier",
            event: Showed,
            payload: ({ Receipt }) => Receipt,
            accept: opens,
            within: 60,
          }),
      Return: (b) =>
        b
          .send("Return", {
            by: "receiver",
            to: "courier",
            event: Answered,
            payload: () => ({ yes: false }),
            within: 50,
          })
          .broadcast("Back", { by: "courier", event: Done, payload: done, within: 60 }),
    },
  })
  .returns("nothing");
