/** The protocol that the poll calls. Every event is signed, so an empty message serves as a signature. */
import { choreography, one } from "aura-choreography/dsl";

export const countersign = choreography("countersign", {
  roles: { author: one, witness: one },
  session: "Sign . Countersign",
  within: 60,
})
  .broadcast("Sign", { by: "author" })
  .broadcast("Countersign", { by: "witness" })
  .returns("nothing");
