/** Short lives that random ones seldom draw. */
import { afterEach, expect, it, vi } from "vitest";
import * as nested from "../../../../hosts/device/account/nested-resharing.ts";
import * as write from "../../../../runtime/session/send/write.ts";
import { scriptedLife } from "./run.ts";

afterEach(() => void vi.restoreAllMocks());

it.each([
  [2, ["addGuardian", "makeKey", "entrust", "backup", "recoverAll", "recoverAll", "restore"]],
  [1, ["addDevice", "addDevice", "backup", "lost", "addDevice", "lost", "restore"]],
  [1, ["addDevice", "addDevice", "backup", "adopt", "moveRelay", "restore"]],
] as const)("keeps every invariant in life %i: %j", async (seed, script) => {
  expect(await scriptedLife(seed, script)).toContainEqual(expect.stringMatching(/restore/));
});

const withoutKey = ["addGuardian", "addGuardian", "entrustData", "encrypt"] as const;

it.each([
  [
    [
      ...withoutKey,
      "createDocument",
      "cancelRecovery",
      "recoverInTurns",
      "encrypt",
      "recoverWithoutRelay",
    ],
  ],
  [["addDevice", ...withoutKey, "guardiansLeave", "recoverByVisits"]],
  [[...withoutKey, "makeKey", "entrust", "recoverAfterReplacing"]],
] as const)("recovers on the authority of named guardians in %j", async (script) => {
  expect(await scriptedLife(1, script)).toContainEqual(expect.stringMatching(/: recover /));
});

it("fails a life in which the verdict on a recovery depends on who opened its resharing", async () => {
  const script = ["addDevice", "addGuardian", "makeKey", "entrust", "recoverByVisits"] as const;
  // As in a session that version 0.3 stored, only the new device writes the opening record.
  vi.spyOn(write, "announceCall").mockImplementation(write.announce);
  await scriptedLife(1, script);
  vi.spyOn(nested, "includeResharing").mockReturnValue();
  await expect(scriptedLife(1, script)).rejects.toThrow(/^.*the recovery does not end/);
});
