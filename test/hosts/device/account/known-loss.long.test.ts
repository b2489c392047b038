/** A device that knows of a lost member encrypts nothing that the lost one could read. */
import { expect, it } from "vitest";
import { changedByHand } from "../../../../runtime/index.ts";
import { found } from "../../../runtime/stage.ts";
import { DAY, HOUR } from "../world/world.ts";
import { LOGIN, Scene, of } from "./scene.ts";

const DATA = Uint8Array.of(7);

/** Each begins the loss of the phone, and returns a function that gives the awaited user's answer. */
const losses: Record<string, () => Promise<readonly [Scene, string, (answer: boolean) => void]>> = {
  "a committed recovery": async () => {
    const w = await Scene.create(["laptop", "phone"], ["bob"], { cooldown: HOUR });
    await w.run(w.home("laptop").entrust([], of(1, "bob")));
    await w.close("phone", "laptop");
    await w.recover("bob", "new", ["phone"]);
    await w.pass(2 * HOUR);
    const answer = awaitAnswer(w, "laptop", "recovery");
    await w.open("laptop");
    return [w, "laptop", answer];
  },
  "a report among three": () => reported(["laptop", "phone", "tablet"]),
  "a proposal among four": () => reported(["laptop", "phone", "tablet", "desk"]),
};

function awaitAnswer(w: Scene, name: string, question: "recovery" | "change") {
  let answer: (allows: boolean) => void = () => undefined;
  const given = new Promise<boolean>((resolve) => (answer = resolve));
  w.device(name).policy = { [question]: () => given };
  return answer;
}

async function reported(devices: readonly string[]) {
  const w = await Scene.create(devices);
  await w.close("phone");
  const answer = awaitAnswer(w, "tablet", "change");
  void w
    .home("laptop")
    .lost("phone")
    .catch(() => undefined);
  return [w, "tablet", answer] as const;
}

async function waiting(w: Scene, options = {}) {
  await w.pass(60);
  let isDone = false;
  const ciphertext = w.home("laptop").encrypt(DATA, options);
  void ciphertext.then(
    () => (isDone = true),
    () => undefined,
  );
  await w.pass(HOUR);
  expect(isDone).toBe(false);
  return { ciphertext };
}

it.each(Object.entries(losses))("waits in %s, and then uses a new key", async (_, begin) => {
  const [w, awaited, answer] = await begin();
  const { ciphertext } = await waiting(w);
  expect((await w.home("laptop").status()).pending).toContainEqual(
    expect.objectContaining({ kind: "call", subject: "encryption", waitingFor: [awaited] }),
  );
  answer(true);
  const later = await w.run(ciphertext, 120);
  const phone = await w.open("phone");
  await expect(w.run(phone.decrypt(later))).rejects.toMatchObject({ code: "InvalidState" });
  w.device("phone").errors.splice(0);
});

it.each(["commits", "is cancelled"])(
  "waits from its user's approval, also after a restart, until the recovery %s",
  async (ending) => {
    const w = await Scene.create(["laptop", "phone"], ["bob"], { cooldown: 3 * HOUR });
    await w.run(w.home("laptop").entrust([], of(1, "bob")));
    await w.close("phone");
    void (await w.recover("bob", "new", ["phone"])).recovered.catch(() => undefined);
    await w.pass(60);
    await w.close("laptop");
    const first = (await w.open("laptop")).encrypt(DATA);
    const { ciphertext } = await waiting(w);
    expect((await w.home("laptop").status()).pending).toContainEqual(
      expect.objectContaining({ error: expect.stringContaining("A recovery will remove phone") }),
    );
    if (ending === "is cancelled") await w.run(w.home("bob").cancelRecovery());
    const ciphertexts = await w.run(Promise.all([first, ciphertext]), DAY);
    const phone = await w.open("phone");
    for (const each of ciphertexts)
      expect(await w.run(phone.decrypt(each)).catch(() => undefined)).toEqual(
        ending === "commits" ? undefined : DATA,
      );
    for (const name of ["phone", "new"]) w.device(name).errors.splice(0);
  },
);

