/** The templates for `aura new`: a contract, with each role's actions in a separate file. */

/**
 * A set of file templates, in which `NAME` and `CONSTANT` stand for the protocol's name and its
 * exported constant.
 */
export interface Starter {
  readonly protocol: string;
  /** The templates of the files other than the choreography, by path. */
  readonly files: Readonly<Record<string, string>>;
}

const protocol = `/** NAME: the host asks, every guest answers, and all devices count the same. Each role's code is in actions/. */
import { choreography, everyone, many, one } from "aura-choreography/dsl";
import { boolean, record, text } from "aura-choreography/runtime/schema";

// Any Standard Schema can take the place of these, such as Zod's.
export const CONSTANT = choreography("NAME", {
  roles: { host: one, guest: many },
  session: "Ask . Answer* . Count",
  params: record({ topic: text() }),
  within: "1m",
})
  .broadcast("Ask", { by: "host", schema: record({ question: text() }) })
  .collect("Answer", { by: "guest", schema: record({ yes: boolean() }), atLeast: "all" })
  .local("Count", {
    at: everyone,
    action: ({ Answer }) => Answer.filter(({ payload }) => payload.yes).length,
  })
  .returns("Count");
`;

const host = `/** The host's code. No other role imports it, so it can use a database or a secret. */
import type { RoleActions } from "aura-choreography/dsl";
import type { CONSTANT } from "../generated/NAME.protocol.js";

export const host: RoleActions<typeof CONSTANT, "host"> = {
  Ask: ({ params }) => ({ question: \`\${params.topic}?\` }),
};
`;

const guest = `/** A guest's code. An action gets the earlier steps that its role knows, and may be async. */
import type { RoleActions } from "aura-choreography/dsl";
import type { CONSTANT } from "../generated/NAME.protocol.js";

export const guest: RoleActions<typeof CONSTANT, "guest"> = {
  Answer: ({ Ask, self }) => ({ yes: Ask.question === "Tea?" && self !== "carol" }),
};
`;

const imports = `import { guest } from "./actions/guest.js";
import { host } from "./actions/host.js";
import { CONSTANT } from "./generated/NAME.protocol.js";`;

const test = `/** Plays NAME between simulated devices: no network, no waiting. */
import { fleet } from "aura-choreography/testing";
${imports}

async function main(): Promise<void> {
  const { result } = await fleet("alice", "bob", "carol").play(CONSTANT, {
    params: { topic: "Tea" },
    participants: { host: "alice", guest: ["bob", "carol"] },
    actions: { host, guest },
  });
  if (result !== 1) throw new Error(\`one guest said yes, and \${result} were counted\`);
  console.log("NAME: all devices count 1");
}

void main();
`;

const main = `/** Runs NAME between two devices of this process. Each passes only its own role's actions. */
import { localAgents } from "aura-choreography/runtime";
${imports}

async function main(): Promise<void> {
  const [phone, laptop] = localAgents("phone", "laptop");
  const asked = phone.start(CONSTANT, {
    params: { topic: "Tea" },
    participants: { host: "phone", guest: ["laptop"] },
    actions: { host },
  });
  const answered = laptop.join(await laptop.invitations(CONSTANT).next(), { actions: { guest } });
  console.log(\`phone: \${await asked.result} said yes\`);
  console.log(\`laptop: \${await answered.result} said yes\`);
}

void main();
`;

const trial = `/** The fixture for "aura simulate NAME", "aura attack NAME" and "aura explore NAME". */
import { trialOf } from "aura-choreography/testing";
${imports}

export const trial = trialOf({
  scripts: CONSTANT.scripts,
  actions: { host, guest },
  begin: () => ({ params: { topic: "Tea" } }),
});
`;

export const contractStarter: Starter = {
  protocol,
  files: {
    "actions/host.ts": host,
    "actions/guest.ts": guest,
    "test.ts": test,
    "main.ts": main,
    "trial.ts": trial,
  },
};
