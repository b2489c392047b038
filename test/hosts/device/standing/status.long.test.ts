/** What `status()` says of vetoes, of waiting calls, and of a device whose standing changes. */
import { describe, expect, it } from "vitest";
import { rejected } from "../../../../dsl/index.ts";
import type { Home } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { pingPong } from "../../../fixtures/protocols/ping-pong/generated/ping-pong.protocol.ts";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";
import { DAY } from "../world/world.ts";

const latestRecovery = async (home: Home) => (await home.status()).recoveries.at(-1);

async function guarded(devices: readonly string[], cooldown = 2 * DAY) {
  const w = await Scene.create(devices, ["bob"], { cooldown });
  const phone = w.home("phone");
  await w.run(phone.makeKey("dkd", of(Math.min(2, devices.length), ...devices)));
  await w.run(phone.entrust("dkd", of(1, "bob")));
  return w;
}

describe("a veto", () => {
  /** Bob starts a recovery and closes his app, while the phone's user has yet to answer. */
  async function asked(w: Scene, name: string, lost?: string[]) {
    let answer: ((isWanted: boolean) => void) | undefined;
    w.device("phone").policy.recovery = () => new Promise((resolve) => (answer = resolve));
    await w.recover("bob", name, lost);
    await w.until(() => answer !== undefined, 60);
    await w.pass(20);
    await w.close("bob");
    return () => answer?.(false);
  }

  it("fails the attempt on every member, although its guardian is away", async () => {
    const w = await guarded(["phone", "laptop"]);
    (await asked(w, "new"))();
    await w.pass(5);
    for (const id of ["phone", "laptop", "new"]) {
      const { recoveries, pending } = await w.home(id).status();
      expect(recoveries, id).toMatchObject([{ state: "failed", waitingFor: [] }]);
      expect(
        pending.filter(({ kind }) => kind === "recovery"),
        id,
      ).toEqual([]);
    }
    await w.close("phone");
    expect(await latestRecovery(await w.open("phone"))).toMatchObject({ state: "failed" });
    await w.pass(3 * DAY);
    await w.visit("bob");
    expect(await latestRecovery(w.home("phone"))).toMatchObject({ state: "failed" });
  });

  it("leaves the attempt open until the relay has it", async () => {
    const w = await guarded(["phone"]);
    const veto = await asked(w, "new");
    w.offline("phone");
    veto();
    await w.pass(60);
    await w.close("phone");
    const phone = await w.open("phone");
    expect(await latestRecovery(phone)).toMatchObject({ state: "open", vetoedBy: ["phone"] });
    expect((await phone.status()).pending).toContainEqual(
      expect.objectContaining({ error: expect.stringContaining("veto has not reached") }),
    );
    w.online("phone");
    await w.pass(60);
    expect(await latestRecovery(phone)).toMatchObject({ state: "failed" });
  });

  it("leaves the attempt open while the guardian is at another relay", async () => {
    const w = await guarded(["phone"]);
    await asked(w, "new");
    await w.close("phone");
    w.device("phone").policy.recovery = () => false;
    const phone = await w.open("phone", { relay: "ws://second.invalid" });
    await w.pass(60);
    expect(await latestRecovery(phone)).toMatchObject({ state: "open", vetoedBy: ["phone"] });
    expect((await phone.status()).pending).toContainEqual(
      expect.objectContaining({ error: expect.stringContaining("bring bob online to confirm") }),
    );
    await w.close("phone");
    await w.open("phone", { relay: "ws://relay.invalid" });
    await w.visit("bob");
    expect(await latestRecovery(w.home("phone"))).toMatchObject({ state: "failed" });
  });

  it("is pending on a device that was removed as lost, until the relay has it", async () => {
    const w = await guarded(["phone", "laptop", "tablet"]);
    await w.run(w.home("laptop").lost("phone"));
    await w.close("laptop", "tablet");
    const veto = await asked(w, "new", ["laptop", "tablet"]);
    w.offline("phone");
    veto();
    await w.pass(60);
    expect((await w.home("phone").status()).pending).toMatchObject([{ kind: "recovery" }]);
    expect(w.device("phone").errors.splice(0)).toMatchObject([{ code: "NotAdmitted" }]);
  });

  it("leaves the attempt open on its guardian, which names the guardian that has yet to answer", async () => {
    const w = await Scene.create(["phone"], ["bob", "cy"]);
    const phone = w.home("phone");
    await w.run(phone.makeKey("dkd", of(1, "phone")));
    await w.run(phone.entrust("dkd", of(2, "bob", "cy")));
    await w.close("cy");
    w.device("phone").policy.recovery = () => false;
    const { recovered } = await w.recover("bob", "new");
    await w.pass(60);
    expect(await latestRecovery(phone)).toMatchObject({ state: "failed" });
    const { recoveries, pending } = await w.home("bob").status();
    expect(recoveries).toMatchObject([{ state: "open", vetoedBy: ["phone"] }]);
    expect(pending).toContainEqual(
      expect.objectContaining({ kind: "recovery", waitingFor: ["cy"] }),
    );
    await w.open("cy");
    await expect(w.run(recovered, 60)).rejects.toMatchObject({ reason: "Vetoed" });
  });

  it("is not seen in an attempt that expired while its guardian was closed", async () => {
    const w = await guarded(["phone", "laptop"]);
    await w.recover("bob", "new", ["laptop"]);
    await w.pass(60);
    await w.close("bob", "new", "phone", "laptop");
    await w.pass(22 * DAY);
    await w.open("phone");
    await w.pass(60);
    await w.open("bob");
    await w.pass(60);
    await w.recover("bob", "next", ["laptop"]);
    await w.pass(60);
    const left = ((await latestRecovery(w.home("next")))?.cooldownEndsAt ?? 0) - w.clock.now;
    expect(Math.round(left / DAY)).toBe(2);
  });

  it("leaves a second attempt open, which takes a quorum of vetoes", async () => {
    const w = await guarded(["phone", "laptop"]);
    (await asked(w, "new"))();
    await w.open("bob");
    await w.pass(60);
    (await asked(w, "newer"))();
    await w.pass(5);
    expect(await latestRecovery(w.home("phone"))).toMatchObject({
      add: ["newer"],
      state: "open",
      vetoedBy: ["phone"],
    });
  });
});

