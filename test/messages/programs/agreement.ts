/** A View in the place of what all agree on, in an author's own functions and at everyone. */
import { z } from "zod";
import { choreography, everyone } from "../../../dsl/index.ts";
import type { Agreed, Collected, View } from "../../../dsl/index.ts";
import { counted, head } from "../parts.ts";

declare function decide(votes: Agreed<Collected<number>>): void;
declare const view: View<Collected<number>>;
declare const agreed: Agreed<Collected<number>>;
declare const plain: Collected<number>;

decide(agreed);
decide(view); // mistake
decide(plain); // mistake

// What everyone computes from a View would be many values.
const votes = choreography("votes", { ...head, session: "Vote* . Count" }).collect("Vote", {
  by: "witness",
  ...counted,
  atLeast: 2,
});
const count = ({ Vote }: { readonly Vote: Collected<unknown> }) => Vote.length;
votes.local("Count", { at: "buyer", action: count });
votes.local("Count", { at: everyone, action: count, combines: "Vote" });
votes.local("Count", { at: everyone, action: count }); // mistake
votes.local("Count", { at: everyone, action: ({ Vote }) => Vote.length }); // mistake
votes.local("Count", { at: everyone, action: (context) => (context.Vote ? 1 : 0) }); // mistake
votes.local("Count", { at: everyone, combines: "Vote", action: ({ self }) => self }); // mistake
votes.local("Count", { at: "buyer", combines: "Vote", action: count }); // mistake
votes.local("Count", { at: everyone, unblinds: true, action: () => 1 }); // mistake

// A primitive has no mark, so its label shows that it is a View.
const named = choreography("named", { ...head, session: "Name? . Lead" }).broadcast("Name", {
  by: "buyer",
  schema: z.string(),
  onTimeout: "absent",
  within: 1,
});
named.broadcast("Lead", { by: "witness", within: 1, only: ({ Name }) => Name ?? "" }); // mistake
