/** What counts as consent, and what the asking device learns of a refusal. */
import { describe, expect, it } from "vitest";
import { Home } from "../../../../hosts/device/index.ts";
import type { Policy } from "../../../../hosts/device/index.ts";
import { askPolicy } from "../../../../hosts/device/account/policy.ts";
import { accepted, rejected, uncounted } from "../../../../dsl/index.ts";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";

const both = of(2, "laptop", "phone");

async function reopen(w: Scene, name: string, policy?: Policy): Promise<void> {
  await w.close(name);
  await w.open(name, { policy });
  await w.settle();
}

/** A refused join also reaches the inviter's `onError`. */
function join(w: Scene, name: string): Promise<Home> {
  return w.add("laptop", name).catch((error: unknown) => {
    expect(w.device("laptop").errors.splice(0)).toHaveLength(1);
    throw error;
  });
}

/** A laptop and a phone with 2-of-2 keys, and a call for each of the phone's policy functions. */
async function pair() {
  const w = await Scene.create(["laptop", "phone"]);
  const [laptop, other] = [w.home("laptop"), await w.account(["other"])];
  for (const keyset of ["dkd", "sig", "link"]) await w.run(laptop.makeKey(keyset, both));
  for (const keyset of ["sig", "link"]) await w.run(other.makeKey(keyset, of(1, "other")));
  const offers = {
    own: (await w.run(laptop.offerLink())).offer,
    ...(await w.run(other.offerLink())),
  };
  const calls = {
    derive: () => w.run(laptop.derive(MAIL)),
    sign: () => w.run(laptop.sign(LOGIN)),
    link: () => w.run(laptop.link(offers)),
    reshare: () => w.run(laptop.reshare("dkd")),
    change: () => join(w, "tablet"),
  };
  return { w, calls };
}

describe("a missing function", () => {
  it("refuses, and is named to the device that asks", async () => {
    const { w, calls } = await pair();
    await reopen(w, "phone");
    for (const [name, call] of Object.entries(calls))
      await expect(call()).rejects.toThrow(`it has no policy.${name}`);
    await reopen(w, "phone", { reshare: () => true });
    await expect(w.run(w.home("laptop").makeKey("more", both))).rejects.toThrow(
      "it has no policy.change",
    );
  });

  it("is named to a joining device by the inviter", async () => {
    const w = await Scene.create(["laptop"]);
    await reopen(w, "laptop");
    const joining = join(w, "phone");
    await expect(joining).rejects.toThrow("it has no policy.change");
    await expect(joining).rejects.toMatchObject({ code: "NotAdmitted", reason: "Declined" });
  });

  it("does not confirm a loss", async () => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await reopen(w, "phone", {});
    await w.close("tablet");
    await expect(w.run(w.home("laptop").lost("tablet"))).rejects.toThrow("it has no policy.change");
  });

  it.each(["phone", "cy"])("on %s stops a recovery", async (name) => {
    const w = await Scene.create(["phone"], ["bob", "cy"]);
    await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
    await w.run(w.home("phone").entrust("dkd", of(2, "bob", "cy")));
    await reopen(w, name, name === "cy" ? { recovery: { cooldown: "1d" } } : undefined);
    const { recovered } = await w.recover("bob", "new");
    await expect(w.run(recovered)).rejects.toThrow("it has no policy.recovery.isWanted");
  });

  it("is not needed for locks, counters or a device's own key", async () => {
    const w = await Scene.create(["laptop", "phone"]);
    for (const name of ["laptop", "phone"]) await reopen(w, name);
    expect((await w.run(w.home("laptop").count("bills"))).first).toBe(1);
    expect((await w.run(w.home("laptop").lock("backup"))).token).toBe(1);
    await w.account(["sole"]);
    await reopen(w, "sole");
    await w.run(w.home("sole").makeKey("dkd", of(1, "sole")));
    expect((await w.run(w.home("sole").derive(MAIL))).publicKey).toHaveLength(32);
  });
});

it.each([
  ["true", () => true],
  ["a promise of a verdict", async () => accepted],
])("takes %s as consent from every function", async (_, yes) => {
  const { w, calls } = await pair();
  await reopen(w, "phone", { change: yes, derive: yes, sign: yes, link: yes, reshare: yes });
  for (const call of Object.values(calls)) await call();
  await reopen(w, "phone", { keyChange: yes });
  await w.run(w.home("laptop").makeKey("more", both));
  expect(w.home("laptop").constitution.keys).toHaveLength(4);
});

it("takes false as a refusal from every function, and passes a rejection's reason on", async () => {
  const { w, calls } = await pair();
  for (const answer of [false, rejected("NotNow", "private")]) {
    const no = async (): Promise<typeof answer> => answer;
    await reopen(w, "phone", { change: no, derive: no, sign: no, link: no, keyChange: no });
    for (const call of Object.values(calls)) {
      const message = await call().then(() => "done", String);
      expect(message).toContain("phone");
      expect(message.includes("NotNow")).toBe(answer !== false);
      expect(message).not.toContain("private");
    }
  }
});

it("counts no other result as consent", async () => {
  const asking = { signal: new AbortController().signal };
  const request = { ...both, keyset: "dkd", proposer: "laptop", replaces: false };
  for (const answer of [undefined, null, 1, "yes", {}, [], { accepted: "no" }, () => true])
    expect(await askPolicy({ reshare: () => answer }, "reshare", request, asking)).toMatchObject({
      accepted: false,
      reason: "its policy.reshare returned neither a boolean nor a verdict",
    });
  expect(await askPolicy({ reshare: () => uncounted }, "reshare", request, asking)).toBe(uncounted);
});

it("calls a policy's methods on the policy", async () => {
  class Trusting {
    readonly #answer = true;
    change(): boolean {
      return this.#answer;
    }
  }
  const w = await Scene.create(["laptop"]);
  await reopen(w, "laptop", new Trusting());
  expect((await w.add("laptop", "phone")).id).toBe("phone");
});

it("refuses a policy that is not an object", async () => {
  const mistake: object = { policy: () => true };
  await expect(
    Home.open({ folder: "no-such-folder", onError: () => undefined, ...mistake }),
  ).rejects.toThrow("policy is not an object");
});

it("a recovery that waits says which guardian has refused it, and why", async () => {
  const w = await Scene.create(["phone"], ["bob", "cy", "di"]);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(2, "bob", "cy", "di")));
  await reopen(w, "cy", { recovery: { cooldown: "5d", isWanted: () => true } });
  for (const name of ["phone", "di"]) await w.close(name);
  await w.recover("bob", "new");
  await w.pass(60);
  const refusals = [
    { guardian: "cy", why: expect.stringContaining("guardian's is 432000 epochs") },
  ];
  for (const name of ["bob", "new"])
    expect((await w.home(name).status()).recoveries).toMatchObject([
      { state: "open", waitingFor: ["di"], refusals },
    ]);
  const home = w.home("new");
  await expect(w.run(home.encrypt(Uint8Array.of(1)))).rejects.toThrow("Wait for its recovery");
  await expect(w.run(home.derive({ application: "a", context: "b" }))).rejects.toThrow(
    "Wait for its recovery",
  );
});
