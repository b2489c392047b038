/** Who gets pieces of the data keys, when the data key changes, and how a recovery gets the pieces back. */
import { afterEach, expect, it, vi } from "vitest";
import { readRecords, secretNotes } from "../../../../hosts/device/account/secret-records.ts";
import { batchesIn } from "../../../../hosts/device/account/secrets/batches.ts";
import { certifiedPackage, describedPackage } from "../../../../protocols/resharing/certificate.ts";
import { shareStatement } from "../../../../protocols/resharing/checks.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { proveFactor } from "../../../../runtime/crypto/factor-proof.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { scalars } from "../../../../runtime/crypto/ristretto.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { anything } from "../../../../runtime/schema.ts";
import { found } from "../../../runtime/stage.ts";
import { deviceOf } from "../parts.ts";
import { DAY, HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";
import type { KeyShare } from "../../../../protocols/index.ts";

const GUARDIANS = ["bob", "cy", "di"];
const DATA = Uint8Array.of(7);

afterEach(() => void vi.restoreAllMocks());

async function entrusted(sharing = of(2, ...GUARDIANS), devices = ["phone"]) {
  const w = await Scene.create(devices, GUARDIANS, { cooldown: HOUR });
  const phone = w.home("phone");
  await w.run(phone.makeKey("dkd", of(1, "phone")));
  await w.run(phone.entrust("dkd", sharing));
  return { w, phone, before: await w.run(phone.encrypt(DATA)) };
}

/** The sharings under which guardians have pieces of the key that the device encrypts with now. */
async function readersOf(w: Scene, name: string): Promise<readonly string[]> {
  await w.settle();
  const ciphertext = toHex(await w.run(w.home(name).encrypt(DATA)));
  const sharings = batchesIn(w.on(name).agent.ledger)
    .filter(({ ids }) => ids.some((id) => ciphertext.includes(id)))
    .map(({ members, threshold }) => `${threshold} of ${members.join(" ")}`);
  return [...new Set(sharings)].toSorted();
}

function dataKeyCount(w: Scene, name: string): number {
  return deviceOf(w.home(name)).account.dataKeys.loaded.length;
}

it("escrows nothing to a threshold key, and gives a key with fewer guardians no say", async () => {
  const { w, phone } = await entrusted();
  await w.run(phone.makeKey("vault", of(1, "phone")));
  await w.run(phone.entrust("vault", of(1, "di")));
  expect(await readersOf(w, "phone")).toEqual(["2 of bob cy di"]);
  expect(readRecords(deviceOf(phone).account, "EscrowedDataKey")).toEqual([]);
  expect(await phone.status()).toMatchObject({ recoverable: true, escrow: of(2, ...GUARDIANS) });
  expect(dataKeyCount(w, "phone")).toBe(1);
});

it.each<[string, (w: Scene) => Promise<unknown>, readonly string[], number]>([
  ["a guardian is removed", (w) => w.run(w.home("phone").removeDevice("di")), ["2 of bob cy"], 2],
  [
    "a guardian is left out",
    (w) => w.run(w.home("phone").entrust("dkd", of(2, "bob", "cy"))),
    ["2 of bob cy"],
    2,
  ],
  [
    "the threshold rises",
    (w) => w.run(w.home("phone").entrust("dkd", of(3, ...GUARDIANS))),
    ["3 of bob cy di"],
    2,
  ],
  [
    "a guardian joins",
    (w) => w.add("phone", "eve", "guardian"),
    ["2 of bob cy di", "2 of bob cy di eve"],
    1,
  ],
])("changes the data key only as needed when %s", async (_, change, readers, count) => {
  const { w, phone, before } = await entrusted(undefined, ["phone", "laptop"]);
  await change(w);
  await w.pass(300);
  expect(await readersOf(w, "laptop")).toEqual(readers);
  expect(dataKeyCount(w, "phone")).toBe(count);
  expect(await phone.status()).toMatchObject({ recoverable: true, pending: [] });
  const later = await w.run(phone.encrypt(DATA));
  for (const name of ["phone", "laptop"]) w.crash(name);
  await w.run((await w.recover("bob", "new")).recovered);
  for (const each of [before, later])
    expect(await w.run(w.home("new").decrypt(each))).toEqual(DATA);
});

it.each([
  [[], []],
  [["cy", "di"], ["2 of cy di"]],
])(
  "gives the guardians of a cancelled entrust no later data, after visits of %j",
  async (visitors, early) => {
    const { w, phone } = await entrusted(of(1, "bob"));
    await w.close("cy", "di");
    const cancel = new AbortController();
    const call = phone.entrust("dkd", { ...of(2, "cy", "di"), signal: cancel.signal });
    await w.pass(60);
    for (const name of visitors) {
      w.offline("phone");
      await w.visit(name);
    }
    w.online("phone");
    await w.pass(120);
    expect(await readersOf(w, "phone")).toEqual(["1 of bob", ...early]);
    cancel.abort();
    await expect(w.run(call)).rejects.toMatchObject({ code: "Aborted" });
    expect(await readersOf(w, "phone")).toEqual(["1 of bob"]);
    expect(dataKeyCount(w, "phone")).toBe(1 + early.length);
  },
);

/** The guardian bob certifies a package for itself alone, with a whole key that a thief has given it. */
async function forge(w: Scene, { secret, publicPackage }: KeyShare): Promise<void> {
  const { account, groupKey, keyset } = publicPackage;
  const description = { keyset, members: ["bob"], commitments: [groupKey] };
  const statement = shareStatement("00", "bob", found(describedPackage(account, description)));
  const proofs = [proveFactor(scalars.fromBytes(secret), statement, seededEntropy(1, "proof"))];
  const certificate = { ...description, session: "00", proofs };
  const { agent, shares } = w.on("bob");
  await shares.save({ secret, publicPackage: found(certifiedPackage(account, certificate)) });
  const serial = 2 ** 50;
  noteType("keys", "RecordGuardianPackage", anything()).write(agent, {
    certificate,
    serial,
    excluded: [],
  });
  noteType("keys", "VouchForPackage", anything()).write(agent, { certificate, serial });
}

it("gives no pieces for a forged package of a key that was never entrusted", async () => {
  const w = await Scene.create(["laptop"], ["bob"]);
  const laptop = w.home("laptop");
  await w.run(laptop.makeKey("dkd", of(1, "laptop")));
  await forge(w, found(await laptop.account.key("dkd")));
  await w.pass(HOUR);
  await w.run(laptop.makeKey("sig", of(1, "laptop")));
  await w.run(laptop.replaceKey("dkd"));
  expect(await readersOf(w, "laptop")).toEqual([]);
  expect((await laptop.status()).escrow).toBeUndefined();
});

it("still follows an entrust after a voucher with the highest serial", async () => {
  const { w, phone } = await entrusted();
  const { agent } = w.on("phone");
  const { certificate } = found(deviceOf(phone).account.packages.ofGuardians("dkd"));
  noteType("keys", "VouchForPackage", anything()).write(agent, { certificate, serial: 2 ** 52 });
  for (const sharing of [of(2, "bob", "cy"), of(3, ...GUARDIANS), of(2, "cy", "di")]) {
    await w.run(phone.entrust("dkd", sharing));
    expect((await phone.status()).escrow).toEqual(sharing);
  }
});

it("follows no package that a guardian has certified with the lost phone's key", async () => {
  const { w, phone } = await entrusted();
  const stolen = found(await phone.account.key("dkd"));
  await w.pass(40 * DAY);
  w.crash("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  expect((await w.home("new").status()).keys).toMatchObject([{ exposed: true }]);

  await forge(w, stolen);
  await w.close("cy", "di");
  await w.pass(HOUR);
  expect((await w.home("new").status()).keys).toMatchObject([{ guardians: of(1, "bob") }]);
  expect(await readersOf(w, "new")).toEqual(["2 of bob cy di"]);

  await w.run(w.home("new").replaceKey("dkd"));
  for (const name of ["cy", "di"]) await w.open(name);
  await w.pass(HOUR);
  expect((await w.home("new").status()).keys).toMatchObject([{ guardians: of(2, ...GUARDIANS) }]);
  expect(await readersOf(w, "new")).toEqual(["2 of bob cy di"]);
});

it("passes on no key from which the relay has cut the records of a removal", async () => {
  const w = await Scene.create(["laptop", "phone", "tablet"]);
  w.offline("laptop");
  const { ledger } = w.on("laptop").agent;
  await w.run(w.home("laptop").adopt(changedByHand(ledger, { remove: ["tablet"] })));
  const ciphertext = await w.run(w.home("laptop").encrypt(DATA));
  for (const { bytes } of secretNotes.WrappedDataKey.read(ledger))
    w.on("phone").agent.ledger.append(bytes);
  await w.pass(60);
  expect(await w.run(w.home("phone").decrypt(ciphertext))).toEqual(DATA);
  await expect(w.run(w.home("tablet").decrypt(ciphertext))).rejects.toMatchObject({
    code: "InvalidState",
  });
});

it("counts no wrong piece, and replaces it", async () => {
  const { w, phone } = await entrusted(undefined, ["phone", "laptop", "tablet"]);
  await w.close(...GUARDIANS);
  const { write } = secretNotes.EscrowPiece;
  vi.spyOn(secretNotes.EscrowPiece, "write").mockImplementation((author, payload) =>
    write(
      author,
      author.device.id === "laptop" ? { ...payload, sealed: payload.sealed.toReversed() } : payload,
    ),
  );
  await w.run(phone.removeDevice("di"));
  await w.settle();
  await w.visit("bob", "cy", "bob", "cy", "bob");
  const later = await w.run(phone.encrypt(DATA));
  expect(await phone.status()).toMatchObject({ recoverable: true });
  for (const name of ["phone", "laptop", "tablet"]) w.crash(name);
  w.relay.wipe();
  for (const name of ["bob", "cy"]) await w.open(name);
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(later))).toEqual(DATA);
});

