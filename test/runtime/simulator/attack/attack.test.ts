/** Attacks that nobody wrote: each does what it says, and a missing check is found. */
import { beforeAll, describe, expect, it } from "vitest";
import { accepted } from "../../../../dsl/model/action.ts";
import type { AnyAccept } from "../../../../dsl/model/action.ts";
import type { Script, ScriptBody } from "../../../../dsl/projection/script.ts";
import { trial as adder } from "../../../fixtures/protocols/adder/trial.ts";
import { trial as lottery } from "../../../../examples/09-lottery/trial.ts";
import { trial as twoPhaseCommit } from "../../../fixtures/protocols/two-phase-commit/trial.ts";
import { trial as sharing } from "../../../fixtures/protocols/secret-sharing/trial.ts";
import { trial as dkd } from "../../../../protocols/dkd/trial.ts";
import { trial as genesis } from "../../../../protocols/genesis/trial.ts";
import { trial as link } from "../../../../protocols/link/trial.ts";
import { trial as recovery } from "../../../../protocols/recovery/trial.ts";
import { trial as rewrap } from "../../../../protocols/rewrap/trial.ts";
import { trial as signing } from "../../../../protocols/signing/trial.ts";
import { attack } from "../../../../runtime/simulator/index.ts";
import type { AttackReport, Trial } from "../../../../runtime/simulator/index.ts";

/** All attacks on these protocols, by protocol and name. */
const reports = new Map<string, AttackReport>();
beforeAll(async () => {
  const all = {
    lottery: await attack(lottery),
    adder: [
      ...(await attack(adder, { only: "server:branch:Bye" })),
      ...(await attack(adder, { only: "server:again" })),
      ...(await attack(adder, { only: "server:usurp" })),
    ],
    sharing: [
      ...(await attack(sharing, { only: "misseal" })),
      ...(await attack(sharing, { only: "copy:Refresh" })),
    ],
  };
  for (const [protocol, each] of Object.entries(all)) {
    for (const report of each) reports.set(`${protocol} ${report.name}`, report);
  }
});

it.each([
  ["lottery server:omit:Commit", ["all: Timeout at Commit"]],
  ["lottery server:hurry:Commit", ["all: TooSoon", "evidence: Skipped"]],
  ["lottery server:hurry:Reveal", ["evidence: TooSoon"]],
  ["lottery server:early:Reveal:write-Commit", ["all: Skipped"]],
  ["lottery server:late:Commit", ["all: Timeout at Commit"]],
  ["lottery server:repeat:Reveal", ["evidence: WrongBranch"]],
  ["lottery server:quit:write-Reveal", ["all: its abort"]],
  ["lottery server:mute:Reveal", ["all: Timeout at Reveal"]],
  ["lottery server:withhold:Reveal", ["bob: Timeout at Reveal"]],
  ["lottery server:twin", ["all: Equivocation"]],
  ["lottery server:pose:Commit", ["ledger: BadSignature"]],
  ["lottery server:lie:Commit.commitment=other", ["all: BadOpening"]],
  ["lottery server:lie:Commit.commitment=unfit", ["all: MalformedPayload"]],
  ["lottery server:copy:Commit", ["all: BadOpening"]],
  ["lottery server:replay:Commit", ["all: BadOpening"]],
  ["lottery server:double:Reveal", ["bob: Equivocation", "carol: BadOpening", "evidence: Forked"]],
  ["adder server:usurp:Add", ["evidence: NotItsStep"]],
  ["adder server:again:Sum", ["all: WrongSum"]],
  ["adder server:branch:Bye", ["all: Timeout at Sum", "evidence: TooSoon"]],
  ["sharing dealer:misseal:Share", ["all: MalformedPayload"]],
  ["sharing holder:copy:Refresh", ["carol: MalformedPayload"]],
])("%s does what it says", (name, noticed) => {
  expect(reports.get(name)?.noticed).toEqual(noticed);
});

it.each([
  ["mute", "everyone"],
  ["withhold", "one device"],
])("%s reports that it withholds its events from %s", (name, whom) => {
  expect(reports.get(`lottery server:${name}:Reveal`)?.does).toContain(
    `withholds its events from ${whom} starting at Reveal`,
  );
});

it("a vote in two versions keeps no honest device from the end, where votes may be missing", async () => {
  expect(await attack(twoPhaseCommit, { only: "double:Vote" })).toMatchObject([
    { noticed: ["all: Equivocation", "evidence: Forked"], blamed: ["bob"], outcome: "returned" },
  ]);
});

const isBad = ({ harm }: AttackReport): boolean => harm === "bad";

/** The trial with another check of a step; with none where none is given. */
function checking(trial: Trial, label: string, accept?: AnyAccept): Trial {
  const change = (steps: ScriptBody): ScriptBody =>
    steps.map((node) => {
      if (node.label !== label || !("accept" in node)) return node;
      const { accept: _, ...rest } = node;
      return accept === undefined ? rest : { ...rest, accept };
    });
  const scripts = Object.entries(trial.scripts).map(
    ([role, script]) => [role, { ...script, steps: change(script.steps) }] as const,
  );
  return { ...trial, scripts: Object.fromEntries<Script>(scripts) };
}

describe("a check that is missing or too weak is found:", () => {
  it("an honest device is blamed for what another said", async () => {
    const only = "participant:lie:Reveal.evaluations.3.element=zeros";
    expect(await attack(checking(dkd, "Reveal"), { only })).toMatchObject([
      { harm: "bad", outcome: expect.stringContaining("is honest but was blamed") },
    ]);
  });

  it("an honest device fails at what another said", async () => {
    const only = "participant:lie:Reveal.evaluations=empty";
    expect(await attack(checking(dkd, "Reveal"), { only })).toMatchObject([
      { harm: "bad", outcome: "given up: alice failed without blaming anyone" },
    ]);
  });

  it("a lie changes the result", async () => {
    const weak = checking(lottery, "Reveal", () => accepted);
    const reported = await attack(weak, { only: "lie:Reveal.number=zeros" });
    expect(reported).toMatchObject([
      { harm: "bad", outcome: "another result: the accept check of Reveal passed it" },
    ]);
  });
});

describe("no attack harms the honest devices of", () => {
  it("the examples", () => {
    expect([...reports.values()].filter(isBad)).toEqual([]);
  });

  // The rest takes minutes: `npm run soak`.
  it.each([
    ["genesis", genesis, "double:"],
    ["dkd", dkd, "participant:double:"],
    ["signing", signing, "signer:double:"],
    ["signing", signing, "coordinator:withhold:Attempt"],
    ["link", link, "coordinator:lie:Describe.offer.linkKey"],
    ["rewrap", rewrap, "keeper:lie:Hand"],
  ])("%s", { timeout: 1e6 }, async (_, trial, only) => {
    const all = process.env["SOAK"] === undefined ? { only } : {};
    expect((await attack(trial, all)).filter(isBad)).toEqual([]);
  });
});

it("nobody is stuck who waits for as long as the protocol says, a thousand epochs and more", async () => {
  const [report] = await attack(recovery, { only: "guardian:omit:CollectGuardianApproval" });
  const noticed = ["all: Timeout at CollectGuardianApproval"];
  expect(report).toMatchObject({ harm: "none", noticed, blamed: [] });
});
