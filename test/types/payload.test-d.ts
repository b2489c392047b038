/** Payloads: what a role says is what its event carries. */
import { expectError } from "tsd";
import {
  accepted,
  choreography,
  event,
  many,
  one,
  rejected,
  type,
  uncounted,
} from "../../dsl/index.ts";
import type { AbortPayload, PayloadSchema } from "../../dsl/model/event.ts";
import { Abort, Ask, Reply, asked, open } from "./events.ts";
import type { Answer } from "./events.ts";

const by = { by: "asker", event: Ask, within: 1 } as const;
const of = { by: "answerer", event: Reply, atLeast: 1, within: 1 } as const;

open.broadcast("Question", { ...by, payload: () => ({ text: "why" }) });
open.broadcast("Question", { ...by, payload: async () => ({ text: "why" }) });
asked.collect("Answer", { ...of, payload: () => ({ votes: 3 }) });

// Without a payload, the role passes one at run time.
asked.collect("Answer", { ...of });

// The payload of another event.
expectError(open.broadcast("Question", { ...by, payload: () => ({ votes: 1 }) }));
expectError(open.broadcast("Question", { ...by, payload: () => ({ text: 1 }) }));
expectError(asked.collect("Answer", { ...of, payload: () => ({ votes: "3" }) }));

// A check is of this event's payload, and answers with a verdict.
const payload = () => ({ votes: 3 });
asked.collect("Answer", {
  ...of,
  payload,
  accept: ({ votes }) => (votes > 0 ? accepted : rejected("Low", "")),
});
expectError(asked.collect("Answer", { ...of, payload, accept: ({ text }) => accepted }));
expectError(asked.collect("Answer", { ...of, payload, accept: () => true }));

// A wait counts authors by a number, a numeric parameter or "all"; time is counted in epochs.
asked.collect("Answer", { ...of, payload, atLeast: "all" });
asked.collect("Answer", { ...of, payload, atLeast: "quorum" });
expectError(asked.collect("Answer", { ...of, payload, atLeast: "topic" }));
expectError(asked.collect("Answer", { ...of, payload, atLeast: "most" }));

// Every communication that is waited for says how long.
expectError(open.broadcast("Question", { by: "asker", event: Ask, payload: () => ({ text: "" }) }));
expectError(asked.collect("Answer", { by: "answerer", event: Reply, payload, atLeast: 1 }));

// An abort says why and whom it blames.
declare const text: PayloadSchema<string>;
declare const abort: PayloadSchema<AbortPayload>;
const head = { roles: { a: one, b: many }, session: "A", params: type<object>() } as const;
choreography("aborts", { ...head, abort: Abort });
choreography("aborts", { ...head, abort: event("Other", abort, "device") });
expectError(choreography("aborts", { ...head, abort: event("Other", text, "device") }));

// It needs nobody else; all other events can be the group's.
expectError(choreography("aborts", { ...head, abort: event("Other", abort, "threshold") }));
expectError(event("Other", text, "guardian"));
declare const answer: PayloadSchema<Answer>;
const Joint = event("Joint", answer, "threshold");
const joint = asked.collect("Answer", { ...of, event: Joint, payload });
joint.local("Total", {
  at: "asker",
  action: ({ Answer: all }) => all.map((each) => each.payload.votes),
});

// An option that there is none of is no option: a misspelt check would check nothing.
const acept = () => accepted;
expectError(asked.collect("Answer", { ...of, payload, acept }));
// Hidden in a spread, the compiler does not look at it: the chain refuses it when it runs, and the
// generator refuses spreads (test/dsl/build.test.ts, test/codegen/unreadable.ts).

// A check can leave an event uncounted; whoever is to blame is told for what.
asked.collect("Answer", {
  ...of,
  payload,
  accept: ({ votes }) => (votes > 0 ? accepted : uncounted),
});
const unexplained = () => ({ accepted: false, reason: "Low" }) as const;
expectError(asked.collect("Answer", { ...of, payload, accept: unexplained }));

// An action of one role can be told that its answer is not wanted any more.
const listening = ({ signal }: { readonly signal: AbortSignal }) => ({
  votes: signal.aborted ? 0 : 1,
});
asked.collect("Answer", { ...of, payload: listening });
