/**
 * A `*` or `?` that is missing from a session type, or needless there, gives one error, on its step. Later steps, the
 * generated modules and the application report nothing. Needs a build.
 */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { inUserFolder, writeUserProject } from "../bench/user-project.ts";
import { complaints, sampledVersions } from "./compilers.ts";

const session =
  "Ask . Vote* . Seed . Pause . Seen . Note? . Hint . Bid*? . Audit . Extra? . Jobs* . Lock . Unlock . { Pass . Sign* | Fail } . Close{chair}";

const byClerk = '{ holder: "chair", helper: "clerk" }';

function callee(name: string): string {
  return `export const ${name} = choreography("${name}", { roles: { holder: one, helper: one }, session: "Work", within: "1m", sealed: false })
  .broadcast("Work", { by: "helper", schema: z.int(), payload: () => 1 })
  .returns("Work");`;
}

const contract = `import { choreography, everyone, many, one } from "aura-choreography/dsl";
import * as z from "zod";

${["job", "take", "give"].map(callee).join("\n")}

export const poll = choreography("poll", { roles: { chair: one, clerk: one, voter: many }, session: "${session}", within: "1m", sealed: false })
  .broadcast("Ask", { by: "chair", schema: z.string() })
  .collect("Vote", { by: "voter", schema: z.boolean(), atLeast: "all" })
  .local("Seed", { at: everyone, action: () => 7 })
  .wait("Pause", { at: "chair", epochs: 1 })
  .check("Seen", { at: "chair", of: "Ask" })
  .broadcast("Note", { by: "clerk", schema: z.string(), onTimeout: "absent", payload: ({ Ask }) => Ask.trim() })
  .send("Hint", { by: "chair", to: "clerk", schema: z.int(), payload: ({ Seen, Note }) => (Seen ?? Note ?? "").length })
  .distribute("Bid", { by: "voter", to: "chair", schema: z.int(), atLeast: 2, onTimeout: "absent", payload: ({ Seed }) => Seed + 1 })
  .call("Audit", { choreography: job, roles: ${byClerk}, params: () => ({}) })
  .call("Extra", { choreography: job, roles: ${byClerk}, params: () => ({}), onAbort: "absent" })
  .call("Jobs", { choreography: job, roles: { holder: "chair", helper: "voter" }, params: () => ({}), each: "voter", atLeast: 2, within: "1m" })
  .acquire("Lock", { lock: "door", choreography: take, roles: ${byClerk}, params: () => ({}) })
  .release("Unlock", { lock: "door", choreography: give, roles: ${byClerk}, params: () => ({}) })
  .choice("Pass | Fail", { by: "chair", decide: ({ Vote }) => (Vote.some((vote) => vote.payload) ? "Pass" : "Fail"), branches: {
    Pass: (b) => b.broadcast("Pass", { by: "chair" })
      .collect("Sign", { by: "voter", schema: z.int(), atLeast: "all", payload: ({ Ask }) => Ask.length }),
    Fail: (b) => b.broadcast("Fail", { by: "chair" }),
  } })
  .broadcast("Close", { by: "chair", schema: z.int(), payload: (c) => c.Hint + c.Audit + c.Lock + c.Jobs.length + c.Bid.length + (c.Extra ?? 0) })
  .returns("Close");
`;

const application = `import { fleet } from "aura-choreography/testing";
import { poll } from "./generated/poll.protocol.js";

const { result } = await fleet("a", "b", "c").play(poll, {
  participants: { chair: "a", clerk: "b", voter: ["c"] },
  actions: { chair: { Ask: () => "Tea?" }, voter: { Vote: ({ Ask }) => Ask.endsWith("?") } },
});
export const total: number = result;
`;

/** The contract with one mark added or removed, for each step and each mark. */
const slips = [...session.matchAll(/([A-Z]\w+)(\*?)(\??)/g)].flatMap(
  ([step, label = "", star, optional]) =>
    Object.entries({
      star: `${label}${star === "" ? "*" : ""}${optional}`,
      optional: `${label}${star}${optional === "" ? "?" : ""}`,
    }).map(([mark, wrong]) => ({
      name: `${label}-${mark}`,
      text: contract.replace(session, session.replace(step, wrong)),
      line: contract.split("\n").findIndex((line) => line.includes(`("${label}",`)) + 1,
    })),
);

it.each(sampledVersions)(
  "a wrong mark gives one error on TypeScript %s",
  (version) =>
    inUserFolder(async (folder) => {
      const right = join(folder, "right");
      writeUserProject(right);
      writeFileSync(join(right, "poll.ts"), contract);
      expect(generate({ cwd: right, files: ["poll.ts"] }).refused.map(String)).toEqual([]);
      writeFileSync(join(right, "main.ts"), application);
      for (const { name, text } of slips) {
        cpSync(right, join(folder, name), { recursive: true });
        writeFileSync(join(folder, name, "poll.ts"), text);
      }
      writeUserProject(folder);
      const found = await complaints(version, folder);
      const places = found.map(({ path, line }) => `${path.split("/").slice(1).join("/")}:${line}`);
      expect(slips).toHaveLength(34);
      expect(places.toSorted()).toEqual(
        slips.map(({ name, line }) => `${name}/poll.ts:${line}`).toSorted(),
      );
    }),
  600_000,
);
