/** Short lives that random ones seldom draw. */
import { expect, it } from "vitest";
import { randomLife, scriptedLife } from "./run.ts";

it.each([
  [2, ["addGuardian", "makeKey", "entrust", "backup", "recoverAll", "recoverAll", "restore"]],
  [1, ["addDevice", "addDevice", "backup", "lost", "addDevice", "lost", "restore"]],
] as const)("keeps every invariant in life %i: %j", async (seed, script) => {
  expect(await scriptedLife(seed, script)).toContainEqual(expect.stringMatching(/restore/));
});

it("shows an invitation that waits for the inviting user", async () => {
  expect(await randomLife(360_131, 12, { hasDocuments: false })).toContainEqual(
    expect.stringMatching(/waits: .*"join"/),
  );
});