it.each([true, false])(
  "asks the escrow's other guardians after the commit, who answer %s",
  async (answer) => {
    const { w, phone, before } = await entrusted(of(1, "bob"));
    await w.run(phone.entrust([], of(2, "cy", "di")));
    const later = await w.run(phone.encrypt(DATA));
    await w.settle();
    await w.close("cy", "di");
    w.crash("phone");
    await w.recover("bob", "new");
    await w.pass(2 * HOUR);
    const home = w.home("new");
    expect(await w.run(home.decrypt(before))).toEqual(DATA);
    expect((await home.status()).pending).toContainEqual({
      kind: "restore",
      subject: "data keys",
      waitingFor: ["cy", "di"],
    });

    w.device("di").policy = { recovery: () => answer };
    await w.visit("cy", "di");
    expect(w.device("di").questions.at(-1)).toMatchObject({
      kind: "recovery",
      about: { add: ["new"], code: expect.any(String) },
    });
    const decrypted = await w.run(home.decrypt(later)).catch(() => undefined);
    expect(decrypted).toEqual(answer ? DATA : undefined);
    const errors = (await home.status()).pending.flatMap(({ error }) => error ?? []);
    expect(errors).toEqual(answer ? [] : [expect.stringContaining("pieces of di are withheld")]);
  },
);

