/** After a wrong `*` or `?`, the chain continues as its step is written. */
import { expectError, expectType } from "tsd";
import { z } from "zod";
import { choreography, many, one } from "../../dsl/index.ts";
import type { Agreed, Halted } from "../../dsl/types.ts";

const head = { roles: { chair: one, voter: many }, within: 5 };
const ask = { by: "chair", schema: z.string() } as const;
const vote = { by: "voter", schema: z.int(), atLeast: "all" } as const;

const unmarked = choreography("poll", { ...head, session: "Vote . Use" });
expectError(unmarked.collect("Vote", vote));
// @ts-expect-error -- the session lacks the `*`
const voted = unmarked.collect("Vote", vote);
voted.local("Use", { at: "chair", action: ({ Vote }) => expectType<number>(Vote.length) });

// @ts-expect-error -- the session has a needless `*`
const starred = choreography("poll", { ...head, session: "Ask* . Use" }).broadcast("Ask", ask);
starred.local("Use", { at: "chair", action: ({ Ask }) => expectType<Agreed<string>>(Ask) });

// @ts-expect-error -- the session has a needless `?`
const optional = choreography("poll", { ...head, session: "Ask? . Use" }).broadcast("Ask", ask);
optional.local("Use", { at: "chair", action: ({ Ask }) => expectType<Agreed<string>>(Ask) });

// @ts-expect-error -- after a wrong label, the next step is unknown
const halted = unmarked.collect("Use", vote);
expectType<Halted>(halted);
