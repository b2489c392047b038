/** The steps inside calls, in the explorer's protocol and in its runs. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { explored } from "../../../cli/explorer/choreography.ts";
import { stepAt, withCalledSteps } from "../../../cli/explorer/model.ts";
import type { ShownRun } from "../../../cli/explorer/model.ts";
import { faultFreeWorld, play } from "../../../cli/explorer/play.ts";
import { runOfReceipt } from "../../../cli/explorer/signed-run.ts";
import { runOfCounterexample } from "../../../cli/explorer/counterexample.ts";
import { compile, openProject } from "../../../codegen/compile.ts";
import { lodging } from "../../contracts/lodging/generated/lodging.protocol.ts";
import { servedLodging } from "../../runtime/receipt/lodging.ts";
import { found } from "../../runtime/stage.ts";
import { root } from "../../tidy/source.ts";

const compiled = compile(
  openProject().addSourceFileAtPath(join(root, "test/contracts/lodging/choreography.ts")),
);
const shown = explored(
  found(compiled.choreographies.find(({ global }) => global.name === "lodging")),
  compiled,
  "",
);
const all = withCalledSteps(shown.steps);

const said = ({ moments, lanes }: ShownRun): readonly string[] =>
  moments.map(({ lane, text }) => `${lanes[lane]?.role} ${text}`);

it("lists them under their calls, with the caller's roles", () => {
  const inner = all.filter(({ label }) => label.includes("."));
  expect(inner.map(({ label, from, to }) => [label, from, to])).toEqual([
    ["Stay.Dispute", ["guest"], ["host"]],
    ["Stay.Appeal", ["guest", "host"], []],
    ["Stay.Appeal.Verdict", ["host"], ["guest"]],
    ["Inspect.Verdict", ["cleaner"], ["host"]],
  ]);
  expect(stepAt(all, "Stay.Appeal.completed.judge")?.label).toBe("Stay.Appeal");
});

it("shows a served session's in the lanes of their roles, and only the session's end as an end", async () => {
  const run = runOfReceipt(await servedLodging(), shown.steps);
  const count = (text: string): number => said(run).filter((each) => each === text).length;
  const twice = [
    "guest sends Stay.Dispute",
    "host receives Stay.Dispute",
    "host sends Stay.Appeal.Verdict",
    "guest completes the call Stay.Appeal",
    "cleaner sends Inspect.Verdict",
    "host receives Inspect.Verdict",
  ];
  expect(twice.map(count)).toEqual(twice.map(() => 2));
  expect(count("cleaner receives Inspect.Verdict")).toBe(0);
  const ends = run.moments.filter(({ kind }) => kind === "returned");
  expect(ends.every(({ step }) => step === "")).toBe(true);
  expect(run.broken).toEqual([]);
});

it("tells apart two calls of one choreography in a simulated run", async () => {
  const run = await play({ scripts: lodging.scripts }, faultFreeWorld(4));
  expect(said(run)).toEqual(
    expect.arrayContaining([
      "guest sends Stay.Dispute",
      "host sends Stay.Appeal.Verdict",
      "cleaner sends Inspect.Verdict",
      "host receives Inspect.Verdict",
    ]),
  );
  expect(run.moments).toContainEqual(
    expect.objectContaining({ step: "Stay.Dispute", slot: { label: "Dispute", turn: 0 } }),
  );
  expect(run.waits).toContainEqual(
    expect.objectContaining({ step: "Inspect.Verdict", at: "Inspect.Verdict" }),
  );
});

it.each([
  ["Stay#1/Appeal/Verdict", "Stay.Appeal.Verdict"],
  ["Inspect.cleaner 1/Verdict", "Inspect.Verdict"],
])("names a counterexample's %s as %s", (label, step) => {
  const steps = [
    { device: "host", kind: "writes", label, from: [], text: `writes ${label}` },
  ] as const;
  const run = runOfCounterexample(
    { protocol: "lodging", devices: { cleaner: 1 }, broken: "", steps },
    shown,
  );
  expect(run.moments).toMatchObject([{ step, text: `writes ${step}` }]);
});
