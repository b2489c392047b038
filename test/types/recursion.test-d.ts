/** Recursions, blocks side by side, and sessions that are given up. */
import { expectError, expectType } from "tsd";
import { choreography, many, one, type } from "../../dsl/index.ts";
import type { Agreed } from "../../dsl/index.ts";
import { Abort, Ask } from "./events.ts";
import type { Question, SurveyParams } from "./events.ts";

const within = 1;
const head = {
  roles: { p: one, q: one, f: many },
  params: type<SurveyParams>(),
  abort: Abort,
} as const;
const all = { event: Ask, payload: () => ({ text: "" }), within, by: "p" } as const;

const loop = choreography("loop", { ...head, session: "rec Loop { A . { B . Loop | C } } . D" });
const looped = loop.rec("Loop", { atMost: "quorum" }, (b) => {
  // In a turn as outside of one, a role that one device plays tells the others.
  expectError(b.broadcast("A", { ...all, by: "nobody" }));
  return b
    .broadcast("A", {
      ...all,
      payload: ({ turn }) => {
        expectType<number>(turn);
        return { text: "" };
      },
    })
    .choice("B | C", {
      by: "p",
      decide: ({ A }) => (A.text === "" ? "B" : "C"),
      branches: {
        B: (c) => c.broadcast("B", all).again("Loop"),
        C: (c) => c.broadcast("C", all),
      },
    });
});

// The last turn's facts are known afterwards; those of a turn that went back are not.
const done = looped.broadcast("D", {
  ...all,
  payload: ({ A, C }) => {
    expectType<Agreed<Question>>(A);
    expectType<Agreed<Question>>(C);
    return A;
  },
});
done.returns("C");
expectError(done.returns("B"));
expectError(looped.returns("A"));

// What a turn made known ends with it; the next one reads it as `last`, `undefined` in the first.
loop.rec("Loop", { atMost: 3, last: type<{ readonly B: Question }>() }, (b) =>
  b
    .broadcast("A", {
      ...all,
      payload: ({ last }) => {
        expectType<Partial<{ readonly B: Question }>>(last);
        return { text: last.B?.text ?? "" };
      },
    })
    .choice("B | C", {
      by: "p",
      decide: () => "B",
      branches: {
        B: (c) => c.broadcast("B", all).again("Loop"),
        C: (c) => c.broadcast("C", { ...all, payload: ({ last }) => last.B ?? { text: "" } }),
      },
    }),
);
expectError(
  loop.rec("Loop", { atMost: 3, last: type<{ readonly D: Question }>() }, (b) =>
    b.broadcast("A", all).choice("B | C", {
      by: "p",
      decide: () => "B",
      branches: {
        B: (c) => c.broadcast("B", all).again("Loop"),
        C: (c) => c.broadcast("C", all),
      },
    }),
  ),
);
expectError(
  loop.rec("Loop", { atMost: 3, last: type<{ readonly A: number }>() }, (b) =>
    b.broadcast("A", all).choice("B | C", {
      by: "p",
      decide: () => "B",
      branches: {
        B: (c) => c.broadcast("B", all).again("Loop"),
        C: (c) => c.broadcast("C", all),
      },
    }),
  ),
);
// Outside of recursions there is no turn.
expectError(
  choreography("flat", { ...head, session: "A" }).broadcast("A", {
    ...all,
    payload: ({ turn }) => ({ text: `${turn}` }),
  }),
);
expectError(looped.broadcast("D", { ...all, payload: ({ last }) => ({ text: `${last}` }) }));

// The bound is a number or a numeric parameter; the name is the session's; `again` is in it.
loop.rec("Loop", { atMost: 3 }, (b) => b.broadcast("A", all) as never);
expectError(loop.rec("Loop", { atMost: "topic" }, (b) => b));
expectError(loop.rec("Other", { atMost: 3 }, (b) => b));
expectError(loop.rec("Loop", { atMost: 3 }, (b) => b.broadcast("A", all)));
expectError(loop.again("Loop"));
expectError(loop.broadcast("A", all));
const turn = choreography("turn", { ...head, session: "rec Loop { { A . Loop | B } }" });
turn
  .rec("Loop", { atMost: 2 }, (b) =>
    b.choice("A | B", {
      by: "p",
      decide: () => "A",
      branches: { A: (c) => c.broadcast("A", all).again("Loop"), B: (c) => c.broadcast("B", all) },
    }),
  )
  .returns("nothing");
expectError(
  turn.rec("Loop", { atMost: 2 }, (b) =>
    b.choice("A | B", {
      by: "p",
      decide: () => "A",
      branches: { A: (c) => c.broadcast("A", all).again("Turn"), B: (c) => c.broadcast("B", all) },
    }),
  ),
);
expectError(
  turn.rec("Loop", { atMost: 2 }, (b) =>
    b.choice("A | B", {
      by: "p",
      decide: () => "A",
      branches: { A: (c) => c.again("Loop"), B: (c) => c.broadcast("B", all) },
    }),
  ),
);
expectError(
  turn.rec("Loop", { atMost: 2 }, (b) =>
    b.choice("A | B", {
      by: "p",
      decide: () => "A",
      branches: {
        A: (c) => c.broadcast("A", all).again("Loop").again("Loop"),
        B: (c) => c.broadcast("B", all),
      },
    }),
  ),
);
expectError(choreography("loop", { ...head, session: "rec Loop { Loop }" }));
expectError(
  choreography("loop", { ...head, session: "rec Loop { { A . Loop | B . abort } . C }" }),
);
expectError(choreography("loop", { ...head, session: "rec Loop { A . Loop . B }" }));
// `again` of no recursion is a step like another by the notation, and is not one.
expectError(
  choreography("loop", { ...head, session: "A . Loop" })
    .broadcast("A", all)
    .again("Loop"),
);

// Blocks: all of what they make known is known, and they do not know it of each other.
const blocks = choreography("blocks", { ...head, session: "( A . B || C ) . D" });
const both = blocks.parallel("A || C", {
  A: (b) => b.broadcast("A", all).broadcast("B", all),
  C: (b) => b.broadcast("C", all),
});
both.broadcast("D", { ...all, payload: ({ A, C }) => ({ text: A.text + C.text }) }).returns("B");
expectError(
  blocks.parallel("A || C", {
    A: (b) => b.broadcast("A", all).broadcast("B", all),
    C: (b) => b.broadcast("C", { ...all, payload: ({ A }) => A }),
  }),
);
expectError(blocks.parallel("A || C", { A: (b) => b.broadcast("A", all).broadcast("B", all) }));
expectError(
  blocks.parallel("A || C", {
    A: (b) => b.broadcast("A", all),
    C: (b) => b.broadcast("C", all),
  }),
);
expectError(blocks.choice("A | C", { by: "p", decide: () => "A", branches: {} }));

// Giving up: one device does, with a reason; nothing follows.
const stop = choreography("stop", { ...head, session: "A . abort" }).broadcast("A", all);
stop.abort("abort", { by: "p", reason: "no", within }).returns("nothing");
expectError(stop.abort("abort", { by: "f", reason: "no", within }));
expectError(stop.abort("abort", { by: "p", within }));
expectError(stop.abort("Abort", { by: "p", reason: "no", within }));
expectError(stop.returns("A"));
expectError(stop.abort("abort", { by: "p", reason: "no", within }).broadcast("A", all));
