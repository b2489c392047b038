/** Contracts with dates and interrupts. */
import * as z from "zod";
import { choreography, everyone, many, one, type } from "../../../dsl/index.ts";
import { secret } from "../../../runtime/schema.ts";

export const dates = z.object({ checkIn: z.date(), checkOut: z.date() });

/** The host sees neither date pass. */
export const lodging = choreography("lodging", {
  roles: { guest: one, host: one, platform: one },
  session: "Accept . Cancel? . Stay . Done",
  params: dates,
  within: "7d",
  sealed: false,
})
  .broadcast("Accept", { by: "host", schema: z.boolean() })
  .send("Cancel", {
    by: "guest",
    to: "platform",
    schema: z.string(),
    until: ({ params }) => params.checkIn,
    onTimeout: "absent",
  })
  .wait("Stay", { at: "platform", until: ({ params }) => params.checkOut })
  .broadcast("Done", { by: "platform", schema: z.string() })
  .returns("Done");

/** A required message, whose date an earlier message holds. */
export const deposit = choreography("deposit", {
  roles: { guest: one, host: one, platform: one },
  session: "Terms . Notice . Pay . Done",
  within: "1d",
  sealed: false,
})
  .broadcast("Terms", { by: "host", schema: z.object({ notice: z.date(), due: z.date() }) })
  .wait("Notice", { at: "guest", until: ({ Terms }) => Terms.notice })
  .send("Pay", {
    by: "guest",
    to: "platform",
    schema: z.int(),
    once: true,
    until: ({ Terms }) => Terms.due,
  })
  .broadcast("Done", { by: "platform", schema: z.int(), payload: ({ Pay }) => Pay })
  .returns("Done");

/** The tenant waits for each invoice while the landlord sleeps until the date that the previous one has named. */
export const rent = choreography("rent", {
  roles: { landlord: one, tenant: one },
  session: "rec Month { Invoice . Rest . Month }",
  within: "1h",
})
  .rec("Month", { until: "cancelled" }, (month) =>
    month
      .broadcast("Invoice", { by: "landlord", schema: z.object({ next: z.date() }) })
      .wait("Rest", { at: "landlord", until: ({ Invoice }) => Invoice.next })
      .again("Month"),
  )
  .returns("nothing");

/** The auditor has no step in the loop. */
export const instalments = choreography("instalments", {
  roles: { lender: one, borrower: one, auditor: one },
  session: "rec Plan { Due . { More . Plan | Last } } . Report",
  params: z.object({ days: z.array(z.date()) }),
  within: "1h",
})
  .rec("Plan", { atMost: 3 }, (plan) =>
    plan
      .wait("Due", { at: "lender", until: ({ params, turn }) => params.days[turn] ?? new Date(0) })
      .choice("More | Last", {
        by: "lender",
        decide: ({ turn }) => (turn < 2 ? "More" : "Last"),
        branches: {
          More: (b) => b.send("More", { by: "lender", to: "borrower" }).again("Plan"),
          Last: (b) => b.send("Last", { by: "lender", to: "borrower" }),
        },
      }),
  )
  .broadcast("Report", { by: "lender", schema: z.string() })
  .returns("Report");

export const handover = choreography("handover", {
  roles: { giver: one, taker: one },
  session: "Keys . Night . Back",
  params: z.object({ end: z.date() }),
  within: "1h",
})
  .broadcast("Keys", { by: "giver", schema: z.string() })
  .wait("Night", { at: "taker", until: ({ params }) => params.end })
  .broadcast("Back", { by: "taker", schema: z.string() })
  .returns("Back");

/** The guest enters the call at once, and the host only at check-in. */
export const arrival = choreography("arrival", {
  roles: { guest: one, host: one },
  session: "Away . Handover",
  params: dates,
  within: "1h",
})
  .wait("Away", { at: "host", until: ({ params }) => params.checkIn })
  .call("Handover", {
    choreography: handover,
    roles: { giver: "host", taker: "guest" },
    params: ({ params }) => ({ end: params.checkOut }),
  })
  .returns("Handover");

