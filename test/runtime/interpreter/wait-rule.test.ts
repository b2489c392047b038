/** The rule for when a step's wait is over, and its translation for the model checker. */
import { expect, it } from "vitest";
import { waitStatus } from "../../../runtime/interpreter/wait-rule.ts";
import { hasTrait } from "../../../runtime/verify/condition.ts";
import { shortConditions } from "../../../runtime/verify/short-wait.ts";

const devices = ["a", "b", "c", "d"];

it.each([
  // Authors, needed, optional; counted, uncounted, absent.
  [3, 2, false, 2, 1, 0, "met"],
  [3, 2, false, 1, 1, 0, "open"],
  [3, 2, false, 1, 1, 1, "short"],
  [3, 3, false, 0, 0, 1, "short"],
  [3, 2, true, 0, 0, 1, "open"],
  [3, 2, true, 0, 0, 2, "short"],
  [3, 3, true, 1, 0, 1, "open"],
  [3, 3, true, 2, 0, 1, "short"],
  [3, 3, true, 0, 1, 0, "short"],
  [1, 1, true, 0, 0, 0, "open"],
  [1, 1, true, 0, 0, 1, "short"],
] as const)(
  "of %i authors, %i needed, optional %s: %i counted, %i uncounted and %i absent is %s",
  (size, need, isOptional, counted, uncounted, absent, status) => {
    const quorum = { authors: devices.slice(0, size), need, isOptional };
    expect(waitStatus(quorum, { counted, uncounted, absent })).toBe(status);
  },
);

/** Every list of `length` of the values. */
function lists<T>(values: readonly T[], length: number): readonly (readonly T[])[] {
  if (length === 0) return [[]];
  return lists(values, length - 1).flatMap((list) => values.map((value) => [...list, value]));
}

const quorums = [1, 2, 3, 4].flatMap((size) =>
  devices.slice(0, size).flatMap((_, at) =>
    [false, true].map((isOptional) => ({
      authors: devices.slice(0, size),
      need: at + 1,
      isOptional,
    })),
  ),
);

it.each([false, true])(
  "the model ends a wait short exactly where a run can, with accept: %s",
  (isChecked) => {
    let compared = 0;
    for (const quorum of quorums) {
      const { authors, need } = quorum;
      for (const logs of lists([[], ["slot"], ["left"], ["slot", "left"]], authors.length)) {
        const writers = authors.filter((_, at) => logs[at]?.includes("slot") === true);
        if (writers.length >= need) continue;
        const left = logs.filter(([first]) => first === "left").length;
        const verdicts = isChecked ? ["counted", "uncounted", "absent"] : ["counted"];
        const canRun = lists(verdicts, writers.length).some((states) => {
          const count = (state: string) => states.filter((each) => each === state).length;
          const tally = {
            counted: count("counted"),
            uncounted: count("uncounted"),
            absent: count("absent") + left,
          };
          return waitStatus(quorum, tally) === "short";
        });
        const inModel = shortConditions(quorum, { slot: "slot", left: "left", isChecked }).some(
          (condition) =>
            logs.filter((written) => hasTrait({ written }, condition)).length >= condition.least,
        );
        expect(inModel, JSON.stringify({ quorum, logs })).toBe(canRun);
        compared += 1;
      }
    }
    expect(compared).toBeGreaterThan(1000);
  },
);
