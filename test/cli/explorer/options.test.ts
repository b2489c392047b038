/** Simulated runs of streams, compensation, calls with `each` and failover, as the explorer shows them. */
import { describe, expect, it } from "vitest";
import { outcomeInWords, waitInWords } from "../../../cli/explorer/browser/status.ts";
import type { ShownRun } from "../../../cli/explorer/model.ts";
import { faultFreeWorld, play } from "../../../cli/explorer/play.ts";
import type { DeviceFault, Trial } from "../../../runtime/simulator/index.ts";
import { feed } from "../../fixtures/protocols/feed/generated/feed.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { trial as paxos } from "../../fixtures/protocols/paxos/trial.ts";
import { stay } from "../../fixtures/protocols/saga/generated/stay.protocol.ts";
import { trial as workers } from "../../fixtures/protocols/workers/trial.ts";
import { compute, hear, say, scriptOf } from "../../runtime/scripts.ts";

const said = ({ moments, lanes }: ShownRun) =>
  moments.map(({ lane, text }) => `${lanes[lane]?.device} ${text}`);

/** What the page does when a fault is chosen. */
function whatIf(trial: Trial, faults: readonly DeviceFault[], usesPlaceholders = false) {
  const world = faultFreeWorld(3);
  const scenario = { ...world.scenario, faults, awaitsFaults: true };
  return play(trial, { ...world, scenario, usesPlaceholders });
}

const crash = (device: string, at: number) => ({ kind: "crash", devices: [device], at }) as const;

describe("a stream", () => {
  const trial = {
    scripts: withSegmentsOf(4, feed).scripts,
    begin: () => ({ inputs: () => ({ store: (value: number) => value }) }),
    streamIterations: 22,
  };

  it("has each iteration's number, payload and arrow in every segment", async () => {
    const { moments, arrows } = await play(trial, faultFreeWorld(3));
    const placesOf = (text: string) =>
      moments.flatMap((each, at) => (each.text === text ? at : []));
    const [sent, received] = [placesOf("sends Reading"), placesOf("receives Reading")];
    expect(sent.map((at) => [moments[at]?.slot?.turn, moments[at]?.more])).toEqual(
      Array.from({ length: 22 }, (_, turn) => [turn, `value: ${turn}`]),
    );
    expect(arrows.filter(({ to }) => received.includes(to))).toEqual(
      sent.map((from, turn) => ({ from, to: received[turn] })),
    );
  });

  it.each([1, 4, 17])("goes silent from iteration %i on", async (iteration) => {
    const aim = { step: "Reading", iteration, on: "write" } as const;
    const texts = said(await whatIf(trial, [{ kind: "mute", devices: ["phone"], at: 0, aim }]));
    expect(texts.filter((text) => text === "laptop receives Reading")).toHaveLength(iteration);
  });

  it.each([1, 4, 17])("has only the event of iteration %i delayed", async (iteration) => {
    const aim = { step: "Reading", iteration };
    const texts = said(await whatIf(trial, [{ kind: "delay", devices: ["laptop"], at: 0, aim }]));
    expect(texts.filter((text) => text === "laptop receives Reading")).toHaveLength(iteration);
  });
});

describe("compensation", () => {
  const stayWith = (cancel: () => void): Trial => ({
    scripts: stay.scripts,
    begin: () => ({ inputs: () => ({ book: (what: string) => what, cancel }) }),
  });
  const late: DeviceFault = {
    kind: "delay",
    devices: ["phone"],
    at: 0,
    aim: { step: "Room", deadlines: 1 },
  };

  it("shows each failed attempt with its cause", async () => {
    const refuse = () => {
      throw new Error("the desk is closed");
    };
    const { moments } = await whatIf(stayWith(refuse), [late]);
    expect(moments.filter(({ text }) => text.includes("undo"))).toEqual(
      Array(3).fill(
        expect.objectContaining({ text: "fails to undo Room", more: "the desk is closed" }),
      ),
    );
  });

  it("runs without the author's functions", async () => {
    const texts = said(await whatIf({ scripts: stay.scripts }, [late], true));
    expect(texts.filter((text) => text.includes("undo"))).toEqual(["laptop undoes Room"]);
  });

  it("shows a device that is in doubt", async () => {
    const gone = [crash("phone", 0), crash("tablet", 0)];
    const run = await whatIf(
      stayWith(() => undefined),
      gone,
    );
    expect(said(run).at(-1)).toBe("laptop is in doubt about Room");
  });
});

it("does not take the end of a call for that of the session", async () => {
  const aim = { step: "Total", deadlines: 1 };
  const calm = await play(workers, faultFreeWorld(3));
  const { epoch = 0 } = calm.moments[said(calm).indexOf("phone sends Total")] ?? {};
  const held: DeviceFault = { kind: "delay", devices: ["laptop"], at: 0, aim };
  const run = await whatIf(workers, [held, crash("laptop", epoch + 3)]);
  expect(said(run)).toContain("laptop completes the call Map");
  expect(outcomeInWords(run)).toContain("laptop not finished");
});

it("shows the wait for a leader, and then that for the votes", async () => {
  const { waits, lanes } = await play(paxos, faultFreeWorld(3));
  const of = (device: string) =>
    waits
      .filter(({ at, lane }) => at === "Chosen" && lanes[lane]?.device === device)
      .map((wait) => waitInWords(wait).replace(/, until.*/, ""));
  expect(of("tablet")).toEqual(["waits for Chosen from phone"]);
  expect(of("phone")).toEqual(["waits for 1 more vote on Chosen from laptop or tablet"]);
});

it("lets a chosen crash happen after the other devices have ended", async () => {
  const done = compute("Done", () => "done");
  const scripts = {
    a: scriptOf("a", say("Ask", "?"), done),
    b: scriptOf("b", hear("Ask", "a"), done),
  };
  const run = await whatIf({ scripts }, [crash("laptop", 1)]);
  expect(said(run)).toContain("laptop loses power");
  expect(outcomeInWords(run)).toBe("phone finished; laptop not finished");
});
