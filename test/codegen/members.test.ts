/** What the generator makes of steps that select members of a family. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

function generated(session: string, steps: string) {
  bench.write(
    "talk.ts",
    `import { choreography, everyone, many, one } from "aura-choreography";
export const talk = choreography("talk", { roles: { chair: one, node: many }, session: "${session}", within: 5 })
${steps.replaceAll('onTimeout: "absent"', "$& /* @allow AURA1631 */")}.returns("nothing");`,
  );
  const { refused } = generate({ cwd: bench.folder, files: ["talk.ts"] });
  const script = refused.length === 0 ? bench.read("generated/talk.node.ts") : "";
  return {
    refusal: refused.map(({ message }) => message).join("\n"),
    digest: /digest: "(\w+)"/.exec(script)?.[1],
  };
}

const member = (at: number) => `({ participants }) => participants.node[${at}]`;
const lead = (more: string) => `.broadcast("Lead", { by: "node", only: ${member(0)}, ${more} })`;
const seen = `.local("Seen", { at: everyone, action: ({ Lead }) => !Lead })`;
const key = (options: string) => `.send("Key", { by: "chair", to: "node", ${options} })`;
const choice = (only: string, yes = `broadcast("Yes", { by: "node", only: ${only} })`) =>
  `.choice("Yes | No", { by: "node", only: ${only}, branches: {
    Yes: (b) => b.${yes}, No: (b) => b.broadcast("No", { by: "node", only: ${only} }) } })`;

it.each([
  ["Key", key(`only: ${member(0)}`), "Write toOnly to select the member of 'node' that receives"],
  ["Key", key("toOnly: ({ self }) => self"), "'self' differs between devices"],
  [
    "Key",
    `.send("Key", { by: "node", only: ${member(0)}, to: "chair", toOnly: ${member(0)} })`,
    "'chair' is one device",
  ],
  ["Lead? . Seen", lead('onTimeout: "absent"') + seen, "Give 'Lead' the option failover: true"],
  ["Key", `.send("Key", { by: "node", to: "node", toOnly: ${member(0)} })`, "Add only to select"],
  ["{ Yes | No }", choice(member(0)).replace(`only: ${member(0)}, `, ""), "Add only to select"],
  ["{ Yes | No }", choice(member(0), 'broadcast("Yes", { by: "node" })'), "Add only to select"],
  ["Lead", lead("failover: true"), "Give it only and onTimeout"],
  ["{ Yes | No }", choice("() => String(Math.random())"), "Math.random"],
  [
    "{ Yes | No }",
    choice(member(0), `broadcast("Yes", { by: "node", only: ${member(1)} })`),
    "a member that did not decide could send it",
  ],
  [
    "{ Yes | No }",
    choice(member(0), `send("Yes", { by: "node", only: ${member(0)}, to: "chair" })`),
    "does not begin with its broadcast",
  ],
  [
    "{ Yes . Done | No }",
    `.choice("Yes | No", { by: "chair", branches: {
      Yes: (b) => b.send("Yes", { by: "chair", to: "node", toOnly: ${member(0)} }).broadcast("Done", { by: "chair" }),
      No: (b) => b.broadcast("No", { by: "chair" }) } })`,
    "'node' cannot distinguish 'Yes' from 'No'",
  ],
])("refuses a misuse in %s", (session, steps, advice) => {
  expect(generated(session, steps).refusal).toContain(advice);
});

it("accepts the forms that its errors propose", () => {
  expect(generated("Key", key(`toOnly: ${member(0)}`)).refusal).toBe("");
  expect(
    generated("Lead? . Seen", lead('onTimeout: "absent", failover: true') + seen).refusal,
  ).toBe("");
});

it("gives each selection, and failover, a digest of its own", () => {
  const digests = [
    ...["", `toOnly: ${member(0)}`, `toOnly: ${member(1)}`].map((options) =>
      generated("Key", key(options)),
    ),
    ...["", "failover: true"].map((more) =>
      generated("Lead?", lead(`onTimeout: "absent", ${more}`)),
    ),
    ...[0, 1].map((at) => generated("{ Yes | No }", choice(member(at)))),
  ].flatMap(({ digest }) => digest ?? []);
  expect(new Set(digests).size).toBe(7);
});

