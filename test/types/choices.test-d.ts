/** A choice's prompt has its branches, and a service takes each branch as a step. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import type { Prompt, PromptOf } from "../../dsl/index.ts";
import { ask, serve } from "../../hosts/server/index.ts";
import type { ServedPrompt } from "../../hosts/server/index.ts";
import { haggle } from "../contracts/haggle/generated/haggle.protocol.ts";
import { lease } from "../contracts/haggle/generated/lease.protocol.ts";

type Branch = "Accept" | "Counter";
declare const id: string;
declare const body: unknown;
declare const own: PromptOf<typeof haggle, "host">;

expectAssignable<Prompt>(own);
if (own.step === "Accept | Counter") {
  expectAssignable<readonly Branch[]>(own.branches);
  expectError(own.branches.includes("Leave"));
  for (const branch of own.branches) await own.answer(branch);
} else expectNotAssignable<readonly string[]>(own.branches);

const host = { "Accept | Counter": ask, Counter: ask };
const desk = { Offer: ask, Done: ask };
const service = serve(haggle, { role: ["host", "desk"], actions: { host, desk } });
for (const prompt of await service.prompts()) {
  expectAssignable<ServedPrompt>(prompt);
  if (prompt.step !== "Accept | Counter") continue;
  expectType<Branch[]>(prompt.branches.map((branch) => branch));
  for (const branch of prompt.branches) await service.answer(id, branch, body);
}

// A branch takes the value of its first message. An empty one takes none.
await service.answer(id, "Counter", { cents: 1 }, { promptId: id });
await service.answer(id, "Accept");
await service.answer(id, "Accept", undefined, { user: "ann" });
expectError(service.answer(id, "Counter"));
expectError(service.answer(id, "Counter", { cents: "1" }));
expectError(service.answer(id, "Acept"));

// Inside a call, it has the call's label.
const actions = { host: { Terms: host }, desk: { Terms: desk } };
const leases = serve(lease, { role: ["host", "desk"], actions });
await leases.answer(id, "Terms.Accept");
await leases.answer(id, "Terms.Counter", { cents: 1 });
expectError(leases.answer(id, "Accept"));
