/** The command `aura new`: a folder with a protocol, its test and a runner, to begin one's own from. */
import { existsSync, writeFileSync } from "node:fs";
import { basename, join, relative, resolve, sep } from "node:path";
import type { AddCommand } from "../codegen/command.ts";
import { generate } from "../codegen/generate.ts";
import { skippedFolders } from "../codegen/project-files.ts";
import { moduleExtension } from "../codegen/read/extension.ts";
import { makeFolder, onDisk } from "../codegen/text-file.ts";
import { languageNames, schemaNames } from "../codegen/scribble/names.ts";
import { reservedWords } from "../codegen/write/imports.ts";
import { commonJsNames } from "../codegen/script-names.ts";
import { ProtocolError } from "../dsl/index.ts";
import { readManifest, setUpProject } from "./project-setup.ts";

export const addNew: AddCommand = (program, host) => {
  program
    .command("new")
    .argument("<name>", "the protocol's name, optionally after a folder: escrow, or src/two-buyer")
    .action((given: string) => {
      const folder = relative(host.cwd, resolve(host.cwd, given)).replaceAll(sep, "/");
      const name = basename(given);
      if (!/^[a-z][a-z0-9]*(?:-[a-z0-9]+)*$/.test(name)) {
        throw refused(
          `'${name}' is not a valid protocol name`,
          "Use lower-case letters, digits and hyphens, starting with a letter",
        );
      }
      if (skippedFolders.has(name)) {
        throw refused(`aura generate skips folders named ${name}`, "Choose another name");
      }
      if (existsSync(join(host.cwd, folder))) {
        throw refused(`${folder} already exists`, "Choose another name, or remove it");
      }
      const manifest = readManifest(host.cwd);
      const constant = constantOf(name);
      const source = ["test", "main", "trial"].includes(name) ? "choreography.ts" : `${name}.ts`;
      const files = { [source]: protocol, "test.ts": test, "main.ts": main, "trial.ts": trial };
      // A project without a tsconfig.json gets one that compiles to JavaScript.
      const extension = moduleExtension(join(host.cwd, folder, source).replaceAll(sep, "/"), ".js");
      onDisk(folder, () => {
        makeFolder(join(host.cwd, folder));
        for (const [file, text] of Object.entries(files)) {
          const own = text
            .replace(".protocol.js", `.protocol${extension}`)
            .replaceAll("NAME", name)
            .replaceAll("CONSTANT", constant);
          writeFileSync(join(host.cwd, folder, file), own);
          host.out(`written ${folder}/${file}`);
        }
      });
      // Before generating: the configuration decides how scripts import each other.
      const next = setUpProject(folder, manifest, host);
      const { outcomes } = generate({ files: [`${folder}/${source}`], cwd: host.cwd });
      for (const { path, status } of outcomes) host.out(`${status} ${path}`);
      for (const line of next) host.out(line);
    });
};

/** The protocol's constant, which must differ from every other name in the templates. */
function constantOf(name: string): string {
  const constant = name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  const used = [...languageNames, ...schemaNames, ...commonJsNames, ...templateNames];
  return reservedWords.has(constant) || used.includes(constant) ? `${constant}Protocol` : constant;
}

const templateNames: readonly string[] =
  "answered asked console everyone fleet guest host laptop localAgents main many phone result trial trialOf".split(
    " ",
  );

function refused(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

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
import { trialOf } from "aura-choreography/simulator";
import { CONSTANT } from "./generated/NAME.protocol.js";

export const trial = trialOf({
  scripts: CONSTANT.scripts,
  begin: () => ({ params: { question: "Tea?" }, inputs: () => ({ yes: true }) }),
});
`;
