/** Opening a folder that is in use, in Node. `test/hosts/react/` has the same for tabs. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Home, createAccount, hasAccount } from "../../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { lockFolder } from "../../../../runtime/platform/node/index.ts";

function options(): OpenHomeOptions {
  const folder = mkdtempSync(join(tmpdir(), "opening-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return { folder, onError: (error) => expect.unreachable(String(error)) };
}

/** A device whose lock is held as by another process. */
async function locked(): Promise<[OpenHomeOptions, unlock: () => void]> {
  const device = options();
  await createAccount(device, "laptop");
  await (await Home.open(device)).close();
  return [device, lockFolder(`${device.folder}/ledger`)];
}

it("an effect that runs twice creates one account, and opens it after the first Home has closed", async () => {
  const device = options();
  const effect = async (): Promise<Home> => {
    if (!(await hasAccount(device))) await createAccount(device, "laptop");
    return Home.open(device);
  };
  const cleanUp = effect().then((home) => home.close());
  const [home] = await Promise.all([effect(), cleanUp]);
  expect(await hasAccount(device)).toBe(true);
  await home.makeKey("dkd", { members: ["laptop"], threshold: 1 });
  const [, reopened] = await Promise.all([home.close(), Home.open(device)]);
  expect(reopened.snapshot().keys).toHaveLength(1);
  await reopened.close();
});

it.each(["wait", "take-over"] as const)("ifOpen: %s waits for the lock", async (ifOpen) => {
  const [device, unlock] = await locked();
  await expect(Home.open(device)).rejects.toMatchObject({ code: "Storage", reason: "AlreadyOpen" });
  const opening = Home.open({ ...device, ifOpen });
  await new Promise((resolve) => setImmediate(resolve));
  unlock();
  const home = await opening;
  expect(home.id).toBe("laptop");
  await home.close();
});

it("a signal ends the wait, and leaves the folder free", async () => {
  const [device, unlock] = await locked();
  const waiting = new AbortController();
  const opening = Home.open({ ...device, ifOpen: "wait", signal: waiting.signal });
  setImmediate(() => waiting.abort());
  await expect(opening).rejects.toMatchObject({ code: "Aborted", reason: "Cancelled" });
  unlock();
  // Options that were made for `joinAccount` may have a signal that has fired.
  await (await Home.open({ ...device, signal: waiting.signal })).close();
});

it("does not wait for a folder without an account, or with an unknown ifOpen", async () => {
  await expect(Home.open({ ...options(), ifOpen: "wait" })).rejects.toThrow("holds no account");
  const unknown: OpenHomeOptions = Object.assign(options(), JSON.parse('{ "ifOpen": "steal" }'));
  await expect(Home.open(unknown)).rejects.toMatchObject({ code: "InvalidInput" });
});
