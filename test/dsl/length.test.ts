/** How long a choreography can take at most, as `aura check` says it. */
import { expect, it } from "vitest";
import { lengthOf, lengthUntil } from "../../dsl/model/length.ts";
import * as s from "./poll-steps.ts";

const two = { roles: { chair: "one", clerk: "one" } } as const;
const toClerk = (label: string, within: string) =>
  s.send(label, { by: "chair", to: "clerk", within });
const branches = {
  More: [toClerk("More", "2"), s.again("Loop")],
  Stop: [toClerk("Stop", "3"), toClerk("Bill", "4")],
};
const loop = (atMost: number | string) =>
  s.rec("Loop", [toClerk("Ask", "10"), s.choice("chair", branches)], atMost);

it.each([
  ["nothing", [], "0"],
  ["waits one after the other", [toClerk("A", "5"), s.wait("B", "chair", "7")], "12"],
  ["a parameter's time", [toClerk("A", "5"), s.wait("B", "chair", "cooldown")], "5 + cooldown"],
  ["a function's time", [toClerk("A", "() => 2")], "within of 'A'"],
  ["the longest branch", [s.choice("chair", { A: branches.Stop, B: [toClerk("B", "9")] })], "9"],
  ["blocks side by side", [s.parallel({ A: [toClerk("A", "5")], B: [toClerk("B", "8")] })], "8"],
  ["four turns that go again, and one that does not", [loop(5)], "65"],
  ["as many turns as a parameter says", [loop("rounds")], "17 + 12 × rounds"],
  ["a session that is given up", [toClerk("A", "5"), s.abort({ within: "3" })], "8"],
  [
    "what is called, by its own parameters",
    [s.call("Sub", { callee: { ...s.sub, steps: [toClerk("A", "4"), toClerk("B", "pause")] } })],
    "4 + pause of sub",
  ],
])("is that of %s", (_, steps, length) => {
  expect(lengthOf(s.poll("", steps, two))).toBe(length);
});

it("has the time in which three devices compare what they counted last", () => {
  expect(lengthOf(s.poll("Ask", [s.broadcast("Ask")]))).toBe("10");
  expect(lengthOf(s.poll("Ask", [s.broadcast("Ask")], two))).toBe("5");
  expect(lengthOf(s.poll("Ask", [s.broadcast("Ask"), toClerk("Tell", "9")]))).toBe("14");
});

it("is told until each step: on its own branch, and after all earlier turns", () => {
  const ask = toClerk("Ask", "10");
  const turns = s.rec("Loop", [ask, s.choice("chair", branches)], 5);
  const choice = s.choice("chair", { A: branches.Stop, B: [toClerk("B", "9")] });
  const global = s.poll("", [toClerk("A", "1"), choice, turns], two);
  expect(lengthUntil(global, choice)).toBe("10");
  const onItsBranch = branches.Stop.map((step) => lengthUntil(global, step));
  expect(onItsBranch).toEqual(["4", "8"]);
  // Four turns of 12 go again, and then it is asked once more.
  expect(lengthUntil(global, ask)).toBe("68");
  expect(lengthUntil(global, toClerk("Other", "1"))).toBeUndefined();
});
