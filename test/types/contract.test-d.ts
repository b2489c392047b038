/** Contracts: each role passes exactly its open steps, and each action has what the role knows there. */
import type { Server } from "node:http";
import { expectAssignable, expectError, expectType } from "tsd";
import { z } from "zod";
import type { Home } from "../../hosts/device/index.ts";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { accepted, choreography, event, everyone, one, type } from "../../dsl/index.ts";
import type { ProtocolOf, RoleActions } from "../../dsl/index.ts";
import { trialOf } from "../../runtime/simulator/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { chair, member } from "../contracts/council/actions.ts";
import { council } from "../contracts/council/generated/council.protocol.ts";
import type { survey } from "../contracts/council/generated/survey.protocol.ts";
import { bank, customer, shop } from "../contracts/shop/actions.ts";
import { payment } from "../contracts/shop/generated/payment.protocol.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";

// What a contract may leave out, and what it may not.
const roles = { a: one, b: one };
const timed = choreography("timed", { roles, session: "Say", within: "10s" });
const untimed = choreography("untimed", { roles, session: "Say", sealed: false });
const Said = event("Said", z.string(), "device");
const say = { by: "a", to: "b" } as const;
timed.send("Say", say);
choreography("quiet", { roles, session: "Say", within: "10s", rerun: false, sealed: false }).send(
  "Say",
  say,
);
expectError(choreography("quiet", { roles, session: "Say", rerun: "never" }));
expectError(choreography("unstated", { roles, session: "Say", device: type<{ n: number }>() }));
for (const rerun of [true, false] as const)
  choreography("stated", { roles, session: "Say", device: type<{ n: number }>(), rerun });

const computing = choreography("computing", { roles, session: "Make" });
const rerunning = choreography("rerunning", { roles, session: "Make", rerun: true, sealed: false });
type Row = { at: Date; bytes: Uint8Array; tags: Set<string>; lines: Map<string, { n: bigint }[]> };
computing.local("Make", { at: "a", result: type<Row | undefined>() });
computing.local("Make", { at: "a", result: type<unknown>() });
expectError(computing.local("Make", { at: "a", result: type<() => string>() }));
expectError(computing.local("Make", { at: "a", result: type<{ links: URL[] }>() }));
expectError(computing.local("Make", { at: "a", action: async () => new URL("card:1") }));
rerunning.local("Make", { at: "a", result: type<{ links: URL[] }>() });
export const generic = <T>(value: T) => computing.local("Make", { at: "a", action: () => value });
expectError(timed.send("Say", { ...say, rerun: false }));
timed.send("Say", { ...say, event: Said });
untimed.send("Say", { ...say, schema: z.string(), within: 5 });
timed.local("Say", { at: "a", result: type<string>() });
expectError(untimed.send("Say", { ...say, schema: z.string() }));
expectError(timed.send("Say", { ...say, payload: () => "hello" }));
expectError(timed.send("Say", { ...say, schema: z.string(), payload: () => 1 }));
expectError(timed.send("Say", { ...say, schema: type<string>() }));
timed.local("Say", { at: "a", result: z.string() });
timed.local("Say", { at: "a", result: z.object({ n: z.int().default(1) }) });
timed.local("Say", { at: "a", result: z.string(), action: () => "hello" });
expectError(timed.local("Say", { at: "a", result: z.string(), action: () => 1 }));
expectError(timed.local("Say", { at: "a", result: z.string().transform(Number) }));
expectError(timed.local("Say", { at: everyone, result: z.string(), action: () => "hello" }));
expectError(timed.local("Say", { at: "a" }));
expectError(timed.local("Say", { at: everyone, result: type<string>() }));
expectError(choreography("slow", { roles, session: "Say", within: "soon" }));
expectError(choreography("misspelt", { roles, session: "Say", witin: "10s" }));
const forked = choreography("forked", {
  roles,
  session: "{ Yes | No } . After",
  within: "10s",
  sealed: false,
});
expectError(
  forked.choice("Yes | No", {
    by: everyone,
    branches: {
      Yes: (b) => b.broadcast("Yes", { by: "a" }),
      No: (b) => b.broadcast("No", { by: "a" }),
    },
  }),
);

// Exactly the open steps.
type Customer = RoleActions<typeof sale, "customer">;
type Shop = RoleActions<typeof sale, "shop">;
declare const asCustomer: (actions: Customer) => void;
declare const asShop: (actions: Shop) => void;
const { Order: _order, ...withoutOrder } = customer;
expectError(asCustomer(withoutOrder));
expectError(asCustomer({ ...customer, Quote: () => ({ cents: 1 }) }));
expectError(asCustomer({ ...customer, Pack: () => "box" }));
expectError(asShop({ ...shop, Leave: () => ({}) }));
expectError(asCustomer({ ...customer, Pay: shop.Pay }));
expectError(asShop({ ...shop, Pay: {} }));
expectError(asShop({ ...shop, Thanks: () => "thanks" }));
expectError(asShop({ ...shop, Total: () => 1 }));
expectError(asShop({ ...shop, Pak: () => "box" }));