it.each(["on another device", "on a full disk"])("waits after an approval %s", async (where) => {
  const w = await Scene.create(["laptop", "phone", "tablet"], ["bob"], { cooldown: 3 * HOUR });
  await w.run(w.home("laptop").entrust([], of(1, "bob")));
  await w.close("phone");
  const [onLaptop, onTablet] = ["laptop", "tablet"].map((id) => awaitAnswer(w, id, "recovery"));
  await w.recover("bob", "new", ["phone"]);
  await w.pass(60);
  w.device("laptop").failsWrite = () => where === "on a full disk";
  (where === "on a full disk" ? onLaptop : onTablet)?.(true);
  await w.pass(30);
  w.device("laptop").failsWrite = () => false;
  const { ciphertext } = await waiting(w);
  for (const answer of [onLaptop, onTablet]) answer?.(true);
  const encrypted = await w.run(ciphertext, DAY);
  await expect(w.run((await w.open("phone")).decrypt(encrypted))).rejects.toThrow(/key/);
  for (const name of ["laptop", "phone"]) w.device(name).errors.splice(0);
});

it("goes on after a refusal, a cancellation or the report's expiry", async () => {
  const [w, , answer] = await reported(["laptop", "phone", "tablet"]);
  const cancel = new AbortController();
  const cancelled = await waiting(w, { signal: cancel.signal });
  cancel.abort();
  await expect(w.run(cancelled.ciphertext, 1)).rejects.toMatchObject({ reason: "Cancelled" });
  await w.run((await waiting(w)).ciphertext, 14 * DAY);

  void w
    .home("laptop")
    .lost("phone")
    .catch(() => undefined);
  const { ciphertext } = await waiting(w);
  answer(false);
  await w.run(ciphertext, 60);
});

it("holds neither the device that is reported, nor any during a planned removal", async () => {
  const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
  for (const name of ["tablet", "desk", "phone"]) awaitAnswer(w, name, "change");
  void w
    .home("laptop")
    .removeDevice("desk")
    .catch(() => undefined);
  await w.pass(60);
  await w.run(w.home("laptop").encrypt(DATA), 1);
  void w
    .home("laptop")
    .lost("phone")
    .catch(() => undefined);
  await w.pass(60);
  await w.run(w.home("phone").encrypt(DATA), 1);
});

it("waits after a removeDevice that has come to nothing, and lets a signature be cancelled", async () => {
  const w = await Scene.create(["laptop", "phone", "tablet", "desk"]);
  const laptop = w.home("laptop");
  await w.run(laptop.makeKey("sig", of(2, "laptop", "tablet")));
  await w.close("phone", "desk");
  await expect(w.run(laptop.removeDevice("phone"))).rejects.toMatchObject({ code: "Timeout" });
  void laptop.lost("phone").catch(() => undefined);
  await w.pass(60);
  const cancel = new AbortController();
  const signed = laptop.sign(LOGIN, { signal: cancel.signal });
  await w.pass(HOUR);
  cancel.abort();
  await expect(w.run(signed, 1)).rejects.toMatchObject({ reason: "Cancelled" });
  expect((await laptop.status()).pending).not.toContainEqual(
    expect.objectContaining({ subject: "encryption" }),
  );
});

it("goes on after a restart if its user has refused the recovery, and the account has changed since", async () => {
  const [w, , answer] = await found(losses["a committed recovery"])();
  answer(false);
  await w.open("phone");
  await w.pass(60);
  const { ledger } = w.on("laptop").agent;
  await w.run(w.home("laptop").adopt(changedByHand(ledger, { remove: [] })));
  await w.close("laptop", "phone");
  await w.run((await w.open("laptop")).encrypt(DATA), 60);
  for (const name of ["laptop", "phone"]) w.device(name).errors.splice(0);
});

it("encrypts nothing after a recovery to which its policy gives no answer, until one does", async () => {
  const [w] = await found(losses["a committed recovery"])();
  await w.close("laptop");
  const laptop = await w.open("laptop", { policy: {} });
  await w.pass(60);
  await expect(w.run(laptop.encrypt(DATA))).rejects.toThrow("isWanted has given no answer");
  await w.close("laptop");
  w.device("laptop").policy = {};
  await w.open("laptop");
  await w.pass(60);
  const ciphertext = await w.run(w.home("laptop").encrypt(DATA));
  await expect(w.run((await w.open("phone")).decrypt(ciphertext))).rejects.toThrow(/key/);
  for (const name of ["laptop", "phone"]) w.device(name).errors.splice(0);
});
