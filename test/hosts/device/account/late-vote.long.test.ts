/** A change lacks only the vote of one device, which is switched on after an override or a recovery. */
import { expect, it } from "vitest";
import { changedByHand } from "../../../../runtime/index.ts";
import { votedBy } from "../../../../runtime/membership/proceedings.ts";
import { DAY, HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";
import { enter, makeKit } from "../kits/scene.ts";

const three = ["laptop", "phone", "tablet"];

const heldVote = (cause: "relay" | "recovery") => ({
  kind: "vote",
  subject: "the next membership",
  waitingFor: [],
  error: expect.stringContaining(cause === "relay" ? "read the relay" : "isWanted") as unknown,
});

/** The tablet crashes just after it has said that it is ready to vote. */
async function withoutLastVote(before?: (w: Scene) => Promise<unknown>) {
  const w = await Scene.create(three, ["bob", "carol"]);
  await w.run(w.home("laptop").makeKey("dkd", of(2, ...three)));
  await w.run(w.home("laptop").entrust("dkd", of(1, "bob")));
  await before?.(w);
  const { agent, keeper } = w.on("laptop");
  // The laptop stops in the middle of the round, and finishes it after a restart.
  agent.ledger.subscribe(({ author, step }) => {
    if (author === "laptop" && step.startsWith("SupportConstitution.approved")) keeper.close();
  });
  await expect(w.run(keeper.change({ remove: ["carol"] }))).rejects.toThrow("closed");
  await w.pass(60);
  for (const id of ["tablet", "laptop"]) w.crash(id);
  const { ledger } = (await w.open("laptop")).account.agent;
  await w.pass(120);
  expect(three.map((id) => votedBy(ledger, id).length)).toEqual([1, 1, 0]);
  return w;
}

it("reports no fork when a device votes after an override has removed it", async () => {
  const w = await withoutLastVote();
  const { ledger } = w.on("laptop").agent;
  const roster = changedByHand(ledger, { remove: ["tablet"] });
  const members = ["laptop", "phone", "bob"];
  for (const id of members) await w.run(w.home(id).adopt(roster));
  await w.pass(120);
  await w.open("tablet");
  await w.pass(120);
  expect(w.home("tablet").constitution.former).toMatchObject([{ id: "carol" }]);
  for (const id of members) {
    expect(w.home(id).constitution.former).toMatchObject([{ id: "tablet" }]);
    expect((await w.home(id).status()).forks).toHaveLength(0);
  }
});

it("casts no vote after a recovery, so that a survivor that was closed can follow", async () => {
  const w = await withoutLastVote();
  await w.close("phone");
  const { recovered } = await w.recover("bob", "new", ["tablet"]);
  recovered.catch(() => undefined);
  await w.pass(3 * DAY);
  for (const id of ["tablet", "phone"]) {
    await w.open(id);
    await w.pass(120);
  }
  expect(w.device("tablet").errors.splice(0).join()).toContain("this device was removed");
  expect(w.home("phone").constitution.hash).toBe(w.home("new").constitution.hash);
  expect(await w.home("phone").status()).toMatchObject({ standing: "voter", forks: [] });
});

it.each([
  ["at once", ["phone"], true],
  ["at once, if no device is lost", [], true],
  ["an hour after it has opened", ["phone"], false],
])(
  "follows a recovery instead of voting, on a survivor that connects %s",
  async (_, lost, isOnline) => {
    const w = await withoutLastVote();
    await w.close("laptop", "phone");
    const { recovered } = await w.recover("bob", "new", lost);
    recovered.catch(() => undefined);
    await w.pass(3 * DAY);
    w.device("tablet").policy = { recovery: () => w.sleep(600).then(() => true) };
    if (!isOnline) w.offline("tablet");
    await w.open("tablet");
    await w.pass(HOUR);
    w.online("tablet");
    await w.pass(HOUR);
    await w.open("laptop");
    await w.pass(120);
    for (const id of ["tablet", "laptop"])
      expect(w.home(id).constitution.hash).toBe(w.home("new").constitution.hash);
  },
);

it.each([[{}], [{ cooldown: "1h" }]] as const)(
  "follows the recovery of a kit made with %o instead of voting",
  async (options) => {
    let words: readonly string[] = [];
    const w = await withoutLastVote(async (scene) => {
      ({ words } = await makeKit(scene, "laptop", options));
    });
    await w.close("laptop", "phone");
    await enter(w, "new", words, { lost: ["phone"] });
    await w.open("new");
    await w.pass(DAY);
    w.device("tablet").policy = { recovery: () => w.sleep(600).then(() => true) };
    await w.open("tablet");
    await w.pass(HOUR);
    expect(w.home("tablet").constitution.voters).toContainEqual(
      expect.objectContaining({ id: "new" }),
    );
  },
);

it("shows that its vote waits for the relay, and casts it on reconnecting", async () => {
  // With a kit, the vote also waits for the first page of the succession on the new connection.
  const w = await withoutLastVote((scene) => makeKit(scene, "laptop"));
  await w.close("laptop", "phone", "bob", "carol");
  // The tablet reads the end of the round, and stops before it can vote.
  w.offline("tablet");
  (await w.open("tablet")).account.keeper.close();
  w.online("tablet");
  await w.pass(120);
  expect(w.home("tablet").constitution.former).toHaveLength(0);
  await w.close("tablet");
  w.offline("tablet");
  const tablet = await w.open("tablet");
  await w.pass(HOUR);
  expect(tablet.constitution.former).toHaveLength(0);
  expect((await tablet.status()).pending).toContainEqual(heldVote("relay"));
  w.online("tablet");
  await w.pass(120);
  expect(tablet.constitution.former).toMatchObject([{ id: "carol" }]);
  expect((await tablet.status()).pending).not.toContainEqual(heldVote("relay"));
});

it("casts its vote once its user has refused the recovery", async () => {
  const w = await withoutLastVote();
  await w.close("laptop", "phone");
  const { recovered } = await w.recover("bob", "new", []);
  recovered.catch(() => undefined);
  await w.pass(3 * DAY);
  w.device("tablet").policy = { recovery: () => w.sleep(600).then(() => false) };
  await w.open("tablet");
  await w.pass(60);
  expect((await w.home("tablet").status()).pending).toContainEqual(heldVote("recovery"));
  await w.pass(HOUR);
  expect(w.device("tablet").errors.splice(0).join()).toContain("has not agreed");
  expect(w.home("tablet").constitution.former).toMatchObject([{ id: "carol" }]);
});

it("follows a recovery instead of completing its own report of the same loss", async () => {
  const w = await Scene.create(three, ["bob"]);
  await w.run(w.home("laptop").makeKey("dkd", of(2, ...three)));
  await w.run(w.home("laptop").entrust("dkd", of(1, "bob")));
  await w.close("tablet", "phone");
  void w
    .home("laptop")
    .lost("tablet")
    .catch(() => undefined);
  await w.pass(60);
  w.crash("laptop");
  await w.open("phone");
  await w.pass(60);
  await w.close("phone");
  const { recovered } = await w.recover("bob", "new", ["tablet"]);
  recovered.catch(() => undefined);
  await w.pass(3 * DAY);
  w.device("laptop").policy = { recovery: () => w.sleep(600).then(() => true) };
  await w.open("laptop");
  await w.pass(60);
  expect((await w.home("laptop").status()).pending).toContainEqual({
    ...heldVote("recovery"),
    kind: "removal",
    subject: "tablet",
  });
  await w.pass(HOUR);
  expect(w.home("laptop").constitution.hash).toBe(w.home("new").constitution.hash);
});
