/** `serve` and `connect` take their types from the protocol. */
import type { Server } from "node:http";
import { expectAssignable, expectError, expectType } from "tsd";
import { connect } from "../../hosts/client/index.ts";
import type { ClientRun, ConnectOptions } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import type { ServeOptions } from "../../hosts/server/index.ts";
import type { SessionRun } from "../../runtime/index.ts";
import { sale as saleForCustomer } from "../contracts/shop/generated/sale.customer.protocol.ts";
import type { sale } from "../contracts/shop/generated/sale.protocol.ts";
import { checkout as forCustomer } from "../fixtures/protocols/checkout/generated/checkout.customer.protocol.ts";
import { checkout } from "../fixtures/protocols/checkout/generated/checkout.protocol.ts";

declare const server: Server;
const client = { url: "", role: "customer", params: { item: "tea" }, inputs: {} } as const;
expectType<string>((await connect(checkout, client).result).order);
expectError(connect(checkout, { ...client, role: "clerk" }));
expectError(connect(checkout, { ...client, params: { item: 1 } }));
expectError(connect(checkout, { ...client, inputs: { address: 1 } }));

// In a room, another client may set the params.
const guest = { url: "", role: "customer", inputs: {} } as const;
const inRoom = connect(checkout, { ...guest, room: "a", folder: "shop" });
expectType<string>((await inRoom.roster()).params.item);
expectType<string>((await inRoom.roster()).participants.shop);
expectType<Promise<void>>(inRoom.close());
expectError(connect(checkout, guest));
expectError(connect(checkout, { ...guest, room: undefined }));
expectError(connect(checkout, { ...guest, room: "a", params: { item: 1 } }));
expectError(connect(checkout, { ...client, folder: true }));

serve(checkout, {
  server,
  role: "shop",
  authenticate: async ({ credential }) => credential !== undefined && { id: 1, name: credential },
  inputs: ({ user, params }) => ({ cents: user.name.length + params.item.length }),
  store: false,
  save: ({ order }, { user }) => expectType<string[]>([order, user.name]),
  onOrphan: ({ user }, { params }) => expectType<string[]>([user.name, params.item]),
  onError: (_, served) => expectType<string | undefined>(served?.user.name),
  closeTimeout: "30s",
});
const shop = { server, role: "shop", authenticate: () => true } as const;
expectError(serve(checkout, shop));
expectError(serve(checkout, { ...shop, inputs: { cents: "1" } }));
expectError(serve(checkout, { ...shop, inputs: () => ({ cents: "1" }) }));
expectError(serve(checkout, { server, role: "shop", inputs: {} }));
expectError(connect(checkout, { ...client, handshakeTimeout: "soon" }));

// A server without a role needs no actions.
const service = serve(checkout, {
  server,
  role: [],
  inputs: {},
  store: "sessions",
  families: (room) => ({ customer: room.length }),
  authenticate: ({ credential }) => ({ id: credential ?? "" }),
  mayPlay: ({ user, role, room }) => `${role} ${room ?? ""}` === user.id,
  onReceipt: (_, { users }) => expectType<string | undefined>(users?.["a"]?.id),
});
expectType<Date | undefined>((await service.list())[0]?.waiting[0]?.deadline);
expectType<Promise<boolean>>(service.cancel("id", "sold out"));
expectError(serve(checkout, { ...shop, inputs: {}, families: { clerk: 2 } }));
expectError(serve(checkout, { ...shop, inputs: {}, retention: "forever" }));
expectError(serve(checkout, { ...shop, inputs: {}, retention: 90 }));
expectError(serve(checkout, { ...shop, inputs: {}, store: true }));

expectType<string>((await connect(forCustomer, client).result).order);
expectError(connect(forCustomer, { ...client, role: "shop" }));
expectError(connect(forCustomer, { ...client, role: ["customer", "shop"] }));
expectError(serve(forCustomer, { ...shop, inputs: {} }));

// A role's protocol has that role's passed actions, with their types.
declare const actions: RoleActions<typeof sale, "customer">;
const buyer = { url: "", role: "customer", params: { item: "tea" } } as const;
connect(saleForCustomer, { ...buyer, actions: { customer: actions } });
declare const contract: typeof sale;
serve(contract, { server, role: [], authenticate: () => true, mayPlay: () => true });
expectError(connect(saleForCustomer, buyer));
expectError(
  connect(saleForCustomer, { ...buyer, actions: { customer: { ...actions, Order: () => 1 } } }),
);

// Mocks and wrappers that were written for version 0.2.
declare const started: SessionRun<string>;
const { session, result, events, latest, cancel } = started;
expectAssignable<SessionRun<string>>({ session, result, events, latest, cancel });
expectAssignable<ClientRun<string>>({ result, cancel, receipt: () => Promise.reject(new Error()) });
type Pair = { readonly a: string; readonly b: string };
declare const pair: Protocol<{ q: string }, Pair, unknown, string>;
declare const options: ConnectOptions<{ q: string }, Pair, unknown>;
connect<{ q: string }, Pair, unknown, string>(pair, options);
serve(pair, {
  server,
  role: "a",
  authenticate: () => ({ id: 7, isAdmin: true }),
  mayPlay: ({ user, role }) => (expectType<"a" | "b">(role), user.isAdmin),
});

// A user has an id.
const paired = { server, role: "a" } as const;
declare const claims: { readonly sub?: string } | undefined;
declare const login: { readonly id: string } | { readonly error: string };
serve(pair, { ...paired, authenticate: async () => claims });
serve(pair, { ...paired, authenticate: ({ credential }) => credential?.length });
expectError(serve(pair, { ...paired, authenticate: () => login }));
expectError(serve(pair, { ...paired, authenticate: async () => [{ id: 7 }] }));
expectError(serve(pair, { ...paired, authenticate: () => ({ id: undefined }) }));
expectError(serve(pair, { ...paired, authenticate: () => new Response() }));
expectError(serve(pair, { ...paired, authenticate: ({ credential }) => ({ name: credential }) }));
expectError(serve(pair, { ...paired, authenticate: (asking) => asking.role === "b" }));

// Clients that can choose among roles need a rule.
declare const trio: Protocol<object, Pair & { readonly c: string }, unknown, string>;
const open = { server, role: "a", authenticate: () => "ann" } as const;
expectError(serve(trio, open));
expectError(serve(trio, { ...open, invitedOnly: false }));
expectError(serve(trio, { ...open, mayPlay: () => ["b"] }));
expectError(serve(contract, { server, role: [], authenticate: () => true }));
serve(trio, { ...open, role: ["a", "b"] });
const invited = serve(trio, { ...open, invitedOnly: true });
await invited.start({ id: "1", users: { b: "ann", c: "ben" } });
expectError(invited.start({ id: "1", users: { b: "ann" } }));
expectError(invited.start({ id: "1" }));

// The params that clients choose need a schema.
declare const typed: typeof pair & { readonly uncheckedParams: true };
expectError(serve(typed, open));
serve(typed, { ...open, invitedOnly: true });
serve(typed, { role: ["a", "b"] });

// A reporter may have optional parameters of its own.
declare const reportTo: (
  onError: NonNullable<ServeOptions<object, object, unknown, unknown, string>["onError"]>,
) => void;
declare const capture: (error: unknown, hint?: { level?: string }) => string;
reportTo(capture);
reportTo((error) => expectType<unknown>(error));
expectError(reportTo((error: unknown, where: string) => [error, where]));
expectError(reportTo((error: string) => error));
