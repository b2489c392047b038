/** A server and a client, which talk over a WebSocket. The client's half also runs in a browser. */
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "aura-choreography/client";
import { serve } from "aura-choreography/server";
import { checkout } from "./generated/checkout.protocol.ts";
import { shop } from "./shop.ts";
import type { Till } from "./shop.ts";

const till: Till = {
  charge: async (user, cents) => {
    console.log(`The server charges ${user} ${cents} cents.`);
    return "A-1";
  },
};
const server = createServer().listen(0, "127.0.0.1");
await once(server, "listening");
const service = serve(checkout, {
  server,
  role: "shop",
  authenticate: ({ credential }) => credential === "token-of-ann" && "Ann",
  actions: ({ user }) => ({ shop: shop(till, user) }),
  // A real shop names a folder or a database here, so that a crash forgets no charge.
  store: false,
  onOrphan: ({ idempotencyKey }) => console.log(`The server must refund ${idempotencyKey}.`),
});
const address = server.address();
if (address === null || typeof address === "string") throw new Error("The server has no port");

const { order } = await connect(checkout, {
  url: `ws://127.0.0.1:${address.port}`,
  role: "customer",
  credential: "token-of-ann",
  params: { item: "tea" },
  actions: { customer: { Order: () => ({ address: "12 Elm Street" }) } },
}).result;
console.log(`The client gets: ${order}.`);

await service.close();
server.close();
