/** Asking the guardians that `status` marks makes the account recoverable, although no two are ever online together. */
import { expect, it } from "vitest";
import { sampled } from "../../../seed.ts";
import { DAY } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

const GUARDIANS = ["bob", "cy", "di"];

async function entrusted(devices: readonly string[], holders = GUARDIANS): Promise<Scene> {
  const w = await Scene.create(devices, GUARDIANS);
  await w.run(w.home("phone").makeKey("dkd", of(devices.length, ...devices)));
  await w.run(w.home("phone").entrust("dkd", of(2, ...holders)));
  await w.close(...GUARDIANS);
  return w;
}

/** Returns the marked guardians of each round of visits. */
async function followMarks(w: Scene, absent?: string): Promise<readonly string[]> {
  const devices = w.home("phone").constitution.voters.map(({ id }) => id);
  const rounds: string[] = [];
  for (;;) {
    await w.pass(60);
    const { recoverable, guardians } = await w.home("phone").status();
    if (recoverable || rounds.length === 6) return rounds;
    const marked = guardians.flatMap(({ id, behindSince }) =>
      behindSince === undefined ? [] : id,
    );
    rounds.push(marked.join());
    await w.close(...devices);
    for (const id of marked) {
      await w.pass(6 * DAY);
      if (id !== absent) await w.visit(id);
    }
    for (const id of devices) await w.open(id);
  }
}

const CHANGES = [
  { change: "replaceKey", devices: ["phone"] },
  { change: "replaceKey", devices: ["phone", "laptop"] },
  { change: "makeKey", devices: ["phone"] },
] as const;

it.each(sampled(1, CHANGES))(
  "takes two visits after $change on $devices",
  async ({ change, devices }) => {
    const w = await entrusted(devices);
    const keyset = change === "makeKey" ? "sig" : "dkd";
    await w.run(w.home("phone")[change](keyset, of(devices.length, ...devices)));
    expect(await followMarks(w)).toEqual(["bob,cy,di", "bob,cy,di"]);
  },
);

it("marks the remaining holder and the stand-in of a removed guardian", async () => {
  const w = await entrusted(["phone"], ["bob", "cy"]);
  await w.run(w.home("phone").removeDevice("cy"));
  expect(await followMarks(w)).toEqual(["bob,di", "bob,di"]);
});

it("continues without a guardian that never comes", async () => {
  const w = await entrusted(["phone"]);
  await w.run(w.home("phone").replaceKey("dkd"));
  expect(await followMarks(w, "di")).toHaveLength(4);
});

it("continues without the device that began the dealing", async () => {
  const devices = ["laptop", "phone", "tablet"];
  const w = await Scene.create(devices, ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(2, ...devices)));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  await w.close("bob");
  await w.run(w.home("phone").replaceKey("dkd"));
  await w.pass(60);
  await w.close("laptop");
  await w.pass(22 * DAY);
  await w.visit("bob");
  expect((await w.home("phone").status()).recoverable).toBe(true);
});