/** Looks in every epoch, and returns the members that the call was shown to wait for. */
async function awaitedBy(w: Scene, home: Home, call: Promise<unknown>): Promise<string[]> {
  let isSettled = false;
  void Promise.allSettled([call]).then(() => (isSettled = true));
  const awaited = new Set<string>();
  while (!(await w.within(() => isSettled, 1))) {
    const calls = (await home.status()).pending.filter(({ kind }) => kind === "call");
    expect(calls).not.toEqual([]);
    for (const { waitingFor, error } of calls) {
      expect([...waitingFor, ...(error === undefined ? [] : [error])]).not.toEqual([]);
      for (const id of waitingFor) awaited.add(id);
    }
  }
  return [...awaited].toSorted();
}

describe("a waiting call names whom it waits for", () => {
  it.each([
    { devices: ["phone"], awaited: ["new"] },
    { devices: ["phone", "laptop"], awaited: ["laptop", "new"] },
  ])("moveRelay after a recovery of $devices", async ({ devices, awaited }) => {
    const w = await guarded(devices);
    await w.close(...devices);
    await w.recover("bob", "new", ["phone"]);
    const home = w.home("new");
    await w.until(() => home.constitution.voters.some(({ id }) => id === "new"));
    await w.close("bob");
    const moving = home.moveRelay("ws://second.invalid");
    expect(await awaitedBy(w, home, moving)).toEqual(expect.arrayContaining(awaited));
    await moving;
  });

  it("sign, but not a device that has refused", async () => {
    const w = await Scene.create(["phone", "laptop", "tablet"]);
    const phone = w.home("phone");
    await w.run(phone.makeKey("sig", of(2, "phone", "laptop", "tablet")));
    await w.close("tablet");
    w.device("laptop").policy.sign = () => rejected("No", "the user refuses");
    const signing = phone.sign(LOGIN);
    expect(await awaitedBy(w, phone, signing)).toEqual(["tablet"]);
    await expect(w.run(signing)).rejects.toMatchObject({ code: "Timeout", missing: ["tablet"] });
  });

  it("moveRelay without a network", async () => {
    const w = await Scene.create(["phone"]);
    w.offline("phone");
    const phone = w.home("phone");
    expect(await awaitedBy(w, phone, phone.moveRelay("ws://second.invalid"))).toEqual([]);
  });

  it("a call on a backup that lacks the relay channel's key", async () => {
    const w = await Scene.create(["phone", "laptop"]);
    await w.run(w.home("phone").makeKey("sig", of(2, "phone", "laptop")));
    const backup = w.backup("phone");
    await w.run(w.home("phone").makeKey("dkd", of(2, "phone", "laptop")));
    await w.run(w.home("laptop").derive(MAIL));
    await w.add("laptop", "bob", "guardian");
    await w.run(w.home("laptop").removeDevice("bob"));
    await w.pass(60);
    await w.close("laptop");
    w.restore("phone", backup);
    const phone = await w.open("phone");
    expect(w.device("phone").errors.splice(0)).toMatchObject([{ code: "Storage" }]);
    expect(await awaitedBy(w, phone, phone.count("bills"))).toEqual(["laptop"]);
  });

  it("a ticket or a data key that has not arrived", async () => {
    const w = await Scene.create(["phone", "laptop"]);
    const [phone, eve] = [w.home("phone"), await w.account(["eve"])];
    const foreign = await w.run(eve.encrypt(Uint8Array.of(1)));
    expect(await awaitedBy(w, phone, phone.decrypt(foreign))).toEqual(["laptop"]);
    expect(await awaitedBy(w, phone, phone.checkTicket(new Uint8Array(33)))).toEqual(["laptop"]);
  });
});

