/** What the members of an account can read of an application's sessions. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { event } from "../../../../dsl/index.ts";
import { cooldown } from "../../../../examples/10-cooldown/generated/cooldown.protocol.ts";
import { readLedger } from "../../../../hosts/device/disk/ledger-readers.ts";
import { Rewrap } from "../../../../hosts/device/account/operations/rewrap.ts";
import { SessionReaders } from "../../../../hosts/device/account/session-readers.ts";
import type { Home } from "../../../../hosts/device/index.ts";
import { RelayChannel } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { takeLockProtocol } from "../../../../protocols/index.ts";
import { fromHex, toHex } from "../../../../runtime/crypto/hash.ts";
import { EVENT_LIMITS, readEvent } from "../../../../runtime/event/envelope.ts";
import { decryptOrigin, isEncrypted } from "../../../../runtime/event/origin-keys.ts";
import { isOpeningStep } from "../../../../runtime/event/record.ts";
import * as format from "../../../../runtime/format.ts";
import { checkReceipt, makeReceipt, openSession } from "../../../../runtime/index.ts";
import type { Ledger, Receipt, SignedEvent } from "../../../../runtime/index.ts";
import { UPGRADE_WAIT } from "../../../../runtime/ledger/format-support.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import type { KeyRecord } from "../../../../runtime/session/host/encryption.ts";
import { sessionOn } from "../../../../runtime/session/journal/opened-session.ts";
import * as write from "../../../../runtime/session/send/write.ts";
import { auction } from "../../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { clinic } from "../../../fixtures/protocols/clinic/generated/clinic.protocol.ts";
import { course } from "../../../fixtures/protocols/clinic/generated/course.protocol.ts";
import { payment } from "../../../fixtures/protocols/payment/generated/payment.protocol.ts";
import { protectedUpdate } from "../../../fixtures/protocols/protected-update/generated/protected-update.protocol.ts";
import { Scene, of } from "../account/scene.ts";

const MARK = "marked";
const ANYONE = { with: ["device", "guardian"] } as const;
const DOCTOR = { actions: { doctor: { Diagnosis: () => "marked-diagnosis" } } };
const ALL = ["ward", "symptom", "diagnosis"].map((each) => `${MARK}-${each}`);

function ledgerOf(w: Scene, name: string): Ledger {
  return w.on(name).agent.ledger;
}

/** Returns the plaintext of all that is sent through the relay from now on, as every member can decrypt it. */
function tapRelay(): () => readonly Uint8Array[] {
  const seal = vi.spyOn(RelayChannel.prototype, "seal");
  onTestFinished(() => seal.mockRestore());
  return () => seal.mock.calls.map(([message]) => message);
}

/** The marked words in a member's folder, in its ledger as it reads it, and in these messages. */
function marksOf(w: Scene, name: string, traffic: readonly Uint8Array[] = []): readonly string[] {
  const ledger = ledgerOf(w, name);
  const sessions = ledger.state.sessions();
  const read = sessions.map(({ id }) => [
    sessionOn(ledger, id)?.params,
    ledger.events({ session: id }).map(({ payload }) => payload),
  ]);
  const files = [...w.backup(name).folders.values()].flatMap((folder) => [...folder.values()]);
  const raw = [...files, ...traffic].map((bytes) => Buffer.from(bytes).toString("latin1"));
  const text = [JSON.stringify([sessions, read]), ...raw].join("\n");
  return [...new Set(text.match(/marked-[a-z]+|Malingerer/g))].toSorted();
}

function consult(w: Scene, patient: string, doctor: string, symptom = "marked-symptom") {
  return w.home(patient).start(clinic, {
    participants: { patient, doctor },
    params: { ward: "marked-ward", at: 1 },
    actions: { patient: { Symptom: () => symptom } },
  });
}

/** Runs a consultation, and returns its id once every member has its events. */
async function consulted(w: Scene, patient: string, doctor: string): Promise<string> {
  const stop = w.home(doctor).handle(clinic, () => DOCTOR, ANYONE);
  const run = consult(w, patient, doctor);
  expect(await w.run(run.result, 60)).toBe("marked-diagnosis");
  await w.settle();
  stop();
  return run.session.id;
}

function expectReadable(home: Home, session: string): void {
  const text = JSON.stringify(home.receipt(session));
  for (const word of ALL) expect(text).toContain(word);
  expect(checkReceipt(text)).toMatchObject({ outcome: { status: "completed" }, doubts: [] });
}

