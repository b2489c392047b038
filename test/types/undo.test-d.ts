/** `undo` reads what its action read, and that action's answer. */
import { expectError, expectType } from "tsd";
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import { integer, record } from "../../runtime/schema.ts";

const schema = record({ n: integer() });
const payload = () => ({ n: 1 });
const head = {
  roles: { a: one, b: one, v: many },
  device: type<{ id: string }>(),
  rerun: true,
  within: 9,
  sealed: false,
};

const two = choreography("two", { ...head, session: "Hold . Ask . Later" }).local("Hold", {
  at: "a",
  action: async () => "seat",
  undo: ({ Hold, device }) => [expectType<string>(Hold), expectType<string>(device.id)],
});
two.send("Ask", {
  by: "a",
  to: "v",
  schema,
  payload,
  undo: ({ Ask, Hold, to }) => [expectType<number>(Ask.n), Hold.length, expectType<string>(to)],
});
two.broadcast("Ask", { by: "b", schema, payload, undo: ({ Ask }) => expectType<number>(Ask.n) });
expectError(two.broadcast("Ask", { by: "b", schema, payload, undo: ({ Hold }) => Hold }));
expectError(two.broadcast("Ask", { by: "b", schema, payload, undo: ({ Later }) => Later }));
expectError(two.broadcast("Ask", { by: "b", schema, payload, undo: true }));
expectError(two.local("Ask", { at: everyone, action: () => 1, undo: () => 0 }));
two.local("Ask", { at: "v", result: type<number>(), undo: ({ Ask }) => expectType<number>(Ask) });

const voted = choreography("voted", { ...head, session: "Vote* . Pin" }).collect("Vote", {
  by: "v",
  schema,
  payload,
  atLeast: 2,
  undo: ({ Vote }) => expectType<number>(Vote.n),
});
expectError(voted.broadcast("Pin", { by: "a", pins: "Vote", undo: () => 0 }));

// Only the answer of a `local` is inferred from its action, so only there does the order matter.
expectError(
  two.local("Ask", { at: "a", undo: ({ Ask }) => Ask.length, action: ({ Hold }) => Hold }),
);
two.local("Ask", {
  at: "a",
  action: ({ device }) => device.id,
  undo: ({ Ask }) => expectType<string>(Ask),
});
two.local("Ask", { at: "a", action: ({ device }) => device.id, undo: () => 0 });
two.local("Ask", { at: "a", undo: ({ Ask }) => expectType<number>(Ask), action: () => 1 });
two.broadcast("Ask", {
  by: "a",
  undo: ({ Ask }) => expectType<number>(Ask.n),
  payload: ({ Hold }) => ({ n: Hold.length }),
  schema,
});

export const generic = <Value>(book: (id: string) => Value, cancel: (booking: Value) => void) =>
  two.local("Ask", {
    at: "a",
    action: ({ device }) => book(device.id),
    undo: ({ Ask }) => cancel(Ask),
  });