const nap = (at: string) => `.wait("Nap", { at: "${at}", epochs: 50 })`;
const lateKey = nap("chair") + key(`toOnly: ${member(0)}, within: 60`);

it.each([
  ["Next", 'broadcast("Next", { by: "chair"'],
  ["Next", `broadcast("Next", { by: "node", only: ${member(0)}`],
  ["Next*", 'collect("Next", { by: "node", atLeast: "all"'],
])("counts the members that run ahead of a toOnly, at %s: %s", (next, step) => {
  const refusal = (within: string) =>
    generated(`Nap . Key . ${next}`, `${lateKey}.${step}, ${within} })`).refusal;
  expect(refusal("within: 49")).toContain("can be 50 epochs behind it");
  expect([refusal("within: 50"), refusal("")]).toEqual(["", ""]);
});

it("lets the selected member keep pace with its sender", () => {
  const next = `.send("Next", { by: "chair", to: "node", toOnly: ${member(0)}, within: 1 })`;
  expect(generated("Nap . Key . Next", lateKey + next).refusal).toBe("");
});

it("counts the members that run ahead of an optional toOnly", () => {
  const optional = key(`toOnly: ${member(0)}, within: 9, onTimeout: "absent"`);
  const refusal = (within: number) =>
    generated("Key? . Lead", optional + lead(`within: ${within}`)).refusal;
  expect(refusal(8)).toContain("another 'node' can be 9 epochs behind it");
  expect(refusal(9)).toBe("");
});

it("requires a failover to last until the family votes", () => {
  const refusal = (at: string, within: string) =>
    generated("Nap . Lead?", nap(at) + lead(`onTimeout: "absent", failover: true, ${within}`))
      .refusal;
  expect(refusal("node", "within: 16")).toContain(
    "'chair' waits 48 epochs for 'Lead', and 'node' can be 50 epochs behind it",
  );
  expect([
    refusal("node", "within: 17"),
    refusal("node", ""),
    refusal("chair", "within: 1"),
  ]).toEqual(["", "", ""]);
});

const work = '.wait("Work", { at: "y", epochs: 30 }).broadcast("Done", { by: "y" })';

it.each([
  ["Work . Done", work, "", "within: 29", "each session of job takes at least 30"],
  ["Work . Done", work, "", "within: 31", undefined],
  ["Work . Done", work, "", 'within: 9, onTimeout: "absent"', undefined],
  ["Work . Done", work, nap("chair"), "within: 9", undefined],
  [
    "{ Fast | Slow . Work . Done }",
    `.choice("Fast | Slow", { by: "y", branches: {
      Fast: (b) => b.broadcast("Fast", { by: "y" }), Slow: (b) => b.broadcast("Slow", { by: "y" })${work} } })`,
    "",
    "within: 9",
    undefined,
  ],
])(
  "compares the deadline of each with the shortest run of %s (%#)",
  (session, steps, before, options, says) => {
    const own = `${before && "Nap . "}Jobs*${options.includes("absent") ? "?" : ""}`;
    bench.write(
      "jobs.ts",
      `import { choreography, many, one } from "aura-choreography";
export const job = choreography("job", { roles: { x: one, y: one }, session: "${session}", within: 5 })${steps}.returns("nothing");
export const jobs = choreography("jobs", { roles: { chair: one, node: many }, session: "${own}", within: 5 })${before}
  .call("Jobs", { choreography: job, roles: { x: "chair", y: "node" }, params: () => ({}), each: "node", atLeast: 2, ${options} })
  .returns("nothing");`,
    );
    const { refused } = generate({ cwd: bench.folder, files: ["jobs.ts"] });
    expect(refused.map(({ message }) => message)).toEqual(
      says === undefined ? [] : [expect.stringContaining(says)],
    );
  },
);
