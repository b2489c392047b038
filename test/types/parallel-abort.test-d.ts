/** A branch that aborts in a parallel block, of which the airline is not told. */
import { expectError } from "tsd";
import { choreography, one } from "../../dsl/index.ts";

const booked = choreography("trip", {
  roles: { agency: one, airline: one, hotel: one },
  session: "( Seat || Stay . { Room | Full . abort } ) . Done",
  within: "1m",
}).parallel("Seat || Stay", {
  Seat: (b) => b.send("Seat", { by: "airline", to: "agency" }),
  Stay: (b) =>
    b.send("Stay", { by: "agency", to: "hotel" }).choice("Room | Full", {
      by: "hotel",
      branches: {
        Room: (room) => room.send("Room", { by: "hotel", to: "agency" }),
        Full: (full) =>
          full
            .send("Full", { by: "hotel", to: "agency" })
            .abort("abort", { by: "agency", reason: "no room" }),
      },
    }),
});
booked.broadcast("Done", { by: "agency" }).returns("nothing");
// The airline would send, compute or return before the abort arrives.
expectError(booked.broadcast("Done", { by: "airline" }).returns("nothing"));
expectError(booked.local("Done", { at: "airline", action: () => 1 }).returns("nothing"));
expectError(booked.send("Done", { by: "agency", to: "hotel" }).returns("nothing"));

// An optional wait can end without the abort.
const optional = choreography("trip", {
  roles: { agency: one, airline: one, hotel: one },
  session: "( Seat || Stay . { Room | Full . abort } ) . Done?",
  within: "1m",
}).parallel("Seat || Stay", {
  Seat: (b) => b.send("Seat", { by: "airline", to: "agency" }),
  Stay: (b) =>
    b.send("Stay", { by: "agency", to: "hotel" }).choice("Room | Full", {
      by: "hotel",
      branches: {
        Room: (room) => room.send("Room", { by: "hotel", to: "agency" }),
        Full: (full) =>
          full
            .send("Full", { by: "hotel", to: "agency" })
            .abort("abort", { by: "agency", reason: "no room" }),
      },
    }),
});
expectError(optional.broadcast("Done", { by: "agency", onTimeout: "absent" }).returns("nothing"));

// The wait after the blocks does not cover a step inside the block.
const acting = choreography("trip", {
  roles: { agency: one, airline: one, hotel: one },
  session: "( Seat || Stay . { Room | Full . abort } . Ticket ) . Done",
  within: "1m",
}).parallel("Seat || Stay", {
  Seat: (b) => b.send("Seat", { by: "airline", to: "agency" }),
  Stay: (b) =>
    b
      .send("Stay", { by: "agency", to: "hotel" })
      .choice("Room | Full", {
        by: "hotel",
        branches: {
          Room: (room) => room.send("Room", { by: "hotel", to: "agency" }),
          Full: (full) =>
            full
              .send("Full", { by: "hotel", to: "agency" })
              .abort("abort", { by: "agency", reason: "no room" }),
        },
      })
      .send("Ticket", { by: "airline", to: "agency" }),
});
expectError(acting.broadcast("Done", { by: "agency" }).returns("nothing"));
