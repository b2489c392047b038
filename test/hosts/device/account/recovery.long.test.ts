/** Recovery through `Home`, with a cooldown of two days. */
import { expect, it } from "vitest";
import { checkReceipt, makeReceipt } from "../../../../runtime/index.ts";
import { DAY } from "../world/world.ts";
import { LOGIN, MAIL, Scene, of } from "./scene.ts";

/** `sig` is generated after `dkd` is entrusted, and reaches the guardians by itself. */
async function entrusted(devices: readonly string[], guardians: readonly string[]): Promise<Scene> {
  const w = await Scene.create(devices, guardians);
  const sharing = of(devices.length, ...devices);
  await w.run(w.on("phone").makeKey("dkd", sharing));
  await w.run(w.on("phone").entrust("dkd", of(Math.min(2, guardians.length), ...guardians)));
  await w.run(w.on("phone").makeKey("sig", sharing));
  await w.settle();
  return w;
}

it("is complete when its promise resolves, and those who were away learn of it", async () => {
  const w = await entrusted(["phone"], ["bob", "cy", "di"]);
  const derived = await w.run(w.on("phone").derive(MAIL));
  const { publicKey } = await w.run(w.on("phone").sign(LOGIN));
  const ciphertext = await w.run(w.on("phone").encrypt(Uint8Array.of(7)));
  await w.settle();
  await w.close("phone", "di");
  await w.run((await w.recover("bob", "new")).recovered, 2 * DAY + 100);

  const next = w.on("new");
  const { ledger } = next.agent;
  expect(await next.status()).toMatchObject({
    recoverable: true,
    keys: [of(1, "new"), of(1, "new")],
  });
  expect(ledger.state.sessionEpoch).toBe(1);
  expect(await w.run(next.derive(MAIL))).toEqual(derived);
  expect(await w.run(next.sign(LOGIN))).toMatchObject({ publicKey });
  expect(await w.run(next.decrypt(ciphertext))).toEqual(Uint8Array.of(7));

  const session = ledger.state
    .sessions()
    .find(
      ({ protocol, participants }) =>
        protocol === "protected-resharing" && participants["proposer"] === "new",
    );
  const receipt = makeReceipt(ledger, session?.id ?? "");
  expect(checkReceipt(JSON.stringify(receipt))).toMatchObject({ unproved: [], doubts: [] });
  const oneGuardian = {
    ...receipt,
    proof: { ...receipt.proof, votes: receipt.proof.votes.slice(0, -1) },
  };
  expect(() => checkReceipt(JSON.stringify(oneGuardian))).toThrow(/vote/);

  await w.pass(20 * DAY);
  for (const name of ["di", "phone"]) await w.open(name);
  await w.pass(100);
  expect(w.home("di").constitution.hash).toBe(next.constitution.hash);
  expect(w.device("phone").errors.splice(0).map(String)).toEqual([
    expect.stringMatching(/bob, cy have recovered the account to new/),
  ]);
});

it("works with guardians who are never online together", async () => {
  const w = await entrusted(["phone"], ["bob", "cy"]);
  await w.close("phone", "cy");
  await w.recover("bob", "new");
  await w.settle();
  await w.close("bob");
  await w.visit("cy", "bob");
  await w.pass(3 * DAY);
  await w.visit("bob", "cy", "bob", "cy");
  expect(await w.on("new").status()).toMatchObject({
    keys: [of(1, "new"), of(1, "new")],
    pending: [{ kind: "recovery-set", waitingFor: ["bob"] }],
  });
  await w.visit("bob");
  expect(await w.on("new").status()).toMatchObject({ recoverable: true, pending: [] });
  expect(w.takeQuestions("cy")).toEqual(["recovery"]);
});

