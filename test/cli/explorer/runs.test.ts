/** Runs as the explorer shows them: simulated, signed by devices, and found by `aura verify`. */
import { expect, it } from "vitest";
import { faultFreeWorld, play } from "../../../cli/explorer/play.ts";
import { Cast } from "../../../cli/explorer/cast.ts";
import { Recorder } from "../../../cli/explorer/recorder.ts";
import { runOfReceipt } from "../../../cli/explorer/signed-run.ts";
import {
  runOfCounterexample,
  decodeCounterexample,
  encodeCounterexample,
} from "../../../cli/explorer/counterexample.ts";
import type { TraceStep } from "../../../runtime/verify/trace.ts";
import type { ShownRun, ShownStep } from "../../../cli/explorer/model.ts";
import { ticks } from "../../fixtures/protocols/feed/generated/ticks.protocol.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { trial } from "../../fixtures/protocols/two-buyer/trial.ts";
import { trial as dkd } from "../../../protocols/dkd/trial.ts";
import { makeReceipt } from "../../../runtime/index.ts";
import { found } from "../../runtime/stage.ts";
import { payment } from "../../runtime/receipt/scene.ts";
import { rentalWith } from "../../runtime/simulator/attack/rental/trial.ts";

const said = ({ moments, lanes }: ShownRun) =>
  moments.map(({ lane, text }) => `${lanes[lane]?.device} ${text}`);

it("has who said and heard what, from whom, and who waits for whom until when", async () => {
  const run = await play(trial, faultFreeWorld(3));
  const texts = said(run);
  const [from, to] = [texts.indexOf("phone sends Title"), texts.indexOf("tablet receives Title")];
  expect(run.arrows).toContainEqual({ from, to });
  expect(run.waits).toContainEqual(
    expect.objectContaining({ lane: 2, step: "Title", missing: ["phone"], to, until: 5 }),
  );
  expect(texts).toContain("laptop sends Accept");
  expect(run.broken).toEqual([]);
});

it("shows no deadline for a wait that lasts as long as a stream", async () => {
  const begin = () => ({ inputs: () => ({ count: 2, charge: (value: number) => value }) });
  const { waits, lanes } = await play({ scripts: total.scripts, begin }, faultFreeWorld(3));
  const wait = waits.find(({ lane }) => lanes[lane]?.role === "auditor");
  expect(wait).toMatchObject({ step: "Total", until: undefined });
});

it("keeps a trial's number of iterations in a run with placeholder payloads", async () => {
  const world = { ...faultFreeWorld(2), usesPlaceholders: true };
  const run = await play({ scripts: ticks.scripts, streamIterations: 3 }, world);
  expect(said(run).filter((text) => text.endsWith("sends Tick"))).toHaveLength(3);
});

it("takes another branch, and shows what befalls a device", async () => {
  const { scenario } = faultFreeWorld(3);
  const branches = { "Accept | Reject": "Reject" };
  const faults = [{ kind: "crash", devices: ["phone"], at: 1 }] as const;
  const texts = said(await play(trial, { scenario: { ...scenario, faults }, branches }));
  expect(texts).toContain("phone loses power");
  expect(texts).toContain("tablet aborts");
  expect(said(await play(trial, { scenario, branches }))).toContain("laptop sends Reject");
});

it("makes up what devices say where nobody has said how the protocol begins", async () => {
  const { scripts } = trial;
  const run = await play({ scripts }, faultFreeWorld(3));
  expect(run.title).toContain("there is no trial.ts");
  expect(run.broken).toEqual([]);
  expect(said(run)).toContain("laptop sends Accept");
  expect(run.moments.filter(({ kind }) => kind === "returned").length).toBe(3);
});

it("does not hide a failure of aura simulate behind made-up payloads", async () => {
  const run = await play(
    { scripts: trial.scripts },
    { ...faultFreeWorld(3), usesPlaceholders: false },
  );
  expect(run.broken).not.toEqual([]);
});

it("shows a fault at its own device, though that has done nothing yet", async () => {
  const { scenario, branches } = faultFreeWorld(3);
  const faults = [{ kind: "corrupt", devices: ["tablet"], at: 0 }] as const;
  const run = await play(trial, { scenario: { ...scenario, faults }, branches });
  expect(said(run)[0]).toBe("tablet starts corrupting payloads");
  expect(run.lanes.map(({ role }) => role)).toEqual(["buyer1", "buyer2", "seller"]);
});

