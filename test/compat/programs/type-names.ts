/** The usual ways to name the package's types through its functions. The compiler checks this file, and nothing runs it. */
import type { Server } from "node:http";
import { z } from "zod";
import { Home, ask, choreography, everyone, localAgents, many, one } from "aura-choreography";
import type { RoleActions } from "aura-choreography";
import { connect } from "aura-choreography/client";
import type { ClientRun, ConnectOptions } from "aura-choreography/client";
import type { ProtocolOf } from "aura-choreography/dsl";
import { useRun } from "aura-choreography/react";
import { startRelay } from "aura-choreography/relay";
import type { SessionRun } from "aura-choreography/runtime";
import { serve } from "aura-choreography/server";
import type { ServeOptions, Service, SessionService } from "aura-choreography/server";
import { fleet } from "aura-choreography/testing";

const roles = { shop: one, customer: one };
const contract = choreography("sale", {
  roles,
  params: z.object({ item: z.enum(["tea", "cake"]) }),
  session: "Quote . Order",
  within: 9,
})
  .send("Quote", { by: "shop", to: "customer", schema: z.literal([450, 1]) })
  .send("Order", { by: "customer", to: "shop", schema: z.string() })
  .returns("Order");
const inline = choreography("poll", {
  roles: { host: one, voter: many },
  session: "Vote* . Count",
  within: 9,
})
  .collect("Vote", { by: "voter", schema: z.boolean(), atLeast: "all", payload: () => true })
  .local("Count", { at: everyone, action: ({ Vote }) => Vote.length })
  .returns("Count");

declare const sale: ProtocolOf<typeof contract>;
declare const poll: ProtocolOf<typeof inline>;
declare const server: Server;
declare const home: Home;
const url = "ws://localhost";
const params = { item: "tea" } as const;
const shop: RoleActions<typeof sale, "shop"> = { Quote: () => 450 };
const customer: RoleActions<typeof sale, "customer"> = { Order: () => "tea" };
const authenticate = () => ({ id: "ann" });
const participants = { shop: "a", customer: "b" };
const voters = { host: "a", voter: ["a", "b"] };

// serve
type Served = ReturnType<typeof serve>;
const served = serve(sale, { server, role: "shop", authenticate, actions: { shop } });
export const services: readonly Served[] = [
  served,
  serve(sale, {
    server,
    role: "shop",
    authenticate: () => true,
    actions: { shop: { Quote: () => 1 } },
  }),
  serve(sale, { server, role: "shop", authenticate: () => "ann", actions: () => ({ shop }) }),
  serve(sale, {
    server,
    role: "shop",
    authenticate,
    actions: { shop },
    save: (order, { user }) => order.length + user.id.length,
  }),
  serve(sale, {
    server,
    role: ["shop"],
    authenticate,
    actions: async () => ({ shop: { Quote: () => 1 } }),
  }),
  serve(poll, { server, role: "host", authenticate }),
];
export const startService = (): Served =>
  serve(sale, { server, role: "shop", authenticate, actions: { shop } });
export const startLater = async (): Promise<Served> =>
  serve(sale, { server, role: "shop", authenticate, actions: { shop } });
export const namedServices: readonly [Service, SessionService] = [served, served];
export const stop = (service: Served): Promise<void> => service.close();
export const listed = async (service: Served): Promise<Awaited<ReturnType<Served["list"]>>> =>
  service.list();
export const servedProtocols: readonly Parameters<typeof serve>[0][] = [sale, poll];
export const serveAgain = (...given: Parameters<typeof serve>): Served => serve(...given);
export const serveOptions: Parameters<typeof serve>[1] = {
  server,
  role: "shop",
  authenticate,
  actions: { shop },
};
export const limits: Parameters<typeof serve>[1]["limits"] = { sessions: 1 };
export const someOptions: Partial<Parameters<typeof serve>[1]> = { path: "/sale" };
export const login: Parameters<typeof serve>[1]["authenticate"] = ({ credential }) => credential;
export const logIn = (
  options: Parameters<typeof serve>[1],
  client: Parameters<Parameters<typeof serve>[1]["authenticate"]>[0],
) => options.authenticate(client);
const picked: Pick<Parameters<typeof serve>[1], "server" | "authenticate"> = {
  server,
  authenticate,
};
serve(sale, { ...picked, role: "shop", actions: { shop } });
declare const omitted: Omit<Parameters<typeof serve>[1], "role" | "actions" | "inputs">;
serve(sale, { ...omitted, role: "shop", actions: { shop } });

// An application's own settings, spread into the options.
const settings = { store: "sessions", user: "postgres", password: "secret", port: 5432 };
serve(sale, {
  ...settings,
  server,
  role: "shop",
  authenticate,
  actions: { shop },
  save: (_, { user }) => user.id,
});
declare const owned: { readonly user: { readonly name: string }; readonly path: string };
serve(sale, {
  ...owned,
  server,
  role: "shop",
  authenticate,
  actions: { shop },
  save: (_, { user }) => user.id,
});
declare const loose: { readonly user?: number | null | undefined };
serve(sale, { ...loose, server, role: "shop", authenticate, actions: { shop } });
export const declared: ServeOptions<object, typeof participants, unknown, unknown, { id: string }> =
  { ...settings, server, role: "shop", authenticate };