/** Makes the next starter publish other copies of its secret. */
function changeFirstCopies(change: (copies: KeyRecord["copies"]) => KeyRecord["copies"]): void {
  const share: SessionReaders["share"] = Reflect.get(SessionReaders.prototype, "share");
  const spy = vi.spyOn(SessionReaders.prototype, "share");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(async function (this: SessionReaders, sharing) {
    const own = (await share.call(this, sharing)) ?? expect.unreachable();
    return { ...own, copies: change(own.copies) };
  });
}

/** Keeps a device from the data key that a removal brings. Returns a function that gives it the key. */
async function withholdDataKey(w: Scene, name: string): Promise<() => void> {
  const { sessionKeys = expect.unreachable() } = ledgerOf(w, name);
  const add = vi.spyOn(sessionKeys, "add").mockReturnValue();
  await w.add("laptop", "old");
  await remove(w, "old");
  return () => {
    const withheld = add.mock.calls.flatMap(([keys]) => keys);
    add.mockRestore();
    sessionKeys.add(withheld);
  };
}

async function remove(w: Scene, name: string, by = "laptop"): Promise<void> {
  await w.run(w.home(by).removeDevice(name));
  await w.close(name);
  w.device(name).errors.length = 0;
  await w.settle();
}

/** The laptop reports the tablet as lost, and the phone's user takes an hour to answer. */
async function reportTablet(w: Scene): Promise<void> {
  w.device("phone").policy.change = () => w.sleep(3600).then(() => true);
  w.home("laptop")
    .lost("tablet")
    .catch(() => undefined);
  await w.pass(10);
}

async function withoutTablet(guardians: readonly string[] = []): Promise<Scene> {
  const w = await Scene.create(["laptop", "phone", "tablet"], guardians);
  await w.close("tablet");
  await w.pass(60);
  return w;
}

/** A consultation that waits long for its doctor. */
function consultSlowly(w: Scene, patient: string, doctor: string) {
  return w.home(patient).start(clinic, {
    participants: { patient, doctor },
    params: { ward: "marked-ward", at: 1 },
    actions: { patient: { Symptom: () => "marked-symptom" } },
    pace: 100,
  });
}

function declinedFor(word: string): object {
  return { reason: "Declined", detail: expect.stringContaining(word) };
}

function signedIn({ proof }: Receipt): readonly SignedEvent[] {
  return proof.events.flatMap((hex) => {
    const reading = readEvent(fromHex(hex), EVENT_LIMITS);
    return reading.ok ? reading.event : [];
  });
}

