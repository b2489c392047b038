/** Contracts that leave out too much, or say one thing twice. */
import { z } from "zod";
import { choreography, everyone, one, type } from "../../../dsl/index.ts";

const roles = { a: one, b: one };
const timed = choreography("timed", { roles, session: "Say", within: "10s" });
const untimed = choreography("untimed", { roles, session: "Say" });
const forked = choreography("forked", { roles, session: "{ Yes | No }", within: "10s", sealed: false });

untimed.send("Say", { by: "a", to: "b", schema: z.string() }); // mistake
timed.send("Say", { by: "a", to: "b", payload: () => "hello" }); // mistake
timed.send("Say", { by: "a", to: "b", schema: z.string(), payload: () => 1 }); // mistake
timed.send("Say", { by: "a", to: "b", schema: type<string>() }); // mistake
timed.local("Say", { at: "a" }); // mistake
timed.local("Say", { at: "a", result: z.string().transform(Number) }); // mistake
timed.local("Say", { at: everyone, result: type<string>() }); // mistake
forked.choice(
  "Yes | No", // mistake
  {
    by: everyone,
    branches: { Yes: (b) => b.broadcast("Yes", { by: "a" }), No: (b) => b.broadcast("No", { by: "a" }) },
  },
);
choreography("slow", { roles, session: "Say", within: "soon" }); // mistake
choreography("misspelt", { roles, session: "Say", witin: "10s" }); // mistake
choreography("replayed", { roles, session: "Say", rerun: "never" }); // mistake
timed.send("Say", { by: "a", to: "b", rerun: false }); // mistake
choreography("unstated", { roles, session: "Say", device: type<{ n: number }>() }); // mistake
const computing = choreography("computing", { roles, session: "Make" });
computing.local("Make", { at: "a", result: type<() => string>() }); // mistake
