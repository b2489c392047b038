/** Money is released if two keepers allow it within a day. Otherwise its owner decides. */
import { accepted, choreography, everyone, many, one, uncounted } from "aura-choreography/dsl";
import * as z from "zod";

export const release = choreography("release", {
  roles: { clerk: one, keeper: many, owner: one },
  session: "Approve*? . { Allow | Ask . Decide } . Released",
  params: z.object({ purpose: z.string() }),
  within: "1d",
})
  .collect("Approve", {
    by: "keeper",
    schema: z.boolean(),
    accept: (yes) => (yes ? accepted : uncounted),
    atLeast: 2,
    onTimeout: "absent",
  })
  .choice("Allow | Ask", {
    by: "clerk",
    decide: ({ Approve }) => (Approve.length >= 2 ? "Allow" : "Ask"),
    branches: {
      Allow: (b) => b.broadcast("Allow", { by: "clerk" }),
      Ask: (b) =>
        b
          .broadcast("Ask", { by: "clerk" })
          .broadcast("Decide", { by: "owner", schema: z.boolean() }),
    },
  })
  .local("Released", {
    at: everyone,
    action: ({ Allow, Decide }) => Allow !== undefined || Decide === true,
  })
  .returns("Released");
