/** Calls of other choreographies, and the locks that they take and give back. */
import { expectError, expectNotAssignable, expectType } from "tsd";
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { Agreed } from "../../dsl/index.ts";
import type { LocalScript } from "../../dsl/projection/script-type.ts";
import type { Project } from "../../dsl/projection/project-type.ts";
import { Abort, Ask, survey } from "./events.ts";
import type { Answer, SurveyParams } from "./events.ts";

const within = 1;
const head = {
  roles: { p: one, q: one, f: many, g: many },
  params: type<SurveyParams>(),
  abort: Abort,
  sealed: false,
} as const;
const all = { event: Ask, payload: () => ({ text: "" }), within, by: "p" } as const;

const open = choreography("caller", { ...head, session: "Sub . Last" });
const roles = { asker: "p", answerer: "f" } as const;
const call = {
  choreography: survey,
  roles,
  params: ({ params }: { params: SurveyParams }) => params,
} as const;

const pair = choreography("pair", {
  roles: { a: one, b: many },
  session: "Say",
  params: type<SurveyParams>(),
  abort: Abort,
  sealed: false,
})
  .broadcast("Say", { ...all, by: "a" })
  .returns("nothing");

// Those who play in it know its result.
const called = open.call("Sub", call);
called
  .local("Last", { at: "p", action: ({ Sub }) => [expectType<Agreed<Answer>>(Sub)] })
  .returns("nothing");
expectError(called.local("Last", { at: "q", action: ({ Sub }) => Sub }));
const sub = called.broadcast("Last", all);
expectError(sub.returns("Sub"));
const finished = sub.returns("Last");

// Each role of it is played, by a role of its kind, and by one only.
open.call("Sub", { ...call, roles: { asker: "q", answerer: "p" } });
expectError(open.call("Sub", { ...call, roles: { asker: "p" } }));
expectError(open.call("Sub", { ...call, roles: { ...roles, guest: "q" } }));
expectError(open.call("Sub", { ...call, roles: { asker: "guest", answerer: "f" } }));
expectError(open.call("Sub", { ...call, roles: { asker: "g", answerer: "f" } }));
expectError(open.call("Sub", { ...call, roles: { asker: "p", answerer: "p" } }));

// Its parameters are made from what all agree on.
expectError(open.call("Sub", { ...call, params: () => ({ quorum: "one", topic: "" }) }));
const views = choreography("views", { ...head, session: "Some* . Sub" }).collect("Some", {
  ...all,
  by: "f",
  atLeast: 1,
});
views.call("Sub", call).returns("nothing");
expectError(
  views.call("Sub", { ...call, params: ({ Some }) => ({ quorum: Some.length, topic: "" }) }),
);
expectError(open.call("Sub", { ...call, params: ({ entropy }) => entropy }));

// They may use what those who play in it know and agree on, though others do not.
const partly = choreography("partly", { ...head, session: "Topic . Sub" });
const topic = { event: Ask, payload: () => ({ text: "" }), within } as const;
const told = partly.send("Topic", { ...topic, by: "p", to: "q" });
const about = ({ Topic }: { Topic: { text: string } }) => ({ quorum: 1, topic: Topic.text });
const between = { choreography: pair, roles: { a: "p", b: "q" }, params: about } as const;
told.call("Sub", between).returns("nothing");
expectError(told.call("Sub", { ...between, roles: { a: "p", b: "f" } }));
expectError(told.call("Sub", { ...call, params: about }));

// One that returns nothing makes nothing known, and no value passes for what it would be.
const silent = told.call("Sub", between);
expectError(silent.returns("Sub"));
const after = choreography("after", { ...head, session: "Topic . Sub . Last" })
  .send("Topic", { ...topic, by: "p", to: "q" })
  .call("Sub", between);
expectError(after.broadcast("Last", { ...all, payload: ({ Sub }) => Sub }));

// It may be given up, where the session says so.
expectError(open.call("Sub", { ...call, onAbort: "absent" }));
const maybe = choreography("maybe", { ...head, session: "Sub? . Last" });
expectError(maybe.call("Sub", call));
maybe.call("Sub", { ...call, onAbort: "absent" }).local("Last", {
  at: "p",
  action: ({ Sub }) => [expectType<Agreed<Answer> | undefined>(Sub)],
});

// In the script, each runs the role that it plays; the others do not.
type Node<R extends "p" | "q" | "f"> = LocalScript<Project<typeof finished, R>>["steps"][0];
expectType<"asker">({} as Extract<Node<"p">, { instruction: "RunSubProtocol" }>["script"]["role"]);
declare const nodes: { readonly p: Node<"p">; readonly q: Node<"q"> };
expectType<"AwaitEvent">(nodes.q.instruction);
expectNotAssignable<Node<"q">>(nodes.p);