it("leads from a blame to the event that proves it", async () => {
  const { scenario, branches } = faultFreeWorld(3);
  const faults = [{ kind: "corrupt", devices: ["laptop"], at: 0, step: "Reveal" }] as const;
  const run = await play(dkd, { scenario: { ...scenario, faults }, branches });
  const blame = run.moments.find(({ kind }) => kind === "blamed");
  expect(blame?.evidence?.map((at) => said(run)[at])).toEqual(["laptop sends Reveal"]);
});

const paid = await payment();

it("keeps the turns of a loop apart where the writer is ahead", () => {
  const recorder = new Recorder(new Cast(trial.scripts));
  const place = { session: "", protocol: "two-buyer", step: "Title", epoch: 0 };
  const event = found(paid.ledger.events({ session: paid.session.id })[0]);
  const wrote = { ...place, device: "a", role: "buyer1", kind: "wrote", event: "" } as const;
  for (const iteration of [0, 1]) recorder.notice(wrote, { ...event, iteration });
  for (const epoch of [1, 2])
    recorder.notice({
      ...place,
      epoch,
      device: "b",
      role: "seller",
      kind: "received",
      from: ["a"],
    });
  expect(recorder.run(["a", "b"]).arrows).toEqual([
    { from: 0, to: 2 },
    { from: 1, to: 3 },
  ]);
});

/** Who lacks what in the end. */
const lacking = ({ waits, lanes }: ShownRun) =>
  waits
    .filter(({ to }) => to === undefined)
    .map(({ lane, at, missing }) => `${lanes[lane]?.device}: ${at} of ${missing.join()}`);

const step = (label: string, from: string, to: readonly string[]): ShownStep => ({
  id: 0,
  label,
  kind: "message",
  from: [from],
  to,
  says: "",
  about: "",
  does: {},
  details: [],
  parts: [],
  findings: [],
});

it("shows what devices signed, and for whom an open session waits", async () => {
  const { ledger, session } = paid;
  const receipt = makeReceipt(ledger, session.id);
  const steps = [
    step("Request", "clerk", ["approver"]),
    step("Approve", "approver", ["clerk", "approver"]),
  ];
  const run = runOfReceipt(receipt, steps);
  expect(said(run)).toContain("phone sends Approve");
  expect(run.arrows.every(({ from, to }) => from < to)).toBe(true);
  expect(lacking(run)).toEqual([]);
  expect(run.waits).toContainEqual(
    expect.objectContaining({ step: "Request", missing: ["laptop"] }),
  );
  const doubted = runOfReceipt({ ...receipt, doubts: ["no votes are here"] }, steps);
  expect([run.broken, doubted.broken]).toEqual([[], ["Not fully verified: no votes are here"]]);
  // The same before anybody was done.
  const events = receipt.events.filter(({ step: label }) => !/^[a-z]+\./.test(label));
  const open = runOfReceipt({ ...receipt, events, outcome: { status: "open", by: [] } }, steps);
  expect(open.waits.find(({ to }) => to === undefined)).toMatchObject({
    step: "Approve",
    missing: ["watch"],
    have: 2,
    need: 3,
  });
  // The clerk has gone on: two were enough.
  const released = [...steps, step("Release", "clerk", ["approver"])];
  expect(
    lacking(runOfReceipt({ ...receipt, events, outcome: { status: "open", by: [] } }, released)),
  ).toEqual([]);
});

it("shows signed events in the order of time, and evidence where it then stands", () => {
  const receipt = makeReceipt(paid.ledger, paid.session.id);
  const events = [0, 4, 1].map((epoch) => ({ ...found(receipt.events[0]), epoch }));
  const faults = [{ device: "laptop", what: "BadProof", events: [2], saidBy: ["phone"] }];
  const { moments } = runOfReceipt({ ...receipt, events, faults }, []);
  expect(moments.map(({ epoch }) => epoch)).toEqual([0, 1, 4, 4]);
  expect(moments[3]?.evidence).toEqual([2]);
});

const part = (...steps: readonly ShownStep[]) => ({ label: "", wrong: [], steps });

/** A counterexample of `rec Poll { Ask . Vote* . { Stop | More . Poll } }`, in the words of `aura verify`. */
function act(device: string, kind: TraceStep["kind"], label = "", ...from: string[]): TraceStep {
  return { device, kind, label, from, text: "any wording" };
}

