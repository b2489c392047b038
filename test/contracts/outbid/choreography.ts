/** A race in a loop, with a call that the arbiter has no part in. */
import { choreography, one } from "../../../dsl/index.ts";
import { integer } from "../../../runtime/schema.ts";

export const bidding = choreography("bidding", {
  roles: { bidder: one, seller: one },
  session: "Bid",
  within: "1h",
})
  .send("Bid", { by: "bidder", to: "seller", schema: integer() })
  .returns("nothing");

export const outbid = choreography("outbid", {
  roles: { boss: one, buyer: one, seller: one },
  session: "rec Round { Go . first ( Stop || Ready . Deal . Report ) . { More . Round | Done } }",
  within: "1h",
  sealed: false,
})
  .rec("Round", { atMost: 4 }, (round) =>
    round
      .broadcast("Go", { by: "boss" })
      .parallel(
        "Stop || Ready",
        {
          Stop: (b) => b.broadcast("Stop", { by: "boss", schema: integer(), interrupts: true }),
          Ready: (b) =>
            b
              .send("Ready", { by: "buyer", to: "seller", schema: integer(), within: "1d" })
              .call("Deal", {
                choreography: bidding,
                roles: { bidder: "buyer", seller: "seller" },
                params: () => ({}),
              })
              .send("Report", { by: "seller", to: "boss", within: "2d" }),
        },
        { first: "boss" },
      )
      .choice("More | Done", {
        by: "boss",
        decide: ({ turn }) => (turn < 3 ? "More" : "Done"),
        branches: {
          More: (b) => b.broadcast("More", { by: "boss" }).again("Round"),
          Done: (b) => b.broadcast("Done", { by: "boss" }),
        },
      }),
  )
  .returns("nothing");

/** The same with the call in a branch, so that a block can win without it. */
export const waver = choreography("waver", {
  roles: { boss: one, buyer: one, seller: one },
  session:
    "rec Round { Go . first ( Stop || Ready . { Buy . Deal | Pass } . Report ) . { More . Round | Done } }",
  within: "1h",
  sealed: false,
})
  .rec("Round", { atMost: 4 }, (round) =>
    round
      .broadcast("Go", { by: "boss" })
      .parallel(
        "Stop || Ready",
        {
          Stop: (b) => b.broadcast("Stop", { by: "boss", schema: integer(), interrupts: true }),
          Ready: (b) =>
            b
              .send("Ready", { by: "buyer", to: "seller", schema: integer(), within: "1d" })
              .choice("Buy | Pass", {
                by: "buyer",
                branches: {
                  Buy: (buy) =>
                    buy.send("Buy", { by: "buyer", to: "seller" }).call("Deal", {
                      choreography: bidding,
                      roles: { bidder: "buyer", seller: "seller" },
                      params: () => ({}),
                    }),
                  Pass: (pass) => pass.send("Pass", { by: "buyer", to: "seller" }),
                },
              })
              .send("Report", { by: "seller", to: "boss", within: "2d" }),
        },
        { first: "boss" },
      )
      .choice("More | Done", {
        by: "boss",
        decide: ({ turn }) => (turn < 3 ? "More" : "Done"),
        branches: {
          More: (b) => b.broadcast("More", { by: "boss" }).again("Round"),
          Done: (b) => b.broadcast("Done", { by: "boss" }),
        },
      }),
  )
  .returns("nothing");
