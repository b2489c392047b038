/** Starts, prompts and answers that do not fit a service's contract. */
import type { Server } from "node:http";
import { type } from "../../../dsl/index.ts";
import type { RoleActions } from "../../../dsl/index.ts";
import { ask, serve } from "../../../hosts/server/index.ts";
import { poll } from "../../contracts/people/generated/poll.protocol.ts";
import { refund } from "../../contracts/refund/generated/refund.protocol.ts";

declare const server: Server;
declare const body: unknown;
declare const finance: RoleActions<typeof refund, "finance">;
const [id, params] = ["taxi", { cents: 30 }];

const claims = serve(refund, {
  role: ["employee", "manager", "finance", "provider"], store: "claims",
  actions: { employee: { Account: ask }, manager: { Approve: ask }, provider: { Settled: ask }, finance },
  onPrompt: ({ step, context }) => step === "Settled" && context.Account, // mistake
});
const actions = { host: { Close: ask }, voter: { Vote: ask } };
const polls = serve(poll, { role: ["host", "voter"], user: type<string>(), actions });

await claims.start({ id }); // mistake
await claims.start({ id, params: { cents: "30" } }); // mistake
await claims.start({ id, params, users: { boss: "mia" } }); // mistake
await polls.start({ id, users: { voter: "mia" } }); // mistake
await polls.start({ id, users: { host: ["mia"] } }); // mistake

await claims.prompts({ role: "boss" }); // mistake
for (const { step, context } of await claims.prompts()) {
  if (step === "Aprove") continue; // mistake
  if (step === "Approve") console.log(context.Budget); // mistake
  await claims.answer(id, step, "fine"); // mistake
}

await claims.answer(id, "Aprove", "fine"); // mistake
await claims.answer(id, "Aprove", body); // mistake
await claims.answer(id, "Approve", 7); // mistake
await claims.answer(id, "Settled", { transfer: 7, isLast: true }); // mistake
await claims.answer(id, "More | Done", "Stop"); // mistake

console.log((await claims.result(id)).cents); // mistake
await claims.list({ status: "ended" }); // mistake
serve(poll, { server, role: "host", actions }); // mistake
