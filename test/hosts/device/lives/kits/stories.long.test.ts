/** Short lives with a kit: the promises that random ones seldom draw, and the faults that they have found. */
import { expect, it } from "vitest";
import { scriptedLife } from "../run.ts";
import type { OperationName } from "../run.ts";

const entrusted = ["addGuardian", "makeKey", "entrust", "makeKit", "encrypt"] as const;

const stories: Readonly<Record<string, readonly OperationName[]>> = {
  "no guardian and no key": ["makeKit", "encrypt", "createDocument", "useKit", "useKit"],
  "a key that the guardians' recovery has left behind": [
    "makeKey",
    ...entrusted,
    "recoverAll",
    "useKit",
  ],
  "a guardians' recovery without a key": [
    "addGuardian",
    "entrustData",
    "makeKit",
    "encrypt",
    "recoverAll",
    "useKit",
  ],
  "two uses at once": ["makeKey", "makeKit", "useKitTwiceAtOnce"],
  "a veto": ["makeKey", "makeKitWithCooldown", "vetoKit", "useKit"],
  "a loss in the middle of a change": ["addDevice", "makeKey", "makeKit", "useKitAmidChange"],
  "a move and a revocation": ["makeKit", "moveRelay", "revokeKit", "makeKit", "useKit"],
};

it.each(Object.entries(stories))("recovers from a kit after %s", async (_, script) => {
  expect(await scriptedLife(1, script)).toContainEqual(expect.stringMatching(/has recovered/));
});

it.each([
  ["a manual override", ["addDevice", "makeKey", "makeKit", "adopt"]],
  ["a recovery with a replaced key", [...entrusted, "recoverAfterReplacing"]],
] as const)("says to replace the kit after %s", async (_, script) => {
  const log = await scriptedLife(1, [...script, "useKit"]);
  expect(log).toContainEqual(expect.stringMatching(/revokeKit/));
});
