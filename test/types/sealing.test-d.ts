/** A payload with a bystander says whether it is sealed (AURA1831, AURA1832). */
import { expectAssignable, expectError } from "tsd";
import { choreography, event, many, one } from "../../dsl/index.ts";
import type { LocalScript, Project } from "../../dsl/types.ts";
import { secret, text } from "../../runtime/schema.ts";

const schema = text();
const Said = event("Said", schema, "device");
const Pin = event("Pin", secret(schema), "device");
const trio = { a: one, b: one, c: one };
const toB = { by: "a", to: "b" } as const;

// Two devices send or receive every message.
choreography("p", { roles: { a: one, b: one }, session: "M", within: 5 }).send("M", {
  ...toB,
  schema,
});

const three = choreography("p", { roles: trio, session: "M", within: 5 });
expectError(three.send("M", { ...toB, schema }));
expectError(three.send("M", { ...toB, event: Said }));
three.send("M", toB);
three.send("M", { ...toB, schema, sealed: true });
three.send("M", { ...toB, schema, sealed: false });
three.broadcast("M", { by: "a", schema });

const family = choreography("p", { roles: { a: one, m: many }, session: "M", within: 5 });
expectError(family.send("M", { by: "a", to: "m", schema }));
expectError(family.send("M", { by: "a", to: "m", toOnly: () => "", schema }));
expectError(family.send("M", { by: "m", only: () => "", to: "a", schema }));
const dealing = choreography("p", { roles: { a: one, m: many }, session: "M*", within: 5 });
expectError(dealing.distribute("M", { by: "m", to: "a", atLeast: 2, schema }));
dealing.distribute("M", { by: "m", to: "a", atLeast: 2, schema, sealed: true });
dealing.distribute("M", { by: "m", to: "a", atLeast: 2, schema, sealed: false });

// The header gives the value, also in a loop and beside keys, and a step overrides it.
const closed = choreography("p", { roles: trio, session: "M", within: 5, sealed: true });
const open = choreography("p", { roles: trio, session: "M", within: 5, sealed: false });
closed.send("M", { ...toB, schema: secret(schema) });
closed.send("M", { ...toB, event: Pin });
open.send("M", { ...toB, schema: secret(schema), sealed: true });
expectError(open.send("M", { ...toB, schema: secret(schema) }));
expectError(open.send("M", { ...toB, event: Pin }));
expectError(closed.send("M", { ...toB, schema: secret(schema), sealed: false }));
expectError(closed.send("M", { ...toB, event: Pin, sealed: false }));
expectError(closed.broadcast("M", { by: "a", schema: secret(schema) }));
const looped = { roles: trio, session: "rec L { M }", within: 5, keys: ["vault"] } as const;
choreography("p", { ...looped, sealed: true }).rec("L", { atMost: 2 }, (b) =>
  b.send("M", { ...toB, schema }),
);
expectError(
  choreography("p", looped).rec("L", { atMost: 2 }, (b) => b.send("M", { ...toB, schema })),
);

// A script is sealed exactly if its step is.
type Sealed<Script extends { readonly steps: readonly unknown[] }> = Script["steps"][0] extends {
  readonly sealed: true;
}
  ? true
  : false;
const byHeader = closed.send("M", { ...toB, schema }).returns("nothing");
const empty = closed.send("M", toB).returns("nothing");
const overridden = closed.send("M", { ...toB, schema, sealed: false }).returns("nothing");
expectAssignable<
  [
    Sealed<LocalScript<Project<typeof byHeader, "b">>>,
    Sealed<LocalScript<Project<typeof empty, "b">>>,
    Sealed<LocalScript<Project<typeof overridden, "b">>>,
  ]
>([true, false, false]);

const pair = { roles: { x: one, y: one }, session: "M", within: 5 } as const;
const toY = { by: "x", to: "y", schema } as const;
const plain = choreography("plain", pair).send("M", toY).returns("nothing");
const told = choreography("told", { ...pair, sealed: true })
  .broadcast("M", { by: "x", schema })
  .returns("nothing");
const hidden = choreography("hidden", { ...pair, sealed: true })
  .send("M", toY)
  .returns("nothing");
const shown = choreography("shown", { ...pair, sealed: false })
  .broadcast("M", { by: "x", schema })
  .returns("nothing");
const byAB = { roles: { x: "a", y: "b" }, params: () => ({}) } as const;

expectError(three.call("M", { ...byAB, choreography: plain }));
expectError(three.call("M", { ...byAB, choreography: told }));
expectError(closed.call("M", { ...byAB, choreography: plain }));
expectError(three.call("M", { ...byAB, choreography: plain, sealed: true }));
three.call("M", { ...byAB, choreography: hidden });
three.call("M", { ...byAB, choreography: shown });
three.call("M", { ...byAB, choreography: plain, sealed: false });
open.call("M", { ...byAB, choreography: plain });

// A caller without bystanders passes the question on to its own caller.
const byXY = { roles: { x: "x", y: "y" }, params: () => ({}), choreography: plain } as const;
const passing = choreography("passing", pair).call("M", byXY).returns("nothing");
const answering = choreography("answering", pair)
  .call("M", { ...byXY, sealed: false })
  .returns("nothing");
expectError(three.call("M", { ...byAB, choreography: passing }));
three.call("M", { ...byAB, choreography: answering });

const each = {
  roles: { x: "a", y: "m" },
  params: () => ({}),
  each: "m",
  atLeast: 1,
  within: 5,
} as const;
expectError(dealing.call("M", { ...each, choreography: plain }));
dealing.call("M", { ...each, choreography: hidden });
