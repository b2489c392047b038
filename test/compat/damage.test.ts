/** `Home` tells the application what is wrong with its ledger. */
import { expect, it } from "vitest";
import { DeviceAgent, MemoryLedger, localAgents, virtualClock } from "../../runtime/index.ts";
import { World } from "../hosts/device/world/world.ts";
import { encodeRecord } from "../../runtime/ledger/store/record.ts";

type Accident = (path: string, bytes: Uint8Array) => readonly (readonly [string, Uint8Array])[];

async function errorsAfter(accident: Accident, inside = "ledger"): Promise<readonly string[]> {
  const world = new World();
  await world.account(["laptop"]);
  await world.settle();
  await world.close("laptop");
  const backup = world.backup("laptop");
  const folders = [...backup.folders].map(([folder, files]) => {
    const changed = folder.endsWith(inside)
      ? new Map([...files].flatMap((file) => accident(...file)))
      : files;
    return [folder, changed] as const;
  });
  world.restore("laptop", { ...backup, folders: new Map(folders) }, { isImage: true });
  await world.open("laptop");
  await world.close("laptop");
  return world.errors;
}

it("reports a damaged file", async () => {
  const errors = await errorsAfter((path, bytes) => [
    [path, path.includes("events-") ? bytes.slice().fill(0, -20) : bytes],
  ]);
  expect(errors).toEqual([expect.stringContaining("events-1-0 is damaged, 1 event recovered")]);
});

it.each([0, 2, 7, 40])(
  "does not report a write that a power cut left as %i bytes and zeros",
  async (written) => {
    const tail = encodeRecord("event", new Uint8Array(60).fill(1)).fill(0, written);
    expect(
      await errorsAfter((path, bytes) => [
        [path, path.includes("events-") ? Uint8Array.of(...bytes, ...tail) : bytes],
      ]),
    ).toEqual([]);
  },
);

it.each(["voting-key.sealed", "data-keys.sealed"])("reports a missing %s", async (file) => {
  const errors = await errorsAfter(
    (path, bytes) => (path.endsWith(file) ? [] : [[path, bytes]]),
    "keys",
  );
  expect(errors).toEqual([expect.stringContaining(`${file} is missing`)]);
});

it("reports lost events", async () => {
  const errors = await errorsAfter((path, bytes) =>
    path.endsWith("state") ? [[path, bytes]] : [],
  );
  expect(errors).toEqual([expect.stringMatching(/events-1-0 is missing.* \d+ events lost/)]);
});

it("reports a ledger that is gone", async () => {
  expect(await errorsAfter(() => [])).toEqual([expect.stringContaining("all its events are lost")]);
});

it("does not report files that are not the ledger's", async () => {
  expect(
    await errorsAfter((path, bytes) => [
      [path, bytes],
      [`${path}.bak`, bytes],
    ]),
  ).toEqual([]);
});

it.each(["device.sealed", "account.sealed"])(
  "refuses a folder without %s, and makes no new keys",
  async (file) => {
    const world = new World();
    await world.account(["laptop"]);
    await world.settle();
    await world.close("laptop");
    const backup = world.backup("laptop");
    const folders = [...backup.folders].map(
      ([folder, files]) =>
        [folder, new Map([...files].filter(([path]) => !path.endsWith(file)))] as const,
    );
    world.restore("laptop", { ...backup, folders: new Map(folders) }, { isImage: true });
    await expect(world.open("laptop")).rejects.toThrow(`${file} is missing`);
    await expect(world.account(["laptop"])).rejects.toThrow(/is missing|already/);
    expect(world.backup("laptop").folders).toEqual(new Map(folders));
  },
);

it("stores no sealing key once the device is off", async () => {
  const [{ device, ledger }] = localAgents("laptop");
  const off = new AbortController();
  const replica = new MemoryLedger(ledger.state.roster);
  const agent = new DeviceAgent({ device, ledger: replica, time: virtualClock(), off: off.signal });
  const offered = agent.offerSealingKey();
  off.abort();
  await expect(offered).rejects.toMatchObject({ code: "Aborted" });
  expect(replica.events({ session: replica.account, type: "OfferSealingKey" })).toEqual([]);
});
