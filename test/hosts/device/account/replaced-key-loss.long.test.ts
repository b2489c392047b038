/** Keys and members change while the guardians are offline, and then devices are lost. */
import { afterEach, expect, it, vi } from "vitest";
import { certifiedPackage, describedPackage } from "../../../../protocols/resharing/certificate.ts";
import { shareStatement } from "../../../../protocols/resharing/checks.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { proveFactor } from "../../../../runtime/crypto/factor-proof.ts";
import { scalars } from "../../../../runtime/crypto/ristretto.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { anything } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { DAY } from "../world/world.ts";
import { sampled } from "../../../seed.ts";
import { MAIL, Scene, of } from "./scene.ts";
import { deviceOf } from "../parts.ts";

const GUARDIANS = ["bob", "cy", "di"];
const DATA = Uint8Array.of(7);

afterEach(() => void vi.restoreAllMocks());

async function entrusted(devices = ["phone"], keysets = ["dkd"]) {
  const w = await Scene.create(devices, GUARDIANS);
  const phone = w.home("phone");
  for (const keyset of keysets)
    await w.run(phone.makeKey(keyset, of(Math.min(2, devices.length), ...devices)));
  await w.run(phone.entrust(keysets, of(2, ...GUARDIANS)));
  const before = await w.run(phone.encrypt(DATA));
  await w.close(...GUARDIANS);
  return { w, phone, before, stolen: found(phone.constitution.keys[0]).groupKey };
}

async function recover(w: Scene, lost = ["phone"], name = "new") {
  await w.pass(60);
  for (const id of lost) w.crash(id);
  for (const id of ["bob", "cy"]) if (w.device(id).home === undefined) await w.open(id);
  await w.pass(10);
  await w.run((await w.recover("bob", name, lost)).recovered);
  return w.home(name);
}

it.each(
  sampled(2, [
    { visits: [], days: 0 },
    { visits: [], days: 70 },
    { visits: ["bob", "bob"], days: 40 },
    { visits: ["bob", "cy"], days: 0 },
  ]),
)("recovers with the old shares, and does not trust them again: %j", async ({ visits, days }) => {
  const { w, phone, before, stolen } = await entrusted();
  await w.run(phone.replaceKey("dkd"));
  const later = await w.run(phone.encrypt(DATA));
  await w.visit(...visits);
  await w.pass(days * DAY);
  expect(await phone.status()).toMatchObject({ recoverable: false });

  const home = await recover(w);
  expect(await w.run(home.decrypt(before))).toEqual(DATA);
  expect(await w.run(home.decrypt(later))).toEqual(DATA);
  expect(home.constitution.keys).toEqual(phone.constitution.keys);
  await expect(w.run(home.derive(MAIL))).rejects.toThrow("replaceKey");
  expect(await home.status()).toMatchObject({
    recoverable: false,
    keys: [{ usable: false }],
    pending: [{ kind: "lost-key", subject: "dkd" }],
  });

  await w.run(home.replaceKey("dkd"));
  await w.open("di");
  await w.pass(3600);
  expect(await home.status()).toMatchObject({ recoverable: true, pending: [] });
  for (const id of ["new", ...GUARDIANS])
    for (const { publicPackage } of await w.on(id).shares.all())
      expect(publicPackage.groupKey).not.toEqual(stolen);
});

it("recovers the new key if its shares were on their way", async () => {
  const { w, phone, before } = await entrusted();
  await w.run(phone.replaceKey("dkd"));
  const derived = await w.run(phone.derive(MAIL));
  await w.visit(...GUARDIANS);
  const home = await recover(w);
  expect(await w.run(home.decrypt(before))).toEqual(DATA);
  expect(await w.run(home.derive(MAIL))).toEqual(derived);
});

it.each(
  sampled(2, [
    ["bob cy bob cy bob", ["bob", "cy"]],
    ["bob cy di bob cy", GUARDIANS],
    ["di bob cy bob cy bob cy", ["bob", "cy"]],
  ]),
)("hands the new key over in the visits of %s", async (visits, holders) => {
  const { w, phone } = await entrusted(["phone", "laptop"]);
  await w.run(phone.replaceKey("dkd"));
  await w.visit(...visits.split(" "));
  expect(await phone.status()).toMatchObject({
    recoverable: true,
    keys: [{ guardians: of(2, ...holders) }],
  });
  for (const id of GUARDIANS) await w.open(id);
  await w.pass(3600);
  expect(await phone.status()).toMatchObject({
    keys: [{ guardians: of(2, ...GUARDIANS) }],
    pending: [],
  });
});