export const tender = choreography("tender", {
  roles: { buyer: one, bidder: many },
  session: "Bid*? . Award",
  params: z.object({ closes: z.date() }),
  within: "1h",
})
  .collect("Bid", {
    by: "bidder",
    schema: z.int(),
    atLeast: "all",
    until: ({ params }) => params.closes,
    onTimeout: "absent",
  })
  .broadcast("Award", { by: "buyer", schema: z.int(), payload: ({ Bid }) => Bid.length })
  .returns("Award");

/** The date is known only inside the block. */
export const reservation = choreography("reservation", {
  roles: { guest: one, host: one, platform: one },
  session: "first ( Accept . CheckIn || Cancel . Fee ) . Done",
  within: "1h",
  sealed: false,
})
  .parallel(
    "Accept || Cancel",
    {
      Accept: (b) =>
        b
          .broadcast("Accept", {
            by: "host",
            schema: z.object({ checkIn: z.date() }),
            within: "1d",
          })
          .wait("CheckIn", { at: "platform", until: ({ Accept }) => Accept.checkIn }),
      Cancel: (b) =>
        b
          .send("Cancel", { by: "guest", to: "platform", schema: z.string(), interrupts: true })
          .send("Fee", { by: "platform", to: "host", schema: z.int() }),
    },
    { first: "platform" },
  )
  .broadcast("Done", {
    by: "platform",
    schema: z.string(),
    payload: ({ Cancel, Fee }) => (Cancel === undefined ? "arrived" : `${Cancel} ${Fee}`),
  })
  .returns("Done");

/** The arbiter interrupts, with a choice. */
export const match = choreography("match", {
  roles: { white: one, black: one },
  session: "first ( rec Game { Move . { Reply . Game | Mate } } || { Resign | Draw } ) . Score",
  within: "1m",
})
  .parallel(
    "Move || Resign",
    {
      Move: (block) =>
        block.rec("Game", { atMost: 200 }, (game) =>
          game.broadcast("Move", { by: "black", schema: z.string() }).choice("Reply | Mate", {
            by: "white",
            branches: {
              Reply: (b) => b.broadcast("Reply", { by: "white" }).again("Game"),
              Mate: (b) => b.broadcast("Mate", { by: "white" }),
            },
          }),
        ),
      Resign: (block) =>
        block.choice("Resign | Draw", {
          by: "white",
          branches: {
            Resign: (b) => b.broadcast("Resign", { by: "white", interrupts: true }),
            Draw: (b) => b.broadcast("Draw", { by: "white", interrupts: true }),
          },
        }),
    },
    { first: "white" },
  )
  .broadcast("Score", {
    by: "white",
    schema: z.string(),
    payload: ({ Draw }) => (Draw === undefined ? "decided" : "drawn"),
  })
  .returns("Score");

/** A stream without an exit, which any member can stop. */
export const beacon = choreography("beacon", {
  roles: { tower: one, ship: many },
  session: "first ( rec Beat { Pause . Flash . Beat } || Stop{any p in ship} )",
  within: "1m",
})
  .parallel(
    "Pause || Stop",
    {
      Pause: (block) =>
        block.rec(
          "Beat",
          {
            // @allow AURA1430
            until: "cancelled",
          },
          (beat) =>
            beat
              .wait("Pause", { at: "tower", epochs: "1d" })
              .local("Flash", { at: "tower", result: type<void>() })
              .again("Beat"),
        ),
      Stop: (b) => b.collect("Stop", { by: "ship", schema: z.int(), atLeast: 1, interrupts: true }),
    },
    { first: "tower" },
  )
  .returns("nothing");

/** One branch closes before the other. */
export const returns = choreography("returns", {
  roles: { buyer: one, shop: one },
  session: "{ Return | Keep } . Done",
  params: z.object({ last: z.date() }),
  within: "30d",
})
  .choice("Return | Keep", {
    by: "buyer",
    branches: {
      Return: (b) =>
        b.broadcast("Return", {
          by: "buyer",
          schema: z.string(),
          until: ({ params }) => params.last,
        }),
      Keep: (b) => b.broadcast("Keep", { by: "buyer" }),
    },
  })
  .broadcast("Done", { by: "shop", schema: z.string(), payload: ({ Return }) => Return ?? "kept" })
  .returns("Done");

