/** Mistakes with `undo`. */
import { choreography, everyone, many, one } from "../../../dsl/index.ts";
import { integer, record } from "../../../runtime/schema.ts";

const [schema, payload] = [record({ n: integer() }), () => ({ n: 1 })];
const voted = choreography("voted", {
  roles: { a: one, v: many },
  session: "Vote* . Next",
  within: 9,
}).collect("Vote", { by: "v", schema, payload, atLeast: 2 });

voted.local("Next", { at: everyone, action: () => 1, undo: () => 0 }); // mistake
voted.broadcast("Next", { by: "a", pins: "Vote", undo: () => 0 }); // mistake
voted.local("Next", { at: "a", action: () => 1, undo: ({ Next }) => Next.id }); // mistake
voted.local("Next", { at: "a", undo: ({ Next }) => Next.length, action: ({ self }) => self }); // mistake
