/** How the explorer and the diagrams show `each`, `undo`, secrets and streams. */
import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { explored } from "../../cli/explorer/choreography.ts";
import { flatSteps } from "../../cli/explorer/model.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import { drawSequence } from "../../codegen/draw/sequence.ts";
import { drawStates } from "../../codegen/draw/states.ts";
import { aura } from "../codegen/workbench.ts";
import { faultsOf } from "./mermaid-lines.ts";

const project = openProject();

function shown(folder: string, name: string) {
  const compiled = compile(project.addSourceFileAtPath(resolve("test", folder, "choreography.ts")));
  const choreography = compiled.choreographies.find(({ global }) => global.name === name);
  if (choreography === undefined) throw new Error(`${folder} has no choreography ${name}`);
  const steps = flatSteps(explored(choreography, compiled, "").steps);
  const sequence = drawSequence(choreography.global);
  const states = compiled.locals
    .filter((each) => each.choreography === choreography)
    .map(drawStates);
  expect([sequence, ...states].flatMap(faultsOf)).toEqual([]);
  const step = (label: string) => steps.find((each) => each.label === label);
  const detail = (label: string, title: string) =>
    step(label)?.details.find((each) => each.name === title)?.text;
  return {
    lines: sequence.split("\n").map((line) => line.trim()),
    states: states.join(),
    step,
    detail,
  };
}

describe("a call with each", () => {
  it("shows one session for each member, and the quorum", () => {
    const { lines, states, step, detail } = shown("fixtures/protocols/workers", "estimate");
    expect(lines.slice(5, 8)).toEqual([
      "par for each of worker (at least 2)",
      "Note over master,worker: Map* = sample(owner = master, sampler = worker)",
      "end",
    ]);
    expect(step("Map")).toMatchObject({
      says: "calls sample, master as owner, worker as sampler, once for each worker; the quorum is 2",
      does: {
        master: "run sample as owner with each worker, and wait for 2 of them",
        worker:
          "run sample as sampler, in a separate session for this member, or continue without the value",
      },
    });
    expect(states).toContain("run sample as owner with each worker, and wait for 2 of them");
    expect(detail("Map", "Known to")).toBe("master");
    expect(detail("Map", "Times out")).toBe("after 30s; the session aborts");
  });

  it("shows that the quorum is optional", () => {
    const { lines, detail } = shown("fixtures/protocols/workers", "survey");
    expect(lines.slice(4, 6)).toEqual([
      "par for each of worker (all)",
      "Note over master,worker: Map*? = sample(owner = master, sampler = worker)",
    ]);
    expect(detail("Map", "Times out")).toBe(
      "after 10s; the session continues with the results so far",
    );
  });
});

it("marks the steps that have an undo, and no others", () => {
  const { lines, detail } = shown("fixtures/protocols/saga", "stay");
  expect(lines.filter((line) => line.includes("undo"))).toEqual([
    "hotel->>agency: Room (with undo)",
    "Note over agency: Deposit (with undo)",
  ]);
  expect(["Room", "Deposit", "Key"].map((label) => detail(label, "If the session fails"))).toEqual([
    "the step is undone",
    "the step is undone",
    undefined,
  ]);
});

it("shows a secret as sealed for its receiver", () => {
  const { lines, step } = shown("runtime/agreement/rotation", "rotation");
  expect(lines).toContain("issuer->>holder: Key (sealed)");
  expect(step("Key")?.says).toBe("issuer sends to holder, encrypted");
});

it("gives a stream no bound", async () => {
  const { lines, states, step, detail } = shown("fixtures/protocols/feed", "feed");
  expect(lines).toContain("loop Next, until cancelled");
  expect(states).toContain("loop until cancelled");
  expect(step("Next")).toMatchObject({
    says: "repeats until cancelled",
    does: { sensor: "loop until cancelled" },
  });
  expect(detail("Reading", "Latest finish")).toBe("no limit, because of a stream");
  const { out } = await aura(process.cwd(), [
    "check",
    "test/fixtures/protocols/feed/choreography.ts",
  ]);
  expect(out).toContain("  feed can run until it is cancelled.");
  const json = await aura(process.cwd(), [
    "check",
    "--format",
    "json",
    "test/fixtures/protocols/feed/choreography.ts",
  ]);
  expect(JSON.parse(json.out.join("\n"))).toHaveProperty(
    "0.choreographies",
    expect.arrayContaining([{ name: "feed", endsWithin: null }]),
  );
});

describe("races and commit points", () => {
  it("shows a race's blocks and its arbiter", () => {
    const { lines, states, step } = shown("contracts/races", "ride");
    expect(lines).toContain("Note over dispatch: records the winner, and the other blocks stop");
    expect(states).toContain("dispatch records the first");
    expect(step("Arrived || Cancel")?.says).toBe(
      "these blocks race, and dispatch records the first to end",
    );
  });

  it("marks a commit point", () => {
    const { lines } = shown("fixtures/protocols/commits", "pay");
    expect(lines).toContain("payer->>payee: Paid (commit point)");
  });
});
