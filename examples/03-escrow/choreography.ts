/** A sale between strangers: an arbiter decides where the buyer is not content. Events and steps in one file. */
import { choreography, event, everyone, one, type } from "aura-choreography/dsl";
import { abortPayload, integer, oneOf, record, text } from "aura-choreography/runtime/schema";

export const Deposit = event("Deposit", record({ cents: integer() }), "device");
export const Ship = event("Ship", record({ parcel: text() }), "device");
export const Accept = event("Accept", record({ parcel: text() }), "device");
export const Dispute = event("Dispute", record({ complaint: text() }), "device");
export const Decide = event("Decide", record({ to: oneOf("buyer", "seller") }), "device");
export const AbortSale = event("AbortSale", abortPayload, "device");

/** What the people behind the devices say; an empty complaint is none. */
export interface Person {
  readonly complaint: string;
  readonly decides: "buyer" | "seller";
}

export const escrow = choreography("escrow", {
  roles: { buyer: one, seller: one, arbiter: one },
  session: `
    Deposit{buyer}(Deposit) . Ship{seller}(Ship)
      . { Accept{buyer} | Dispute{buyer} . Decide{arbiter} } . Outcome{everyone}`,
  params: type<{ readonly item: string; readonly cents: number }>(),
  device: type<Person>(),
  abort: AbortSale,
})
  .broadcast("Deposit", {
    by: "buyer",
    event: Deposit,
    payload: ({ params }) => ({ cents: params.cents }),
    within: 24,
  })
  .broadcast("Ship", {
    by: "seller",
    event: Ship,
    payload: ({ params }) => ({ parcel: params.item }),
    within: 72,
  })
  .choice("Accept | Dispute", {
    by: "buyer",
    decide: ({ device }) => (device.complaint === "" ? "Accept" : "Dispute"),
    branches: {
      Accept: (b) =>
        b.broadcast("Accept", {
          by: "buyer",
          event: Accept,
          payload: ({ Ship: { parcel } }) => ({ parcel }),
          within: 72,
        }),
      Dispute: (b) =>
        b
          .broadcast("Dispute", {
            by: "buyer",
            event: Dispute,
            payload: ({ device: { complaint } }) => ({ complaint }),
            within: 72,
          })
          .broadcast("Decide", {
            by: "arbiter",
            event: Decide,
            payload: ({ device }) => ({ to: device.decides }),
            within: 72,
          }),
    },
  })
  .local("Outcome", { at: everyone, action: ({ Decide: decision }) => decision?.to ?? "seller" })
  .returns("Outcome");
