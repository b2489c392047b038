/** Tasks side by side, and whoever drives them. */
import { expect, it } from "vitest";
import { sideBySide } from "../../../runtime/task.ts";
import type { Task } from "../../../runtime/task.ts";

it("goes on once where one event wakes several tasks", () => {
  const wakes: (() => void)[] = [];
  const wait = function* (): Task<string> {
    yield { until: (resume) => void wakes.push(resume) };
    return "awake";
  };
  const both = sideBySide([wait(), wait()]);
  const paused = both.next();
  let resumed = 0;
  if (paused.done !== true) paused.value.until(() => void (resumed += 1));
  for (const wake of wakes) wake();
  expect(resumed).toBe(1);
  expect(both.next()).toEqual({ done: true, value: ["awake", "awake"] });
});