export const closing = z.object({ closes: z.date() });

/** The bank's step can stall while the buyer is asked. */
export const survey = choreography("survey", {
  roles: { shop: one, buyer: one, bank: one },
  session: "( Book || Rate? ) . Done",
  params: closing,
  within: "1h",
  sealed: false,
})
  .parallel("Book || Rate", {
    Book: (b) => b.send("Book", { by: "bank", to: "shop", schema: z.int() }),
    Rate: (b) =>
      b.send("Rate", {
        by: "buyer",
        to: "shop",
        schema: z.int(),
        until: ({ params }) => params.closes,
        onTimeout: "absent",
      }),
  })
  .broadcast("Done", { by: "shop", schema: z.int(), payload: ({ Rate }) => Rate ?? 0 })
  .returns("Done");

/** The dated step may be reached only after its date. */
export const invoice = choreography("invoice", {
  roles: { shop: one, buyer: one, bank: one },
  session: "Book . Pay . Done",
  params: closing,
  within: "1h",
  sealed: false,
})
  .broadcast("Book", { by: "bank", schema: z.int(), within: "30d" })
  .send("Pay", {
    by: "buyer",
    to: "shop",
    schema: z.int(),
    once: true,
    until: ({ params }) => params.closes,
  })
  .broadcast("Done", { by: "shop", schema: z.int(), payload: ({ Pay }) => Pay })
  .returns("Done");

/** The shop's step can stall while the buyer may cancel. */
export const trial = choreography("trial", {
  roles: { shop: one, buyer: one },
  session: "( Book || first ( Period || Cancel ) ) . Done",
  params: closing,
  within: "1h",
})
  .parallel("Book || Period", {
    Book: (b) => b.broadcast("Book", { by: "shop", schema: z.int() }),
    Period: (race) =>
      race.parallel(
        "Period || Cancel",
        {
          Period: (b) => b.wait("Period", { at: "shop", until: ({ params }) => params.closes }),
          Cancel: (b) => b.broadcast("Cancel", { by: "buyer", schema: z.int(), interrupts: true }),
        },
        { first: "shop" },
      ),
  })
  .broadcast("Done", { by: "shop", schema: z.int(), payload: ({ Cancel }) => Cancel ?? 0 })
  .returns("Done");

/** The step that can stall races the date. */
export const delivery = choreography("delivery", {
  roles: { shop: one, buyer: one },
  session: "first ( Period || Book ) . Done",
  params: closing,
  within: "30d",
})
  .parallel(
    "Period || Book",
    {
      Period: (b) => b.wait("Period", { at: "shop", until: ({ params }) => params.closes }),
      Book: (b) => b.broadcast("Book", { by: "shop", schema: z.int(), within: "30d" }),
    },
    { first: "shop" },
  )
  .broadcast("Done", { by: "shop", schema: z.int(), payload: ({ Book }) => Book ?? 0 })
  .returns("Done");

/** The shop's step can stall before the buyer may cancel. */
export const advance = choreography("advance", {
  roles: { shop: one, buyer: one },
  session: "Book . first ( Period || Cancel ) . Done",
  params: closing,
  within: "30d",
})
  .broadcast("Book", { by: "shop", schema: z.int() })
  .parallel(
    "Period || Cancel",
    {
      Period: (b) => b.wait("Period", { at: "shop", until: ({ params }) => params.closes }),
      Cancel: (b) => b.broadcast("Cancel", { by: "buyer", schema: z.int(), interrupts: true }),
    },
    { first: "shop" },
  )
  .broadcast("Done", { by: "shop", schema: z.int(), payload: ({ Cancel }) => Cancel ?? 0 })
  .returns("Done");