it("withholds the pieces after a veto whose device the recovery has removed, until the next recovery", async () => {
  const { w, phone } = await entrusted(of(1, "bob"));
  await w.run(phone.entrust([], of(2, "cy", "di")));
  const later = await w.run(phone.encrypt(DATA));
  await w.settle();
  w.device("phone").policy = { recovery: () => w.sleep(120).then(() => false) };
  await w.recover("bob", "new", ["phone"]);
  await w.pass(60);
  w.offline("phone");
  // The veto arrives between bob's dealing and the commit.
  const stop = w.on("bob").agent.ledger.subscribe(({ step }) => {
    if (step !== "DistributeSubShare") return;
    w.offline("new");
    w.online("phone");
    stop();
  });
  await w.pass(HOUR + 180);
  w.online("new");
  await w.pass(HOUR);
  await expect(w.run(w.home("new").decrypt(later))).rejects.toThrow(/key/);
  expect((await w.home("new").status()).pending).toContainEqual(
    expect.objectContaining({ error: expect.stringContaining("pieces of cy and di are withheld") }),
  );
  await w.close("phone");
  await w.run((await w.recover("bob", "next", [])).recovered);
  await w.pass(HOUR);
  expect(await w.run(w.home("next").decrypt(later))).toEqual(DATA);
  for (const name of ["phone", "new"]) w.device(name).errors.splice(0);
});

