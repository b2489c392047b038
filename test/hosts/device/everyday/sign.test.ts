import { expect, it, onTestFinished, vi } from "vitest";
import { verifyStatement } from "../../../../protocols/index.ts";
import { Journal } from "../../../../runtime/session/journal/journal.ts";
import { World } from "../world/world.ts";

it("signs again after the caller has overwritten the public key that it got", async () => {
  const world = new World("overwritten public key");
  const laptop = await world.account(["laptop"]);
  await world.run(laptop.makeKey("sig", { members: ["laptop"], threshold: 1 }));
  const asked = { purpose: "login", message: Uint8Array.of(1), until: 4e9 };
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
  await world.run(laptop.sign({ purpose: "login", message: Uint8Array.of(1), until: 4e9 }));
  const kinds = new Set(record.mock.calls.map(([key]) => key.split(" ")[0]));
  record.mockRestore();
  expect(kinds).toContain("action");
  expect(kinds).not.toContain("accepted");
});

it("warns once of each `until` that is not a Unix time in seconds, and still signs", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  for (const keyset of ["sig", "link"])
    await world.run(laptop.makeKey(keyset, { members: ["laptop"], threshold: 1 }));
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const warningsFor = async (until: number | "1m"): Promise<readonly string[]> => {
    warn.mockClear();
    await world.run(laptop.sign({ purpose: "login", message: Uint8Array.of(1), until }));
    await world.run(laptop.offerLink({ until }));
    return warn.mock.calls.map(([text]) => String(text).replace(/,.*/, ""));
  };
  for (const until of ["1m", 4e9] as const) expect(await warningsFor(until)).toEqual([]);
  expect(await warningsFor(60)).toEqual([
    "sign: until is in the past",
    "offerLink: until is in the past",
  ]);
  expect(await warningsFor(1.8e12)).toEqual([
    "sign: until looks like milliseconds",
    "offerLink: until looks like milliseconds",
  ]);
  expect(await warningsFor(90)).toEqual([]);
});
