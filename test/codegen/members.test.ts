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
${steps}.returns("nothing");`,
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
    "does not begin by telling everyone",
  ],
  [
    "{ Yes . Done | No }",
    `.choice("Yes | No", { by: "chair", branches: {
      Yes: (b) => b.send("Yes", { by: "chair", to: "node", toOnly: ${member(0)} }).broadcast("Done", { by: "chair" }),
      No: (b) => b.broadcast("No", { by: "chair" }) } })`,
    "'node' cannot tell 'Yes' from 'No'",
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
