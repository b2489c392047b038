import { expect, it } from "vitest";
import { standingOf } from "../../../../hosts/device/account/standing.ts";
import * as is from "./records.ts";

it.for([
  ["voter", "voter", {}],
  ["guardian", "guardian", is.guardian],
  ["awaiting-recovery", "awaiting-recovery", is.voteless],
  ["left-behind", "guardian", { ...is.guardian, ...is.behind }],
  ["awaiting-recovery", "awaiting-recovery", { ...is.voteless, ...is.behind }],
  ["left-behind", "awaiting-recovery", { ...is.voteless, ...is.behind, wasRestored: true }],
  ["restoring", "voter", { ...is.restoring, ...is.behind }],
  ["removed", "removed", { ...is.lost, ...is.restoring, ...is.behind }],
  ["closed", "removed", { ...is.votedOut, ...is.closed }],
  ["closed", "voter", { ...is.restoring, ...is.closed }],
] as const)("is %s, with the membership %s (%#)", ([name, membership, records]) => {
  expect(standingOf({ ...is.PHONE, ...records })).toMatchObject({ name, membership });
});

it.for([
  ["vote", ["laptop", "tablet"], { ...is.votedOut, ...is.replaced }],
  ["recovery", ["laptop", "new", "tablet"], { ...is.replaced, ...is.lost }],
  ["loss", ["laptop", "tablet"], is.lost],
] as const)("names a removal by %s, and the voters that remain", ([by, remaining, records]) => {
  expect(standingOf({ ...is.PHONE, ...records }).removal).toMatchObject({ by, remaining });
});

it("keeps a removed or closing device read-only until it has caught up", () => {
  for (const records of [is.lost, is.closed])
    expect(standingOf({ ...is.PHONE, ...is.restoring, ...records }).restoring).toBeDefined();
});
