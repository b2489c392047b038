/** A payment needs two approvals. A "no" is an honest answer: it does not count, and nobody is blamed for it. */
import { accepted, choreography, many, one, uncounted } from "aura-choreography/dsl";
import * as z from "zod";

export const approvals = choreography("approvals", {
  roles: { clerk: one, approver: many },
  session: "Approve* . Release",
  params: z.object({ to: z.string(), cents: z.int().positive() }),
  within: "2d",
})
  .collect("Approve", {
    by: "approver",
    schema: z.object({ yes: z.boolean() }),
    accept: ({ yes }) => (yes ? accepted : uncounted),
    atLeast: 2,
  })
  // Devices may have counted different approvals, so the result is what the clerk announces.
  .broadcast("Release", { by: "clerk", schema: z.object({ approvedBy: z.array(z.string()) }) })
  .returns("Release");