describe("a guardian without a role", () => {
  it("learns no params, payload, call or reason, and computes the devices' state", async () => {
    const traffic = tapRelay();
    const w = await Scene.create(["laptop", "phone"], ["aunt"]);
    const id = await consulted(w, "laptop", "phone");

    const stop = w.home("phone").handle(clinic, () => DOCTOR);
    const rejection = consult(w, "laptop", "phone", "none");
    await expect(w.run(rejection.result)).rejects.toMatchObject({ detail: "Malingerer" });
    await w.settle();
    expect(w.device("phone").errors.splice(0)).toMatchObject([
      { blamed: [{ reason: "Malingerer" }] },
    ]);
    stop();
    w.home("phone").handle(clinic, () => ({ decline: "marked-refusal" }));
    const declined = consult(w, "laptop", "phone");
    await expect(w.run(declined.result)).rejects.toMatchObject({ detail: "marked-refusal" });
    await w.add("laptop", "uncle", "guardian");
    await w.settle();

    expect(marksOf(w, "phone")).toEqual(["Malingerer", ...ALL, "marked-refusal"].toSorted());
    expect(ledgerOf(w, "laptop").state.session(declined.session.id)).toMatchObject({
      reason: expect.stringContaining("marked-refusal"),
      blamed: [],
    });
    expect(traffic().length).toBeGreaterThan(20);
    for (const guardian of ["aunt", "uncle"]) {
      const { state } = ledgerOf(w, guardian);
      expect(marksOf(w, guardian, traffic())).toEqual([]);
      expect(state.session(id)?.status).toBe("Completed");
      expect(state.session(rejection.session.id)).toMatchObject({
        status: "Aborted",
        reason: "Encrypted",
        blamed: [{ device: "laptop", reason: "Encrypted" }],
      });
      expect(state.hash()).toEqual(ledgerOf(w, "laptop").state.hash());
      expect(() => w.home(guardian).receipt(id)).toThrow(
        /encrypted, and this member lacks its key/,
      );
    }
  });

  it("finds no hash that confirms a guess, and no length that tells two answers apart", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt"]);
    const [id, same] = [
      await consulted(w, "laptop", "phone"),
      await consulted(w, "laptop", "phone"),
    ];
    const seen = ledgerOf(w, "aunt").events({ session: id });
    const dates = [...seen, ...ledgerOf(w, "aunt").events({ session: same })]
      .map(({ step }) => step)
      .filter((step) => step.startsWith("computed.until."));
    expect(dates).toHaveLength(2);
    expect(dates[0]).not.toBe(dates[1]);

    const sizes = new Set<number>();
    w.home("phone").handle(clinic, () => DOCTOR);
    for (const symptom of ["yes", "no"]) {
      const { session, result } = consult(w, "laptop", "phone", symptom);
      await w.run(result);
      for (const { bytes } of ledgerOf(w, "laptop").events({
        session: session.id,
        step: "Symptom",
      }))
        sizes.add(bytes.length);
    }
    expect(sizes.size).toBe(1);
  });

  it("learns nothing of later segments, a group-signed event and its draft, or a call of a built-in protocol", async () => {
    const traffic = tapRelay();
    const w = await Scene.create(["laptop", "phone", "tablet"], ["aunt"]);
    const [laptop, phone, tablet] = [w.home("laptop"), w.home("phone"), w.home("tablet")];
    await w.run(laptop.makeKey("sig", of(2, "laptop", "phone")));

    phone.handle(course, () => ({}));
    const participants = { patient: "laptop", doctor: "phone" };
    await w.run(laptop.start(course, { participants, params: { drug: "marked-drug" } }).result);

    const inputs = { limit: 10 };
    for (const home of [phone, tablet]) home.handle(payment, () => ({ inputs }));
    const paid = laptop.start(payment, {
      participants: { treasurer: "laptop", member: ["phone", "tablet"] },
      params: { bill: "marked-bill", amount: 5 },
      inputs,
    });
    expect(await w.run(paid.result)).toEqual({ bill: "marked-bill", amount: 5 });

    const register = (home: Home, value: string) => ({
      keeper: home.account.keeper,
      register: { version: 0, value, token: 0 },
    });
    for (const home of [phone, tablet])
      home.handle(protectedUpdate, () => ({ inputs: register(home, "") }));
    const lock = { operation: "register", lease: 600, quorum: 3, tries: 1 };
    const updated = laptop.start(protectedUpdate, {
      participants: { writer: "laptop", reader: ["laptop", "phone", "tablet"] },
      params: { lock, quorum: 2 },
      inputs: register(laptop, "marked-value"),
    });
    await w.run(updated.result);
    await w.settle();

    expect(marksOf(w, "phone")).toEqual(["marked-bill", "marked-drug", "marked-value"]);
    expect(marksOf(w, "aunt", traffic())).toEqual([]);
    const aunt = ledgerOf(w, "aunt");
    const named = (name: string) =>
      aunt.state.sessions().filter(({ protocol }) => protocol === name);
    expect(named("course").length).toBeGreaterThan(2);
    expect(named("event-signing")).toHaveLength(1);
    const records = [
      "course",
      "payment",
      "event-signing",
      "protected-update",
      takeLockProtocol.name,
    ]
      .flatMap(named)
      .filter(({ id }) => isEncrypted(sessionOn(aunt, id)?.origin ?? expect.unreachable()))
      .flatMap(({ id }) => aunt.events({ session: id }))
      .filter(({ step }) => !isOpeningStep(step) && !step.startsWith("completed."));
    expect(records.map(({ type }) => type)).toEqual(
      expect.arrayContaining(["SessionConfirmed", "SessionComputed", "OrderPayment"]),
    );
    for (const { payload } of records)
      expect(payload).toEqual({ encrypted: expect.any(Uint8Array) });
    const [call] = phone.receipt(updated.session.id).calls ?? [];
    expect(call).toMatchObject({
      protocol: takeLockProtocol.name,
      params: expect.stringContaining("lease: 600"),
    });
    expect(sessionOn(aunt, call?.session ?? "")?.params).toBeInstanceOf(Uint8Array);
    expect(sessionOn(ledgerOf(w, "phone"), call?.session ?? "")?.params).toMatchObject(lock);
  });

  it("cannot open a session among the devices, whose secret it would know", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt"]);
    const handler = vi.fn<() => object>(() => ({}));
    for (const name of ["laptop", "phone"]) w.home(name).handle(course, handler, ANYONE);
    const { ledger, device, time } = w.on("aunt").agent;
    const session = openSession({
      roster: ledger.state.roster,
      script: course.scripts.doctor,
      params: { drug: "any" },
      participants: { patient: "laptop", doctor: "phone" },
      nonce: new Uint8Array(16),
    });
    write.announce({ ledger, device, time, session });
    await w.settle();
    expect(ledgerOf(w, "phone").state.session(session.id)?.status).toBe("Pending");
    expect(handler).not.toHaveBeenCalled();
  });
});

