/** Dates and interrupts in the monitor, the simulator, the model checker, the explorer and diagrams. */
import { expect, it } from "vitest";
import { sentenceOf, untilText } from "../../../cli/explorer/words.ts";
import { drawSequence } from "../../../codegen/draw/sequence.ts";
import { allSteps } from "../../../dsl/model/global.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { start } from "../../../runtime/interpreter/interpreter.ts";
import { localState, reachableStates } from "../../../runtime/monitor/local-state.ts";
import type { WaitOracle } from "../../../runtime/monitor/local-state.ts";
import { attack, trialOf } from "../../../runtime/simulator/index.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import * as contracts from "../../contracts/dates/choreography.ts";
import { deposit } from "../../contracts/dates/generated/deposit.protocol.ts";
import { lodging } from "../../contracts/dates/generated/lodging.protocol.ts";
import { match } from "../../contracts/dates/generated/match.protocol.ts";
import { reservation } from "../../contracts/dates/generated/reservation.protocol.ts";

const DAY = 86_400_000;

const world: WaitOracle = {
  branches: () => [],
  awaited: ({ onTimeout }) => (onTimeout === undefined ? "met" : "late"),
  winners: () => [],
  passes: () => false,
};

/** The earliest epoch at which a monitor lets the role write its next event. */
function earliestWrite(script: Script, params: object) {
  const participants = { guest: "guest", host: "host", platform: "platform" };
  const { states } = reachableStates(
    [localState(start(script, { params, participants }), 0)],
    world,
  );
  return states.find(({ step }) => step.instruction.kind === "WriteToLedger")?.since;
}

it.each([
  [30, 33, 33],
  [30, 1, 30],
])(
  "a monitor holds a role to the dates of the params: days %i and %i",
  (checkIn, checkOut, day) => {
    const params = { checkIn: new Date(checkIn * DAY), checkOut: new Date(checkOut * DAY) };
    expect(earliestWrite(lodging.scripts.platform, params)).toBe((day * DAY) / 1000);
  },
);

it("a monitor does not guess a date that may follow from a message", () => {
  const { guest } = deposit.scripts;
  const until = ({ Terms }: { Terms?: { notice: Date } }) => Terms?.notice ?? new Date(DAY);
  expect(earliestWrite({ ...guest, dates: { Notice: { until, agreed: ["Terms"] } } }, {})).toBe(0);
});

it("a device that goes on before a message's date is blamed", async () => {
  const trial = trialOf({
    scripts: lodging.scripts,
    begin: () => ({ params: { checkIn: new Date(600_000), checkOut: new Date(0) } }),
    actions: {
      host: { Accept: () => true },
      guest: { Cancel: () => "ill" },
      platform: { Done: () => "paid" },
    },
  });
  const [report] = await attack(trial, { only: "platform:hurry:Cancel" });
  expect(report).toMatchObject({ harm: "none", blamed: [report?.does.split(" ")[0]] });
});

it.each(Object.entries({ lodging, reservation, match }))(
  "%s holds with a crash, and each block can win",
  (_, { scripts }) => {
    expect(verify(scripts, { devices: {}, faults: 1, timeouts: "any", turns: 1 })).toMatchObject({
      holds: true,
      unreached: [],
      isExhaustive: true,
    });
  },
);

it("the explorer says when a step is open", () => {
  const sentences = [contracts.lodging, contracts.reservation].flatMap(({ steps, roles }) =>
    allSteps(steps).map((step) => sentenceOf(step, roles)),
  );
  expect(sentences).toContain("guest sends to platform, at any time while another block can end");
  expect(untilText({ text: "({ params }) => params.checkIn" })).toBe("until params.checkIn");
});

it("diagrams mark dates and interrupts", () => {
  const text = [contracts.lodging, contracts.reservation].map((each) => drawSequence(each)).join();
  for (const mark of ["Cancel? (until a date)", "Stay (sleep until a date)", "Cancel (interrupts)"])
    expect(text).toContain(mark);
});
