/** A service's sessions, prompts and answers have the types of its contract and of the server's roles. */
import type { Server } from "node:http";
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import { type } from "../../dsl/index.ts";
import type { Agreed, ProtocolError, RoleActions } from "../../dsl/index.ts";
import type { Participants, Protocol } from "../../dsl/types.ts";
import { ask, serve } from "../../hosts/server/index.ts";
import type {
  OpenSession,
  ServeOptions,
  ServedPrompt,
  Service,
  SessionService,
  WorkflowService,
} from "../../hosts/server/index.ts";
import { form } from "../contracts/people/generated/form.protocol.ts";
import { poll } from "../contracts/people/generated/poll.protocol.ts";
import { refund } from "../contracts/refund/generated/refund.protocol.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";
import { customer, order, shop } from "../contracts/versions/served.ts";

interface User {
  readonly id: string;
  readonly mail: string;
}
declare const server: Server;
declare const mia: User;
declare const body: unknown;
declare const id: string;
declare const anyStep: string;
declare const finance: RoleActions<typeof refund, "finance">;

const claims = serve(refund, {
  store: "claims",
  role: ["employee", "manager", "finance", "provider"],
  user: type<User>(),
  actions: ({ id: started, users }) => {
    expectType<string | undefined>(started);
    expectType<User | undefined>(users?.["manager"]);
    return {
      employee: { Account: ask },
      manager: { Approve: ask },
      provider: { Settled: ask },
      finance,
    };
  },
  onPrompt: (prompt) => {
    expectType<User | undefined>(prompt.user);
    if (prompt.step !== "Approve") return;
    expectType<Agreed<string>>(prompt.context.Review);
    expectError(prompt.context.Account);
  },
});

// A start has the contract's params, and users by role.
const params = { cents: 1 };
expectType<Promise<void>>(claims.start({ id, params, users: { manager: mia } }));
expectError(claims.start({ id }));
expectError(claims.start({ params }));
expectError(claims.start({ id, params: { cents: "1" } }));
expectError(claims.start({ id, params, users: { boss: mia } }));
expectError(claims.start({ id, params, users: { manager: "mia" } }));
expectError(claims.start({ id, params, users: { manager: [mia] } }));

// A family has a list. Without a type of its own, a user is a string or has an id.
const voting = { host: { Close: ask }, voter: { Vote: ask } };
const polls = serve(poll, { role: ["host", "voter"], actions: voting });
await polls.start({ id, users: { host: "ann", voter: ["bob", mia, { id: 7, name: "Cy" }] } });
expectError(polls.start({ id, users: { voter: "bob" } }));

// The step narrows a prompt. Its context has no value of another role, of a later step, or that cannot be stored.
for (const prompt of await claims.prompts({ user: mia, limit: 10, after: id })) {
  expectAssignable<ServedPrompt>(prompt);
  expectType<number | undefined>(prompt.deadline);
  expectType<number>(prompt.context.params.cents);
  expectError(prompt.context.Review);
  await claims.answer(prompt.id, prompt.step, body, { user: mia, promptId: prompt.promptId });
  expectError(claims.answer(prompt.id, prompt.step, "fits only some steps"));
  if (prompt.step !== "Approve") continue;
  expectType<"manager">(prompt.role);
  expectType<Agreed<string>>(prompt.context.Review);
  expectNotAssignable<keyof typeof prompt.context>("Account");
  expectError(prompt.context.Budget);
  expectError(prompt.context.Done);
  expectError(prompt.context.signal);
  expectError(prompt.context.device);
}
for (const { step, context } of await claims.prompts({ role: "provider" })) {
  expectType<"Settled">(step);
  expectType<number>(context.turn);
}
expectError(claims.prompts({ role: "boss" }));

// The step narrows an answer, unless either comes from a request.
expectType<Promise<void>>(claims.answer(id, "Approve", "fine", { user: mia }));
await claims.answer(id, "Settled", { transfer: "", isLast: true }, { key: "delivery" });
await claims.answer(id, "Settled", body);
await claims.answer(id, "Settled", JSON.parse(""));
await claims.answer(id, JSON.parse(""), body);
await claims.answer(id, anyStep, body);
await claims.answer(id, anyStep, { note: "" });
expectError(claims.answer(id, "Aprove", "fine"));
expectError(claims.answer(id, "Aprove", body));
expectError(claims.answer(id, "Approve", 7));
expectError(claims.answer(id, "Approve", undefined));
expectError(claims.answer(id, "Settled", { transfer: "" }));
expectError(claims.answer(id, "Settled", { transfer: "", isLast: true, fee: 1 }));