describe("a guardian with a role", () => {
  it.each([
    ["joins", "laptop", "aunt"],
    ["starts", "aunt", "laptop"],
  ])("%s a session that all devices and no other guardian can read", async (_, patient, doctor) => {
    const traffic = tapRelay();
    const w = await Scene.create(["laptop", "phone"], ["aunt", "uncle"]);
    const id = await consulted(w, patient, doctor);
    await w.close("aunt");
    await w.open("aunt");
    for (const name of ["aunt", "laptop", "phone"]) expectReadable(w.home(name), id);
    expect(marksOf(w, "uncle", traffic())).toEqual([]);
    const other = await consulted(w, "laptop", "phone");
    expect(() => w.home("aunt").receipt(other)).toThrow(/lacks its key/);
  });

  it("joins a session that began while it was closed", async () => {
    const w = await Scene.create(["laptop"], ["aunt"]);
    await w.close("aunt");
    const run = consult(w, "laptop", "aunt");
    await w.pass(5);
    await w.open("aunt");
    await w.pass(5);
    await w.close("aunt");
    (await w.open("aunt")).handle(clinic, () => DOCTOR, ANYONE);
    expect(await w.run(run.result, 60)).toBe("marked-diagnosis");
  });

  it("records its end after an abort that it missed, so that the starter can undo its step", async () => {
    const w = await Scene.create(["laptop"], ["aunt"]);
    await w.close("aunt");
    const undo = vi.fn<() => void>();
    const run = w.home("laptop").start(clinic, {
      participants: { patient: "laptop", doctor: "aunt" },
      params: { ward: "marked-ward", at: 1 },
      actions: { patient: { Symptom: { run: () => "marked-symptom", undo } } },
    });
    await w.pass(5);
    run.cancel();
    await w.pass(5);
    await w.open("aunt");
    await w.settle();
    const ends = ledgerOf(w, "laptop").events({ session: run.session.id, step: "aborted.doctor" });
    expect(ends).toHaveLength(1);
    expect(undo).toHaveBeenCalledOnce();
  });

  it("cannot hide the session from one participant", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt", "uncle"]);
    changeFirstCopies((copies) => ({ ...copies, phone: new Uint8Array(8) }));
    const inputs = { limit: 20, address: "Elm" };
    const handler = vi.fn<() => { decline: string }>(() => ({ decline: "seen" }));
    w.home("phone").handle(auction, handler, ANYONE);
    w.home("aunt").start(auction, {
      participants: { seller: "aunt", bidder: ["uncle", "phone"] },
      params: { item: "a clock", least: 10 },
      inputs,
      pace: 100,
    });
    await w.pass(5);
    expect(handler).not.toHaveBeenCalled();
    w.home("uncle").handle(auction, () => ({ inputs, onRun: () => undefined }), ANYONE);
    await w.until(() => handler.mock.calls.length > 0, 5);
  });

  it("gets no answer to an encrypted session of the account's own protocols", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    const { agent, keeper } = w.on("laptop");
    const params = { operation: "backup", lease: 600, quorum: 2, tries: 1 };
    const { session, result } = agent.start(takeLockProtocol, {
      participants: { holder: "laptop", voter: ["laptop", "phone"] },
      params,
      inputs: { keeper },
      isEncrypted: true,
    });
    await expect(w.run(result)).rejects.toHaveProperty("code");
    const phone = ledgerOf(w, "phone");
    expect(sessionOn(phone, session.id)?.params).toMatchObject(params);
    expect(phone.events({ session: session.id, authors: ["phone"] })).toEqual([]);
  });
});

