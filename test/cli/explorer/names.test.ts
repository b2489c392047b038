/** The explorer names parties by their roles, and shows durations. */
import { expect, it } from "vitest";
import { durationText } from "../../../cli/output/duration.ts";
import { momentInWords, waitInWords } from "../../../cli/explorer/browser/status.ts";
import { firstRun } from "../../../cli/explorer/first-run.ts";
import { nameOf } from "../../../cli/explorer/model.ts";
import type { ShownRun } from "../../../cli/explorer/model.ts";
import { play } from "../../../cli/explorer/play.ts";
import { payloadText } from "../../../cli/explorer/reworded.ts";
import { serverSignatures } from "../../../cli/output/served-parties.ts";
import { served } from "../../../cli/flags/server.ts";
import type { HeldKey } from "../../../dsl/index.ts";
import { trial as dkd } from "../../../protocols/dkd/trial.ts";
import { valueInWords } from "../../../runtime/receipt/words.ts";
import { trialOf } from "../../../runtime/simulator/index.ts";
import { score } from "../../contracts/claim/generated/score.protocol.ts";
import { vetted } from "../../contracts/claim/generated/vetted.protocol.ts";
import { pair } from "../../runtime/keys/generated/pair.protocol.ts";
import { found } from "../../runtime/stage.ts";
import { expense } from "../expense/generated/expense.protocol.ts";
import { review } from "../expense/generated/review.protocol.ts";

const said = (run: ShownRun) =>
  run.moments.map(({ more }, at) => `${momentInWords(run, at)} ${more}`.trim());
const params = { purpose: "taxi" };
const trial = trialOf({
  scripts: expense.scripts,
  begin: () => ({ params }),
  actions: {
    manager: { Approve: () => ({ note: "a laptop" }) },
    finance: { Done: () => "paid" },
    provider: { Settled: () => "tx" },
  },
});

it("shows a contract as a conversation between its roles", async () => {
  const run = await firstRun(trial, true);
  expect(said(run).slice(0, 3)).toEqual([
    "manager sends Approve note: “a laptop”",
    "finance receives Approve from manager",
    "finance sends Payout",
  ]);
  expect(run.waits.map(waitInWords)).toContain(
    "waits for Approve from manager, until 7d after the start",
  );
});

it("has roles and durations in the errors of a what-if", async () => {
  const { scripts } = score;
  const world = found((await firstRun({ scripts }, true)).world);
  const faults = [{ kind: "mute", devices: ["rater"], at: 0, step: "Score" }] as const;
  const run = await play({ scripts }, { ...world, scenario: { ...world.scenario, faults } });
  expect(said(run).join("\n")).toContain("arrived by 1m after the start; not heard from: rater");
});

it.each([
  [review, ["lead-author", "reviewer-1", "reviewer-2"]],
  [vetted, ["customer", "shop", "bank", "juror"]],
])("gives each role its own participants (%#)", async ({ scripts }, names) => {
  expect((await firstRun({ scripts }, true)).lanes.map(nameOf)).toEqual(names);
});

it("names a simulated server by each of its roles", async () => {
  const run = await firstRun(served(trial, ["finance", "provider"]), true);
  expect(run.lanes.filter(({ isOnServer }) => isOnServer === true).map(nameOf)).toEqual([
    "finance",
    "provider",
  ]);
  expect(said(run)).toContain("finance receives Settled from provider");
  expect(said(run)).toContain("finance receives Approve from manager");
});

it("keeps the devices of an account, and those that a trial names", async () => {
  const participants = { manager: "phone", finance: "laptop", provider: "tablet" };
  const named = { ...trial, begin: () => ({ params, participants }) };
  for (const run of [await firstRun(dkd, false), await firstRun(named, true)])
    expect([...new Set(run.lanes.map(nameOf))]).toEqual(["phone", "laptop", "tablet"]);
});

it("shows empty records as such, and leaves a user's text alone", () => {
  const values = [{}, "no data", { a: {}, b: "” {}" }];
  expect(values.map((value) => payloadText(valueInWords(value)))).toEqual([
    "",
    "“no data”",
    String.raw`a: {}, b: “\” {}”`,
  ]);
});

it("does not take an account's device for a server", () => {
  expect(serverSignatures({ a: "server", b: "laptop" })).toEqual([]);
  expect(serverSignatures({ a: "server", b: "client-0a", c: ["server-01"] })).toEqual([
    "the server signed for a, c",
  ]);
});

it("writes durations", () => {
  const texts = [0, 0.25, 60, 5400, 604_801].map((seconds) => durationText(seconds));
  expect(texts).toEqual(["0s", "0.25s", "1m", "1h 30m", "7d 1s"]);
  expect(durationText(604_799, 2)).toBe("6d 23h");
});

it("still says why the real actions failed after it has renamed the devices", async () => {
  const Give = ({ keys }: { keys: { vault: HeldKey } }) => keys.vault.share;
  const actions = { left: { Give }, right: { Take: () => 1 } };
  const run = await firstRun(trialOf({ scripts: pair.scripts, actions }), true);
  expect(run.lanes.map(nameOf)).toEqual(["left", "right"]);
  expect(run.title).toMatch(/with the real actions .*holds a key share/);
});