serve(sale, {
  ...settings,
  server: JSON.parse("{}"),
  role: "shop",
  authenticate,
  actions: { shop },
});
const whole = { ...settings, server, role: "shop", authenticate, actions: { shop } } as const;
serve(sale, whole);
connect(sale, { ...settings, url, role: "customer", params, actions: { customer } });

// connect
type Connected = ReturnType<typeof connect>;
const connected = connect(sale, { url, role: "customer", params, actions: { customer } });
const asking = connect(sale, {
  url,
  role: "customer",
  params,
  actions: { customer: { Order: ask } },
});
export const connections: readonly Connected[] = [
  connected,
  asking,
  connect(sale, { url, role: "customer", params, actions: { customer } }),
  connect(sale, {
    url,
    role: "customer",
    room: "a",
    actions: { customer: { Order: ({ Quote }) => `${Quote}` } },
  }),
  connect(sale, { url, role: ["customer"], params: { item: "tea" }, actions: { customer } }),
  connect(poll, { url, role: "voter" }),
];
export const namedConnection: ClientRun<string> = connected;
export const connectedProtocols: readonly Parameters<typeof connect>[0][] = [sale, poll];
export const connectAgain = (...given: Parameters<typeof connect>): Connected => connect(...given);
export const connectOptions: Parameters<typeof connect>[1] = { url, role: "customer", params };
const address: Pick<Parameters<typeof connect>[1], "url" | "credential"> = { url };
connect(sale, { ...address, role: "customer", params, actions: { customer } });
export type Address = ConnectOptions<object, object, unknown>["url"];

// useRun
export const states: readonly ReturnType<typeof useRun>[] = [
  useRun(connected),
  useRun(asking),
  useRun(undefined),
];
export const state: ReturnType<typeof useRun<string>> = useRun(connected);
export const watched: readonly Parameters<typeof useRun>[0][] = [connected, asking, undefined];
export const useAgain = (...given: Parameters<typeof useRun>): ReturnType<typeof useRun> =>
  useRun(...given);

// fleet
type Devices = ReturnType<typeof fleet>;
const devices: Devices = fleet("a", "b");
export const fleetAgain = (...given: Parameters<typeof fleet>): Devices => fleet(...given);
export const plays: readonly ReturnType<Devices["play"]>[] = [
  devices.play(sale, { participants, params, actions: { shop, customer } }),
  devices.play(poll, { participants: voters }),
];
export const played: Awaited<ReturnType<Devices["play"]>> = await fleet("a", "b").play(poll, {
  participants: voters,
});
export const playedProtocols: readonly Parameters<Devices["play"]>[0][] = [sale, poll];
export const play: Parameters<Devices["play"]>[1] = { participants, params };
export const playAgain = (...given: Parameters<Devices["play"]>) => devices.play(...given);

// Home
export const opened: Awaited<ReturnType<typeof Home.open>> = home;
export const openAgain = (...given: Parameters<typeof Home.open>): Promise<Home> =>
  Home.open(...given);
const started = home.start(sale, { participants, params, actions: { shop } });
export const homeRuns: readonly ReturnType<Home["start"]>[] = [
  started,
  home.start(sale, {
    participants,
    params: { item: "tea" },
    actions: { shop: { Quote: () => 1 } },
  }),
  home.start(poll, { participants: voters }),
];
export const namedRun: SessionRun<string> = started;
export const startedProtocols: readonly Parameters<Home["start"]>[0][] = [sale, poll];
export const starting: Parameters<Home["start"]>[1] = { participants, params };
export const startAgain = (...given: Parameters<Home["start"]>) => home.start(...given);
export const handled: ReturnType<Home["handle"]> = home.handle(sale, () => ({
  actions: { customer },
}));
export const handledProtocols: readonly Parameters<Home["handle"]>[0][] = [sale, poll];
export const handleAgain = (...given: Parameters<Home["handle"]>) => home.handle(...given);
export const status: ReturnType<Home["status"]> = home.status();
export const deriveAgain = (...given: Parameters<Home["derive"]>): ReturnType<Home["derive"]> =>
  home.derive(...given);

// Agents and the relay
const [agent] = localAgents("a", "b");
export const agentRuns: readonly ReturnType<typeof agent.start>[] = [
  agent.start(sale, { participants, params, actions: { shop } }),
  agent.start(poll, { participants: voters }),
];
export const joined: readonly ReturnType<typeof agent.join>[] = agent
  .invitations(sale)
  .now()
  .map((invitation) => agent.join(invitation, { actions: { customer } }));
export const agentAgain = (...given: Parameters<typeof agent.start>) => agent.start(...given);
export const relayAgain = async (
  ...given: Parameters<typeof startRelay>
): Promise<Awaited<ReturnType<typeof startRelay>>> => startRelay(...given);
