import { expect, it, vi } from "vitest";
import { verifyStatement } from "../../../../protocols/index.ts";
import { Journal } from "../../../../runtime/session/journal/journal.ts";
import { World } from "../world/world.ts";

it("signs again after the caller has overwritten the public key that it got", async () => {
  const world = new World("overwritten public key");
  const laptop = await world.account(["laptop"]);
  await world.run(laptop.makeKey("sig", { members: ["laptop"], threshold: 1 }));
  const asked = { purpose: "login", message: Uint8Array.of(1), until: new Date(4e12) };
  const first = await world.run(laptop.sign(asked));
  const original = Uint8Array.from(first.publicKey);
  first.publicKey.fill(0);
  const { statement, signature, publicKey } = await world.run(laptop.sign(asked));
  expect(publicKey).toEqual(original);
  expect(verifyStatement(statement, signature, original, 0)).toBe(true);
});

it("journals no verdict of its checks, which give the same one after a restart", async () => {
  const world = new World("verdicts of a signature");
  const members = ["laptop", "phone"];
  const laptop = await world.account(members);
  await world.run(laptop.makeKey("sig", { members, threshold: 2 }));
  await world.pass(30);
  const record = vi.spyOn(Journal.prototype, "record");
  await world.run(
    laptop.sign({ purpose: "login", message: Uint8Array.of(1), until: new Date(4e12) }),
  );
  const kinds = new Set(record.mock.calls.map(([key]) => key.split(" ")[0]));
  record.mockRestore();
  expect(kinds).toContain("action");
  expect(kinds).not.toContain("accepted");
});

it("takes `until` as a duration or a Date, and refuses a number", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  for (const keyset of ["sig", "link"])
    await world.run(laptop.makeKey(keyset, { members: ["laptop"], threshold: 1 }));
  const sign = (until: Date) => laptop.sign({ purpose: "login", message: Uint8Array.of(1), until });
  const soon = Date.now() + 60_000;
  for (const until of [soon, 4e9, 60, new Date(Number.NaN), new Date(soon * 1000)] as Date[])
    for (const call of [sign, () => laptop.offerLink({ until })])
      await expect(world.run(call(until))).rejects.toThrow(/until cannot be.*new Date\(/);
  const { statement } = await world.run(sign(new Date(soon)));
  expect(statement.until).toBe(Math.floor(soon / 1000));
});