describe("a device", () => {
  it("reads a session in which it had no role, also if it joined later, restarted, or is closed", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    const id = await consulted(w, "laptop", "phone");
    await w.add("laptop", "desk");
    await w.settle();
    await w.close("tablet");
    const files = w.device("tablet").disk.mount(
      () => true,
      () => expect.unreachable("a reader wrote"),
    );
    const stored = makeReceipt(readLedger("/aura/ledger", files).ledger, id);
    await w.open("tablet");
    for (const name of ["desk", "tablet"]) expectReadable(w.home(name), id);
    expect(stored).toEqual(w.home("tablet").receipt(id));
  });

  it("has the history of its run, with the messages of its calls", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    w.home("phone").handle(clinic, () => DOCTOR);
    const run = consult(w, "laptop", "phone");
    await w.run(run.result);
    const entries = [];
    for await (const entry of run.history()) entries.push(entry);
    expect(JSON.stringify(entries)).toContain("opinion on a case of marked-symptom");
  });

  it("reads old sessions once it is recovered, and not before", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt", "uncle"], { cooldown: 600 });
    await w.run(w.home("laptop").makeKey("dkd", of(2, "laptop", "phone")));
    await w.run(w.home("laptop").entrust("dkd", of(2, "aunt", "uncle")));
    const id = await consulted(w, "laptop", "phone");
    await w.close("laptop", "phone");
    const { recovered } = await w.recover("aunt", "new");
    await w.pass(60);
    expect(ledgerOf(w, "new").state.session(id)?.status).toBe("Completed");
    expect(marksOf(w, "new")).toEqual([]);
    await w.run(recovered);
    await w.settle();
    expectReadable(w.home("new"), id);
  });

  it("waits for the key instead of declining or blaming", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    const giveKey = await withholdDataKey(w, "phone");
    w.home("phone").handle(clinic, () => DOCTOR);
    const run = consult(w, "laptop", "phone");
    await w.pass(20);
    expect(ledgerOf(w, "phone").events({ session: run.session.id, authors: ["phone"] })).toEqual(
      [],
    );
    giveKey();
    expect(await w.run(run.result, 30)).toBe("marked-diagnosis");
  });

  it("that was removed reads no later session, also if its starter had not heard of that", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
    w.offline("desk");
    await w.pass(60);
    await w.run(w.home("laptop").removeDevice("tablet"));
    await w.close("tablet");
    w.device("tablet").errors.length = 0;
    const later = await consulted(w, "laptop", "phone");
    w.home("phone").handle(clinic, () => DOCTOR);
    const unaware = consult(w, "desk", "phone");
    await w.pass(1);
    w.online("desk");
    await expect(w.run(unaware.result)).rejects.toThrow("has been removed could read");

    const files = w.device("tablet").disk.mount(
      () => true,
      () => undefined,
    );
    const thief = readLedger("/aura/ledger", files).ledger;
    for (const session of [later, unaware.session.id])
      for (const { bytes } of ledgerOf(w, "laptop").events({ session })) thief.append(bytes);
    expect(thief.state.session(later)?.status).toBe("Completed");
    expect(() => makeReceipt(thief, later)).toThrow(/lacks its key/);
    expect(JSON.stringify(makeReceipt(thief, unaware.session.id))).not.toContain("diagnosis");
  });

  it("cancels its start once it hears of a removal, if nobody has joined", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
    w.offline("desk");
    await w.pass(60);
    await w.run(w.home("laptop").removeDevice("tablet"));
    await w.close("tablet", "phone");
    w.device("tablet").errors.length = 0;
    const run = w.home("desk").start(clinic, {
      participants: { patient: "desk", doctor: "phone" },
      params: { ward: "marked-ward", at: 1 },
      actions: { patient: { Symptom: () => w.sleep(600).then(() => "marked-symptom") } },
      pace: 100,
    });
    await w.pass(1);
    w.online("desk");
    await expect(w.run(run.result, 300)).rejects.toMatchObject({ reason: "Cancelled" });
    await w.pass(600);
    expect(JSON.stringify(w.home("desk").receipt(run.session.id))).not.toContain("marked-symptom");
  });

  it("cancels a start that it resumes after a removal, if nobody has joined", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
    const actions = { patient: { Symptom: () => w.sleep(600).then(() => "marked-symptom") } };
    const { session, result } = w.home("desk").start(clinic, {
      participants: { patient: "desk", doctor: "phone" },
      params: { ward: "marked-ward", at: 1 },
      actions,
      pace: 1000,
    });
    result.catch(() => undefined);
    await w.pass(5);
    w.crash("desk");
    await remove(w, "tablet");
    const desk = await w.open("desk");
    await w.pass(30);
    desk.handle(clinic, () => ({
      actions,
      onRun: (run) => void run.result.catch(() => undefined),
    }));
    await w.pass(1200);
    expect(ledgerOf(w, "desk").state.session(session.id)?.reason).toContain("has been removed");
    expect(JSON.stringify(desk.receipt(session.id))).not.toContain("marked-symptom");
  });

  it("gets no answer from a guardian that knows of a loss", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"], ["aunt"]);
    await w.close("tablet");
    await w.pass(60);
    const run = consult(w, "laptop", "aunt");
    w.device("phone").policy.change = () => w.sleep(600).then(() => true);
    const removal = w.home("laptop").lost("tablet");
    await w.pass(5);
    w.home("aunt").handle(clinic, () => DOCTOR, ANYONE);
    await expect(w.run(run.result)).rejects.toMatchObject({
      reason: "Declined",
      detail: expect.stringContaining("reported lost"),
    });
    await w.run(removal);
  });

  it("starts no session while a lost device has the data key", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await w.close("tablet");
    await w.pass(60);
    w.device("phone").policy.change = () => w.sleep(120).then(() => true);
    w.home("phone").handle(clinic, () => DOCTOR);
    const removal = w.home("laptop").lost("tablet");
    await w.pass(10);
    const [waiting, dropped] = [consult(w, "laptop", "phone"), consult(w, "laptop", "phone")];
    await w.pass(10);
    dropped.cancel();
    await expect(w.run(dropped.result, 1)).rejects.toMatchObject({ reason: "Cancelled" });
    for (const { session } of [waiting, dropped])
      expect(ledgerOf(w, "laptop").events({ session: session.id })).toEqual([]);
    await w.run(removal);
    expect(await w.run(waiting.result, 60)).toBe("marked-diagnosis");
  });

  it("gets a session with a veto from any participant that can read it", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await withholdDataKey(w, "tablet");
    changeFirstCopies((copies) => ({ ...copies, tablet: new Uint8Array(8) }));
    const { sessionKeys } = ledgerOf(w, "tablet");
    const unwrapped = vi.spyOn(sessionKeys ?? expect.unreachable(), "addUnsealed");
    for (const name of ["phone", "tablet"]) w.home(name).handle(cooldown, () => ({}));
    const { result } = w.home("laptop").start(cooldown, {
      participants: { helper: "laptop", owner: ["phone", "tablet"] },
      params: { device: "desk" },
    });
    await w.run(result);
    expect(unwrapped.mock.calls.map(([{ author }]) => author)).toEqual(["phone"]);
  });

  it("resumes after a crash, in a later segment", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    w.home("phone").handle(course, () => ({}));
    const { result } = w.home("laptop").start(course, {
      participants: { patient: "laptop", doctor: "phone" },
      params: { drug: "marked-drug" },
    });
    let doses = 0;
    const stop = ledgerOf(w, "laptop").subscribe(({ step }) => {
      if (step !== "Dose" || (doses += 1) < 4) return;
      stop();
      w.crash("phone");
    });
    await w.until(() => w.device("phone").home === undefined, 10);
    (await w.open("phone")).handle(course, () => ({}));
    await w.run(result, 60);
  });
});

