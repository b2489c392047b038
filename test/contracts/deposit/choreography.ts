/** A payout, `Return`, that follows a commit point in each place where one can be. */
import { z } from "zod";
import { choreography, one } from "../../../dsl/index.ts";

export const deposit = choreography("deposit", {
  roles: { tenant: one, landlord: one },
  session: "Hold . Deposit . Return",
  within: "1h",
})
  .broadcast("Hold", { by: "landlord", schema: z.int(), once: true })
  .broadcast("Deposit", { by: "landlord", schema: z.int(), commits: true })
  .broadcast("Return", { by: "landlord", schema: z.int(), once: true })
  .returns("Return");

/** The client commits, and no `once` step precedes that. */
export const signed = choreography("signed", {
  roles: { tenant: one, landlord: one },
  session: "Sign . Return",
  within: "1h",
})
  .broadcast("Sign", { by: "tenant", commits: true })
  .broadcast("Return", { by: "landlord", schema: z.int(), once: true })
  .returns("Return");

export const held = choreography("held", {
  roles: { tenant: one, landlord: one },
  session: "Hold . Deposit",
  within: "1h",
})
  .broadcast("Hold", { by: "landlord", schema: z.int(), once: true })
  .broadcast("Deposit", { by: "landlord", schema: z.int(), commits: true })
  .returns("nothing");

export const delegated = choreography("delegated", {
  roles: { tenant: one, landlord: one },
  session: "Held . Return",
  within: "1h",
})
  .call("Held", {
    choreography: held,
    roles: { tenant: "tenant", landlord: "landlord" },
    params: () => ({}),
  })
  .broadcast("Return", { by: "landlord", schema: z.int(), once: true })
  .returns("Return");

/** Another role commits in another block, while `Return` runs. */
export const banked = choreography("banked", {
  roles: { tenant: one, landlord: one, bank: one },
  session: "( Hold . Deposit || Return )",
  within: "1h",
})
  .parallel("Hold || Return", {
    Hold: (b) =>
      b
        .broadcast("Hold", { by: "bank", schema: z.int(), once: true })
        .broadcast("Deposit", { by: "bank", schema: z.int(), commits: true }),
    Return: (b) => b.broadcast("Return", { by: "landlord", schema: z.int(), once: true }),
  })
  .returns("Return");

/** The segment with the commit point is gone when the loop ends. */
export const tenancy = choreography("tenancy", {
  roles: { tenant: one, landlord: one },
  session: "Deposit . rec Month { { Stay . Rest . Month | Return } }",
  within: "1h",
})
  .broadcast("Deposit", { by: "landlord", schema: z.int(), commits: true })
  .rec("Month", { atMost: 20, checkpointEvery: 1 }, (loop) =>
    loop.choice("Stay | Return", {
      by: "landlord",
      decide: ({ turn }) => (turn < 8 ? "Stay" : "Return"),
      branches: {
        Stay: (b) =>
          b
            .broadcast("Stay", { by: "landlord" })
            .wait("Rest", { at: "landlord", epochs: "1m" })
            .again("Month"),
        Return: (b) => b.broadcast("Return", { by: "landlord", schema: z.int() }),
      },
    }),
  )
  .returns("Return");
