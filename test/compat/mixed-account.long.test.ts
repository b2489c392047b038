/** An account that version 0.4.0 has made, while its devices upgrade one at a time. */
import { expect, it, onTestFinished, vi } from "vitest";
import { ProtocolError } from "../../dsl/index.ts";
import { FORMAT_SESSION } from "../../runtime/format.ts";
import { MemoryLedger } from "../../runtime/index.ts";
import { EVENT_LIMITS, readEvent } from "../../runtime/event/envelope.ts";
import { UPGRADE_WAIT } from "../../runtime/ledger/format-support.ts";
import { bookseller } from "../fixtures/protocols/bookseller/generated/bookseller.protocol.ts";
import { of } from "../hosts/device/account/scene.ts";
import { MESSAGE, isValid } from "../hosts/device/sign-bytes/scene.ts";
import { loadWorld } from "./tools/stored-world.ts";

const fixture = new URL("fixtures/mixed-account.json.br", import.meta.url);

const PROMPTLY = UPGRADE_WAIT + 5;
const TOLD = /every member of the account needs version 0.5 or later, which tablet has not/;

const outdated = (...missing: readonly string[]) => ({ code: "Outdated", missing, blamed: [] });

/**
 * The device cannot advertise its upgrade, so the others take it for one of version 0.4.
 * @returns a function that ends this
 */
function hideUpgrade(device: string): () => void {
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
  return () => spy.mockRestore();
}

it("names the devices to upgrade, and signs without them once it can", async () => {
  const w = loadWorld(fixture);
  hideUpgrade("tablet");
  const laptop = await w.open("laptop");
  await w.open("tablet");
  await w.settle();
  const sign = (options = {}) => w.run(laptop.signBytes("token", MESSAGE, options), PROMPTLY);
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
  expect(w.errors.filter((error) => !TOLD.test(error))).toEqual([]);
});

/** The laptop and the phone are upgraded. */
async function withoutTablet() {
  const w = loadWorld(fixture);
  const laptop = await w.open("laptop");
  await w.open("phone");
  await w.settle();
  return { w, laptop };
}

const inputs = {
  title: "Dune",
  address: "Home",
  budget: 900,
  prices: new Map([["Dune", 800]]),
  nextDelivery: "2030-01-07",
};
const order = (buyer: string, seller: string) => ({
  participants: { buyer, seller },
  inputs,
  pace: 100,
});

it("refuses each call that needs the old device, writes nothing of it, and goes on after the upgrade", async () => {
  const { w, laptop } = await withoutTablet();
  const { state } = laptop.account.agent.ledger;
  const sessions = state.sessions().length;
  const calls: readonly (() => Promise<unknown>)[] = [
    () => laptop.makeKey("dkd", of(2, "laptop", "phone", "tablet")),
    () => laptop.count("invoices"),
    () => laptop.lock("backup"),
    () => laptop.account.revokeTickets(),
    () => laptop.invite(),
    () => laptop.start(bookseller, order("laptop", "tablet")).result,
    () => laptop.moveRelay("ws://other.invalid"),
  ];
  for (const call of calls)
    await expect(w.run(call(), PROMPTLY)).rejects.toMatchObject(outdated("tablet"));
  expect(state.sessions()).toHaveLength(sessions);
  expect((await laptop.status()).pending).toContainEqual(
    expect.objectContaining({ kind: "upgrade", waitingFor: ["tablet"] }),
  );

  (await w.open("tablet")).handle(bookseller, () => ({ inputs }));
  for (const call of calls) await w.run(call());
  expect((await laptop.status()).pending).not.toContainEqual(
    expect.objectContaining({ kind: "upgrade" }),
  );
  expect(w.errors).toEqual([]);
});

it("makes no link that an old device could not read", async () => {
  const { w, laptop } = await withoutTablet();
  const linked = laptop.link({ own: MESSAGE, offer: MESSAGE, publicKey: MESSAGE });
  await expect(w.run(linked, PROMPTLY)).rejects.toMatchObject(outdated("tablet"));
  await expect(w.run(laptop.offerLink(), PROMPTLY)).rejects.toMatchObject(outdated("tablet"));
});

it("does not refuse a device whose upgrade arrives after the call", async () => {
  const { w, laptop } = await withoutTablet();
  const counted = laptop.count("invoices");
  const { result } = laptop.start(bookseller, order("laptop", "tablet"));
  await w.pass(UPGRADE_WAIT - 10);
  (await w.open("tablet")).handle(bookseller, () => ({ inputs }));
  await w.run(Promise.all([counted, result]));
  expect(w.errors).toEqual([]);
});

it("does what needs only the upgraded devices, and removes one that is lost", async () => {
  const { w, laptop } = await withoutTablet();
  w.home("phone").handle(bookseller, () => ({ inputs }));
  await w.run(laptop.start(bookseller, order("laptop", "phone")).result, 5);
  await w.run(laptop.lock("backup", { majority: true }), 10);
  await w.run(laptop.lost("tablet"));
  await w.pass(600);
  await w.run(laptop.count("invoices"));
  const { signature } = await w.run(laptop.signBytes("token", MESSAGE));
  expect(isValid(await laptop.verifyingKey("token"), MESSAGE, signature)).toBe(true);
  expect((await laptop.status()).pending).toEqual([]);
  expect(w.errors).toEqual([]);
});

it("reports an old device that connects once, and finishes the session that it opens", async () => {
  const w = loadWorld(fixture);
  hideUpgrade("tablet");
  const laptop = await w.open("laptop");
  const tablet = await w.open("tablet");
  await w.pass(10 * UPGRADE_WAIT);
  expect(w.device("laptop").errors.splice(0)).toMatchObject([outdated("tablet")]);

  laptop.handle(bookseller, () => ({ inputs }));
  await w.run(tablet.start(bookseller, order("tablet", "laptop")).result, 5);
  expect(w.errors).toEqual([]);
});

it("starts no recovery that an old guardian must approve, or that an old device must follow", async () => {
  const w = loadWorld(new URL("fixtures/split-recovery.json.br", import.meta.url));
  const bob = await w.open("bob");
  await w.settle();
  const recover = () => w.run(bob.recover(["new"]), 3 * UPGRADE_WAIT);
  await expect(recover()).rejects.toMatchObject(outdated("cy", "di"));
  await w.open("cy");
  await expect(recover()).rejects.toMatchObject(outdated("laptop"));
  await w.open("laptop");
  await expect(recover()).resolves.toHaveProperty("code");
});
