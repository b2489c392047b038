/** Contracts whose last steps depend on loops, choices, calls and quorums. The shop charges a fee first. */
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { text } from "../../../runtime/schema.ts";

export const parcels = choreography("parcels", {
  roles: { shop: one, buyer: one, seller: one },
  session: "Fee . rec Next { { More . Ship . Next | Stop } }",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .rec("Next", /* @allow AURA1433 */ { atMost: 200 }, (loop) =>
    loop.choice("More | Stop", {
      by: "shop",
      branches: {
        More: (b) =>
          b
            .broadcast("More", { by: "shop" })
            .send("Ship", { by: "seller", to: "buyer", schema: text() })
            .again("Next"),
        Stop: (b) => b.broadcast("Stop", { by: "shop" }),
      },
    }),
  )
  .returns("nothing");

export const pay = choreography("pay", {
  roles: { payer: one, payee: one },
  session: "Card",
  within: "1d",
})
  .send("Card", { by: "payer", to: "payee", schema: text() })
  .returns("nothing");

export const cart = choreography("cart", {
  roles: { shop: one, buyer: one },
  session: "Fee . Pick . Pay . Done",
  within: "1d",
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .local("Pick", { at: "buyer", result: type<string>() })
  .call("Pay", { choreography: pay, roles: { payer: "buyer", payee: "shop" }, params: () => ({}) })
  .broadcast("Done", { by: "shop", schema: text() })
  .returns("nothing");

export const rent = choreography("rent", {
  roles: { shop: one, buyer: one, seller: one },
  session: "Fee . rec Next { Pay . { More . Next | Stop } } . Done",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .rec("Next", { atMost: 3 }, (loop) =>
    loop
      .call("Pay", {
        choreography: pay,
        roles: { payer: "buyer", payee: "seller" },
        params: () => ({}),
      })
      .choice("More | Stop", {
        by: "seller",
        branches: {
          More: (b) => b.broadcast("More", { by: "seller" }).again("Next"),
          Stop: (b) => b.broadcast("Stop", { by: "seller" }),
        },
      }),
  )
  .broadcast("Done", { by: "shop", schema: text() })
  .returns("nothing");

export const customs = choreography("customs", {
  roles: { shop: one, buyer: one, seller: one },
  session: "Fee . Route . { Papers | Home }",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .broadcast("Route", { by: "shop", schema: text() })
  .choice("Papers | Home", {
    by: everyone,
    decide: ({ Route }) => (Route === "home" ? "Home" : "Papers"),
    branches: {
      Papers: (b) => b.send("Papers", { by: "seller", to: "buyer", schema: text() }),
      Home: (b) => b.local("Home", { at: "shop", action: () => true }),
    },
  })
  .returns("nothing");

export const pledges = choreography("pledges", {
  roles: { shop: one, lead: one, guest: many },
  session: "Fee . rec Next { Pledge* . { More . Next | Stop } }",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .rec("Next", { atMost: 3 }, (loop) =>
    loop
      .distribute("Pledge", { by: "guest", to: "lead", schema: text(), atLeast: 2 })
      .choice("More | Stop", {
        by: everyone,
        decide: ({ turn }) => (turn < 1 ? "More" : "Stop"),
        branches: {
          More: (b) => b.local("More", { at: everyone, action: () => true }).again("Next"),
          Stop: (b) => b.local("Stop", { at: everyone, action: () => true }),
        },
      }),
  )
  .returns("nothing");

export const split = choreography("split", {
  roles: { shop: one, lead: one, guest: many },
  session: "Fee . Pay*",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .call("Pay", {
    choreography: pay,
    roles: { payer: "guest", payee: "lead" },
    params: () => ({}),
    each: "guest",
    atLeast: 2,
    within: "1d",
  })
  .returns("nothing");

export const gifts = choreography("gifts", {
  roles: { shop: one, lead: many, guest: many },
  session: "Fee . Gift*",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .distribute("Gift", { by: "guest", to: "lead", schema: text(), atLeast: 2 })
  .returns("nothing");

export const rising = choreography("rising", {
  roles: { shop: one, lead: one, guest: many },
  session: "Fee . rec Next { { Skip . Next | Last . Pledge* } }",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  .rec("Next", { atMost: 2 }, (loop) =>
    loop.choice("Skip | Last", {
      by: "shop",
      decide: ({ turn }) => (turn < 1 ? "Skip" : "Last"),
      branches: {
        Skip: (b) => b.broadcast("Skip", { by: "shop" }).again("Next"),
        Last: (b) =>
          b.broadcast("Last", { by: "shop" }).distribute("Pledge", {
            by: "guest",
            to: "lead",
            schema: text(),
            atLeast: ({ turn }) => turn + 1,
          }),
      },
    }),
  )
  .returns("nothing");

export const whisper = choreography("whisper", {
  roles: { shop: one, lead: one, guest: many },
  session: "Fee . Word",
  within: "1d",
  sealed: false,
})
  .broadcast("Fee", { by: "shop", schema: text(), once: true })
  // @allow AURA1435
  .send("Word", { by: "guest", to: "guest", schema: text(), only: () => "cy", toOnly: () => "bob" })
  .returns("nothing");