it("recovers twice with the old shares after two replacements", async () => {
  const { w, phone, before } = await entrusted(["phone", "laptop"]);
  for (const _ of [1, 2]) await w.run(phone.replaceKey("dkd"));
  await w.pass(40 * DAY);
  await recover(w, ["phone", "laptop"]);
  await w.pass(40 * DAY);
  expect(await w.run((await recover(w, ["new"], "next")).decrypt(before))).toEqual(DATA);
});

it.each(sampled(1, [[["dkd"]], [["sig"]], [["dkd", "sig"]]]))(
  "recovers later data after replacing %j",
  async ([first = "", second]) => {
    const { w, phone } = await entrusted(["phone"], ["dkd", "sig"]);
    await w.run(phone.replaceKey(first));
    const later = await w.run(phone.encrypt(DATA));
    if (second !== undefined) await w.run(phone.replaceKey(second));
    expect(await w.run((await recover(w)).decrypt(later))).toEqual(DATA);
  },
);

it("keeps the new key if enough of its holders survive", async () => {
  const { w, phone } = await entrusted(["phone", "laptop", "tablet"]);
  await w.run(phone.replaceKey("dkd"));
  const derived = await w.run(phone.derive(MAIL));
  expect(await w.run((await recover(w)).derive(MAIL))).toEqual(derived);
});

it.each<[string, (w: Scene) => Promise<unknown>]>([
  ["reshare", (w) => w.home("phone").reshare("dkd")],
  ["removing a guardian", (w) => w.home("phone").removeDevice("di")],
  ["removing a device", (w) => w.home("phone").removeDevice("laptop")],
  ["entrust", (w) => Promise.allSettled([w.home("phone").entrust("dkd", of(2, "cy", "di"))])],
  ["replacing with a removal", (w) => w.home("laptop").replaceKey("dkd", { remove: ["phone"] })],
])("recovers the data 40 days after %s", async (name, change) => {
  const { w, before } = await entrusted(["phone", "laptop"]);
  await w.run(change(w));
  await w.pass(40 * DAY);
  const { voters } = w.home(name.startsWith("replacing") ? "laptop" : "phone").constitution;
  const home = await recover(
    w,
    voters.map(({ id }) => id),
  );
  expect(await w.run(home.decrypt(before))).toEqual(DATA);
});

it.each([
  ["dkd", GUARDIANS],
  ["sig", undefined],
])("lets no guardian with the replaced %s key deal itself a share", async (keyset, members) => {
  const w = await Scene.create(["phone"], GUARDIANS);
  const phone = w.home("phone");
  for (const name of ["dkd", "sig"]) await w.run(phone.makeKey(name, of(1, "phone")));
  await w.run(phone.entrust("dkd", of(2, ...GUARDIANS)));
  const { secret, publicPackage } = found(await phone.account.key(keyset));
  const [factor, { account, groupKey }] = [scalars.fromBytes(secret), publicPackage];
  await w.close("cy", "di");
  await w.run(phone.replaceKey(keyset));
  const description = { keyset, members: ["bob"], commitments: [groupKey] };
  const statement = shareStatement("00", "bob", found(describedPackage(account, description)));
  const proofs = [proveFactor(factor, statement, seededEntropy(1, "proof"))];
  const certificate = { ...description, session: "00", proofs };
  expect(certifiedPackage(account, certificate)).toBeDefined();
  const record = { certificate, serial: 2 ** 50, excluded: [] };
  noteType("keys", "RecordGuardianPackage", anything()).write(w.on("bob").agent, record);
  const { packages } = deviceOf(phone).account;
  // A guardian that cheats would not report its share as missing.
  vi.spyOn(packages, "holdersOf").mockImplementation((shared) => shared.members);
  await w.pass(60);
  expect(packages.held(keyset)?.members).toEqual(members);
});

it("erases the share of an unfinished dealing once its key is replaced", async () => {
  const { w, phone } = await entrusted();
  await w.run(phone.replaceKey("dkd"));
  await w.visit("bob", "cy", "di");
  await w.open("bob");
  await w.pass(40);
  expect(await w.on("bob").shares.all()).toHaveLength(2);
  await w.run(phone.replaceKey("dkd"));
  for (const id of ["cy", "di"]) await w.open(id);
  await w.pass(15 * DAY);
  await w.settle();
  const held = (await w.on("bob").shares.all()).map(({ publicPackage }) => publicPackage.groupKey);
  expect(held).toEqual([found(phone.constitution.keys[0]).groupKey]);
});
