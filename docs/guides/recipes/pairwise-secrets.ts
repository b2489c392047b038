/**
 * Pairwise secrets. The `Share` action runs once for each receiver, which it gets as `to`. Only that receiver can
 * decrypt the message. Draw its randomness with `entropy("mask", to)`.
 */
import { choreography, many } from "aura-choreography/dsl";
import * as z from "zod";

export const shares = choreography("shares", {
  roles: { holder: many },
  session: "Share*",
  within: "30s",
})
  .distribute("Share", {
    by: "holder",
    to: "holder",
    schema: z.string(),
    sealed: true,
    atLeast: "all",
  })
  .returns("nothing");