// Locks: taken once, given back, on every path and in every turn.
const locks = choreography("locks", { ...head, session: "Take . Work . Give" });
const lock = { ...call, lock: "money" } as const;
const taken = locks.acquire("Take", lock);
taken.broadcast("Work", all).release("Give", lock).returns("Work");
taken.acquire("Work", { ...call, lock: "gold" }).release("Give", lock);
expectError(taken.acquire("Work", lock));
expectError(locks.release("Take", lock));
expectError(taken.broadcast("Work", all).release("Give", { ...call, lock: "gold" }));
expectError(taken.broadcast("Work", all).broadcast("Give", all).returns("Work"));
expectError(taken.release("Work", lock).release("Give", lock));
const paths = choreography("paths", { ...head, session: "{ Yes . Take | No } . Give" });
expectError(
  paths.choice("Yes | No", {
    by: everyone,
    decide: () => "Yes",
    branches: {
      Yes: (b) => b.broadcast("Yes", all).acquire("Take", lock),
      No: (b) => b.broadcast("No", all),
    },
  }),
);
const turns = choreography("turns", {
  ...head,
  session: "rec Loop { A . { B . Take . Loop | C } }",
});
expectError(
  turns.rec("Loop", { atMost: 2 }, (b) =>
    b.broadcast("A", all).choice("B | C", {
      by: "p",
      decide: () => "B",
      branches: {
        B: (c) => c.broadcast("B", all).acquire("Take", lock).again("Loop"),
        C: (c) => c.broadcast("C", all),
      },
    }),
  ),
);

// Given back in each branch, it is free after the choice; and so it is where the session aborts.
const given = choreography("given", {
  ...head,
  session: "Take . { Yes . Give | No . Back | Never . Return . abort } . After . End",
})
  .acquire("Take", lock)
  .choice("Yes | No | Never", {
    by: "p",
    decide: () => "Yes",
    branches: {
      Yes: (b) => b.broadcast("Yes", all).release("Give", lock),
      No: (b) => b.broadcast("No", all).release("Back", lock),
      Never: (b) => {
        const end = { by: "p", reason: "nobody pays", within } as const;
        return b.broadcast("Never", all).release("Return", lock).abort("abort", end);
      },
    },
  });
expectError(given.release("After", lock));
const gives = given.acquire("After", lock).release("End", lock).returns("nothing");
const aborts = choreography("aborts", { ...head, session: "Take . abort" }).acquire("Take", lock);
expectError(aborts.abort("abort", { by: "p", reason: "nobody pays", within }));

// A turn may give a lock back and take it again, and goes on with what it began with.
const around = choreography("around", {
  ...head,
  session: "Take . rec Loop { A . { More . Give . Retake . Loop | Stop . Last } } . End",
}).acquire("Take", lock);
around
  .rec("Loop", { atMost: 2 }, (b) =>
    b.broadcast("A", all).choice("More | Stop", {
      by: "p",
      decide: () => "More",
      branches: {
        More: (c) => {
          const free = c.broadcast("More", all).release("Give", lock);
          return free.acquire("Retake", lock).again("Loop");
        },
        Stop: (c) => c.broadcast("Stop", all).release("Last", lock),
      },
    }),
  )
  .broadcast("End", all)
  .returns("End");

// What is called takes its locks too: not one that is held, nor two in another order.
const calling = {
  ...call,
  choreography: gives,
  roles: { p: "p", q: "q", f: "f", g: "g" },
} as const;
const nests = choreography("nests", { ...head, session: "Take . Sub . Give" });
nests.acquire("Take", { ...call, lock: "gold" }).call("Sub", calling);
expectError(nests.acquire("Take", lock).call("Sub", calling));
const gold = { ...call, lock: "gold" } as const;
const orders = choreography("orders", { ...head, session: "A . Sub . B . C . D . E . F" })
  .acquire("A", gold)
  .call("Sub", calling)
  .release("B", gold)
  .acquire("C", lock);
expectError(orders.acquire("D", gold));

// Blocks side by side use no lock together; what one gives back is given back.
const blocks = choreography("blocks", { ...head, session: "( A . Sub || B . Other )" });
expectError(
  blocks.parallel("A || B", {
    A: (b) => b.broadcast("A", all).call("Sub", calling),
    B: (b) => b.broadcast("B", all).call("Other", calling),
  }),
);
const ends = choreography("ends", { ...head, session: "Take . ( A . Give || B ) . End" });
ends
  .acquire("Take", lock)
  .parallel("A || B", {
    A: (b) => b.broadcast("A", all).release("Give", lock),
    B: (b) => b.broadcast("B", all),
  })
  .broadcast("End", all)
  .returns("End");