it("can be retried on the same device after a veto, and keeps the threshold with a survivor that was offline", async () => {
  const w = await entrusted(["phone", "laptop"], ["bob"]);
  await w.close("phone");
  w.device("laptop").policy = { recovery: () => false };
  const vetoed = w.run((await w.recover("bob", "new", ["phone"])).recovered);
  await expect(vetoed).rejects.toThrow(/laptop rejected the recovery/);
  await expect(vetoed).rejects.toMatchObject({ reason: "Vetoed" });
  await w.settle();
  expect(await w.on("new").shares.all()).toEqual([]);
  await w.close("new", "laptop");

  w.device("laptop").policy = {};
  w.takeQuestions("laptop");
  const { recovered } = await w.recover("bob", "new", ["phone"]);
  await w.pass(7 * DAY);
  await w.open("laptop");
  await w.run(recovered, 200);
  await w.settle();
  const shared = { publicPackage: of(2, "laptop", "new") };
  expect(await w.on("new").shares.all()).toMatchObject([shared, shared]);
  expect(w.takeQuestions("laptop")).toEqual(["recovery"]);
});

it("names the guardian that refuses or never answers, and lets a new attempt replace an open one", async () => {
  const w = await entrusted(["phone"], ["bob", "cy"]);
  const { hash } = w.home("phone").constitution;
  await w.close("phone");
  w.device("cy").policy = { recovery: () => false };
  await expect(w.run((await w.recover("bob", "new")).recovered, 100)).rejects.toThrow(/cy/);
  await w.close("cy", "new");
  await expect(w.run((await w.recover("bob", "other")).recovered)).rejects.toMatchObject({
    code: "Timeout",
    missing: ["cy"],
  });
  await w.settle();
  expect(w.home("bob").constitution.hash).toBe(hash);

  w.device("cy").policy = {};
  await w.open("cy");
  await expect(w.run(w.home("bob").recover(["fone"]))).rejects.toThrow(/no device 'fone'/);
  const replaced = await w.recover("bob", "new");
  await w.pass(DAY);
  await w.close("new", "other");
  await w.run((await w.recover("bob", "new")).recovered, 3 * DAY);
  await expect(replaced.recovered).rejects.toThrow(/withdrawn/);
});

it("gives the new device a share of each key, also of those that no lost device held", async () => {
  const w = await Scene.create(["phone", "laptop"], ["bob"]);
  await w.run(w.on("phone").makeKey("dkd", of(2, "phone", "laptop")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  await w.run(w.on("phone").makeKey("sig", of(1, "phone")));
  const { publicKey } = await w.run(w.on("phone").sign(LOGIN));
  await w.settle();
  await w.close("phone", "laptop");
  const { recovered } = await w.recover("bob", "new", ["laptop"]);
  await w.pass(3 * DAY);
  const { pending } = await w.on("new").status();
  for (const subject of ["dkd", "sig"])
    expect(pending).toContainEqual({ kind: "reshare", subject, waitingFor: ["phone"] });
  await w.open("phone");
  await w.run(recovered);
  await w.settle();
  const held = { hasShare: true, threshold: 2 };
  expect(await w.on("new").status()).toMatchObject({ keys: [held, held], pending: [] });
  expect(await w.run(w.on("new").sign(LOGIN))).toMatchObject({ publicKey });
});

it("leaves an intact key alone that the guardians lack, so that the loss of the new device cannot lose it", async () => {
  const w = await Scene.create(["phone", "laptop"], ["bob"]);
  await w.run(w.on("phone").makeKey("dkd", of(2, "phone", "laptop")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  await w.run(w.on("phone").makeKey("sig", { ...of(1, "phone"), entrust: false }));
  await w.close("laptop");
  await w.run((await w.recover("bob", "new", ["laptop"])).recovered, 3 * DAY);
  await w.pass(120);
  const unchanged = {
    keys: [{ hasShare: true }, { keyset: "sig", hasShare: false, threshold: 1 }],
    pending: [],
  };
  expect(await w.on("new").status()).toMatchObject(unchanged);
  await w.run(w.on("phone").entrust("sig", of(1, "bob")));
  await w.pass(600);
  expect(await w.on("new").status()).toMatchObject(unchanged);
});
