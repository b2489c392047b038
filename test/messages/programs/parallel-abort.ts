/** A role that acts after a parallel block must be told of a branch that aborts in it. */
import { choreography, one } from "../../../dsl/index.ts";

const booked = choreography("trip", {
 roles: { agency: one, airline: one, hotel: one }, session: "( Seat || Stay . { Room | Full . abort } ) . Done", within: "1m" }).parallel("Seat || Stay", {
    Seat: (b) => b.send("Seat", { by: "airline", to: "agency" }),
    Stay: (b) => b.send("Stay", { by: "agency", to: "hotel" }).choice("Room | Full", { by: "hotel", branches: {
      Room: (room) => room.send("Room", { by: "hotel", to: "agency" }),
      Full: (full) => full.send("Full", { by: "hotel", to: "agency" }).abort("abort", { by: "agency", reason: "no room" }),
    } }),
  });

booked.broadcast("Done", { by: "agency" }).returns("nothing");
booked.broadcast("Done", { by: "airline" }).returns("nothing"); // mistake
