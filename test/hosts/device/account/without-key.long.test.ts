/** Guardians recover an account that has entrusted no key. */
import { expect, it } from "vitest";
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import { endorsements, endorsingQuorum } from "../../../../runtime/membership/endorsement.ts";
import { found } from "../../../runtime/stage.ts";
import { deviceOf } from "../parts.ts";
import { DAY, HOUR } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

const GUARDIANS = ["bob", "cy", "di"];
const DATA = Uint8Array.of(7);

async function named(devices = ["phone"]) {
  const w = await Scene.create(devices, GUARDIANS, { cooldown: HOUR });
  await w.run(w.home("phone").entrust([], of(2, ...GUARDIANS)));
  return { w, phone: w.home("phone") };
}

it("needs no guardian online, and brings the data back twice", async () => {
  const w = await Scene.create(["phone"], GUARDIANS, { cooldown: HOUR });
  const phone = w.home("phone");
  await expect(w.run(w.home("bob").recover())).rejects.toThrow("call entrust");
  await w.close(...GUARDIANS);
  await w.run(phone.entrust([], of(2, ...GUARDIANS)), 60);
  const ciphertext = await w.run(phone.encrypt(DATA));
  expect(await phone.status()).toMatchObject({ recoverable: false, escrow: of(2, ...GUARDIANS) });
  await w.visit("bob", "cy");
  expect(await phone.status()).toMatchObject({ recoverable: true, keys: [], pending: [] });

  w.crash("phone");
  w.relay.wipe();
  await w.pass(365 * DAY);
  for (const name of ["bob", "cy"]) await w.open(name);
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(DATA);
  expect(await w.home("new").status()).toMatchObject({
    standing: "voter",
    recoverable: true,
    keys: [],
  });
  expect(await w.on("new").shares.all()).toEqual([]);
  const later = await w.run(w.home("new").encrypt(DATA));

  await w.open("di");
  await w.pass(60);
  w.crash("new");
  await w.close("bob");
  await w.run((await w.recover("di", "next")).recovered);
  for (const each of [ciphertext, later])
    expect(await w.run(w.home("next").decrypt(each))).toEqual(DATA);
});

it("is followed by a survivor, and proved to a receipt's reader by no fewer than the threshold", async () => {
  const { w } = await named(["phone", "laptop"]);
  w.crash("phone");
  await w.run((await w.recover("bob", "new", ["phone"])).recovered);
  expect(w.home("laptop").constitution.hash).toBe(w.home("new").constitution.hash);
  await w.run(w.home("new").count("invoices"));
  const { ledger } = w.on("new").agent;
  const session = found(ledger.state.sessions().findLast(({ protocol }) => protocol === "count"));
  expect(checkReceipt(JSON.stringify(w.home("new").receipt(session.id))).unproved).toEqual([]);

  const { base, constitution } = found(deviceOf(w.home("new")).account.recoveries.latest());
  const all = endorsements.read(ledger);
  expect(endorsingQuorum(all, base, constitution)).toHaveLength(2);
  expect(endorsingQuorum(all.slice(0, 1), base, constitution)).toEqual([]);
  const stricter = { ...base, guardians: of(3, ...GUARDIANS) };
  expect(endorsingQuorum(all, stricter, constitution)).toEqual([]);
});

it("gives nothing to one guardian, or after a veto", async () => {
  const { w } = await named();
  await w.close("cy", "di");
  const alone = await w.recover("bob", "first", []);
  await expect(w.run(alone.recovered)).rejects.toMatchObject({ code: "Timeout" });
  await w.open("cy");
  w.device("phone").policy = { recovery: () => false };
  const vetoed = await w.recover("bob", "second");
  await expect(w.run(vetoed.recovered)).rejects.toMatchObject({ reason: "Vetoed" });
  for (const name of ["first", "second"]) {
    expect(await deviceOf(w.home(name)).account.dataKeys.all()).toEqual([]);
    w.device(name).errors.splice(0);
  }
});

it("asks the other devices, whose quorum it needs", async () => {
  const w = await Scene.create(["phone", "laptop"], GUARDIANS);
  const entrust = () => w.run(w.home("phone").entrust([], of(2, "cy", "bob")));
  const asked = await w.answerWith("laptop", () => false);
  await expect(entrust()).rejects.toMatchObject({ reason: "Declined" });
  expect(asked).toEqual([
    {
      operation: "entrust",
      proposer: "phone",
      keys: [{ keyset: "account data", after: of(2, "bob", "cy") }],
      remove: [],
    },
  ]);
  await w.close("laptop");
  await w.pass(60);
  await expect(entrust()).rejects.toMatchObject({ code: "Timeout", missing: ["laptop"] });
  expect((await w.home("phone").status()).escrow).toBeUndefined();
  for (const sharing of [of(1, "bob", "cy"), of(1, "laptop"), of(1)])
    await expect(w.run(w.home("phone").entrust([], sharing))).rejects.toMatchObject({
      code: "InvalidInput",
    });
});

it("drops a removed guardian, names a new one only on request, and gives them later keys", async () => {
  const { w, phone } = await named();
  await w.add("phone", "eve", "guardian");
  await w.run(phone.removeDevice("bob"));
  expect((await phone.status()).escrow).toEqual(of(2, "cy", "di"));
  await w.run(phone.entrust([], of(2, "cy", "di", "eve")));
  await w.run(phone.makeKey("dkd", of(1, "phone")));
  await w.pass(300);
  const guardians = of(2, "cy", "di", "eve");
  expect(await phone.status()).toMatchObject({
    recoverable: true,
    escrow: guardians,
    keys: [{ guardians }],
  });
  const derived = await w.run(phone.derive(MAIL));
  w.crash("phone");
  await w.run((await w.recover("eve", "new")).recovered);
  expect(await w.run(w.home("new").derive(MAIL))).toEqual(derived);
  w.device("bob").errors.splice(0);
});

it("raises the named threshold along with a key's, and lowers none unasked", async () => {
  const w = await Scene.create(["phone"], GUARDIANS);
  const phone = w.home("phone");
  await w.run(phone.entrust([], of(1, "bob")));
  const made = phone.makeKey("dkd", of(1, "phone"));
  await w.run(Promise.all([made, phone.entrust("dkd", of(2, ...GUARDIANS))]));
  await w.run(phone.entrust("dkd", of(1, "cy")));
  expect(phone.constitution.guardians).toEqual(of(2, ...GUARDIANS));
  expect(await phone.status()).toMatchObject({ recoverable: true, escrow: of(2, ...GUARDIANS) });
});

it("lets no proposal name guardians unseen", async () => {
  const { phone } = await named();
  const amend = (change: object) => () => amendConstitution(phone.constitution, change, () => []);
  expect(amend({ remove: ["di"], guardians: of(1, "bob") })).toThrow("along with another change");
  expect(amend({ guardians: of(1, "phone") })).toThrow("a guardian that it lacks");
});
