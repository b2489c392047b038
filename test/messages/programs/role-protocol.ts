/** The protocol of one role, used for another. */
import type { Server } from "node:http";
import { connect } from "../../../agent/parties/web/client.ts";
import { serve } from "../../../agent/parties/web/server.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.customer.protocol.ts";

declare const server: Server;

connect(checkout, { url: "", role: "shop", params: { item: "tea" }, inputs: {} }); // mistake
serve(checkout, { server, role: "shop", authenticate: () => true, inputs: {} }); // mistake
