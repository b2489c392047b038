/** Members that return to an account that has changed without them, and to a relay that has lost its database. */
import { expect, it, onTestFinished, vi } from "vitest";
import { DAY } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";
import { postpone } from "../../../../hosts/device/account/key-change/postponed.ts";
import { AccountChannel } from "../../../../hosts/device/network/channel/account-channel.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { deviceOf } from "../parts.ts";

const GUARDIANS = ["bob", "cy", "di"];
const DATA = Uint8Array.of(7);

async function entrusted(devices = ["phone"], guardians = GUARDIANS): Promise<Scene> {
  const w = await Scene.create(devices, guardians);
  await w.run(w.home("phone").makeKey("dkd", of(Math.min(2, devices.length), ...devices)));
  await w.run(w.home("phone").entrust("dkd", of(Math.min(2, guardians.length), ...guardians)));
  return w;
}

async function changePhones(w: Scene): Promise<Uint8Array> {
  await w.add("phone", "second");
  await w.run(w.home("second").account.agent.whenSealable(["phone"]));
  await w.run(w.home("phone").removeDevice("phone"));
  await w.pass(60);
  await w.close("phone");
  const ciphertext = await w.run(w.home("second").encrypt(DATA));
  await w.pass(60);
  return ciphertext;
}

const guardiansOfKey = async (w: Scene) =>
  (await w.home("phone").status()).keys[0]?.guardians?.members.toSorted();

it("lets a guardian that missed a rotation of the channel key join a recovery on an empty relay", async () => {
  const w = await entrusted();
  await w.close("di");
  const ciphertext = await changePhones(w);
  await w.close("bob", "cy");
  w.crash("second");
  await w.pass(40 * DAY);
  w.relay.wipe();
  await w.open("bob");
  await w.open("di");
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(DATA);
});

it("announces the channel key again if the relay loses it under a running device", async () => {
  const w = await entrusted();
  await w.close(...GUARDIANS);
  await changePhones(w);
  w.relay.wipe();
  await w.pass(DAY);
  await w.visit("bob", "cy");
  expect(await w.home("second").status()).toMatchObject({ recoverable: true });
});