describe("a session that a removed or lost device could read", () => {
  it("is declined if the removal comes while the handler asks its user", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
    const handler = vi.fn<() => Promise<typeof DOCTOR>>(() => w.sleep(600).then(() => DOCTOR));
    w.home("phone").handle(clinic, handler);
    const { session } = consultSlowly(w, "laptop", "phone");
    await w.until(() => handler.mock.calls.length > 0, 5);
    // The starter would cancel the session itself.
    await w.close("laptop");
    await remove(w, "tablet", "phone");
    await w.pass(600);
    expect(ledgerOf(w, "phone").state.session(session.id)?.status).toBe("Aborted");
    expect(w.device("phone").errors.splice(0)).toMatchObject([declinedFor("removed")]);
  });

  it("is declined at once while a loss is reported", async () => {
    const w = await withoutTablet();
    const { result } = consultSlowly(w, "laptop", "phone");
    await reportTablet(w);
    w.home("phone").handle(clinic, () => DOCTOR);
    await expect(w.run(result, 2)).rejects.toMatchObject(declinedFor("lost"));
  });

  it("is not one that a guardian has with a single device, which keeps the secret to itself", async () => {
    const w = await withoutTablet(["aunt"]);
    await reportTablet(w);
    const id = await consulted(w, "aunt", "laptop");
    expectReadable(w.home("laptop"), id);
    expect(marksOf(w, "phone")).toEqual([]);
  });

  it("is declined by a guardian too", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet", "desk"], ["aunt"]);
    const { session } = consultSlowly(w, "laptop", "aunt");
    await w.pass(5);
    await w.close("laptop");
    await remove(w, "tablet", "phone");
    w.home("aunt").handle(clinic, () => DOCTOR, ANYONE);
    await w.pass(5);
    expect(ledgerOf(w, "phone").state.session(session.id)?.reason).toContain("has been removed");
  });

  it.each([
    ["another participant has wrapped its secret", "laptop"],
    ["that device is a participant", "tablet"],
  ])("is declined if %s", async (_, other) => {
    const w = await Scene.create(["laptop", "phone", "tablet"], ["aunt"]);
    const inputs = { limit: 20, address: "Elm" };
    w.home("laptop").handle(auction, () => ({ inputs, onRun: () => undefined }), ANYONE);
    const { session } = w.home("aunt").start(auction, {
      participants: { seller: "aunt", bidder: [other, "phone"] },
      params: { item: "a clock", least: 10 },
      inputs,
      pace: 100,
    });
    await w.pass(5);
    await remove(w, "tablet");
    const handler = vi.fn<() => { inputs: typeof inputs }>(() => ({ inputs }));
    w.home("phone").handle(auction, handler, ANYONE);
    await w.pass(5);
    expect(handler).not.toHaveBeenCalled();
    expect(
      ledgerOf(w, "aunt").events({
        session: session.id,
        step: "aborted.bidder",
        authors: ["phone"],
      }),
    ).toMatchObject([{ payload: { reason: expect.stringContaining("removed") } }]);
  });

  it("goes on to its threshold event if it was open before the report", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await w.run(w.home("laptop").makeKey("sig", of(2, "laptop", "phone")));
    await w.close("tablet");
    await w.pass(60);
    const { group = expect.unreachable() } = w.on("laptop").agent.host;
    const sign = group.sign.bind(group);
    vi.spyOn(group, "sign").mockImplementation((...given) =>
      w.sleep(20).then(() => sign(...given)),
    );
    const inputs = { limit: 10 };
    w.home("phone").handle(payment, () => ({ inputs }));
    const params = { bill: "marked-bill", amount: 5 };
    const participants = { treasurer: "laptop", member: ["phone"] };
    const { result } = w.home("laptop").start(payment, { participants, params, inputs });
    await w.pass(3);
    await reportTablet(w);
    expect(await w.run(result, 30)).toEqual(params);
  });
});

