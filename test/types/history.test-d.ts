/** The entries of `history` narrow on `step`, and a role's have only the steps that it sends or receives. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import type { HistoryEntry, HistoryEntryOf } from "../../dsl/index.ts";
import type { Secret } from "../../dsl/model/secret.ts";
import { connect } from "../../hosts/client/index.ts";
import type { ConnectedRun } from "../../hosts/client/index.ts";
import type { Home } from "../../hosts/device/index.ts";
import { ask, serve } from "../../hosts/server/index.ts";
import type { WorkflowService } from "../../hosts/server/index.ts";
import { chat } from "../contracts/rental/generated/chat.protocol.ts";
import { rental } from "../contracts/rental/generated/rental.protocol.ts";

const guest = { Ask: ask, Pay: ask, Stay: { Dispute: ask } };
const actions = { guest, host: { Note: ask, Code: ask }, desk: { Stay: { Ruling: ask } } };

const service = serve(rental, { role: ["guest", "host", "desk"], actions });
for (const entry of await service.history("id", { user: "ann", role: "guest" })) {
  expectAssignable<HistoryEntry>(entry);
  expectType<Date>(entry.at);
  expectType<"Ask" | "Note" | "Code" | "Pay" | "Stay.Dispute" | "Stay.Ruling">(entry.step);
  // A value is its schema's output.
  if (entry.step === "Ask") expectType<Date>(entry.value);
  if (entry.step === "Code") expectType<Secret<string> | undefined>(entry.value);
  // A callee's role has the caller's name.
  if (entry.step === "Stay.Ruling") expectType<["desk", number]>([entry.role, entry.value]);
}
expectError(service.history("id", { role: "judge" }));
expectAssignable<Pick<WorkflowService, "history">>(service);

const run = connect(rental, { url: "", role: "guest", actions: { guest } });
for await (const entry of run.history()) {
  expectType<"Ask" | "Code" | "Pay" | "Stay.Dispute" | "Stay.Ruling">(entry.step);
  if (entry.step === "Pay") expectType<number>(entry.value);
}
expectAssignable<ConnectedRun<unknown>>(run);

declare const home: Home;
const participants = { user: "a", model: "b" };
const started = home.start(chat, { participants, actions: { user: { Prompt: ask, Stop: ask } } });
for await (const entry of started.history()) {
  expectType<"Prompt" | "Stop" | "Token" | "Done">(entry.step);
  if (entry.step === "Token") expectType<["model", string]>([entry.role, entry.value]);
}

declare const atHost: HistoryEntryOf<typeof rental, "host">;
expectType<"Ask" | "Note" | "Code" | "Pay">(atHost.step);
expectNotAssignable<HistoryEntryOf<typeof rental, "guest">["step"]>("Note");
