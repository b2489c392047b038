import { expect, it } from "vitest";
import { sessionMemo } from "../../protocols/session-memo.ts";

it("is shared within one device's session, and with no other device or session", () => {
  const memoOf = sessionMemo(() => ({}));
  const [alice, bob] = [{}, {}];
  const first = memoOf({ session: "1", device: alice });
  expect(memoOf({ session: "1", device: alice })).toBe(first);
  expect(memoOf({ session: "1", device: bob })).not.toBe(first);
  expect(memoOf({ session: "2", device: alice })).not.toBe(first);
});