function poll(...steps: TraceStep[]): ShownRun {
  const host = (label: string) => step(label, "host", ["voter"]);
  const parts = [part(host("Stop")), part(host("More"), { ...host("Poll"), kind: "again" })];
  const body = part(host("Ask"), step("Vote", "voter", ["host"]), {
    ...host("Stop | More"),
    kind: "choice",
    parts,
  });
  const roles = [
    { name: "host", isFamily: false },
    { name: "voter", isFamily: true },
  ];
  const word = encodeCounterexample({
    protocol: "poll",
    devices: { voter: 2 },
    broken: "every device ends",
    steps,
  });
  return runOfCounterexample(decodeCounterexample(word), {
    roles,
    steps: [{ ...host("Poll"), kind: "loop", parts: [body] }],
  });
}

it("shows a counterexample, which travels as one word", () => {
  const run = poll(
    act("host", "writes", "Ask"),
    act("voter 1", "reads", "Ask", "host"),
    act("voter 1", "crashes"),
  );
  expect(run.lanes).toEqual([
    { device: "host", role: "host" },
    { device: "voter 1", role: "voter" },
    { device: "voter 2", role: "voter" },
  ]);
  expect(run.arrows).toEqual([{ from: 0, to: 1 }]);
  expect(run.moments[2]).toMatchObject({ kind: "fault", lane: 1, text: "any wording" });
  expect(() => decodeCounterexample("told.abc")).toThrow("the replay code is invalid");
});

it("infers who lacks what along the branches and turns that were taken", () => {
  const turn = [act("host", "writes", "Ask"), act("voter 1", "writes", "Vote")];
  expect(lacking(poll(...turn))).toEqual(["host: Vote of voter 2", "voter 1: Stop | More of host"]);
  expect(lacking(poll(...turn, act("host", "writes", "Stop")))).toEqual([]);
  expect(lacking(poll(...turn, act("host", "writes", "More")))).toEqual([
    "voter 1: Ask of host",
    "voter 2: Ask of host",
  ]);
  expect(
    lacking(poll(...turn, act("host", "writes", "More"), act("host", "writes", "Ask"))),
  ).toEqual(["host: Vote of voter 1,voter 2"]);
});

it("ends an inferred wait by the step's quorum", () => {
  const after = (quorum: Pick<ShownStep, "need" | "isOptional">, ...acts: TraceStep[]) => {
    const roles = [
      { name: "host", isFamily: false },
      { name: "voter", isFamily: true },
    ];
    const steps = [
      { ...step("Vote", "voter", ["host"]), ...quorum },
      step("Note", "voter", ["host"]),
    ];
    const told = { protocol: "poll", devices: { voter: 3 }, broken: "", steps: acts };
    return lacking(runOfCounterexample(told, { roles, steps }));
  };
  const [votes, leaves] = [act("voter 1", "writes", "Vote"), act("voter 2", "aborts")];
  expect(after({ need: 2 }, votes, leaves)).toEqual(["host: Vote of voter 2,voter 3"]);
  expect(after({ need: 1 }, votes)).toEqual(["host: Note of voter 1,voter 2,voter 3"]);
  expect(after({ need: "all" }, votes, leaves)).toEqual([]);
  expect(after({ need: "all", isOptional: true }, votes, leaves)).toEqual([
    "host: Vote of voter 2,voter 3",
  ]);
  expect(after({}, votes, leaves)).toEqual(["host: Vote of voter 2,voter 3"]);
});

it("shows how devices end in a counterexample, and a nested step by its path", () => {
  const { moments } = poll(
    act("host", "writes", "Lock#1/Request"),
    act("host", "aborts"),
    act("voter 1", "returns"),
  );
  expect(moments).toMatchObject([
    { step: "Lock.Request" },
    { kind: "aborted" },
    { kind: "returned" },
  ]);
});

it("offers a trial's cheaters, and plays one", async () => {
  const world = faultFreeWorld(3);
  const cheating = (host: string, name: string) => {
    const faults = [
      { kind: "corrupt", devices: [host], at: 0, cheater: { role: "host", name } } as const,
    ];
    return { ...world, scenario: { ...world.scenario, faults } };
  };
  const rental = rentalWith({
    cheaters: { host: { pin: { Code: () => ({ pin: "0" }) }, no: { Refuse: () => "never" } } },
  });
  const run = await play(rental, { ...cheating("phone", "pin"), usesPlaceholders: false });
  expect(run.cheaters?.map(({ name }) => name)).toEqual(["pin", "no"]);
  expect(said(run)).toContain("phone runs the cheater 'pin', which replaces Code");
  expect(said(run)).toContain("laptop blames phone: WrongPin");
  expect((await play(rental, cheating("phone", "no"))).title).toContain(
    "the cheater 'no' never ran",
  );
});