// Answers: the schema's input, the declared result, a branch.
asCustomer({ ...customer, Order: () => ({ address: "here" }) });
expectError(asCustomer({ ...customer, Order: () => ({ address: 12 }) }));
expectError(asCustomer({ ...customer, Order: { run: () => ({ address: 12 }) } }));
expectError(asShop({ ...shop, Pack: () => 1 }));
expectError(asCustomer({ ...customer, "Counter | Leave | Order": () => "Steal" as const }));

// Contexts: the schema's output, of earlier steps that the role knows, on this path.
asShop({
  ...shop,
  Quote: ({ turn, last, params }) => ({ cents: turn + params.copies + (last.Counter?.cents ?? 0) }),
  Pack: ({ Order, Pay }) => `${Order.floor.toFixed()} ${Pay.receipt}`,
});
expectError(asShop({ ...shop, Quote: ({ Quote }) => Quote }));
expectError(asShop({ ...shop, Pack: ({ Total }) => String(Total) }));
expectError(asShop({ ...shop, Pack: ({ Thanks }) => String(Thanks) }));
expectError(asShop({ ...shop, Pack: ({ turn }) => String(turn) }));
expectError(asCustomer({ ...customer, Order: ({ Counter }) => ({ address: String(Counter) }) }));
expectError(asCustomer({ ...customer, Order: ({ Pay }) => ({ address: String(Pay) }) }));
declare const asCounter: (actions: RoleActions<typeof survey, "counter">) => void;
declare const asAsker: (actions: RoleActions<typeof survey, "asker">) => void;
asAsker({ Ask: ({ turn }) => turn, "More | Done": () => "Done" });
expectError(asCounter({ Count: ({ turn }) => turn }));

// After a choice, what only one branch made known may be absent.
const after = forked
  .choice("Yes | No", {
    by: "a",
    branches: {
      Yes: (b) => b.broadcast("Yes", { by: "a", schema: z.int() }),
      No: (b) => b.broadcast("No", { by: "a" }),
    },
  })
  .local("After", { at: "b", result: type<number>() })
  .returns("nothing");
declare const asB: (actions: RoleActions<ProtocolOf<typeof after>, "b">) => void;
asB({ After: ({ Yes }) => Yes ?? 0 });
expectError(asB({ After: ({ Yes }) => Yes }));

// Private checks and compensation.
asCustomer({
  ...customer,
  Quote: { accept: (quote) => (expectType<number>(quote.cents), accepted) },
});
asShop({ ...shop, Pack: { run: () => "box", undo: (answer) => expectType<string>(answer) } });
expectError(asCustomer({ ...customer, Quote: { accept: () => true } }));
expectError(asShop({ ...shop, Pack: { run: () => "box", accept: () => accepted } }));
expectError(asShop({ ...shop, Pack: { undo: () => 1 } }));

const Sworn = event("Sworn", z.string(), "threshold");
const sworn = timed.send("Say", { ...say, event: Sworn }).returns("nothing");
declare const asWitness: (actions: RoleActions<ProtocolOf<typeof sworn>, "b">) => void;
asWitness({});
expectError(asWitness({ Say: { accept: () => accepted } }));

// Every way to run a session takes them.
declare const [home, server]: [Home, Server];
const params = { cents: 1 };
const participants = { payee: "ann", bank: "ben" };
const [payee, paying] = [{ payee: shop.Pay }, { bank: bank.Pay }];
const client = { url: "ws://localhost", params };
const served = { server, authenticate: () => true };
expectAssignable<Promise<{ receipt: string }>>(
  connect(payment, { ...client, role: "payee", actions: payee }).result,
);
expectError(connect(payment, { ...client, role: "payee" }));
expectError(connect(payment, { ...client, role: "payee", actions: paying }));
serve(payment, { ...served, role: "bank", actions: paying });
serve(payment, {
  server,
  role: "bank",
  authenticate: ({ credential }) => ({ id: 1, name: credential ?? "" }),
  actions: async ({ user }) => ({ bank: { ...bank.Pay, Paid: () => ({ receipt: user.name }) } }),
});
expectError(serve(payment, { ...served, role: "bank" }));
expectError(serve(payment, { ...served, role: "bank", actions: () => payee }));
expectError(
  serve(payment, {
    ...served,
    role: "bank",
    actions: () => ({ bank: { ...bank.Pay, ...shop.Pay } }),
  }),
);
home.start(payment, { params, participants, actions: payee });
home.handle(payment, () => ({ actions: paying }));
home.handle(council, () => ({}));
expectError(home.start(payment, { params, participants }));
expectError(home.handle(payment, () => ({ actions: { bank: {} } })));
void fleet().play(payment, { params, participants, actions: { ...payee, ...paying } });
expectError(fleet().play(payment, { params, participants, actions: payee }));
trialOf({ scripts: council.scripts, actions: { chair, member } });
expectError(trialOf({ scripts: sale.scripts, actions: { customer, shop } }));
expectError(trialOf({ scripts: sale.scripts, actions: { customer, shop: {}, bank } }));
