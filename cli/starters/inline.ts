/** The templates for `aura new --inline`: a choreography that contains every role's code. */
import type { Starter } from "./contract.ts";

const protocol = `/** NAME: the host asks, every guest answers, and all devices count the same. */
import { choreography, event, everyone, many, one, type } from "aura-choreography/dsl";
import { abortPayload, boolean, record, text } from "aura-choreography/runtime/schema";

export const AskQuestion = event("AskQuestion", record({ question: text() }), "device");
export const GiveAnswer = event("GiveAnswer", record({ yes: boolean() }), "device");
export const Abort = event("Abort", abortPayload, "device");

export const CONSTANT = choreography("NAME", {
  roles: { host: one, guest: many },
  session: "Ask . Answer* . Count",
  params: record({ question: text() }),
  device: type<{ yes: boolean }>(),
  rerun: false, // the actions only read device, so a restart has nothing to rebuild
  abort: Abort,
})
  .broadcast("Ask", {
    by: "host",
    event: AskQuestion,
    payload: ({ params }) => ({ question: params.question }),
    within: 5,
  })
  .collect("Answer", {
    by: "guest",
    event: GiveAnswer,
    payload: ({ device }) => ({ yes: device.yes }),
    atLeast: "all",
    within: 60,
  })
  .local("Count", {
    at: everyone,
    action: ({ Answer }) => Answer.filter(({ payload }) => payload.yes).length,
  })
  .returns("Count");
`;

const test = `/** Plays NAME between simulated devices: no network, no waiting. */
import { fleet } from "aura-choreography/testing";
import { CONSTANT } from "./generated/NAME.protocol.js";

async function main(): Promise<void> {
  const { result } = await fleet("alice", "bob", "carol").play(CONSTANT, {
    params: { question: "Tea?" },
    participants: { host: "alice", guest: ["bob", "carol"] },
    inputs: (device) => ({ yes: device === "bob" }),
  });
  if (result !== 1) throw new Error(\`one guest said yes, and \${result} were counted\`);
  console.log("NAME: all devices count 1");
}

void main();
`;

const main = `/** Runs NAME between two devices of this process. */
import { localAgents } from "aura-choreography/runtime";
import { CONSTANT } from "./generated/NAME.protocol.js";

async function main(): Promise<void> {
  const [phone, laptop] = localAgents("phone", "laptop");
  const asked = phone.start(CONSTANT, {
    params: { question: "Tea?" },
    participants: { host: "phone", guest: ["laptop"] },
    inputs: { yes: true },
  });
  const answered = laptop.join(await laptop.invitations(CONSTANT).next(), { inputs: { yes: true } });
  console.log(\`phone: \${await asked.result} said yes\`);
  console.log(\`laptop: \${await answered.result} said yes\`);
}

void main();
`;

const trial = `/** The fixture for "aura simulate NAME", "aura attack NAME" and "aura explore NAME". */
import { trialOf } from "aura-choreography/testing";
import { CONSTANT } from "./generated/NAME.protocol.js";

export const trial = trialOf({
  scripts: CONSTANT.scripts,
  begin: () => ({ params: { question: "Tea?" }, inputs: () => ({ yes: true }) }),
});
`;

export const inlineStarter: Starter = {
  protocol,
  files: { "test.ts": test, "main.ts": main, "trial.ts": trial },
};