/** The payment has a date, and the guest may cancel until check-in. */
export const prepayment = choreography("prepayment", {
  roles: { guest: one, host: one, platform: one },
  session: "first ( Pay . CheckIn || Cancel ) . Done",
  params: dates,
  within: "1h",
  sealed: false,
})
  .parallel(
    "Pay || Cancel",
    {
      Pay: (b) =>
        b
          .send("Pay", {
            by: "guest",
            to: "platform",
            schema: z.int(),
            until: ({ params }) => params.checkIn,
          })
          .wait("CheckIn", { at: "platform", until: ({ params }) => params.checkIn }),
      Cancel: (b) => b.broadcast("Cancel", { by: "guest", schema: z.string(), interrupts: true }),
    },
    { first: "platform" },
  )
  .broadcast("Done", { by: "platform", schema: z.int(), payload: ({ Pay }) => Pay ?? 0 })
  .returns("Done");

/** The shop's prompt follows an optional message that a third role also waits for. */
export const quotation = choreography("quotation", {
  roles: { shop: one, buyer: one, bank: one },
  session: "Quote? . Order",
  params: closing,
  within: "1h",
})
  .broadcast("Quote", {
    by: "buyer",
    schema: z.int(),
    until: ({ params }) => params.closes,
    onTimeout: "absent",
  })
  .broadcast("Order", { by: "shop", schema: z.int() })
  .returns("Order");

export const daily = choreography("daily", {
  roles: { lender: one, borrower: one },
  session: "rec Plan { Due . { More . Plan | Last } }",
  params: z.object({ days: z.int() }),
  within: "1h",
})
  .rec("Plan", { atMost: 20 }, (plan) =>
    plan
      .wait("Due", { at: "lender", until: ({ turn }) => new Date(turn * 86_400_000) })
      .choice("More | Last", {
        by: "lender",
        decide: ({ params, turn }) => (turn < params.days ? "More" : "Last"),
        branches: {
          More: (b) => b.send("More", { by: "lender", to: "borrower" }).again("Plan"),
          Last: (b) => b.send("Last", { by: "lender", to: "borrower" }),
        },
      }),
  )
  .returns("nothing");

/** The number of iterations is a secret, and no message shows it. */
export const countdown = choreography("countdown", {
  roles: { lender: one, borrower: one },
  session: "Count . rec Plan { Due . { More . Plan | Last } } . End",
  within: "1h",
})
  .send("Count", { by: "borrower", to: "lender", sealed: true, schema: secret(z.int()) })
  .rec("Plan", { atMost: 20 }, (plan) =>
    plan.wait("Due", { at: everyone, until: ({ turn }) => new Date(turn) }).choice("More | Last", {
      by: everyone,
      decide: ({ Count, turn }) => (turn < Count.reveal() ? "More" : "Last"),
      branches: {
        More: (b) => b.wait("More", { at: everyone, until: () => new Date(0) }).again("Plan"),
        Last: (b) => b.wait("Last", { at: everyone, until: () => new Date(0) }),
      },
    }),
  )
  .broadcast("End", { by: "lender" })
  .returns("nothing");

/** Both roles sleep until a date, and the buyer then waits for the shop's prompt. */
export const restock = choreography("restock", {
  roles: { shop: one, buyer: one },
  session: "Start . Closed . Offer",
  params: closing,
  within: "1h",
})
  .broadcast("Start", { by: "shop", schema: z.int(), payload: () => 0 })
  .wait("Closed", { at: everyone, until: ({ params }) => params.closes })
  .broadcast("Offer", { by: "shop", schema: z.int() })
  .returns("Offer");

/** A prompt that has no deadline of its own, before an optional message with a date. */
export const review = choreography("review", {
  roles: { shop: one, buyer: one },
  session: "Draft . Pause . Rate? . Done",
  params: closing,
  within: "1h",
})
  .local("Draft", { at: "buyer", result: type<number>() })
  .wait("Pause", { at: "buyer", epochs: "1m" })
  .send("Rate", {
    by: "buyer",
    to: "shop",
    schema: z.int(),
    payload: ({ Draft }) => Draft,
    until: ({ params }) => params.closes,
    onTimeout: "absent",
  })
  .broadcast("Done", { by: "buyer", schema: z.int(), payload: ({ Draft }) => Draft })
  .returns("Done");
