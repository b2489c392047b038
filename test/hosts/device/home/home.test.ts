/** Devices in folders of their own, which find each other by a relay. */
import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { readAccount, openKeyStore } from "../../../../hosts/device/folder/folder.ts";
import { closeAll } from "../../../../hosts/device/context/closers.ts";
import { Home, createAccount, hasAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import type { RelayServer } from "../../../../hosts/relay/server.ts";
import { accepted } from "../../../../dsl/index.ts";
import { changedByHand, toHex } from "../../../../runtime/index.ts";
import { accountSays } from "../../../../runtime/membership/account-says.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import { found } from "../../../runtime/stage.ts";
import { idleClock } from "../../../idle-clock.ts";

const time = idleClock(100);
const root = mkdtempSync(join(tmpdir(), "home-"));
const errors: unknown[] = [];
let relay: RelayServer;
const homes: Home[] = [];

beforeAll(async () => {
  relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
});
afterAll(async () => {
  for (const home of homes) await home.close();
  await relay.close();
});

async function open(id: string): Promise<Home> {
  const home = await Home.open({
    folder: `${root}/${id}`,
    time,
    listen: { host: "127.0.0.1", port: 0 },
    policy: { change: () => true, derive: () => accepted, reshare: () => accepted },
    onError: (error) => errors.push(error),
  });
  homes.push(home);
  return home;
}

it("one creates the account, the others join it by a code, and together they have a key", async () => {
  await createAccount({ folder: `${root}/laptop` }, "laptop", relay.url);
  const laptop = await open("laptop");
  for (const id of ["phone", "tablet"]) {
    const invitation = await laptop.invite();
    await joinAccount({ folder: `${root}/${id}` }, id, invitation.code, time);
    expect(await invitation.joined).toBe(id);
    await invitation.withdraw();
    await open(id);
  }
  const ids = ["laptop", "phone", "tablet"];
  expect(laptop.constitution.voters.map(({ id }) => id).toSorted()).toEqual(ids);
  for (const home of homes) {
    await accountSays(home.account.agent.ledger, () => home.constitution.height === 2);
    await home.account.agent.whenSealable(ids);
  }
  await laptop.account.makeKey("dkd", { members: ids, threshold: 2 });
  const request = { application: "mail", context: "ada@example.org" };
  const { publicKey } = await laptop.account.derive(request, ["laptop", "tablet"]);
  expect(toHex(publicKey)).toMatch(/^[0-9a-f]{64}$/);
  expect(errors).toEqual([]);
  // The relay has brought them together, and they speak without it now.
  await vi.waitFor(() => expect(laptop.network.wayTo("phone")).toBe("direct"), 10_000);
});

it("two of three go on without a device that is lost, on their holder's word", async () => {
  const [laptop, phone, tablet] = [found(homes[0]), found(homes[1]), found(homes[2])];
  await tablet.close();
  await expect(tablet.invite()).rejects.toThrow(/is closed/);
  const roster = changedByHand(laptop.account.agent.ledger, { remove: ["tablet"] });
  const { roster: old } = phone.account.agent.ledger.state;
  const foreign = { ...roster, account: "0".repeat(64) };
  await expect(phone.adopt(foreign)).rejects.toThrow(/belongs to another account/);
  for (const home of [laptop, phone]) await home.adopt(roster);
  await expect(phone.adopt(old)).rejects.toThrow(/undoes a removal/);
  // They leave the relay channel that the lost device knows.
  const leftBy = (id: string) =>
    readAccount(openKeyStore({ folder: `${root}/${id}` }, nodeFiles), id).place?.left;
  await expect.poll(() => ["laptop", "phone"].map(leftBy)).toEqual([1, 1]);
  expect(phone.constitution.voters.map(({ id }) => id)).toEqual(["laptop", "phone"]);
  await vi.waitFor(() => expect(laptop.network.connected).toEqual(["phone"]), 30_000);
});

it("a name that no device can have is refused, and the folder stays empty", async () => {
  const home = { folder: `${root}/ada` };
  await expect(createAccount(home, "Ada's Phone")).rejects.toThrow(/lower-case letters/);
  expect(existsSync(home.folder)).toBe(false);
  expect(await hasAccount(home)).toBe(false);
  expect(await hasAccount({ folder: `${root}/tablet` })).toBe(true);
  await expect(open("ada")).rejects.toThrow(/holds no account. Check the folder/);
});

it("a part that fails to close keeps no other open", async () => {
  const last = vi.fn<() => void>();
  const closers = [() => Promise.reject(new Error("the disk is full")), last];
  await expect(closeAll(closers)).rejects.toThrow(/the disk is full/);
  expect(last).toHaveBeenCalledOnce();
});