describe("a veto", () => {
  it("and an answer are written by a device that can get no data key", async () => {
    const w = await Scene.create(["laptop"], ["aunt"]);
    const keyAtHand = vi.spyOn(Rewrap.prototype, "keyAtHand").mockReturnValue(undefined);
    const currentKey = vi
      .spyOn(Rewrap.prototype, "currentKey")
      .mockRejectedValue(new Error("damaged"));
    onTestFinished(() => [keyAtHand, currentKey].forEach((spy) => spy.mockRestore()));
    await consulted(w, "aunt", "laptop");
    currentKey.mockReturnValue(new Promise(() => undefined));
    w.home("laptop").handle(clinic, () => ({ decline: "never" }), ANYONE);
    const { result } = consult(w, "aunt", "laptop");
    await expect(w.run(result, 2)).rejects.toMatchObject(declinedFor("never"));
  });

  it("can come from a device that lacks the starter's data key", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await withholdDataKey(w, "phone");
    const handler = vi.fn<() => { decline: string }>(() => ({ decline: "never" }));
    w.home("phone").handle(cooldown, handler);
    w.home("laptop").start(cooldown, {
      participants: { helper: "laptop", owner: ["phone", "tablet"] },
      params: { device: "desk" },
    });
    await w.pass(5);
    expect(handler).toHaveBeenCalledOnce();
  });
});

describe("the opening", () => {
  it("is written before start returns, if the data key is all that it needs", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    const { session } = consult(w, "laptop", "phone");
    expect(JSON.stringify(w.home("laptop").receipt(session.id))).toContain("marked-ward");
  });

  it("invites a guardian that has restarted since the key record", async () => {
    const w = await Scene.create(["laptop"], ["aunt"]);
    const announce = vi.spyOn(write, "announce").mockReturnValueOnce();
    onTestFinished(() => announce.mockRestore());
    const { result } = consultSlowly(w, "laptop", "aunt");
    await w.pass(5);
    await w.close("aunt");
    (await w.open("aunt")).handle(clinic, () => DOCTOR, ANYONE);
    await w.pass(5);
    write.announce(announce.mock.calls[0]?.[0] ?? expect.unreachable());
    expect(await w.run(result, 600)).toBe("marked-diagnosis");
  });
});

it("a cooldown shows in the status of a session for those who can read it", async () => {
  const w = await Scene.create(["laptop", "phone"], ["aunt"]);
  const { session } = consultSlowly(w, "laptop", "phone");
  await w.pass(2);
  const { ledger, device, time } = w.on("laptop").agent;
  write.writeRecordAlone(
    { ledger, device, time, session },
    {
      step: "Pause",
      event: event("StartCooldown", record({ until: integer() }), "device"),
      payload: { until: time.epoch() + 1000 },
      place: {},
    },
  );
  await w.pass(2);
  const statusOn = (name: string) => ledgerOf(w, name).state.session(session.id)?.status;
  expect(["phone", "aunt"].map(statusOn)).toEqual(["Cooldown", "Active"]);
  expect(ledgerOf(w, "aunt").state.hash()).toEqual(ledgerOf(w, "phone").state.hash());
});

