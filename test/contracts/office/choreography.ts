/** Contracts of several days, for roles on a server. */
import { z } from "zod";
import { choreography, many, one, type } from "../../../dsl/index.ts";

export const expense = choreography("expense", {
  roles: { manager: one, finance: one, provider: one },
  session: "Approve . Payout . Settled . Done",
  params: z.object({ cents: z.int(), currency: z.string().default("EUR") }),
  within: "7d",
  sealed: false,
})
  .send("Approve", {
    by: "manager",
    to: "finance",
    schema: z.object({ note: z.string().min(1, "say why") }),
  })
  .send("Payout", { by: "finance", to: "provider", schema: z.int(), once: true })
  .send("Settled", { by: "provider", to: "finance", schema: z.string() })
  .broadcast("Done", { by: "finance", schema: z.string() })
  .returns("Done");

export const hiring = choreography("hiring", {
  roles: { lead: one, reviewer: many },
  session: "Book . Score* . Veto? . Offer",
  within: "1d",
})
  .local("Book", { at: "reviewer", result: z.string() })
  .collect("Score", { by: "reviewer", schema: z.int(), atLeast: 2 })
  .broadcast("Veto", { by: "lead", schema: z.string(), within: "1h", onTimeout: "absent" })
  .broadcast("Offer", { by: "lead", schema: z.string() })
  .returns("Offer");

export const paper = choreography("paper", {
  roles: { editor: one, reviewer: many },
  session: "Note* . Verdict",
  within: "7d",
})
  .distribute("Note", {
    by: "reviewer",
    to: "editor",
    schema: z.string(),
    atLeast: 2,
    sealed: true,
  })
  .broadcast("Verdict", { by: "editor", schema: z.string() })
  .returns("Verdict");

export const notice = choreography("notice", {
  roles: { lead: one, member: many },
  session: "Plan . Cool . Done",
  within: "1d",
})
  .broadcast("Plan", { by: "lead", schema: z.string() })
  .wait("Cool", { at: "lead", epochs: "1d", vetoedBy: "member", atLeast: 2 })
  .broadcast("Done", { by: "lead", schema: z.string() })
  .returns("Done");

export const memo = choreography("memo", {
  roles: { lead: one, member: many },
  session: "Memo . Read",
  within: "1d",
})
  .broadcast("Memo", { by: "lead", schema: z.string() })
  .local("Read", { at: "member", result: z.boolean() })
  .returns("Memo");

export const standup = choreography("standup", {
  roles: { member: many },
  session: "News*",
  within: "1d",
})
  .collect("News", { by: "member", schema: z.string(), atLeast: "all" })
  .returns("News");

export const tracking = choreography("tracking", {
  roles: { carrier: one, shop: one },
  session: "rec Next { Scan . Note . Ack . Next }",
  within: "7d",
})
  .rec("Next", /* @allow AURA1431 */ { until: "cancelled" }, (loop) =>
    loop
      .send("Scan", { by: "carrier", to: "shop", schema: z.int() })
      .local("Note", { at: "shop", result: type<number>(), once: true })
      .send("Ack", { by: "shop", to: "carrier" })
      .again("Next"),
  )
  .returns("nothing");

export const quote = choreography("quote", {
  roles: { buyer: one, seller: one },
  session: "Request",
  within: "1d",
})
  .broadcast("Request", { by: "buyer", schema: z.string() })
  .returns("Request");

export const tender = choreography("tender", {
  roles: { buyer: one, seller: many },
  session: "Quote*",
  within: "1d",
  sealed: false,
})
  .call("Quote", {
    choreography: quote,
    roles: { buyer: "buyer", seller: "seller" },
    each: "seller",
    params: () => ({}),
    atLeast: "all",
    within: "2d",
  })
  .returns("nothing");

/** One server plays many roles at once. */
export const circular = choreography("circular", {
  roles: { a: one, b: one, c: one, d: one, e: one, f: one },
  session: "Notice",
  within: "1d",
})
  .broadcast("Notice", { by: "a", schema: z.string(), once: true, commits: true })
  .returns("Notice");

export const polling = choreography("polling", {
  roles: { shop: one, carrier: one },
  session: "rec Next { Rest . { Pending . Next | Arrived } }",
  within: "1d",
})
  .rec("Next", /* @allow AURA1433 */ { atMost: 1000 }, (loop) =>
    loop.wait("Rest", { at: "carrier", epochs: "1h" }).choice("Pending | Arrived", {
      by: "carrier",
      branches: {
        Pending: (b) => b.send("Pending", { by: "carrier", to: "shop" }).again("Next"),
        Arrived: (b) => b.send("Arrived", { by: "carrier", to: "shop" }),
      },
    }),
  )
  .returns("nothing");
