/** Servers that would trust their clients. */
import type { Server } from "node:http";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import { serve } from "../../../hosts/server/index.ts";

declare const server: Server;
declare const claim: Protocol<object, Record<"employee" | "manager" | "finance", string>, unknown, number>;
declare const typed: typeof claim & { readonly uncheckedParams: true };
const authenticate = (): string => "ann";

serve(claim, { server, role: "finance", authenticate }); // mistake
serve(typed, { server, role: ["manager", "finance"], authenticate }); // mistake
serve(claim, { server, role: ["manager", "finance"], authenticate: () => ({ error: "bad token" }) }); // mistake
await serve(claim, { server, role: "finance", authenticate, invitedOnly: true }).start({ id: "taxi", users: { employee: "ann" } }); // mistake