describe("all devices read a guardian's session in which one of them has only", () => {
  it("declined an unknown version", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt"]);
    const { agent } = w.on("laptop");
    const { result } = consult(w, "aunt", "laptop");
    const { session } = await w.run(agent.invitations(clinic).next());
    await w.run(agent.host.declineVersion(session, clinic.scripts.doctor));
    await expect(w.run(result)).rejects.toMatchObject({ reason: "Declined" });
    await w.settle();
    expect(marksOf(w, "phone")).toContain("marked-ward");
  });

  it("acknowledged an abort", async () => {
    const w = await Scene.create(["laptop", "phone"], ["aunt"]);
    const run = w.home("aunt").start(clinic, {
      participants: { patient: "aunt", doctor: "laptop" },
      params: { ward: "marked-ward", at: 1 },
      actions: { patient: { Symptom: { run: () => "marked-symptom", undo: () => undefined } } },
    });
    await w.pass(2);
    run.cancel();
    await w.settle();
    expect(marksOf(w, "phone")).toContain("marked-ward");
  });
});

it("a receipt has one reading, and its keys open only its own sessions", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  const [id, otherId] = [
    await consulted(w, "laptop", "phone"),
    await consulted(w, "laptop", "phone"),
  ];
  const [receipt, other] = [w.home("phone").receipt(id), w.home("phone").receipt(otherId)];
  const call = receipt.calls?.[0]?.session ?? "";
  const { keys = {}, ...proof } = receipt.proof;
  expect(Object.keys(keys)).toEqual([id, call]);
  expect(w.home("phone").receipt(call).proof.keys).toEqual({ [call]: keys[call] });
  expect(signedIn(receipt).map(({ bytes }) => toHex(bytes))).toEqual(proof.events);

  const opens = (session: string, hex = ""): boolean => {
    const { origin } = sessionOn(ledgerOf(w, "phone"), session) ?? expect.unreachable();
    const key = fromHex(hex);
    return [{ key }, { secret: key }].some((access) => decryptOrigin(origin, access) !== undefined);
  };
  expect([id, call, otherId].map((each) => opens(each, keys[id]))).toEqual([true, false, false]);
  expect([id, call, otherId].map((each) => opens(each, keys[call]))).toEqual([false, true, false]);

  const changed = [undefined, { [id]: keys[id] }, { ...keys, [id]: other.proof.keys?.[otherId] }];
  for (const each of changed)
    expect(() =>
      checkReceipt(JSON.stringify({ ...receipt, proof: { ...proof, keys: each } })),
    ).toThrow(/lacks the key of a session/);
  const forged = JSON.stringify(receipt).replace("marked-diagnosis", "another");
  expect(() => checkReceipt(forged)).toThrow(/does not match the signed events/);
});

describe("with a member of version 0.5", () => {
  /** The phone advertises version 0.5 until it is opened again. */
  async function mixed(): Promise<Scene> {
    const w = await Scene.create(["laptop"]);
    const release = vi.spyOn(format, "RELEASE", "get").mockReturnValue(5 as 6);
    await w.add("laptop", "phone").finally(() => release.mockRestore());
    await w.settle();
    return w;
  }

  /** Opens a session as version 0.5 does. */
  function startUnencrypted(w: Scene, patient: string, doctor: string) {
    const { agent } = w.on(patient);
    const session = openSession({
      roster: agent.ledger.state.roster,
      script: course.scripts.doctor,
      params: { drug: "aspirin" },
      participants: { patient, doctor },
      nonce: agent.device.random(16),
    });
    return agent.run(session, course.scripts, undefined);
  }

  it("start refuses it and writes nothing, until it is upgraded", async () => {
    const w = await mixed();
    const run = consult(w, "laptop", "phone");
    await expect(w.run(run.result, UPGRADE_WAIT + 5)).rejects.toMatchObject({
      code: "Outdated",
      missing: ["phone"],
      what: expect.stringContaining("version 0.6"),
    });
    expect(ledgerOf(w, "laptop").events({ session: run.session.id })).toEqual([]);
    await w.close("phone");
    await w.open("phone");
    await consulted(w, "laptop", "phone");
  });

  it("an upgraded device declines its new session", async () => {
    const w = await mixed();
    const handler = vi.fn<() => object>(() => ({}));
    w.home("laptop").handle(course, handler);
    await expect(w.run(startUnencrypted(w, "phone", "laptop"))).rejects.toMatchObject({
      reason: "Declined",
      detail: expect.stringContaining("version 0.6 or later on phone"),
    });
    expect(handler).not.toHaveBeenCalled();
  });

  it("a session from before the upgrade finishes, and a later one is declined", async () => {
    const w = await mixed();
    const earlier = startUnencrypted(w, "laptop", "phone");
    await w.pass(5);
    await w.close("phone");
    (await w.open("phone")).handle(course, () => ({}));
    await w.run(earlier);
    await w.pass(5);
    await expect(w.run(startUnencrypted(w, "laptop", "phone"))).rejects.toMatchObject({
      reason: "Declined",
    });
  });
});
