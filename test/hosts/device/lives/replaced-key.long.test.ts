/** All devices are lost after `replaceKey`. The lives with a step switched off test the invariants themselves. */
import { afterEach, expect, it, vi } from "vitest";
import { AccountKeys } from "../../../../hosts/device/account/keys.ts";
import { scriptedLife } from "./run.ts";

const entrusted = ["addGuardian", "makeKey", "entrust", "encrypt", "createDocument"] as const;
const script = [...entrusted, "recoverAfterReplacing"] as const;

afterEach(() => void vi.restoreAllMocks());

it.each([
  [[...script, "encrypt", "recoverAll"]],
  [["addDevice", "addGuardian", ...entrusted, "makeKey", "recoverAfterReplacing"]],
] as const)("keeps every invariant in %j", async (steps) => {
  expect(await scriptedLife(1, steps)).toContainEqual(expect.stringMatching(/new.*: replaceKey/));
});

it("fails a life in which the shares of a replaced key recover nothing", async () => {
  vi.spyOn(AccountKeys.prototype, "isReplaced").mockReturnValue(false);
  await expect(scriptedLife(1, script)).rejects.toThrow("this guardian has no share");
});
