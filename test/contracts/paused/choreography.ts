/** In each of these, a timer of the guest runs while an action of the shop can stall. */
import { z } from "zod";
import { choreography, one, type } from "../../../dsl/index.ts";

export const optional = choreography("optional", {
  roles: { shop: one, guest: one },
  within: "1m",
  session: "Hold . Paid? . Stay . Done",
})
  .local("Hold", { at: "shop", result: type<number>(), once: true })
  .broadcast("Paid", { by: "guest", schema: z.int(), within: "3m", onTimeout: "absent" })
  .wait("Stay", { at: "shop", epochs: "5m" })
  .broadcast("Done", { by: "shop", schema: z.int(), once: true })
  .returns("Done");

export const sleepy = choreography("sleepy", {
  roles: { shop: one, guest: one },
  within: "1m",
  session: "Hold? . Nap . Stay . Done . Paid",
})
  .broadcast("Hold", { by: "shop", schema: z.int(), once: true, onTimeout: "absent" })
  .wait("Nap", { at: "guest", epochs: "4m" })
  .wait("Stay", { at: "shop", epochs: "4m" })
  .broadcast("Done", { by: "shop", schema: z.int(), once: true })
  .broadcast("Paid", { by: "guest", schema: z.int(), within: "3m" })
  .returns("Done");

export const ahead = choreography("ahead", {
  roles: { shop: one, guest: one },
  within: "1m",
  session: "Hold . Nap . Rest . Stay . Done . Paid",
})
  .local("Hold", { at: "shop", result: type<number>(), once: true })
  .wait("Nap", { at: "guest", epochs: "2m" })
  .wait("Rest", { at: "guest", epochs: "2m" })
  .wait("Stay", { at: "shop", epochs: "4m" })
  .broadcast("Done", { by: "shop", schema: z.int(), once: true })
  .broadcast("Paid", { by: "guest", schema: z.int(), within: "3m" })
  .returns("Paid");

export const beside = choreography("beside", {
  roles: { shop: one, guest: one },
  within: "1m",
  session: "( Hold || Paid ) . Done",
})
  .parallel("Hold || Paid", {
    Hold: (b) => b.broadcast("Hold", { by: "shop", schema: z.int(), once: true }),
    Paid: (b) => b.broadcast("Paid", { by: "guest", schema: z.int(), within: "3m" }),
  })
  .broadcast("Done", { by: "shop", schema: z.int(), once: true })
  .returns("Paid");

export const reminded = choreography("reminded", {
  roles: { shop: one, guest: one },
  within: "1m",
  session: "first ( Paid || Soon . Hold . Due ) . Done",
})
  .parallel(
    "Paid || Soon",
    {
      Paid: (b) => b.broadcast("Paid", { by: "guest", schema: z.int(), within: "3m" }),
      Soon: (b) =>
        b
          .wait("Soon", { at: "shop", epochs: "1m" })
          .local("Hold", { at: "shop", result: type<number>(), once: true })
          .wait("Due", { at: "shop", epochs: "110s" }),
    },
    { first: "shop" },
  )
  .broadcast("Done", { by: "shop", schema: z.int(), once: true })
  .returns("Done");
