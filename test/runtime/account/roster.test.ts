import { describe, expect, test } from "vitest";

import { accountRoster } from "../../../runtime/account/authority.ts";
import { amendConstitution, successionFault } from "../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import type { Constitution, GroupKey } from "../../../runtime/account/constitution.ts";
import type { DeviceMember } from "../../../runtime/event/device.ts";
import { failure, publicKeyOf } from "../ledger/fixtures.ts";

const [alice, bob, carol] = ["alice", "bob", "carol"].map((id): DeviceMember => {
  return { id, kind: "device", signingKey: publicKeyOf(id) };
});
if (!alice || !bob || !carol) throw new Error("no devices");

function refusal(...list: readonly DeviceMember[]): string {
  return failure(() => accountRoster(list)).code;
}

describe("a new account", () => {
  test("is the same whatever the order of the devices", () => {
    const account = accountRoster([carol, alice, bob]);
    expect(account).toEqual(accountRoster([alice, bob, carol]));
    expect(account.constitution.devices.map(({ id }) => id)).toEqual(["alice", "bob", "carol"]);
    expect(account.account).toMatch(/^[0-9a-f]{64}$/);
  });

  test("has an id of its own for each set of devices and keys", () => {
    const accounts = [
      [alice, bob],
      [alice, bob, carol],
      [alice, { ...bob, id: "robert" }],
      [alice, { ...bob, signingKey: carol.signingKey }],
    ];
    const ids = accounts.map((list) => accountRoster(list).account);
    expect(new Set(ids).size).toBe(accounts.length);
  });

  test("does not change with the keys it was made from", () => {
    const signingKey = Uint8Array.from(alice.signingKey);
    const { constitution } = accountRoster([{ ...alice, signingKey }]);
    signingKey.fill(0);
    expect(constitution.devices[0]?.signingKey).toEqual(publicKeyOf("alice"));
  });

  test("refuses no devices and more than 64", () => {
    expect(refusal()).toBe("InvalidInput");
    const many = Array.from({ length: 65 }, (_, at) => ({ ...alice, id: `d${at}` }));
    expect(refusal(...many)).toBe("InvalidInput");
  });

  test.each(["", "Alice", "-a", "a b", "a".repeat(33)])("refuses the id %j", (id) => {
    expect(refusal({ ...alice, id })).toBe("InvalidInput");
  });

  test("refuses two devices that share an id or a key", () => {
    expect(refusal(alice, { ...bob, id: "alice" })).toBe("InvalidInput");
    expect(refusal(alice, { ...bob, signingKey: alice.signingKey })).toBe("InvalidInput");
  });

  test("refuses keys of a wrong length, and points of small order", () => {
    expect(refusal({ ...alice, signingKey: new Uint8Array(31) })).toBe("InvalidInput");
    const identity = new Uint8Array(32).fill(1, 0, 1);
    expect(refusal({ ...alice, signingKey: identity })).toBe("InvalidInput");
  });
});

describe("a key that devices share", () => {
  const { constitution } = accountRoster([alice, bob]);
  const key = (keyset: string, token: number, made = 1): GroupKey => ({
    keyset,
    groupKey: new Uint8Array(32),
    threshold: 2,
    token,
    packageHash: new Uint8Array(32).fill(made),
  });
  const next = (before: Constitution, ...keys: readonly GroupKey[]) =>
    amendConstitution(before, { keys }, () => []);
  const shared = next(constitution, key("dkd", 4), key("link", 0));

  test("is changed only under a later lock than it was made under", () => {
    for (const late of [key("dkd", 3, 2), key("dkd", 4, 2), key("link", 0, 2)])
      expect(failure(() => next(shared, late)).message).toMatch(
        /does not have a higher fencing token/,
      );
    const later = next(shared, key("dkd", 5, 2));
    expect(later.keys).toEqual([key("dkd", 5, 2), key("link", 0)]);
    expect(next(later, key("dkd", 5, 2)).keys).toEqual(later.keys);
  });

  test("does not go, so that an older one cannot come in its place", () => {
    const without = { ...plainConstitution(next(shared)), keys: [key("dkd", 4)] };
    expect(successionFault(shared, without)).toMatch(/its link key/);
  });
});
