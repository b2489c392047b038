/** A device helps the same one only so often, whatever happens to it meanwhile. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { KeyStore } from "../../hosts/device/index.ts";
import { Budget } from "../../protocols/index.ts";
import { seededEntropy } from "../../runtime/crypto/entropy.ts";
import { memorySecrets } from "../../runtime/event/erasable.ts";

const home = mkdtempSync(join(tmpdir(), "budget-"));
afterAll(() => rmSync(home, { recursive: true, force: true }));

const limit = { times: 2, epochs: 10 };
const asked = (session: string, epoch: number, on = "mail") => ({ on, session, epoch });
const granted = { accepted: true };
const refused = { accepted: false, reason: "OverBudget" };

it("is spent by sessions, for each application by itself, and full again in time", async () => {
  const budget = new Budget({ ...limit, store: memorySecrets() });
  expect(await budget.spend(asked("a", 0))).toMatchObject(granted);
  expect(await budget.spend(asked("b", 5))).toMatchObject(granted);
  expect(await budget.spend(asked("c", 9))).toMatchObject(refused);
  expect(await budget.spend(asked("c", 9, "bank"))).toMatchObject(granted);
  // A session that asks again has paid.
  expect(await budget.spend(asked("b", 9))).toMatchObject(granted);
  expect(await budget.spend(asked("c", 10))).toMatchObject(granted);
  expect(await budget.spend(asked("d", 14))).toMatchObject(refused);
});

it("is not overspent by sessions that ask at once", async () => {
  const store = memorySecrets();
  const slow = {
    load: async (name: string) => store.load(name),
    save: async (name: string, secret: Uint8Array) => store.save(name, secret),
  };
  const budget = new Budget({ ...limit, store: slow });
  const answers = await Promise.all(["a", "b", "c"].map((each) => budget.spend(asked(each, 0))));
  expect(answers).toMatchObject([granted, granted, refused]);
});

it("is as empty after a restart as before", async () => {
  const restarted = () => {
    const store = new KeyStore({ folder: home, random: seededEntropy("budget") });
    return new Budget({ ...limit, store: store.erasable });
  };
  expect(await restarted().spend(asked("a", 0))).toMatchObject(granted);
  expect(await restarted().spend(asked("b", 0))).toMatchObject(granted);
  expect(await restarted().spend(asked("c", 0))).toMatchObject(refused);
});
