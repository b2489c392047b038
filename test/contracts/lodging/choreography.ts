/** A call in a loop, a call in that call, and a call with `each`. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

export const ruling = choreography("ruling", {
  roles: { claimant: one, judge: one },
  session: "Verdict",
  within: "10m",
})
  .broadcast("Verdict", { by: "judge", schema: z.string() })
  .returns("Verdict");

export const night = choreography("night", {
  roles: { sleeper: one, keeper: one },
  session: "Dispute . Appeal",
  within: "10m",
})
  .send("Dispute", { by: "sleeper", to: "keeper", schema: z.string() })
  .call("Appeal", {
    choreography: ruling,
    roles: { claimant: "sleeper", judge: "keeper" },
    params: () => ({}),
  })
  .returns("Appeal");

export const lodging = choreography("lodging", {
  roles: { guest: one, host: one, cleaner: many },
  session: "Book . rec Nights { Stay . { More . Nights | Leave } } . Inspect* . Bill",
  within: "10m",
  sealed: false,
})
  .broadcast("Book", { by: "guest" })
  .rec("Nights", { atMost: 3 }, (nights) =>
    nights
      .call("Stay", {
        choreography: night,
        roles: { sleeper: "guest", keeper: "host" },
        params: () => ({}),
      })
      .choice("More | Leave", {
        by: "guest",
        branches: {
          More: (b) => b.broadcast("More", { by: "guest" }).again("Nights"),
          Leave: (b) => b.broadcast("Leave", { by: "guest" }),
        },
      }),
  )
  .call("Inspect", {
    choreography: ruling,
    roles: { claimant: "host", judge: "cleaner" },
    each: "cleaner",
    atLeast: "all",
    within: "10m",
    params: () => ({}),
  })
  .broadcast("Bill", { by: "host", schema: z.int() })
  .returns("Bill");
