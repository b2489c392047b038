/** `checkpointEvery` is a small number literal, on a loop that is in no other loop and under no lock. */
import { expectError, expectType } from "tsd";
import { choreography, many, one, type } from "../../dsl/index.ts";
import { integer } from "../../runtime/schema.ts";

const head = { roles: { a: one, b: one }, within: 9, sealed: false };
const send = { by: "a", to: "b" } as const;
const once = choreography("once", { ...head, session: "rec X { A }" });
declare const computed: number;

once.rec("X", { atMost: 500, checkpointEvery: 1 }, (b) => b.send("A", send)).returns("nothing");
once.rec("X", { atMost: 3, checkpointEvery: 1000 }, (b) => b.send("A", send)).returns("nothing");
once.rec("X", { until: "cancelled", checkpointEvery: 128 }, (b) => b.send("A", send));
once.rec("X", { atMost: 9, checkpointEvery: 8, last: type<{ A: number }>() }, (b) =>
  b.send("A", { ...send, schema: integer(), payload: ({ turn }) => (expectType<number>(turn), 1) }),
);

expectError(once.rec("X", { atMost: 9, checkpointEvery: 0 }, (b) => b.send("A", send)));
expectError(once.rec("X", { atMost: 9, checkpointEvery: -8 }, (b) => b.send("A", send)));
expectError(once.rec("X", { atMost: 9, checkpointEvery: 1.5 }, (b) => b.send("A", send)));
expectError(once.rec("X", { atMost: 9, checkpointEvery: 1001 }, (b) => b.send("A", send)));
expectError(once.rec("X", { atMost: 9, checkpointEvery: "8" }, (b) => b.send("A", send)));
expectError(once.rec("X", { atMost: 9, checkpointEvery: computed }, (b) => b.send("A", send)));
expectError(once.rec("X", { checkpointEvery: 8 }, (b) => b.send("A", send)));

declare class Money {
  readonly cents: number;
  plus(other: Money): Money;
}
const every = { atMost: 9, checkpointEvery: 8 } as const;
type Plain = { at: Date; sums: Map<string, bigint[]>; tags: Set<string>; key?: Uint8Array };
declare const plain: Plain;
declare const money: Money;
const local = choreography("local", { ...head, session: "rec X { A }", rerun: true });
local.rec("X", { ...every, last: type<{ A: Plain }>() }, (b) =>
  b.local("A", { at: "a", action: () => plain }),
);
local.rec("X", { atMost: 9, last: type<{ A: Money }>() }, (b) =>
  b.local("A", { at: "a", action: () => money }),
);
expectError(
  local.rec("X", { ...every, last: type<{ A: Money }>() }, (b) =>
    b.local("A", { at: "a", action: () => money }),
  ),
);
expectError(
  local.rec("X", { ...every, last: type<{ A: { all: Money[] } }>() }, (b) =>
    b.local("A", { at: "a", action: () => ({ all: [money] }) }),
  ),
);

const nested = choreography("nested", { ...head, session: "rec X { rec Y { A } }" });
nested.rec("X", { atMost: 9, checkpointEvery: 2 }, (x) =>
  x.rec("Y", { atMost: 9 }, (y) => y.send("A", send)),
);
expectError(
  nested.rec("X", { atMost: 9 }, (x) =>
    x.rec("Y", { atMost: 9, checkpointEvery: 2 }, (y) => y.send("A", send)),
  ),
);

const take = choreography("take", {
  roles: { holder: one, voter: many },
  session: "Ask",
  within: 9,
})
  .broadcast("Ask", { by: "holder" })
  .returns("Ask");
const locked = choreography("locked", {
  roles: { a: one, b: many },
  session: "Take . rec X { A } . Give",
  within: 9,
  sealed: false,
}).acquire("Take", {
  lock: "door",
  choreography: take,
  roles: { holder: "a", voter: "b" },
  params: () => ({}),
});
locked.rec("X", { atMost: 9 }, (b) => b.send("A", send));
expectError(locked.rec("X", { atMost: 9, checkpointEvery: 2 }, (b) => b.send("A", send)));
