/** Which streams run in segments, and the warning for the others. */
import { afterEach, beforeEach, expect, it } from "vitest";
import { generate } from "../../codegen/index.ts";
import { acquire, polling, release } from "./protection-cases.ts";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const tell = (label: string, by = "chair") => `.broadcast("${label}", { by: "${by}" })`;
const send = (label: string, by: string, to: string) =>
  `.send("${label}", { by: "${by}", to: "${to}" })`;
const stream = (name: string, steps: string) =>
  `.rec("${name}", { until: "cancelled" }, (l) => l${steps})`;
const either = (by: string, [one, first]: string[], [other, second]: string[]) =>
  `.choice("${one} | ${other}", { by: "${by}", decide: () => "${one}", branches: { ${one}: (b) => b${first}, ${other}: (b) => b${second} } })`;
const untilStop = (name: string, more: string, stop: string) =>
  stream(name, either("chair", [more, `${tell(more)}.again("${name}")`], [stop, tell(stop)]));

function obstacles(session: string, steps: readonly string[]): readonly string[] {
  bench.write("poll.ts", polling(session, steps));
  const { warnings = [], refused } = generate({ files: ["poll.ts"], cwd: bench.folder });
  expect(refused.map(({ message }) => message)).toEqual([]);
  return warnings.flatMap((text) => /because (.*) \(AURA1430\)/.exec(text)?.[1] ?? []);
}

const CALL_IT = "Put the stream into a choreography of its own, and call that.";

it("lets a role that is told only of the end follow its sender", () => {
  const more = `${send("More", "chair", "voter")}.again("Next")`;
  const steps = [stream("Next", either("chair", ["More", more], ["Stop", tell("Stop")]))];
  expect(obstacles("rec Next { { More . Next | Stop } }", steps)).toEqual([]);
  expect(bench.read("generated/poll.clerk.ts")).toContain("follows: true");
  expect(bench.read("generated/poll.voter.ts")).not.toContain("follows:");
});

it.each([
  [
    "rec Next { { More . Next | Stop } } . rec Last { { Go . Last | End } }",
    [untilStop("Next", "More", "Stop"), untilStop("Last", "Go", "End")],
    `the stream 'Last' follows it. ${CALL_IT}`,
  ],
  [
    "rec Try { rec Next { { More . Next | Stop } } . { Retry . Try | End } }",
    [
      `.rec("Try", { atMost: 2 }, (t) => t${untilStop("Next", "More", "Stop")}${either("chair", ["Retry", `${tell("Retry")}.again("Try")`], ["End", tell("End")])})`,
    ],
    `it is inside 'rec Try'. ${CALL_IT}`,
  ],
  [
    "Take . rec Next { { More . Next | Stop } } . Give",
    [
      acquire("Take", "keys", '() => ({ operation: "door" })'),
      untilStop("Next", "More", "Stop"),
      release(),
    ],
    `it runs under the lock 'keys'. ${CALL_IT}`,
  ],
  [
    "Hello . rec Next { Look . Tick . Next }",
    [
      tell("Hello"),
      stream("Next", `.check("Look", { at: "clerk", of: "Hello" })${tell("Tick")}.again("Next")`),
    ],
    `'Look' reads the events of 'Hello', a step before it. Move 'Hello' into the stream, or 'Look' before it.`,
  ],
  [
    "rec Next { { More . Next | Stop } } . Log",
    [
      stream(
        "Next",
        either(
          "chair",
          ["More", `${send("More", "chair", "voter")}.again("Next")`],
          ["Stop", send("Stop", "chair", "voter")],
        ),
      ),
      send("Log", "clerk", "chair"),
    ],
    "'clerk' cannot count the iterations. Send 'clerk' a message in every iteration, also in the last.",
  ],
])("warns of %s", (session, steps, expected) => {
  expect(obstacles(session, steps)).toEqual([expected]);
});
