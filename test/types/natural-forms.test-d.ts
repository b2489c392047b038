/** Actions of empty messages, steps that return nothing, and a label in two branches. */
import { expectAssignable, expectError, expectType } from "tsd";
import { z } from "zod";
import { accepted, choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { PromptOf, ProtocolOf, RoleActions } from "../../dsl/index.ts";
import { ask, connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { withVersions } from "../../runtime/index.ts";

const head = { roles: { a: one, b: one }, within: "1m", sealed: false } as const;

// An empty message takes an action or `ask`, and needs neither.
const riding = choreography("ride", { ...head, session: "Request . Cancel?" })
  .broadcast("Request", { by: "a", schema: z.string() })
  .broadcast("Cancel", { by: "a", onTimeout: "absent" })
  .returns("nothing");
declare const ride: ProtocolOf<typeof riding>;
declare const asRider: (actions: RoleActions<typeof ride, "a">) => void;
declare const asDriver: (actions: RoleActions<typeof ride, "b">) => void;
asRider({ Request: ask });
asRider({ Request: ask, Cancel: async ({ Request }) => expectAssignable<string>(Request) });
asRider({ Request: ask, Cancel: { run: () => {}, undo: () => {}, retry: { attempts: 2 } } });
expectError(asRider({ Request: ask, Cancel: ({ Cancel }) => Cancel }));
expectError(asRider({ Request: ask, Cancel: { accept: () => accepted } }));
expectError(asDriver({ Cancel: ask }));

const actions = { a: { Request: ask, Cancel: ask } };
for await (const prompt of connect(ride, { url: "", role: "a", actions }).prompts()) {
  expectType<"Request" | "Cancel">(prompt.step);
  await prompt.answer("home");
  if (prompt.step === "Cancel") await prompt.answer();
  else expectError(prompt.answer());
}
const service = serve(ride, { role: ["a", "b"], actions });
await service.answer("id", "Cancel", undefined, { user: "ann" });
await service.answer("id", "Cancel");
expectError(service.answer("id", "Request"));
expectError(service.answer("id", "Request", undefined));

// Also in several versions, as a choreography's only action, in a call, and for a family.
const versions = withVersions(ride, ride);
connect(versions, { url: "", role: "a", actions });
expectType<"Request" | "Cancel">(({} as PromptOf<typeof versions>).step);
const ping = choreography("ping", { ...head, session: "Ping" })
  .send("Ping", { by: "a", to: "b" })
  .returns("nothing");
const calling = choreography("calling", { ...head, session: "Call" })
  .call("Call", { choreography: ping, roles: { a: "b", b: "a" }, params: () => ({}) })
  .returns("nothing");
declare const caller: ProtocolOf<typeof calling>;
connect(caller, { url: "", role: "b" });
connect(caller, { url: "", role: "b", actions: { b: { Call: { Ping: ask } } } });
expectType<"Call.Ping">(({} as PromptOf<typeof caller>).step);
const roll = choreography("roll", { roles: { member: many }, session: "Here*", within: "1m" })
  .collect("Here", { by: "member", atLeast: "all" })
  .returns("nothing");
declare const asMember: (actions: RoleActions<ProtocolOf<typeof roll>, "member">) => void;
asMember({ Here: ask });
asMember({ Here: { accept: () => accepted } });

// A role's step may return nothing. A step at everyone has no side effect, so it may not.
const remind = choreography("remind", { ...head, session: "Mail" });
remind.local("Mail", { at: "a", action: () => {} }).returns("nothing");
remind.local("Mail", { at: "a", action: async () => {}, undo: () => {} }).returns("nothing");
expectError(remind.local("Mail", { at: everyone, action: () => {} }));
const mail = remind.local("Mail", { at: "a", result: type<void>(), once: true }).returns("nothing");
declare const asMailer: (actions: RoleActions<ProtocolOf<typeof mail>, "a">) => void;
asMailer({ Mail: () => {} });
asMailer({ Mail: { run: async () => {}, undo: () => {} } });
expectError(asMailer({}));
await ({} as PromptOf<ProtocolOf<typeof mail>>).answer();

// The one action of a label in two branches reads the values of both, as possibly undefined.
const claim = choreography("claim", { ...head, session: "{ Done | Escalate . Ruling . Done }" })
  .choice("Done | Escalate", {
    by: "a",
    branches: {
      Done: (b) => b.broadcast("Done", { by: "a", schema: z.int() }),
      Escalate: (b) =>
        b
          .broadcast("Escalate", { by: "a" })
          .broadcast("Ruling", { by: "b", schema: z.int() })
          .broadcast("Done", { by: "a", schema: z.int() }),
    },
  })
  .returns("Done");
type Claim = ProtocolOf<typeof claim>;
declare const asDone: (action: RoleActions<Claim, "a">["Done"]) => void;
declare const asBoss: (actions: RoleActions<Claim, "b">) => void;
asDone(({ Ruling }) => Ruling ?? 0);
expectError(asDone(({ Ruling }) => Ruling));
expectError(asDone(({ Done }) => Done ?? 0));
asBoss({
  Ruling: ask,
  Done: { accept: (_, { Ruling }) => (expectAssignable<number | undefined>(Ruling), accepted) },
});
declare const done: Extract<PromptOf<Claim>, { step: "Done" }>;
expectAssignable<number | undefined>(done.context.Ruling);
