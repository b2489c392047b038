import { expect, it } from "vitest";
import { virtualClock } from "../../../runtime/index.ts";
import { Lateness } from "../../../runtime/wait/lateness.ts";
import { extendedBy, withOutage } from "../../../runtime/wait/outages.ts";
import type { Outage } from "../../../runtime/wait/outages.ts";

it.each([
  ["spans the outage", 0, 150, 250],
  ["ends as the outage begins", 0, 100.5, 100.5],
  ["begins in the outage", 180, 190, 210],
  ["begins after the outage", 200, 210, 210],
])("extends a wait that %s by the time that it lost", (_, since, deadline, end) => {
  expect(extendedBy([[100, 200]], deadline, since)).toBe(end);
});

it("counts overlapping outages once", () => {
  expect(
    withOutage(
      [
        [0, 10],
        [20, 30],
        [50, 60],
      ],
      [5, 25],
    ),
  ).toEqual([
    [0, 30],
    [50, 60],
  ]);
});

it("keeps few outages, and all of their time", () => {
  const all = Array.from({ length: 900 }, (_, at): Outage => [at * 10, at * 10 + 1 + (at % 3)]);
  const kept = all.reduce(withOutage, []);
  expect([kept.length, extendedBy(kept, 9000, 0)]).toEqual([16, 10_800]);
});

it.each([
  ["withdrawn", 250],
  ["expired", 150],
] as const)("lets the deadline of an open prompt run, which is then %s", (end, after) => {
  const lateness = new Lateness(virtualClock({ start: 200 }), ["server"], [[100, 200]]);
  const wait = { session: "s", labels: ["Approve"], since: 0 };
  const close = lateness.addPrompt({ ...wait, since: 50 });
  expect(extendedBy(lateness.outagesFor(wait), 150, 0)).toBe(150);
  expect(extendedBy(lateness.outagesFor({ ...wait, labels: ["Remind"] }), 150, 0)).toBe(250);
  close(end);
  expect(extendedBy(lateness.outagesFor(wait), 150, 0)).toBe(after);
});
