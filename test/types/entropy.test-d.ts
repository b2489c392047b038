/** In a function that runs once for each member, a stream of `entropy` cannot have a constant name. */
import { expectError, expectType } from "tsd";
import { choreography, many, one, type } from "../../dsl/index.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { ValuesKnownTo } from "../../dsl/types.ts";
import { bytes } from "../../runtime/schema.ts";

const header = { roles: { a: one, m: many }, within: 5, sealed: true } as const;
const sending = choreography("p", { ...header, session: "Key" });
const toM = { by: "a", to: "m", schema: bytes() } as const;
const helper = ({ entropy }: Pick<ActionContext<unknown, unknown>, "entropy">) =>
  entropy("key")(32);

expectError(sending.send("Key", { ...toM, payload: ({ entropy }) => entropy("key")(32) }));
expectError(sending.send("Key", { ...toM, payload: ({ entropy }) => entropy("key", "v1")(32) }));
sending.send("Key", { ...toM, payload: ({ entropy, to }) => entropy("key", to)(32) });
sending.send("Key", { ...toM, payload: ({ entropy, to }) => entropy(`key ${to}`)(32) });
sending.send("Key", { ...toM, payload: ({ entropy }) => entropy("key", { shared: true })(32) });
sending.send("Key", { ...toM, payload: (context) => helper(context) });

// One receiver shares its bytes with nobody.
sending.send("Key", { ...toM, toOnly: () => "", payload: ({ entropy }) => entropy("key")(32) });
const dealing = choreography("p", { ...header, session: "Key*" });
const fromM = { by: "m", atLeast: "all", schema: bytes() } as const;
dealing.distribute("Key", { ...fromM, to: "a", payload: ({ entropy }) => entropy("key")(32) });
expectError(
  dealing.distribute("Key", { ...fromM, to: "m", payload: ({ entropy }) => entropy("key")(32) }),
);

const passed = sending.send("Key", toM).returns("nothing");
declare const context: ValuesKnownTo<"a", "Key", typeof passed>;
expectError(context.entropy("key")(32));
expectType<Uint8Array>(context.entropy("key", context.to)(32));
const gathered = dealing.distribute("Key", { ...fromM, to: "a" }).returns("nothing");
declare const forOne: ValuesKnownTo<"m", "Key", typeof gathered>;
expectType<Uint8Array>(forOne.entropy("key")(32));

const visit = choreography("visit", {
  roles: { x: one, y: one },
  session: "Hi",
  within: 5,
  device: type<unknown>(),
  rerun: false,
})
  .broadcast("Hi", { by: "x" })
  .returns("nothing");
const each = {
  choreography: visit,
  roles: { x: "a", y: "m" },
  params: () => ({}),
  each: "m",
  atLeast: 1,
  within: 5,
} as const;
expectError(dealing.call("Key", { ...each, inputs: { a: ({ entropy }) => entropy("key")(32) } }));
dealing.call("Key", {
  ...each,
  inputs: { a: ({ entropy, member }) => entropy("key", member)(32) },
});
