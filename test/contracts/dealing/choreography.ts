/** Contracts whose functions run once for each member of a family. */
import { z } from "zod";
import { choreography, many, one } from "../../../dsl/index.ts";

export const deal = choreography("deal", {
  roles: { dealer: one, holder: many },
  session: "Mask . Part* . Done",
  within: "1m",
  sealed: false,
})
  .send("Mask", { by: "dealer", to: "holder", schema: z.string(), sealed: true })
  .distribute("Part", { by: "holder", to: "dealer", schema: z.string(), atLeast: 2 })
  .broadcast("Done", { by: "dealer" })
  .returns("nothing");

export const swap = choreography("swap", {
  roles: { holder: many },
  session: "rec Round { Mask* . Round }",
  within: "1m",
  sealed: false,
})
  .rec("Round", { until: "cancelled" }, (loop) =>
    loop
      .distribute("Mask", { by: "holder", to: "holder", schema: z.string(), atLeast: "all" })
      .again("Round"),
  )
  .returns("nothing");

export const tell = choreography("tell", {
  roles: { dealer: one, holder: one },
  session: "Word",
  within: "1m",
})
  .send("Word", { by: "dealer", to: "holder", schema: z.string() })
  .returns("nothing");

export const visits = choreography("visits", {
  roles: { dealer: one, holder: many },
  session: "Visit*",
  within: "1m",
  sealed: false,
})
  .call("Visit", {
    choreography: tell,
    roles: { dealer: "dealer", holder: "holder" },
    each: "holder",
    atLeast: "all",
    within: "5m",
    params: () => ({}),
    inputs: { dealer: "passed" },
  })
  .returns("nothing");

export const nested = choreography("nested", {
  roles: { dealer: one, holder: many },
  session: "Deal",
  within: "1m",
})
  .call("Deal", {
    choreography: deal,
    roles: { dealer: "dealer", holder: "holder" },
    params: () => ({}),
  })
  .returns("nothing");

export const tallies = choreography("tallies", {
  roles: { dealer: one, holder: many },
  session: "Ask*",
  within: "1m",
  sealed: false,
})
  .call("Ask", {
    choreography: tell,
    roles: { dealer: "holder", holder: "dealer" },
    each: "holder",
    atLeast: "all",
    within: "5m",
    params: () => ({}),
  })
  .returns("nothing");
