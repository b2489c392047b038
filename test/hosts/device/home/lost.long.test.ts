import { expect, it } from "vitest";
import type { HomeChange } from "../../../../hosts/device/index.ts";
import { checkReceipt, makeReceipt } from "../../../../runtime/index.ts";
import { DAY, World } from "../world/world.ts";

const three = ["laptop", "phone", "tablet"];
const mail = { application: "mail", context: "ada" };
const voters = (world: World, name: string): string =>
  world
    .home(name)
    .constitution.voters.map(({ id }) => id)
    .join();

it("removes one device of three with one call and one question, and guardians follow after a delay", async () => {
  const world = new World();
  const laptop = await world.account(three, ["bob"]);
  await world.run(laptop.makeKey("dkd", { members: three, threshold: 2 }));
  await world.run(laptop.entrust("dkd", { members: ["bob"], threshold: 1 }));
  const { publicKey } = await world.run(laptop.derive(mail));
  const lock = await world.run(laptop.lock("backup"));
  const changes: HomeChange["kind"][] = [];
  world.home("bob").subscribe(({ kind }) => changes.push(kind));
  world.crash("tablet");
  world.device("phone").questions.length = 0;

  await world.run(laptop.lost("tablet"));
  expect(world.device("phone").questions).toMatchObject([{ about: { lost: "tablet" } }]);
  expect((await laptop.status()).keys).toMatchObject([
    { members: ["laptop", "phone"], threshold: 2 },
  ]);
  expect(lock.signal.aborted).toBe(false);
  await expect(world.run(world.home("phone").lock("backup"))).rejects.toThrow(/laptop/);
  expect(await world.run(laptop.derive(mail))).toMatchObject({ publicKey });

  await world.pass(DAY);
  expect(changes).toContain("losses");
  expect(voters(world, "bob")).toBe("laptop,phone,tablet");
  world.crash("bob");
  await world.open("bob");
  await world.pass(DAY + 100);
  expect(world.home("bob").constitution.hash).toBe(laptop.constitution.hash);
  expect(await laptop.status()).toMatchObject({ recoverable: true, pending: [], forks: [] });
  expect(world.errors).toEqual([]);
  await world.open("tablet");
  await world.settle();
  expect(world.errors.join()).toMatch(/laptop and phone have removed this device as lost/);
});

it("needs the other survivor, survives a mistaken report, and merges simultaneous ones", async () => {
  const world = new World();
  const laptop = await world.account(three);
  world.crash("tablet");
  await expect(laptop.lost("tabelt")).rejects.toThrow(/phone, tablet/);
  await expect(world.run(laptop.lost("phone"))).rejects.toMatchObject({
    code: "Timeout",
    missing: ["tablet"],
  });
  world.device("phone").policy = { change: () => false };
  await expect(world.run(laptop.lost("tablet"))).rejects.toThrow(/phone refused/);
  expect(voters(world, "laptop")).toBe("laptop,phone,tablet");

  await world.run(Promise.all([laptop.lost("tablet"), world.home("phone").lost("tablet")]));
  expect(world.home("phone").constitution.hash).toBe(laptop.constitution.hash);
  await expect(laptop.lost("phone")).rejects.toThrow(/the same\. Use changedByHand/);
  expect(world.errors).toEqual([]);
});

it("gives up a key that needs the lost device only if told to", async () => {
  const world = new World();
  const laptop = await world.account(three);
  await world.run(laptop.makeKey("dkd", { members: three, threshold: 3 }));
  world.crash("tablet");
  await expect(laptop.lost("tablet")).rejects.toThrow(/too few shares are left of dkd/);
  await world.run(laptop.lost("tablet", { abandonKeys: true }));
  expect((await laptop.status()).keys).toMatchObject([{ usable: false }]);
});

it("finishes across restarts of survivors that are never online together", async () => {
  const world = new World();
  const laptop = await world.account(three);
  await world.close("phone", "tablet");
  const call = laptop.lost("tablet").catch(String);
  await world.settle();
  await world.close("laptop");
  expect(await call).toMatch(/is closed/);
  const seen: string[] = [];
  for (const name of ["phone", "laptop", "phone"]) {
    await world.open(name);
    await world.pass(DAY);
    seen.push(voters(world, name));
    await world.close(name);
  }
  expect(seen).toEqual(["laptop,phone,tablet", "laptop,phone", "laptop,phone"]);
});

it("removes a device that was lost in the middle of a vote", async () => {
  const world = new World();
  const laptop = await world.account(three, ["bob"]);
  const { ledger } = world.home("tablet").account.agent;
  ledger.subscribe(({ author, step }) => {
    if (author === "tablet" && step.includes(".ready.")) world.offline("tablet");
  });
  const change = laptop.account.change({ remove: ["bob"] });
  await world.settle();
  const votes = { session: ledger.account, type: "AdoptConstitution", iteration: 4 };
  expect(laptop.account.agent.ledger.events(votes)).toHaveLength(2);
  await world.run(Promise.all([change, laptop.lost("tablet")]));
  expect(world.home("phone").constitution.members.map(({ id }) => id)).toEqual(["laptop", "phone"]);

  // A receipt proves a later device's membership through both steps.
  const watch = await world.add("laptop", "watch");
  await world.run(watch.count("invoice"));
  const { ledger: latest } = watch.account.agent;
  const receipt = makeReceipt(latest, latest.state.sessions()[0]?.id ?? "");
  expect(checkReceipt(JSON.stringify(receipt))).toMatchObject({ unproved: [], doubts: [] });
  const oneSurvivor = { ...receipt.proof, votes: receipt.proof.votes.toSpliced(-3, 1) };
  expect(() => checkReceipt(JSON.stringify({ ...receipt, proof: oneSurvivor }))).toThrow(/vote/);
});

it.each(["owner", "thief"])(
  "guardians that slept through a removal by the %s recover the right account",
  async (by) => {
    const world = new World();
    const guardians = ["bob", "cy"];
    const laptop = await world.account(three, guardians);
    await world.run(laptop.makeKey("dkd", { members: three, threshold: 2 }));
    await world.run(laptop.entrust("dkd", { members: guardians, threshold: 2 }));
    const earlier = await world.run(laptop.encrypt(Uint8Array.of(7)));
    await world.close("tablet", ...guardians);
    await world.run(laptop.lost("tablet"));
    await world.pass(60);
    const later = await world.run(laptop.encrypt(Uint8Array.of(7)));
    await world.close("laptop", "phone");
    for (const name of guardians) await world.open(name);

    await expect(world.home("bob").recover()).rejects.toThrow(/call lost\("tablet"\) here/);
    if (by === "owner") await world.run(world.home("bob").lost("tablet"));
    else await world.open("tablet");
    const { recovered } = await world.recover("bob", "new", ["laptop", "phone"]);
    await world.run(recovered);
    expect(voters(world, "cy")).toBe(by === "owner" ? "new" : "new,tablet");
    expect(await world.run(world.home("new").decrypt(by === "owner" ? later : earlier))).toEqual(
      Uint8Array.of(7),
    );
  },
);
