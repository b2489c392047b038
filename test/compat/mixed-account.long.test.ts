/** `signBytes` in an account that version 0.4.0 has made, while its devices upgrade one at a time. */
import { expect, it, onTestFinished, vi } from "vitest";
import { ProtocolError } from "../../dsl/index.ts";
import { FORMAT_SESSION } from "../../runtime/format.ts";
import { MemoryLedger } from "../../runtime/index.ts";
import { EVENT_LIMITS, readEvent } from "../../runtime/event/envelope.ts";
import { MESSAGE, isValid } from "../hosts/device/sign-bytes/scene.ts";
import { loadWorld } from "./tools/stored-world.ts";

const fixture = new URL("fixtures/mixed-account.json.br", import.meta.url);

/** The device cannot advertise its upgrade, so the others take it for one of version 0.4. */
function hideUpgrade(device: string): void {
  const append: MemoryLedger["append"] = Reflect.get(MemoryLedger.prototype, "append");
  const spy = vi.spyOn(MemoryLedger.prototype, "append").mockImplementation(function (
    this: MemoryLedger,
    bytes,
    ...rest
  ) {
    const reading = readEvent(bytes, EVENT_LIMITS);
    if (
      reading.ok &&
      reading.event.author === device &&
      reading.event.session === FORMAT_SESSION &&
      reading.event.nonce > 0
    )
      throw new ProtocolError({
        code: "Storage",
        what: "the disk is full",
        todo: "Free some space",
      });
    return append.call(this, bytes, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
}

it("names the devices to upgrade within seconds, and signs without them once it can", async () => {
  const w = loadWorld(fixture);
  hideUpgrade("tablet");
  const laptop = await w.open("laptop");
  await w.open("tablet");
  await w.settle();
  const sign = (options = {}) => w.run(laptop.signBytes("token", MESSAGE, options), 5);
  const outdated = (...missing: readonly string[]) => ({ code: "Outdated", missing, blamed: [] });
  for (const options of [{}, { pace: 100 }])
    await expect(sign(options)).rejects.toMatchObject({
      ...outdated("phone", "tablet"),
      todo: expect.stringContaining("Upgrade aura-choreography on phone, tablet"),
    });

  await w.open("phone");
  const { signature } = await sign();
  expect(isValid(await laptop.verifyingKey("token"), MESSAGE, signature)).toBe(true);
  await expect(sign({ devices: ["laptop", "tablet"] })).rejects.toMatchObject(outdated("tablet"));

  await w.close("phone");
  await w.pass(60);
  await expect(sign()).rejects.toMatchObject({
    ...outdated("tablet"),
    what: expect.stringContaining("without phone online"),
  });
  const patient = laptop.signBytes("token", MESSAGE, { pace: 10 });
  await w.pass(60);
  await w.open("phone");
  await expect(w.run(patient)).resolves.toHaveProperty("signature");
  expect(w.device("tablet").questions).toEqual([]);
  expect((await laptop.status()).forks).toEqual([]);
  expect(w.errors).toEqual([]);
});
