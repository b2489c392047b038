/** Contracts in which `accept` leaves a message uncounted: in a race, or in a quorum. */
import { z } from "zod";
import { accepted, choreography, many, one, uncounted } from "../../../dsl/index.ts";

export const trip = choreography("trip", {
  roles: { rider: one, dispatch: one },
  session: "first ( Arrived || Cancel ) . Fare",
  within: "30m",
})
  .parallel(
    "Arrived || Cancel",
    {
      Arrived: (b) => b.send("Arrived", { by: "rider", to: "dispatch", schema: z.string() }),
      Cancel: (b) => b.broadcast("Cancel", { by: "rider", schema: z.string() }),
    },
    { first: "dispatch" },
  )
  .broadcast("Fare", { by: "dispatch", schema: z.string() })
  .returns("Fare");

/** The members apply the same check as the arbiter. */
export const auction = choreography("auction", {
  roles: { house: one, bidder: many },
  session: "first ( Bid{any p in bidder} || Quiet ) . Sold",
  within: "10m",
})
  .parallel(
    "Bid || Quiet",
    {
      Bid: (b) =>
        b.collect("Bid", {
          by: "bidder",
          schema: z.int(),
          atLeast: 1,
          accept: (bid) => (bid > 20 ? accepted : uncounted),
        }),
      Quiet: (b) => b.wait("Quiet", { at: "house", epochs: "2m" }),
    },
    { first: "house" },
  )
  .broadcast("Sold", { by: "house", schema: z.int(), payload: ({ Bid }) => Bid?.[0]?.payload ?? 0 })
  .returns("Sold");

/** The arbiter does not see the first message of two of the blocks. */
export const resale = choreography("resale", {
  roles: { market: one, seller: one, buyer: one, scout: many },
  session: "first ( Offer . Deal || Tip . Lead{any p in scout} || Closing ) . Report",
  within: "10m",
  sealed: false,
})
  .parallel(
    "Offer || Tip || Closing",
    {
      Offer: (b) =>
        b
          .send("Offer", { by: "seller", to: "buyer", schema: z.string() })
          .send("Deal", { by: "buyer", to: "market", schema: z.string() }),
      Tip: (b) =>
        b
          .send("Tip", { by: "seller", to: "scout", schema: z.string() })
          .collect("Lead", { by: "scout", schema: z.string(), atLeast: 1 }),
      Closing: (b) => b.wait("Closing", { at: "market", epochs: "5m" }),
    },
    { first: "market" },
  )
  .broadcast("Report", { by: "market", schema: z.string() })
  .returns("Report");

/** A choice in a race, in a loop. */
export const poll = choreography("poll", {
  roles: { desk: one, guest: one },
  session: "rec Round { first ( { Stay | Leave } || Tick ) . { More . Round | Final } }",
  within: "10m",
})
  .rec("Round", { atMost: 3 }, (round) =>
    round
      .parallel(
        "Stay || Tick",
        {
          Stay: (b) =>
            b.choice("Stay | Leave", {
              by: "guest",
              branches: {
                Stay: (c) => c.send("Stay", { by: "guest", to: "desk", schema: z.string() }),
                Leave: (c) => c.send("Leave", { by: "guest", to: "desk", schema: z.string() }),
              },
            }),
          Tick: (b) => b.wait("Tick", { at: "desk", epochs: "1m" }),
        },
        { first: "desk" },
      )
      .choice("More | Final", {
        by: "desk",
        branches: {
          More: (b) => b.broadcast("More", { by: "desk" }).again("Round"),
          Final: (b) => b.broadcast("Final", { by: "desk", schema: z.string() }),
        },
      }),
  )
  .returns("Final");

export const quote = choreography("quote", {
  roles: { asker: one, vendor: one },
  session: "Price . Thanks",
  within: "10m",
})
  .broadcast("Price", { by: "vendor", schema: z.string() })
  .broadcast("Thanks", { by: "asker" })
  .returns("Price");

/** A call and a call with `each`, in a race inside a race. */
export const sourcing = choreography("sourcing", {
  roles: { buyer: one, mill: one, shop: many },
  session: "first ( first ( Direct || Retail{any p in shop} ) || Enough ) . Verdict",
  within: "10m",
  sealed: false,
})
  .parallel(
    "Direct || Enough",
    {
      Direct: (b) =>
        b.parallel(
          "Direct || Retail",
          {
            Direct: (c) =>
              c.call("Direct", {
                choreography: quote,
                roles: { asker: "buyer", vendor: "mill" },
                params: () => ({}),
              }),
            Retail: (c) =>
              c.call("Retail", {
                choreography: quote,
                roles: { asker: "buyer", vendor: "shop" },
                each: "shop",
                atLeast: 1,
                within: "10m",
                params: () => ({}),
              }),
          },
          { first: "buyer" },
        ),
      Enough: (b) => b.wait("Enough", { at: "buyer", epochs: "5m" }),
    },
    { first: "buyer" },
  )
  .broadcast("Verdict", { by: "buyer", schema: z.string() })
  .returns("Verdict");

export const crew = choreography("crew", {
  roles: { dispatch: one, driver: many },
  session: "Job . Take* . Assign",
  within: "10m",
})
  .broadcast("Job", { by: "dispatch" })
  .collect("Take", { by: "driver", schema: z.int(), atLeast: 2 })
  .broadcast("Assign", { by: "dispatch", schema: z.int() })
  .returns("Assign");

export const shift = choreography("shift", {
  roles: { office: one, staff: many },
  session: "Crew",
  within: "10m",
})
  .call("Crew", {
    choreography: crew,
    roles: { dispatch: "office", driver: "staff" },
    params: () => ({}),
  })
  .returns("Crew");

/** As `crew`, with a date for the contributions. */
export const roster = choreography("roster", {
  roles: { dispatch: one, driver: many },
  session: "Job . Take* . Assign",
  within: "10m",
})
  .broadcast("Job", { by: "dispatch", schema: z.date() })
  .collect("Take", { by: "driver", schema: z.int(), atLeast: 2, until: ({ Job }) => Job })
  .broadcast("Assign", { by: "dispatch", schema: z.int(), within: "10m" })
  .returns("Assign");
