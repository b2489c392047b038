/** Payloads that a bystander could read, and randomness that all receivers would share. */
import { choreography, many, one } from "../../../dsl/index.ts";
import { bytes, text } from "../../../runtime/schema.ts";

const sale = choreography("sale", { roles: { customer: one, shop: one, bank: one }, session: "Risk", within: 5 });
sale.send("Risk", { by: "bank", to: "shop", schema: text() }); // mistake

const rating = choreography("rating", { roles: { asker: one, rater: one }, session: "Score", within: 5 })
  .send("Score", { by: "rater", to: "asker", schema: text() })
  .returns("nothing");
const rate = { choreography: rating, roles: { asker: "shop", rater: "bank" }, params: () => ({}) } as const;
sale.call("Risk", rate); // mistake
sale.call("Risk", { ...rate, sealed: true }); // mistake

const deal = choreography("deal", { roles: { dealer: one, player: many }, session: "Key", within: 5, sealed: true });
const key = { by: "dealer", to: "player", schema: bytes(32) } as const;
deal.send("Key", { ...key, payload: ({ entropy }) => entropy("key")(32) }); // mistake