it("lets a guardian follow a recovery whose proof the relay has lost under the new device", async () => {
  const w = await entrusted();
  await w.close("di");
  w.crash("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  await w.pass(DAY);
  w.relay.wipe();
  await w.open("di");
  await w.pass(3600);
  expect((await w.home("new").status()).guardians).toEqual(GUARDIANS.map((id) => ({ id })));
});

async function missedRecovery(): Promise<Scene> {
  const w = await entrusted();
  await w.close("di");
  w.crash("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  await w.pass(DAY);
  await w.close("new", "bob", "cy");
  w.relay.wipe();
  for (const name of ["new", "bob", "cy", "di"]) await w.open(name);
  await w.pass(3600);
  return w;
}

it("lets a guardian find a lost proof of a recovery in the current relay channel", async () => {
  const w = await missedRecovery();
  expect((await w.home("di").status()).pending).toEqual([]);
  expect((await w.home("new").status()).guardians).toEqual(GUARDIANS.map((id) => ({ id })));
});

it("tells a guardian how to follow a recovery whose proof it does not find", async () => {
  const off = vi.spyOn(AccountChannel.prototype, "readAhead").mockReturnValue();
  onTestFinished(() => off.mockRestore());
  const w = await missedRecovery();
  expect((await w.home("di").status()).pending).toMatchObject([{ kind: "membership" }]);
  await w.run(w.home("di").adopt(w.on("new").agent.ledger.state.roster));
  await w.pass(3600);
  expect((await w.home("di").status()).pending).toEqual([]);
  expect((await w.home("new").status()).guardians).toEqual(GUARDIANS.map((id) => ({ id })));
});

it("is not recoverable until the guardians have heard of a new relay", async () => {
  const w = await entrusted();
  await w.close(...GUARDIANS);
  await w.run(w.home("phone").moveRelay("ws://second.invalid"));
  await w.pass(60 * DAY);
  expect(await w.home("phone").status()).toMatchObject({ recoverable: false });
  await w.visit("bob", "cy");
  expect(await w.home("phone").status()).toMatchObject({
    recoverable: true,
    guardians: [{ id: "bob" }, { id: "cy" }, { id: "di", behindSince: expect.any(Number) }],
  });
});

it("recovers a replaced key although one guardian was away", async () => {
  const w = await entrusted();
  const ciphertext = await w.run(w.home("phone").encrypt(DATA));
  await w.close("di");
  await w.run(w.home("phone").replaceKey("dkd"));
  const { publicKey } = await w.run(w.home("phone").derive(MAIL));
  await w.pass(60);
  expect(await w.home("phone").status()).toMatchObject({ recoverable: true });
  w.crash("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(DATA);
  expect(await w.run(w.home("new").derive(MAIL))).toMatchObject({ publicKey });
});

it("gives the absent guardian its share later, and asks no user again", async () => {
  const w = await entrusted(["phone", "laptop"]);
  const asked = await w.answerWith("laptop", () => true);
  await w.close("di");
  await w.run(w.home("phone").replaceKey("dkd"));
  await w.pass(DAY);
  expect(await guardiansOfKey(w)).toEqual(["bob", "cy"]);
  await w.open("di");
  await w.pass(3600);
  expect(await guardiansOfKey(w)).toEqual(GUARDIANS);
  expect(asked).toHaveLength(1);
});

it("leaves the absent guardian out if the user entrusts the key without it", async () => {
  const w = await entrusted();
  await w.close("di");
  await w.run(w.home("phone").replaceKey("dkd"));
  await w.pass(60);
  await w.run(w.home("phone").entrust("dkd", of(2, "bob", "cy")));
  await w.open("di");
  await w.pass(DAY);
  expect(await guardiansOfKey(w)).toEqual(["bob", "cy"]);
  expect((await w.home("phone").status()).pending).toEqual([]);
});

it("remembers the absent guardian across further keys and a cancelled entrust", async () => {
  const w = await entrusted();
  const phone = w.home("phone");
  await w.close("di");
  await w.run(phone.replaceKey("dkd"));
  await w.pass(60);
  await w.run(phone.makeKey("other", of(1, "phone")));
  await w.run(phone.replaceKey("dkd"));
  await w.pass(60);
  const cancel = new AbortController();
  void w.sleep(60).then(() => cancel.abort());
  const entrusting = phone.entrust("dkd", { ...of(2, ...GUARDIANS), signal: cancel.signal });
  await expect(w.run(entrusting)).rejects.toMatchObject({ code: "Aborted" });
  await w.open("di");
  await w.pass(DAY);
  const { keys } = await phone.status();
  expect(keys.map((key) => key.guardians?.members.toSorted())).toEqual([GUARDIANS, GUARDIANS]);
});

it("asks before a device that claims a postponement brings back a guardian that the user left out", async () => {
  const w = await entrusted(["phone", "laptop"]);
  let isWilling = true;
  const asked = await w.answerWith("laptop", () => isWilling);
  await w.run(w.home("phone").replaceKey("dkd"));
  await w.run(w.home("phone").entrust("dkd", of(2, "bob", "cy")));
  isWilling = false;
  postpone(deviceOf(w.home("phone")).account, "dkd", ["di"]);
  await w.pass(DAY);
  expect(await guardiansOfKey(w)).toEqual(["bob", "cy"]);
  expect(asked).toHaveLength(3);
});

it("asks again about guardians that the user once approved, after the plan that dropped them is archived", async () => {
  const w = await Scene.create(["phone", "laptop"], ["bob", "cy"]);
  const phone = w.home("phone");
  await w.run(phone.makeKey("dkd", of(1, "phone")));
  await w.run(phone.entrust("dkd", of(1, "bob")));
  await w.answerWith("laptop", () => true);
  // The laptop's user approves a key for bob, and then its replacement for cy.
  await w.run(phone.makeKey("sig", of(1, "phone")));
  await w.run(phone.entrust("sig", of(1, "cy")));
  await w.close("bob", "cy");
  await w.run(phone.replaceKey("sig"));
  // Without `policy.keyChange`, the laptop only votes, which approves no guardians.
  await w.close("laptop");
  await w.open("laptop");
  for (const _ of [2, 3]) await w.run(phone.replaceKey("sig"));
  await w.settle();
  const asked = await w.answerWith("laptop", () => false);
  const plans = deviceOf(w.home("laptop")).account.plans.all();
  expect(plans.filter(({ params }) => params.operation === "replace").length).toBeLessThan(3);

  const { groupKey, packageHash, threshold } = deviceOf(phone).account.keys.require("sig");
  const never = (): Promise<void> => new Promise(() => undefined);
  phone.account.agent.start(keyChangeProtocol, {
    participants: { proposer: "phone" },
    params: {
      operation: "entrust",
      keys: [{ keyset: "sig", ...of(1, "bob"), before: { groupKey, packageHash, threshold } }],
      remove: [],
      asked: ["phone", "laptop"],
      height: phone.constitution.height,
      deadline: 2 ** 40,
      pace: 1,
      automatic: true,
    },
    inputs: { awaitConsent: never, apply: never },
  });
  await w.settle();
  expect(asked.flatMap(({ keys }) => keys.map(({ after }) => after))).toContainEqual(of(1, "bob"));
});

it("gives a replaced key to the guardians that visit, once the wait for all of them is over", async () => {
  const w = await entrusted();
  await w.close(...GUARDIANS);
  await w.run(w.home("phone").replaceKey("dkd"));
  for (let week = 0; week < 5; week += 1) {
    await w.visit("bob", "cy");
    await w.pass(6 * DAY);
  }
  expect(await w.home("phone").status()).toMatchObject({ recoverable: true });
  expect(await guardiansOfKey(w)).toEqual(["bob", "cy"]);
  for (const error of w.device("phone").errors.splice(0))
    expect(error).toMatchObject({ code: "Timeout" });
});

it("refuses to count or lock on a phone that a recovery has removed", async () => {
  const w = await entrusted(["phone"], ["bob"]);
  await w.close("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  await w.open("phone");
  await w.pass(60);
  expect(w.device("phone").errors.splice(0)).toMatchObject([{ code: "NotAdmitted" }]);
  await expect(w.run(w.home("phone").count("invoices"))).rejects.toThrow("a recovery to new");
  await expect(w.run(w.home("phone").lock("export"))).rejects.toThrow("a recovery to new");
});

it("skips when two consecutive recoveries remove both devices", async () => {
  const w = await entrusted(["phone", "laptop"], ["bob"]);
  await w.close("bob");
  const { first: last } = await w.run(w.home("phone").count("invoices"));
  for (const name of ["phone", "laptop"]) w.crash(name);
  w.relay.wipe();
  await w.open("bob");
  const incomplete = await w.recover("bob", "one", ["phone"]);
  await expect(w.run(incomplete.recovered)).rejects.toThrow("still waits for laptop");
  await w.run((await w.recover("bob", "two", ["laptop"])).recovered);
  expect((await w.run(w.home("two").count("invoices"))).first).toBeGreaterThan(last);
});