describe("a device that is removed as lost while it is in use", () => {
  async function inUse() {
    const w = await guarded(["phone", "laptop", "tablet"]);
    const remove = async () => {
      await w.run(w.home("laptop").lost("phone"));
      expect(w.device("phone").errors.splice(0)).toMatchObject([{ code: "NotAdmitted" }]);
    };
    return { w, phone: w.home("phone"), remove };
  }

  it("tells its subscribers, and loses its lock and its invitations", async () => {
    const { w, phone, remove } = await inUse();
    const seen = new Set([phone.snapshot().standing]);
    phone.subscribe(() => seen.add(phone.snapshot().standing));
    const lock = await w.run(phone.lock("pay", { lease: "1d" }));
    const { code, joined } = await w.run(phone.invite());
    await remove();
    expect(lock.signal.reason).toMatchObject({ reason: "LockLost" });
    await expect(joined).rejects.toThrow("withdrawn");
    await expect(w.run(w.join("new", code))).rejects.toThrow("withdrawn");
    expect(await phone.status()).toMatchObject({ recoverable: false, pending: [] });
    await w.close("phone");
    expect([...seen]).toEqual(["voter", "removed", "closed"]);
  });

  it("encrypts with a key that the remaining devices have", async () => {
    const { w, phone, remove } = await inUse();
    await remove();
    const ciphertext = await w.run(phone.encrypt(Uint8Array.of(7)));
    expect(await w.run(w.home("laptop").decrypt(ciphertext))).toEqual(Uint8Array.of(7));
  });

  it("can have a session with its guardian, and fails the run of one with a remaining device", async () => {
    const { w, phone, remove } = await inUse();
    await remove();
    w.home("bob").handle(pingPong, () => ({ onRun: () => undefined }), { with: ["unknown"] });
    const start = (ponger: string) =>
      phone.start(pingPong, { participants: { pinger: "phone", ponger }, params: { rounds: 1 } });
    await w.run(start("bob").result);
    const { session, result } = start("laptop");
    await expect(w.run(result, 0)).rejects.toMatchObject({
      code: "InvalidState",
      todo: expect.stringContaining("contact the guardians"),
    });
    expect(phone.account.agent.ledger.events({ session: session.id })).toEqual([]);
  });

  it("is a voter again after a recovery from the two that removed it", async () => {
    const { w, phone, remove } = await inUse();
    const key = await w.run(phone.derive(MAIL));
    await remove();
    await w.close("laptop", "tablet");
    await w.run((await w.recover("bob", "new", ["laptop", "tablet"])).recovered);
    expect((await phone.status()).standing).toBe("voter");
    expect(await w.run(phone.derive(MAIL))).toEqual(key);
  });
});

