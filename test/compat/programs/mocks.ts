/**
 * Mocks that were written for 0.3.0, each with the members that docs/operate/upgrading.md tells
 * users to add. The compiler checks this file, and nothing runs it.
 */
import type { NetworkAdapterInterface } from "@automerge/automerge-repo";
import { z } from "zod";
import { ask, choreography, one } from "aura-choreography";
import type { Home, PromptOf } from "aura-choreography";
import type { DocumentsAdapter } from "aura-choreography/automerge";
import { connect } from "aura-choreography/client";
import type { ClientRun } from "aura-choreography/client";
import type { ProtocolOf } from "aura-choreography/dsl";
import type { SessionRun } from "aura-choreography/runtime";
import { serve } from "aura-choreography/server";
import type { Service, SessionService } from "aura-choreography/server";
import { fleet } from "aura-choreography/testing";
import type { Fleet } from "aura-choreography/testing";

const contract = choreography("sale", {
  roles: { shop: one, customer: one },
  session: "Quote . { Buy | Leave }",
  within: 9,
})
  .send("Quote", { by: "shop", to: "customer", schema: z.number() })
  .choice("Buy | Leave", {
    by: "customer",
    branches: {
      Buy: (branch) => branch.send("Buy", { by: "customer", to: "shop", schema: z.string() }),
      Leave: (branch) => branch.send("Leave", { by: "customer", to: "shop" }),
    },
  })
  .returns("Quote");

declare const sale: ProtocolOf<typeof contract>;
declare const home: Home;
const shop = { Quote: () => 450 };
const customer = { "Buy | Leave": ask, Buy: ask };
const actions = { shop, customer };
const participants = { shop: "a", customer: "b" } as const;
const role = ["shop", "customer"] as const;

/** Returns an object that has only the named members of `real`. */
declare function mock<Real, Old extends keyof Real, Added extends keyof Real = never>(
  real: Real,
  members: { readonly old: readonly Old[]; readonly added?: readonly Added[] },
): NoInfer<Pick<Real, Old | Added>>;

// Runs
const RUN = ["cancel", "events", "result"] as const;
const PROMPTING = [...RUN, "prompts", "~progress"] as const;
const started = home.start(sale, { participants, actions: { shop } });
mock(started, {
  old: [...PROMPTING, "latest", "session"],
  added: ["history"],
}) satisfies typeof started;
mock(started, { old: [...RUN, "latest", "session"] }) satisfies SessionRun<number>;
const connected = connect(sale, { url: "ws://localhost", role: "customer", actions: { customer } });
mock(connected, {
  old: [...PROMPTING, "close", "isReconnecting", "isStored", "receipt", "roster", "stored"],
  added: ["history"],
}) satisfies typeof connected;
mock(connected, { old: ["cancel", "receipt", "result"] }) satisfies ClientRun<number>;

// Fleet
const devices = fleet("a", "b");
const played = (await devices.start(sale, { participants, actions })).runs.b;
mock(played, {
  old: [...PROMPTING, "errors", "latest", "orphans", "session"],
  added: ["history", "retry", "stalled"],
}) satisfies typeof played;
mock(devices, {
  old: ["offline", "online", "play", "restart", "skip", "start", "stop"],
}) satisfies Fleet;
declare const skip: (until: number | string | Date) => Promise<void>;
skip satisfies Fleet["skip"];

// Services
const SERVICE = ["close", "publicKey", "sessions"] as const;
const STORED = [...SERVICE, "cancel", "list", "ready", "receipt", "retry"] as const;
const served = serve(sale, { role, store: "sessions", actions });
mock(served, { old: SERVICE }) satisfies Service;
mock(served, { old: STORED, added: ["forget", "forgetLostKey"] }) satisfies SessionService;
mock(served, {
  old: [...STORED, "answer", "leave", "prompts", "result", "start"],
  added: ["forget", "forgetLostKey", "history", "reassign"],
}) satisfies typeof served;

// Prompts
type Choice<Prompts> = Extract<Prompts, { readonly step: "Buy | Leave" }>;
const PROMPT = ["context", "deadline", "role", "step"] as const;
declare const prompt: Choice<PromptOf<typeof sale>>;
mock(prompt, { old: [...PROMPT, "answer", "signal"], added: ["branches"] }) satisfies typeof prompt;
declare const stored: Choice<Awaited<ReturnType<typeof served.prompts>>[number]>;
mock(stored, { old: [...PROMPT, "id", "promptId"], added: ["branches"] }) satisfies typeof stored;

// Documents
declare const documents: DocumentsAdapter;
declare const inherited: readonly (keyof NetworkAdapterInterface)[];
mock(documents, {
  old: [
    ...inherited,
    "export",
    "flush",
    "import",
    "remove",
    "resolveUnverified",
    "status",
    "subscribe",
  ],
  added: ["save"],
}) satisfies DocumentsAdapter;
