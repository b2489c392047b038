/** The protocol of one role, used for another. */
import type { Server } from "node:http";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.customer.protocol.ts";

declare const server: Server;

connect(checkout, { url: "", role: "shop", params: { item: "tea" }, inputs: {} }); // mistake
serve(checkout, { server, role: "shop", authenticate: () => true, inputs: {} }); // mistake