it("lets two devices that a recovery has replaced use their key, while both are online", async () => {
  const w = await guarded(["phone", "laptop"]);
  const key = await w.run(w.home("phone").derive(MAIL));
  await w.close("phone", "laptop");
  await w.run((await w.recover("bob", "new")).recovered);
  const phone = await w.open("phone");
  await w.pass(60);
  await expect(w.run(phone.derive(MAIL), 0)).rejects.toThrow(
    /removed by a recovery to new.*connected: laptop/,
  );
  await w.open("laptop");
  await w.pass(60);
  expect(await w.run(phone.derive(MAIL))).toEqual(key);
  for (const id of ["phone", "laptop"])
    expect(w.device(id).errors.splice(0)).toMatchObject([{ code: "NotAdmitted" }]);

  // A call just after opening waits for the connection, and then shows whose answer it lacks.
  await w.close("phone");
  let approve: (isWanted: boolean) => void = () => undefined;
  w.device("laptop").policy.derive = () => new Promise((resolve) => (approve = resolve));
  w.offline("phone");
  const deriving = (await w.open("phone")).derive(MAIL);
  w.online("phone");
  await w.pass(10);
  expect((await w.home("phone").status()).pending).toEqual([
    { kind: "call", subject: "key derivation", waitingFor: ["laptop"] },
  ]);
  approve(true);
  expect(await w.run(deriving)).toEqual(key);
  expect(w.device("phone").errors.splice(0)).toMatchObject([{ code: "NotAdmitted" }]);
});

describe("the new device of a recovery", () => {
  it.each([
    { cooldown: 2, after: 0 },
    { cooldown: DAY, after: DAY - 3 },
  ])("waits in decrypt for a cooldown that is almost over: %j", async ({ cooldown, after }) => {
    const w = await guarded(["phone"], cooldown);
    const ciphertext = await w.run(w.home("phone").encrypt(Uint8Array.of(7)));
    await w.settle();
    await w.close("phone");
    await w.recover("bob", "new");
    if (after > 0) await w.pass(after);
    expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(Uint8Array.of(7));
  });

  it("is not left behind if the devices change the account instead", async () => {
    const w = await guarded(["phone", "laptop", "tablet"]);
    await w.close("phone");
    await w.recover("bob", "new", ["phone"]);
    await w.run(w.home("laptop").lost("phone"));
    await w.pass(3 * DAY);
    const { standing, recoveries } = await w.home("new").status();
    expect([standing, recoveries[0]?.state]).toEqual(["awaiting-recovery", "failed"]);
  });
});

describe("a device that is left behind", () => {
  /** The tablet's thief imposes a membership without the desk. */
  async function afterOverride() {
    const w = await Scene.create(["phone", "laptop", "desk", "tablet"]);
    await w.run(w.home("phone").makeKey("sig", of(2, "phone", "tablet")));
    await w.run(w.home("phone").makeKey("dkd", of(2, "phone", "laptop", "desk")));
    const tablet = w.home("tablet");
    const roster = changedByHand(tablet.account.agent.ledger, { remove: ["desk"] });
    return { w, phone: w.home("phone"), override: () => w.run(tablet.adopt(roster)) };
  }

  it("encrypts at once while its relay does not answer", async () => {
    const { w, override } = await afterOverride();
    await override();
    await w.pass(60);
    await w.close("phone");
    w.relay.stalled.add("relay.invalid");
    const phone = await w.open("phone");
    expect(phone.snapshot().standing).toBe("left-behind");
    await w.run(phone.encrypt(Uint8Array.of(7)), 0);
  });

  it("still works with the devices that it reaches, and can remove the one that is ahead", async () => {
    const { w, phone, override } = await afterOverride();
    await override();
    await w.pass(120);
    expect((await phone.status()).standing).toBe("left-behind");
    await w.run(phone.derive(MAIL));

    await w.close("laptop", "desk", "tablet");
    await w.pass(60);
    await expect(w.run(phone.derive(MAIL), 0)).rejects.toThrow("such as a manual override");
    const removal = phone.lost("tablet", { abandonKeys: true });
    await w.pass(60);
    for (const id of ["laptop", "desk"]) await w.open(id);
    await w.run(removal);
    expect((await phone.status()).standing).toBe("voter");
  });

  it("still knows that after a restart without a network, until it adopts the roster", async () => {
    const { w, override } = await afterOverride();
    await override();
    await w.pass(120);
    await w.close("phone");
    w.offline("phone");
    const phone = await w.open("phone");
    expect(phone.snapshot().standing).toBe("left-behind");
    await w.run(phone.adopt(w.home("tablet").account.agent.ledger.state.roster));
    expect((await phone.status()).standing).toBe("voter");
  });

  it("gives the real cause for a call that had begun", async () => {
    const { w, phone, override } = await afterOverride();
    await w.close("laptop", "desk");
    w.offline("phone");
    await override();
    await w.pass(120);
    const signing = phone.sign(LOGIN, { pace: 4 });
    w.online("phone");
    await expect(w.run(signing)).rejects.toMatchObject({
      code: "InvalidState",
      todo: expect.stringContaining("pass the roster of a current member"),
    });
  });
});
