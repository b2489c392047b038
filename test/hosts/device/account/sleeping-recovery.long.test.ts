/** Recoveries during which people close the application. */
import { expect, it } from "vitest";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { appOn } from "../../automerge/documents/apps.ts";
import { DAY, HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

/** The phone is lost, bob has started a recovery, and only the new device is open. */
async function started(
  guardians: readonly string[],
  threshold = guardians.length,
  cooldown = 2 * DAY,
) {
  const w = await Scene.create(["laptop", "phone"], guardians, { cooldown });
  await w.run(w.on("phone").makeKey("dkd", of(2, "laptop", "phone")));
  await w.run(w.on("phone").entrust("dkd", of(threshold, ...guardians)));
  await w.settle();
  await w.close("laptop", "phone", ...guardians.slice(1));
  await w.recover("bob", "new", ["phone"]);
  await w.settle();
  await w.close("bob");
  return w;
}

async function attemptOn(w: Scene, name: string) {
  return (await w.home(name).status()).recoveries.at(-1);
}

it("runs the cooldown while the guardians are closed, and names each when its step is next", async () => {
  const w = await started(["bob", "cy"]);
  const { subscribe, snapshot } = w.home("new");
  subscribe(() => undefined);
  expect(snapshot().recoverable).toBe(false);
  await w.pass(DAY);
  expect(snapshot().recoveries).toMatchObject([{ waitingFor: ["cy"] }]);
  const cooldownEndsAt = w.clock.now + 2 * DAY + 1;
  await w.visit("cy");
  expect(snapshot().recoveries).toMatchObject([{ waitingFor: [], cooldownEndsAt }]);
  await w.pass(2 * DAY);
  for (const next of ["bob", "cy", "bob"]) {
    expect(snapshot().recoveries).toMatchObject([{ state: "open", waitingFor: [next] }]);
    await w.visit(next);
  }
  await w.open("laptop");
  await w.pass(60);
  for (const name of ["laptop", "new"])
    expect(await w.home(name).status()).toMatchObject({
      recoveries: [{ state: "adopted" }],
      keys: [of(2, "laptop", "new")],
    });
});

it("lets no guardian deal sooner than a cooldown after its own approval", async () => {
  const w = await started(["bob", "cy", "di"], 2);
  await w.visit("cy");
  await w.pass(2 * DAY);
  for (const name of ["bob", "di"]) await w.open(name);
  await w.pass(2 * DAY - HOUR);
  expect(await attemptOn(w, "new")).toMatchObject({ state: "open" });
  await w.pass(2 * HOUR);
  expect(await attemptOn(w, "new")).toMatchObject({ state: "adopted" });
});

it.each([2, 30])(
  "counts a veto that came while the guardians were closed for %i days",
  async (days) => {
    const w = await started(["bob", "cy"], 2, days * DAY);
    await w.close("new");
    await w.visit("cy");
    w.device("laptop").policy = { recovery: () => false };
    await w.visit("laptop");
    await w.pass((days + 1) * DAY);
    for (const name of ["bob", "cy", "new"]) await w.open(name);
    await w.pass(60);
    expect(await attemptOn(w, "new")).toMatchObject({ state: "failed" });
    expect(await w.on("new").shares.all()).toEqual([]);
  },
);

it("has a guardian open the resharing, since only guardians admit the new device's events", async () => {
  const w = await started(["bob"]);
  await w.pass(3 * DAY);
  await w.visit("bob");
  const { ledger } = w.on("new").agent;
  const session = ledger.state.sessions().find((one) => one.participants["proposer"] === "bob");
  expect(ledger.events({ session: session?.id ?? "", step: "opened" })).toMatchObject([
    { author: "bob" },
  ]);
});

it("tells of a commit that nobody has read within the relay's retention", async () => {
  const w = await started(["bob", "cy", "di"], 2);
  await w.visit("cy");
  await w.close("new");
  await w.pass(3 * DAY);
  await w.visit("bob", "new", "cy", "bob", "new", "bob");
  await w.pass(40 * DAY);
  for (const name of ["di", "cy", "laptop", "new"]) {
    await w.open(name);
    await w.pass(30);
    expect(await attemptOn(w, name)).toMatchObject({ state: "adopted" });
    await w.close(name);
  }
});

it("keeps a survivor's edits from the removed device while its user has not answered", async () => {
  const w = await started(["bob"]);
  await w.pass(3 * DAY);
  await w.visit("bob");
  const answer = w.sleep(HOUR).then(() => true);
  w.device("laptop").policy = { recovery: () => answer };
  await w.open("laptop");
  const { repo, edit, network } = appOn(w, "laptop");
  const { url } = repo.create({});
  await edit(url, { text: "after" });
  await w.pass(600);
  expect(await attemptOn(w, "laptop")).toMatchObject({ state: "committed" });
  expect(network.status().unsent).toBe(1);
  await w.pass(HOUR);
  expect(await appOn(w, "new").read(url)).toEqual({ text: "after" });
});

it("lists attempts oldest first after a restart", async () => {
  const w = await started(["bob"]);
  const names = ["second", "third", "fourth"];
  await w.open("bob");
  for (const name of names) {
    await w.recover("bob", name, ["phone"]);
    await w.settle();
    await w.close(name);
  }
  await w.close("bob");
  const { recoveries } = await (await w.open("bob")).status();
  expect(recoveries.flatMap(({ add }) => add)).toEqual(["new", ...names]);
});

it("lets a survivor that has refused send its edits, and follow after a restart", async () => {
  const w = await started(["bob"]);
  await w.pass(3 * DAY);
  await w.visit("bob");
  w.device("laptop").policy = { recovery: () => w.sleep(600).then(() => false) };
  await w.open("laptop");
  const url = await appOn(w, "laptop").create({ text: "mine" });
  expect(String(w.device("laptop").errors.splice(0))).toContain(
    "restart the application and approve",
  );
  await w.close("laptop");
  w.device("laptop").policy = {};
  await w.open("laptop");
  await w.pass(120);
  expect(await appOn(w, "new").read(url)).toEqual({ text: "mine" });
});

it("needs no two members online together when the account is at its quota", async () => {
  const w = await started(["bob", "cy"], 2, HOUR);
  await w.close("new");
  w.relay.quota = w.relay.storedBytes();
  await w.visit("cy", "bob", "new", "cy", "bob", "new", "bob");
  for (const name of ["new", "laptop"]) {
    await w.open(name);
    await w.pass(30);
    expect(await attemptOn(w, name)).toMatchObject({ state: "adopted" });
    await w.close(name);
  }
  const reported = [...w.devices.values()].flatMap(({ errors }) => errors.splice(0));
  for (const error of reported) expect(String(error)).toContain("quota");
});

it("sends no edit from a survivor that cannot follow, and recovers without it as advised", async () => {
  const w = await started(["bob"]);
  await w.pass(3 * DAY);
  await w.visit("bob");
  w.offline("laptop");
  const laptop = await w.open("laptop");
  const add = [
    { id: "cy", kind: "guardian", signingKey: signatures.keyPair(new Uint8Array(32)).publicKey },
  ] as const;
  await w.run(laptop.adopt(changedByHand(laptop.account.agent.ledger, { add })));
  w.online("laptop");
  await w.pass(60);
  await expect(appOn(w, "laptop").create({})).rejects.toThrow("cannot adopt a recovery");
  expect(String(w.device("laptop").errors.splice(0))).toContain("call recover with it as lost");
  await w.close("laptop");
  await w.open("bob");
  await w.run((await w.recover("bob", "laptop2", ["laptop"])).recovered);
  expect(await w.home("new").status()).toMatchObject({ keys: [of(2, "laptop2", "new")] });
});

it("tells the new device whom to ask if the sponsor is killed right after the join", async () => {
  const w = await Scene.create(["phone"], ["bob"], { cooldown: DAY });
  await w.run(w.on("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  await w.settle();
  await w.close("phone");
  const { code } = await w.run(w.home("bob").recover());
  await w.run(w.join("new", code).then(() => w.crash("bob")));
  const home = await w.open("new");
  await w.pass(HOUR);
  const pending = async () =>
    (await home.status()).pending.filter(({ kind }) => kind === "recovery");
  expect(await attemptOn(w, "new")).toBeUndefined();
  expect(await pending()).toMatchObject([{ subject: "new", waitingFor: ["bob"] }]);
  await w.visit("bob");
  expect(await pending()).toMatchObject([{ waitingFor: [] }]);
  await w.pass(DAY);
  await w.visit("bob");
  expect(await attemptOn(w, "new")).toMatchObject({ state: "adopted" });
});

it("tells a guardian that slept through an override and a recovery to adopt the roster", async () => {
  const w = await Scene.create(["phone", "laptop"], ["bob", "cy"], { cooldown: 10 });
  await w.run(w.on("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  await w.close("laptop", "cy");
  const roster = changedByHand(w.on("phone").agent.ledger, { remove: ["laptop"] });
  for (const name of ["phone", "bob"]) await w.run(w.home(name).adopt(roster));
  await w.pass(60);
  await w.close("phone");
  await w.run((await w.recover("bob", "new")).recovered);
  await w.pass(60);
  const cy = await w.open("cy");
  await w.pass(HOUR);
  expect(await cy.status()).toMatchObject({
    recoverable: false,
    pending: [{ kind: "membership", error: expect.stringContaining("adopt") }],
  });
  await w.run(cy.adopt(w.on("new").agent.ledger.state.roster));
  await w.pass(60);
  expect(await cy.status()).toMatchObject({ recoveries: [{ state: "adopted" }], pending: [] });
});

it("refuses the lost device's tickets although no copy of its last revocation is left", async () => {
  const w = await Scene.create(["phone"], ["bob"], { cooldown: 10 });
  await w.run(w.on("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
  const revoked = await w.run(w.on("phone").issueTicket());
  await w.settle();
  await w.close("bob");
  await w.run(w.on("phone").revokeTickets());
  const latest = await w.run(w.on("phone").issueTicket());
  await w.close("phone");
  w.relay.wipe();
  await w.open("bob");
  await w.run((await w.recover("bob", "new")).recovered);
  await w.open("phone");
  await w.pass(20);
  for (const ticket of [revoked, latest])
    await expect(w.run(w.on("new").checkTicket(ticket))).rejects.toMatchObject({
      code: "NotAdmitted",
      what: expect.not.stringContaining("expired"),
    });
  expect(String(w.device("phone").errors.splice(0))).toContain("this device was removed");
});

it.each([0, 1, 2])(
  "continues if a survivor rotates the channel key before visit %i",
  async (rotatesAt) => {
    const w = await Scene.create(["laptop", "phone", "old"], ["bob"], { cooldown: DAY });
    await w.run(w.on("phone").makeKey("dkd", of(2, "laptop", "phone")));
    await w.run(w.on("phone").entrust("dkd", of(1, "bob")));
    await w.run(w.on("phone").change({ remove: ["old"] }));
    await w.pass(2);
    // The rotation for that removal is still due.
    await w.close("laptop", "phone", "old");
    await w.recover("bob", "new", ["phone"]);
    await w.settle();
    await w.close("bob", "new");
    await w.pass(DAY);
    for (let round = 0; round < 6; round += 1) {
      if (round === rotatesAt) await w.visit("laptop");
      await w.visit("bob", "new");
    }
    for (const name of ["laptop", "new"]) await w.open(name);
    await w.pass(120);
    for (const name of ["laptop", "new"])
      expect(await w.home(name).status()).toMatchObject({
        recoveries: [{ state: "adopted" }],
        keys: [of(2, "laptop", "new")],
      });
  },
);