// Results and lists.
expectType<string>((await claims.result(id, { signal: AbortSignal.abort() })).payout);
expectType<readonly OpenSession[]>(await claims.list());
for (const session of await claims.list({ user: mia, ended: true })) {
  expectType<number>(session.params.cents);
  expectType<User | undefined>(session.users.manager);
  expectType<string | undefined>(session.result?.payout);
  expectType<ProtocolError | undefined>(session.error);
}

// Choices, calls and defaults. The steps of a client are not the service's, and `authenticate` gives the user's type.
const sales = serve(sale, {
  server,
  authenticate: ({ credential }) => credential === "mia" && mia,
  role: ["customer", "bank"],
  actions: {
    customer: { "Counter | Leave | Order": ask, Counter: ask, Order: { run: ask } },
    bank: { Pay: { Charge: ask, Paid: ask } },
  },
  onPrompt: ({ user }) => expectType<User | undefined>(user),
});
await sales.start({ id, params: { item: "tea" }, users: { shop: mia } });
await sales.answer(id, "Counter | Leave | Order", "Order");
await sales.answer(id, "Order", { address: "Elm Street" });
await sales.answer(id, "Pay.Charge", { id: 1 });
expectError(sales.start({ id, params: { item: "tea" }, users: { shop: "mia" } }));
expectError(sales.answer(id, "Counter | Leave | Order", "Buy"));
expectError(sales.answer(id, "Quote", { cents: 1 }));

// A server for clients must authenticate them.
expectError(serve(form, { server, role: "desk", actions: { desk: { Thanks: ask } } }));

// The steps of every version can be answered, and a value that one version lacks can be absent.
const orders = serve(order, { role: ["customer", "shop"], actions: { customer, shop } });
await orders.start({ id, params: { item: "tea" } });
await orders.answer(id, "Coupon", "none");
await orders.answer(id, "Wrap", "paper");
expectError(orders.answer(id, "Coupon", 7));
expectError(orders.answer(id, "Gift", ""));
for (const { step, context } of await orders.prompts())
  if (step === "Ship") expectType<Agreed<string> | undefined>(context.Coupon);

// A choreography with all its code inline has no types for its prompts.
declare const inline: Protocol<object, { shop: string; customer: string }, unknown, number>;
const plain = serve(inline, { server, role: "shop", authenticate: () => true });
await plain.answer(id, "Quote", 7);
expectType<string | undefined>((await plain.prompts({ role: "shop" }))[0]?.step);
expectType<number>(await plain.result(id));
export const anyContract: WorkflowService[] = [claims, polls, sales, orders, plain];

// Code that was written for earlier releases.
export const services: Service[] = [claims, plain];
export const withSessions: SessionService[] = [claims, plain];
export const returned: ReturnType<typeof serve>[] = [claims, polls, sales, orders, plain];
export const direct: SessionService = serve(form, {
  server,
  role: "desk",
  authenticate: () => mia,
  actions: ({ user }) => ({ desk: { Thanks: () => user.mail } }),
});
type Options = ServeOptions<object, Participants, unknown, number, User>;
declare const client: Parameters<Options["authenticate"]>[0];
expectType<string | undefined>(client.credential);
expectNotAssignable<Options["server"]>(undefined);
serve<object, { shop: string; customer: string }, unknown, number, User>(inline, {
  server,
  role: "shop",
  authenticate: () => mia,
});
export function generic<Params, Who extends Participants, Result, U>(
  protocol: Protocol<Params, Who, unknown, Result>,
  options: ServeOptions<Params, Who, unknown, Result, U>,
): SessionService {
  return serve(protocol, options);
}

// A reassignment names both users, and the new one has the service's type.
expectType<Promise<void>>(claims.reassign(id, { from: "max", to: mia }));
expectError(claims.reassign(id, { from: mia, to: "max" }));
expectError(claims.reassign(id, { to: mia }));

// Only a user can leave.
expectType<Promise<void>>(claims.leave(id, { user: mia, reason: "no" }));
expectError(claims.leave(id, { reason: "no" }));

// Without a server, `user` can only declare the type of users. With one, that type must fit `authenticate`.
const everyRole = ["employee", "manager", "finance", "provider"] as const;
const asked = { employee: { Account: ask }, manager: { Approve: ask }, provider: { Settled: ask } };
const workflow = { store: "claims", role: everyRole, actions: { ...asked, finance } };
serve(refund, { ...workflow, user: type<User>() });
expectError(serve(refund, { ...workflow, user: "mia" }));
serve(refund, { ...workflow, server, authenticate: () => mia, user: type<User>() });
serve(refund, { ...workflow, server, authenticate: () => mia, user: "postgres" });
expectError(serve(refund, { ...workflow, server, authenticate: () => mia, user: type<string>() }));
