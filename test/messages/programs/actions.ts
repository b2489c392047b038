/** Actions that do not fit their contract. */
import type { Server } from "node:http";
import { z } from "zod";
import type { Home } from "../../../hosts/device/index.ts";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { accepted, choreography, event, one } from "../../../dsl/index.ts";
import type { ProtocolOf, RoleActions } from "../../../dsl/index.ts";
import { trialOf } from "../../../runtime/simulator/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import type { survey } from "../../contracts/council/generated/survey.protocol.ts";
import { bank, customer, shop } from "../../contracts/shop/actions.ts";
import { payment } from "../../contracts/shop/generated/payment.protocol.ts";
import { sale } from "../../contracts/shop/generated/sale.protocol.ts";

type Customer = RoleActions<typeof sale, "customer">;
type Shop = RoleActions<typeof sale, "shop">;
const Charge = () => ({ id: 1 });
const Paid = () => ({ receipt: "paid" });
const Bill = () => ({ account: "shop" });

export const missing: RoleActions<typeof payment, "bank"> = { Charge }; // mistake
export const missingInCall: RoleActions<typeof sale, "bank"> = { Pay: { Charge } }; // mistake
export const received: Customer = { ...customer, Quote: () => ({ cents: 1 }) }; // mistake
export const foreign: Customer = { ...customer, Pack: () => "box" }; // mistake
export const outsider: Customer = { ...customer, Pay: { Bill } }; // mistake
export const inline: Shop = { ...shop, Thanks: () => "thanks" }; // mistake
export const shared: Shop = { ...shop, Total: () => 1 }; // mistake
export const misspelt: Shop = { ...shop, Pak: () => "box" }; // mistake
export const payload: Customer = { ...customer, Order: () => ({ address: 12 }) }; // mistake
export const longForm: Customer = { ...customer, Order: { run: () => ({ address: 12 }) } }; // mistake
export const value: Shop = { ...shop, Pack: () => 1 }; // mistake
export const branch: Customer = { ...customer, "Counter | Leave | Order": () => "Steal" }; // mistake
export const future: Shop = { ...shop, Pack: ({ Total }) => String(Total) }; // mistake
export const secret: Customer = { ...customer, Order: ({ Pay }) => ({ address: String(Pay) }) }; // mistake
export const unreceived: Shop = { ...shop, Pack: { run: () => "box", accept: () => accepted } }; // mistake
export const verdict: Customer = { ...customer, Quote: { accept: () => true } }; // mistake
export const turn: RoleActions<typeof survey, "counter"> = { Count: ({ turn: n }) => Number(n) }; // mistake

declare const [home, server]: [Home, Server];
const params = { cents: 1 };
const participants = { payee: "ann", bank: "ben" };
const client = { url: "ws://localhost", params };
const served = { server, authenticate: () => true };

connect(payment, { ...client, role: "payee" }); // mistake
connect(payment, { ...client, role: "payee", actions: { payee: {} } }); // mistake
connect(payment, { ...client, role: "payee", actions: { bank: { Charge, Paid } } }); // mistake
serve(payment, { ...served, role: "bank", actions: { bank: { Charge } } }); // mistake
serve(payment, { ...served, role: "bank", actions: () => ({ bank: { Charge } }) }); // mistake
serve(payment, { ...served, role: "bank", actions: () => ({ bank: { Charge, Paid, Bill } }) }); // mistake
home.start(payment, { params, participants }); // mistake
home.start(payment, { params, participants, actions: { payee: {} } }); // mistake
home.handle(payment, () => ({ actions: { bank: { Charge } } })); // mistake
void fleet().play(payment, { params, participants, actions: { payee: { Bill } } }); // mistake
trialOf({ scripts: sale.scripts, actions: { customer, shop: {}, bank } }); // mistake

const oath = choreography("oath", { roles: { a: one, b: one }, session: "Say", within: 5 })
  .send("Say", { by: "a", to: "b", event: event("Sworn", z.string(), "threshold") })
  .returns("nothing");
export const signed: RoleActions<ProtocolOf<typeof oath>, "b"> = { Say: { accept: () => accepted } }; // mistake
