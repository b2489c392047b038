/** Mistakes with `retry`. */
import { choreography, many, one } from "../../../dsl/index.ts";

const voted = choreography("voted", { roles: { a: one, v: many }, session: "Vote* . Next", within: 9 }).collect("Vote", { by: "v", atLeast: 2 });

voted.local("Next", { at: "a", action: () => 1, retry: 3 }); // mistake
voted.local("Next", { at: "a", action: () => 1, retry: { delay: "1s" } }); // mistake
voted.broadcast("Next", { by: "a", retry: { attempts: 3, delay: "100ms" } }); // mistake
voted.broadcast("Next", { by: "a", pins: "Vote", retry: { attempts: 3 } }); // mistake
