/** A call on a restored device waits only while the device can catch up, and can be cancelled meanwhile. */
import { expect, it } from "vitest";
import type { ProtocolError } from "../../../../dsl/index.ts";
import type { Home } from "../../../../hosts/device/index.ts";
import { LOGIN, MAIL, of } from "../account/scene.ts";
import { World } from "../world/world.ts";

/** The phone runs from a backup. Only the laptop, which is closed, has what happened since. */
async function scene(
  since: (w: World) => Promise<unknown> = (w) => w.home("phone").count("bills"),
) {
  const w = new World();
  await w.account(["phone", "laptop"], ["bob"]);
  await w.settle();
  const backup = w.backup("phone");
  await w.run(since(w));
  await w.settle();
  await w.close("phone", "laptop", "bob");
  w.relay.expire();
  w.restore("phone", backup);
  const phone = await w.open("phone");
  expect(phone.snapshot().restoring).toBe("another-device");
  return { w, phone };
}

it.for([
  ["events", undefined],
  ["change of members", (w: World) => w.home("phone").removeDevice("bob")],
] as const)("completes a call made as the device with the missed %s opens", async ([, since]) => {
  const { w, phone } = await scene(since);
  const counting = phone.count("bills");
  await w.open("laptop");
  await expect(w.run(counting)).resolves.toBeDefined();
});

const CALLS: Record<string, (home: Home, signal: AbortSignal) => Promise<unknown>> = {
  derive: (home, signal) => home.derive(MAIL, { signal }),
  sign: (home, signal) => home.sign(LOGIN, { signal }),
  links: (home, signal) => home.links({ signal }),
  lock: (home, signal) => home.lock("pay", { signal }),
  count: (home, signal) => home.count("bills", { signal }),
  makeKey: (home, signal) => home.makeKey("mail", { ...of(1, "phone"), signal }),
  reshare: (home, signal) => home.reshare("sig", { signal }),
  removeDevice: (home, signal) => home.removeDevice("laptop", { signal }),
  lost: (home, signal) => home.lost("laptop", { signal }),
  invite: (home, signal) => home.invite("device", { signal }),
  issueTicket: (home, signal) => home.issueTicket({ signal }),
  moveRelay: (home, signal) => home.moveRelay("ws://second.invalid", { signal }),
};

it("ends each waiting call when its signal fires", async () => {
  const { w, phone } = await scene();
  await w.open("laptop");
  await w.until(() => phone.snapshot().restoring === "events", 5);
  const stop = new AbortController();
  const outcomes = Object.entries(CALLS).map(async ([name, call]) => [
    name,
    await call(phone, stop.signal).catch(({ reason }: ProtocolError) => reason),
  ]);
  await w.pass(1);
  stop.abort();
  const start = w.clock.now;
  expect(await w.run(Promise.all(outcomes))).toEqual(
    Object.keys(CALLS).map((name) => [name, "Cancelled"]),
  );
  expect(w.clock.now).toBe(start);
});

it("keeps a reference to home.account working after the device has caught up", async () => {
  const { w, phone } = await scene();
  const { account } = phone;
  await w.open("laptop");
  await w.until(() => phone.snapshot().standing === "voter", 60);
  await expect(w.run(account.count("bills"))).resolves.toBeDefined();
});

it("is closed, and no longer restoring, once its account is closed", async () => {
  const { w, phone } = await scene();
  phone.account.close();
  expect((await w.run(phone.status())).standing).toBe("closed");
  await expect(w.run(phone.count("bills"))).rejects.toMatchObject({ reason: "Closed" });
});
