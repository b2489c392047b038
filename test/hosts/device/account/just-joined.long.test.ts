/** Calls right after a join, while the new device's format advertisement is still on its way. */
import { expect, it } from "vitest";
import { FORMAT_SESSION } from "../../../../runtime/format.ts";
import { found } from "../../../runtime/stage.ts";
import { teamOf } from "../team.ts";
import { Scene, of } from "./scene.ts";

it("reshares to a device that has not yet seen the key adopted", async () => {
  let isLate = true;
  const { members, until } = await teamOf(["laptop", "phone", "tablet", "watch"], undefined, {
    delay: ({ session, author, type }, to) => {
      if (session === FORMAT_SESSION && author === "tablet") return 10_000;
      return isLate && to === "tablet" && type === "AdoptConstitution" ? 25 : 0;
    },
  });
  const [laptop, tablet] = [found(members[0]).account, found(members[2]).account];
  await until(laptop.makeKey("dkd", of(2, "laptop", "phone")));
  isLate = false;
  expect(tablet.constitution.keys).toEqual([]);
  const all = of(2, "laptop", "phone", "tablet");
  await until(laptop.reshare("dkd", all));
  expect(await tablet.key("dkd")).toMatchObject({ publicPackage: all });
});

async function withLinkOffer(names: readonly string[]) {
  const { members, until } = await teamOf(names, () => ({ link: () => true, sign: () => true }), {
    delay: ({ session, author }) => (session === FORMAT_SESSION && author === "tablet" ? 25 : 0),
  });
  const { account } = found(members[0]);
  for (const keyset of ["sig", "link"])
    await until(account.makeKey(keyset, of(names.length, ...names)));
  return { account, until, offered: await until(account.offerLink()) };
}

it("links with the help of the new device", async () => {
  const [ada, grace] = [await withLinkOffer(["laptop", "tablet"]), await withLinkOffer(["grace"])];
  const ours = await ada.until(ada.account.link({ ...grace.offered, own: ada.offered.offer }));
  const theirs = await grace.until(
    grace.account.link({ ...ada.offered, own: grace.offered.offer }),
  );
  expect(ours.secret).toEqual(theirs.secret);
});

async function withOfflinePhone(): Promise<Scene> {
  const w = await Scene.create(["laptop"]);
  const { code } = await w.run(w.home("laptop").invite());
  await w.run(w.join("phone", code));
  w.offline("phone");
  await w.open("phone");
  return w;
}

it("moves the relay once the new device has connected", async () => {
  const w = await withOfflinePhone();
  void w.sleep(3).then(() => w.online("phone"));
  await w.run(w.home("laptop").moveRelay("ws://other.invalid"), 60);
  await w.settle();
  w.relay.down.add("relay.invalid");
  await w.pass(60);
  expect(await w.home("phone").status()).toMatchObject({ relay: "connected" });
});

it("does not move the relay without the new device, and can be cancelled meanwhile", async () => {
  const w = await withOfflinePhone();
  const move = (options = {}) =>
    w.run(w.home("laptop").moveRelay("ws://other.invalid", options), 60);
  await expect(move()).rejects.toMatchObject({ code: "Outdated", missing: ["phone"] });
  const cancel = new AbortController();
  void w.sleep(3).then(() => cancel.abort());
  await expect(move({ signal: cancel.signal })).rejects.toMatchObject({ reason: "Cancelled" });
});

it("a guardian that joins just before the channel key is rotated gets the new key within seconds", async () => {
  const w = await Scene.create(["laptop", "phone"]);
  await w.run(w.home("laptop").removeDevice("phone"));
  const { code } = await w.run(w.home("laptop").invite("guardian"));
  await w.run(w.join("bea", code));
  await w.pass(12);
  await w.open("bea");
  expect(await w.within(() => w.home("bea").network.connected.includes("laptop"), 4)).toBe(true);
});
