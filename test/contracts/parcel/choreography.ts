/** Orders in which the customer's last step is a `local`. */
import { choreography, one, type } from "../../../dsl/index.ts";
import { text } from "../../../runtime/schema.ts";

export const parcel = choreography("parcel", {
  roles: { customer: one, shop: one },
  session: "Order . Ship . Sent . Show",
  within: "2h",
})
  .send("Order", { by: "customer", to: "shop" })
  .local("Ship", { at: "shop", result: type<string>(), once: true })
  .broadcast("Sent", { by: "shop", schema: text() })
  .local("Show", { at: "customer", result: type<void>() })
  .returns("Sent");

export const calledParcel = choreography("calledParcel", {
  roles: { customer: one, shop: one },
  session: "Parcel",
  within: "2h",
})
  .call("Parcel", {
    choreography: parcel,
    roles: { customer: "customer", shop: "shop" },
    params: () => ({}),
  })
  .returns("Parcel");

export const optionalParcel = choreography("optionalParcel", {
  roles: { customer: one, shop: one },
  session: "Parcel?",
  within: "2h",
})
  .call("Parcel", {
    choreography: parcel,
    roles: { customer: "customer", shop: "shop" },
    params: () => ({}),
    onAbort: "absent",
  })
  .returns("nothing");

export const racedParcel = choreography("racedParcel", {
  roles: { customer: one, shop: one },
  session: "Order . Show . first ( Cancel || Grace ) . Ship . Sent",
  within: "2h",
})
  .send("Order", { by: "customer", to: "shop" })
  .local("Show", { at: "customer", result: type<void>() })
  .parallel(
    "Cancel || Grace",
    {
      Cancel: (b) => b.send("Cancel", { by: "customer", to: "shop", schema: text() }),
      Grace: (b) => b.wait("Grace", { at: "shop", epochs: "1m" }),
    },
    { first: "shop" },
  )
  .local("Ship", { at: "shop", result: type<string>(), once: true })
  .broadcast("Sent", { by: "shop", schema: text() })
  .returns("Sent");
