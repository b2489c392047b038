/** Private results: `.returns({ ROLE: LABEL })`. */
import { expectError, expectType } from "tsd";
import { choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { Collected, ProtocolOf } from "../../dsl/index.ts";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import type { Secret } from "../../runtime/schema.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { computedPromise } from "../contracts/results/generated/computed-promise.keeper.protocol.ts";
import { deal } from "../contracts/results/generated/deal.protocol.ts";
import { password } from "../contracts/results/generated/password.protocol.ts";
import { quote } from "../contracts/results/generated/quote.protocol.ts";
import { tender } from "../contracts/results/generated/tender.protocol.ts";
import { Ask, Reply } from "./events.ts";
import type { Answer } from "./events.ts";

type ResultIn<P> = P extends { readonly "~types"?: { readonly result: infer R } } ? R : never;
declare function resultOf<G>(choreography: G): ResultIn<ProtocolOf<G>>;

const head = { roles: { p: one, q: one, f: many }, within: 1, sealed: false } as const;
const open = choreography("open", { ...head, session: "A . B . C*" }).send("A", {
  by: "p",
  to: "q",
  event: Ask,
});
const ended = open
  .local("B", { at: "q", result: type<string[]>() })
  .collect("C", { by: "f", event: Reply, atLeast: 1 });

// A role returns what it knows, even a View, and the others get undefined.
expectType<string[] | undefined>(resultOf(ended.returns({ q: "B" })));
expectType<string[] | Collected<Answer>>(resultOf(ended.returns({ q: "B", p: "C", f: "C" })));
expectError(ended.returns({ p: "B" }));
expectError(ended.returns({ q: "B", f: "A" }));
expectError(ended.returns({ q: "D" }));
expectError(ended.returns({ q: "nothing" }));
expectError(ended.returns({ r: "B" }));
expectError(ended.returns({ everyone: "C" }));
expectError(ended.returns({}));
expectError(ended.returns(["B"]));
expectError(ended.returns({ p: "A", q: ["A", "B"] }));
expectError(ended.returns({ p: "A", q: undefined }));
expectError(open.returns({ q: "A" }));

// In a call, only the role that plays the owner knows it, and no shared code may read it.
const callee = ended.returns({ q: "B", p: "A" });
const caller = choreography("caller", {
  roles: { x: one, y: one, z: many },
  session: "In . Out",
  within: 1,
  sealed: false,
});
const mapping = {
  choreography: callee,
  roles: { p: "x", q: "y", f: "z" },
  params: () => ({}),
} as const;
const called = caller.call("In", mapping);
const used = called.local("Out", { at: "y", action: ({ In }) => In.length });
called.local("Out", { at: "x", action: ({ In }) => In.text });
expectError(called.local("Out", { at: "x", action: ({ In }) => In.length }));
expectError(called.local("Out", { at: "z", action: ({ In }) => In }));
expectError(called.local("Out", { at: everyone, action: ({ In }) => In }));
expectType<string[] | undefined>(resultOf(used.returns({ y: "In" })));
expectError(used.returns({ z: "In" }));
expectError(used.returns("In"));
const all = caller.call("In", {
  ...mapping,
  choreography: ended.returns({ p: "C", q: "C", f: "C" }),
});
expectError(all.local("Out", { at: everyone, action: ({ In }) => In }));
expectError(all.call("Out", { ...mapping, params: ({ In }) => ({ In }) }));

// A host that knows its role has that role's type.
const url = "ws://localhost";
expectType<Promise<string>>(connect(deal, { url, role: "player" }).result);
expectType<Promise<undefined>>(connect(deal, { url, role: "table" }).result);
expectType<Promise<string | undefined>>(connect(deal, { url, role: ["table", "player"] }).result);
expectType<Promise<number>>(connect(computedPromise, { url, role: "keeper" }).result);
expectType<Promise<Secret<string>>>(connect(password, { url, role: "user" }).result);
expectType<Promise<number | undefined>>(connect(quote, { url, role: "buyer" }).result);
expectType<Promise<readonly { readonly member: string; readonly result: number | undefined }[]>>(
  connect(tender, { url, role: "buyer" }).result,
);
const actions = { dealer: { Card: () => "ace" } };
expectType<Promise<number>>(
  serve(deal, {
    role: "dealer",
    actions,
    store: false,
    save: (rest) => expectType<number>(rest),
  }).result("id"),
);
const participants = { dealer: "a", table: "a", player: ["b"] };
expectType<string | number | undefined>(
  (await fleet("a", "b").play(deal, { participants, actions })).result,
);
