/** How the explorer and the diagrams show steps that select members of a family. */
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { explored } from "../../cli/explorer/choreography.ts";
import { inferredWaits } from "../../cli/explorer/inferred-waits.ts";
import { flatSteps } from "../../cli/explorer/model.ts";
import type { Moment } from "../../cli/explorer/model.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import { drawSequence } from "../../codegen/draw/sequence.ts";

const file = openProject().addSourceFileAtPath(resolve("test/contracts/election/choreography.ts"));
const compiled = compile(file);
const steps = compiled.choreographies.flatMap((each) =>
  flatSteps(explored(each, compiled, "").steps),
);

it("says who is selected", () => {
  expect(Object.fromEntries(steps.map(({ label, says }) => [label, says]))).toMatchObject({
    Lead: "one selected member broadcasts; a majority of member decides whether it counts",
    Brief: "one selected member sends to each other member, encrypted",
    "Open | Close": "one selected member chooses a branch",
    Key: "registrar sends to one selected member, encrypted",
  });
});

it("draws who is selected", () => {
  const diagram = compiled.choreographies.map(({ global }) => drawSequence(global)).join();
  expect(diagram).toContain("member->>registrar: Lead? (a majority decides whether it counts)");
  expect(diagram).toContain("member->>member: Brief (to the other members) (sealed)");
  expect(diagram).toContain("member->>registrar: Open (from one member)");
  expect(diagram).toContain("member->>member: Open (from one member)");
  expect(diagram).toContain("alt Open (one member decides)");
  expect(diagram).toContain("registrar->>member: Key (to one member) (sealed)");
});

it("shows a wait only at the member that receives", () => {
  const lanes = [
    { device: "office", role: "registrar" },
    { device: "ann", role: "member" },
    { device: "ben", role: "member" },
  ];
  const opened: Moment = { epoch: 0, lane: 0, kind: "wrote", step: "", text: "", more: "" };
  const sent: Moment = {
    ...opened,
    step: "Key",
    slot: { label: "Key", turn: 0 },
    addressee: "ben",
  };
  const key = steps.filter(({ label }) => label === "Key");
  expect(inferredWaits({ lanes, moments: [opened, sent] }, key)).toMatchObject([
    { lane: 2, missing: ["office"] },
  ]);
});
