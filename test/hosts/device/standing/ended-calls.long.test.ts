/** A call that has rejected as stopped is over: no user is asked about it afterwards. */
import { describe, expect, it } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";

const pace = 3600;

/** The laptop is closed, so that every call waits for it. */
async function scene() {
  const w = await Scene.create(["phone", "laptop"], ["bob"]);
  const [phone, eve] = [w.home("phone"), await w.account(["eve"])];
  for (const keyset of ["dkd", "sig", "link"]) {
    await w.run(phone.makeKey(keyset, of(2, "phone", "laptop")));
    await w.run(eve.makeKey(keyset, of(1, "eve")));
  }
  const offers = { own: (await w.run(phone.offerLink())).offer, ...(await w.run(eve.offerLink())) };
  await w.settle();
  await w.close("laptop", "bob", "eve");
  for (const id of ["phone", "laptop"]) w.takeQuestions(id);
  return { w, phone, offers };
}

type Offers = Parameters<Home["link"]>[0];
const CALLS: Record<string, (home: Home, offers: Offers) => Promise<unknown>> = {
  sign: (home) => home.sign(LOGIN, { pace }),
  derive: (home) => home.derive(MAIL, { pace }),
  offerLink: (home) => home.offerLink({ pace }),
  link: (home, offers) => home.link(offers, { pace }),
  lost: (home) => home.lost("bob"),
};

describe.each(Object.entries(CALLS))("%s", (_, call) => {
  async function waiting() {
    const { w, phone, offers } = await scene();
    const outcome = call(phone, offers).catch((error: unknown) => error);
    await w.pass(5);
    expect((await phone.status()).pending).toContainEqual(
      expect.objectContaining({ waitingFor: ["laptop"] }),
    );
    return { w, outcome };
  }
  const questions = (w: Scene) => ["phone", "laptop"].flatMap((id) => w.takeQuestions(id));

  it("is withdrawn when its device closes", async () => {
    const { w, outcome } = await waiting();
    await w.close("phone");
    expect(await outcome).toMatchObject({ code: "Aborted", reason: "Closed" });
    await w.visit("laptop", "phone", "laptop", "phone");
    expect(questions(w)).toEqual([]);
  });

  it("is withdrawn when its device opens after a crash", async () => {
    const { w } = await waiting();
    w.crash("phone");
    await w.visit("phone", "laptop", "phone", "laptop");
    expect(questions(w)).toEqual([]);
  });
});

it("closes a question that is on another device's screen", async () => {
  const { w, phone } = await scene();
  const signals: AbortSignal[] = [];
  w.device("laptop").policy.sign = (_: unknown, { signal }: { signal: AbortSignal }) =>
    new Promise(() => signals.push(signal));
  await w.open("laptop");
  const signing = phone.sign(LOGIN, { pace }).catch(() => undefined);
  await w.until(() => signals.length > 0, 60);
  await w.close("phone");
  await signing;
  await w.until(() => signals.every(({ aborted }) => aborted), 5);
});

it.each(["sign", "derive"] as const)(
  "closes the question of a %s whose device is removed",
  async (name) => {
    const devices = ["phone", "laptop", "tablet"];
    const w = await Scene.create(devices);
    const phone = w.home("phone");
    await w.run(phone.makeKey(name === "sign" ? "sig" : "dkd", of(2, ...devices)));
    const signals: AbortSignal[] = [];
    for (const id of ["laptop", "tablet"])
      w.device(id).policy[name] = (_: unknown, { signal }: { signal: AbortSignal }) =>
        new Promise(() => signals.push(signal));
    const call = name === "sign" ? phone.sign(LOGIN, { pace }) : phone.derive(MAIL, { pace });
    call.catch(() => undefined);
    await w.until(() => signals.length === 2, 60);
    w.crash("phone");
    await w.run(w.home("laptop").lost("phone"));
    await w.until(() => signals.every(({ aborted }) => aborted), 5);
  },
);

it("says that a loss report continues, and it does", async () => {
  const w = await Scene.create(["phone", "laptop", "tablet"]);
  await w.close("laptop", "tablet");
  const reporting = w
    .home("phone")
    .lost("tablet")
    .catch((error: unknown) => error);
  await w.pass(5);
  await w.close("phone");
  expect(await reporting).toMatchObject({
    reason: "Closed",
    todo: expect.stringContaining("the removal of tablet then continues"),
  });
  await w.visit("laptop");
  const phone = await w.open("phone");
  await w.until(() => phone.constitution.voters.length === 2, 60);
});
