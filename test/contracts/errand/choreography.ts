/** A contract whose waits are lengthened by every kind of amount. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

export const REST = 45;

export const handover = choreography("handover", {
  roles: { giver: one, taker: one },
  session: "Parcel",
  within: "10s",
})
  .send("Parcel", { by: "giver", to: "taker", schema: z.string() })
  .returns("Parcel");

export const errand = choreography("errand", {
  roles: { sender: one, courier: one, recipient: one },
  session: "rec Try { Pause . Offer . { Busy . Try | Taken } } . Rest . Travel . Hand . Thanks",
  params: z.object({ tries: z.int(), distance: z.int() }),
  within: "10s",
  sealed: false,
})
  .rec("Try", { atMost: "tries" }, (loop) =>
    loop
      .wait("Pause", { at: "sender", epochs: ({ turn }) => 30 * 2 ** turn })
      .send("Offer", { by: "sender", to: "courier", schema: z.string() })
      .choice("Busy | Taken", {
        by: "courier",
        branches: {
          Busy: (b) => b.send("Busy", { by: "courier", to: "sender" }).again("Try"),
          Taken: (b) => b.send("Taken", { by: "courier", to: "sender" }),
        },
      }),
  )
  .wait("Rest", { at: "courier", epochs: REST })
  .wait("Travel", { at: "courier", epochs: "distance" })
  .call("Hand", {
    choreography: handover,
    roles: { giver: "courier", taker: "recipient" },
    params: () => ({}),
  })
  .broadcast("Thanks", { by: "recipient", schema: z.string() })
  .returns("Thanks");
