/** A recursion without an exit must be declared to run until it is cancelled. */
import { expectError, expectType } from "tsd";
import { choreography, one } from "../../dsl/index.ts";

const head = { roles: { a: one, b: one }, within: 9, sealed: false };
const endless = choreography("endless", { ...head, session: "rec X { A . X }" });
const send = { by: "a", to: "b" } as const;

endless.rec("X", { until: "cancelled" }, (b) => b.send("A", send).again("X")).returns("nothing");
expectError(endless.rec("X", { atMost: 3 }, (b) => b.send("A", send).again("X")));
expectError(endless.rec("X", { until: "done" }, (b) => b.send("A", send).again("X")));
expectError(
  endless.rec("X", { until: "cancelled", atMost: 3 }, (b) => b.send("A", send).again("X")),
);

// A stream may have an exit, and counts its iterations.
choreography("leaving", { ...head, session: "rec X { { A . X | B } }" })
  .rec("X", { until: "cancelled" }, (loop) =>
    loop.choice("A | B", {
      by: "a",
      decide: ({ turn }) => (expectType<number>(turn), "A"),
      branches: { A: (b) => b.send("A", send).again("X"), B: (b) => b.send("B", send) },
    }),
  )
  .returns("nothing");