it("gives no piece to a guardian that was once owed a share, and is now left out", async () => {
  const { w, phone } = await entrusted();
  await w.close("di");
  await w.pass(60);
  await w.run(phone.replaceKey("dkd"));
  await w.pass(300);
  await w.open("di");
  await w.pass(600);
  await w.run(phone.entrust("dkd", of(1, "bob")));
  await w.settle();
  const lowest = batchesIn(w.on("phone").agent.ledger).filter(({ threshold }) => threshold === 1);
  expect([...new Set(lowest.flatMap(({ members }) => members))]).toEqual(["bob"]);
});

it("raises the named guardians' threshold also if the device restarts during the dealing", async () => {
  const w = await Scene.create(["phone"], GUARDIANS, { cooldown: HOUR });
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust([], of(1, "bob")));
  await w.close("di");
  const call = w.home("phone").entrust("dkd", of(2, ...GUARDIANS));
  void call.catch(() => undefined);
  await w.pass(120);
  await w.close("phone");
  expect((await w.open("phone")).constitution.guardians).toEqual(of(2, ...GUARDIANS));
});

it("shows a threshold for which too few guardians are left, and lowers it only on request", async () => {
  const { w, phone } = await entrusted();
  await w.run(phone.entrust([], of(3, ...GUARDIANS)));
  await w.run(phone.removeDevice("di"));
  await w.run(phone.entrust("dkd", of(2, "bob", "cy")));
  expect(await phone.status()).toMatchObject({
    recoverable: false,
    escrow: of(3, "bob", "cy"),
  });
  await w.run(phone.entrust([], of(2, "bob", "cy")));
  expect(await phone.status()).toMatchObject({ recoverable: true, pending: [] });
  w.device("di").errors.splice(0);
});

it("changes the data key when a recovery expires after a release", async () => {
  const { w } = await entrusted();
  await w.close("di");
  void (await w.recover("bob", "new", [])).recovered.catch(() => undefined);
  await w.pass(60);
  await w.close("cy");
  await w.pass(2 * HOUR);
  for (const name of ["bob", "new"]) w.crash(name);
  expect(dataKeyCount(w, "phone")).toBe(1);
  await w.pass(45 * DAY);
  expect(dataKeyCount(w, "phone")).toBe(2);
});

it("releases nothing before the cooldown's end, and changes the data key once if the recovery fails after a release", async () => {
  const { w, phone } = await entrusted();
  await w.close("di");
  const released = () => secretNotes.ReleasedPiece.read(w.on("phone").agent.ledger).length;
  const { recovered } = await w.recover("bob", "new", []);
  await w.pass(60);
  await w.close("cy");
  await w.pass(HOUR - 120);
  expect(released()).toBe(0);
  await w.pass(HOUR);
  expect(released()).toBe(1);
  expect(dataKeyCount(w, "phone")).toBe(1);
  await w.run(w.home("bob").cancelRecovery());
  await expect(w.run(recovered)).rejects.toMatchObject({ code: "Aborted" });
  await w.pass(DAY);
  expect(dataKeyCount(w, "phone")).toBe(2);
  expect((await phone.status()).escrow).toEqual(of(2, ...GUARDIANS));
  w.device("new").errors.splice(0);
});

it.each<[string, (w: Scene) => Promise<unknown>, true | undefined]>([
  ["one holder is removed", (w) => w.run(w.home("phone").lost("tablet")), undefined],
  [
    "two holders are removed with a resharing between them",
    async (w) => {
      for (const id of ["tablet", "laptop"]) await w.run(w.home("phone").removeDevice(id));
    },
    undefined,
  ],
  [
    "two holders are lost at once",
    async (w) => {
      for (const id of ["tablet", "laptop"]) w.crash(id);
      await w.run((await w.recover("bob", "new", ["tablet", "laptop"])).recovered);
    },
    true,
  ],
])("shows whether a 2-of-3 key is exposed after %s", async (_, change, exposed) => {
  const devices = ["phone", "laptop", "tablet"];
  const w = await Scene.create(devices, ["bob"], { cooldown: HOUR });
  const phone = w.home("phone");
  await w.run(phone.makeKey("dkd", of(2, ...devices)));
  await w.run(phone.entrust("dkd", of(1, "bob")));
  await change(w);
  expect((await phone.status()).keys[0]?.exposed).toBe(exposed);
  await w.run(phone.replaceKey("dkd"));
  expect((await phone.status()).keys[0]?.exposed).toBeUndefined();
  for (const id of ["tablet", "laptop"]) w.device(id).errors.splice(0);
});
