/** Contracts for people: schemas that transform and wait, parallel blocks, a quorum and a sleep. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

export const form = choreography("form", {
  roles: { visitor: one, desk: one },
  session: "Draft . Name . Secret . Thanks",
  within: "10m",
})
  .local("Draft", { at: "visitor", result: z.object({ note: z.string() }), once: true })
  .send("Name", {
    by: "visitor",
    to: "desk",
    schema: z.object({
      name: z.string().refine(async (name) => name !== "root", "that name is taken"),
      tags: z.array(z.string().min(2, "too short")),
      euros: z.number().transform((euros) => euros * 100),
    }),
  })
  .send("Secret", { by: "visitor", to: "desk", schema: z.string(), sealed: true })
  .broadcast("Thanks", { by: "desk", schema: z.string() })
  .returns("Thanks");

export const trip = choreography("trip", {
  roles: { guest: one, agent: one },
  session: "Hello . Nap . ( Seat || Meal . Drink )",
  within: "10m",
})
  .send("Hello", { by: "guest", to: "agent", schema: z.string() })
  .wait("Nap", { at: "agent", epochs: "1m" })
  .parallel("Seat || Meal", {
    Seat: (b) => b.send("Seat", { by: "guest", to: "agent", schema: z.int(), within: "5m" }),
    Meal: (b) =>
      b
        .send("Meal", { by: "guest", to: "agent", schema: z.string(), within: "7m" })
        .send("Drink", { by: "guest", to: "agent", schema: z.string(), within: "9m" }),
  })
  .returns("nothing");

export const poll = choreography("poll", {
  roles: { host: one, voter: many },
  session: "Vote{any p ∈ voter} . Close",
  within: "10m",
})
  .collect("Vote", { by: "voter", schema: z.boolean(), atLeast: 1 })
  .broadcast("Close", { by: "host", schema: z.string() })
  .returns("Close");
