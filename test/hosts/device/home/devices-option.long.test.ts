/** `devices` says which devices a call asks. */
import { expect, it } from "vitest";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";

async function scene() {
  const w = await Scene.create(["laptop", "phone", "tablet", "tv"]);
  const home = w.home("laptop");
  for (const keyset of ["dkd", "sig"])
    await w.run(home.makeKey(keyset, of(2, "laptop", "phone", "tablet")));
  await w.settle();
  const calls = (options: object): readonly (() => Promise<unknown>)[] => [
    () => home.derive(MAIL, options),
    () => home.sign(LOGIN, options),
    () => home.lock("backup", options),
    () => home.reshare("dkd", options),
    () => home.replaceKey("dkd", options),
    () => home.makeKey("more", { ...of(1, "laptop"), ...options }),
    () => home.removeDevice("tv", options),
  ];
  return { w, home, calls };
}

it("asks only those in devices", async () => {
  const { w, home, calls } = await scene();
  for (const id of ["phone", "tablet"]) w.takeQuestions(id);
  const options = { devices: ["laptop", "tablet"] };
  await w.run(home.derive(MAIL, options));
  await w.run(home.sign(LOGIN, options));
  expect([w.takeQuestions("phone"), w.takeQuestions("tablet")]).toEqual([[], ["derive", "sign"]]);
  for (const call of calls(options).slice(2))
    await expect(w.run(call())).rejects.toMatchObject({ missing: ["phone", "tv"] });
});

it("refuses the name present, and anything but a list", async () => {
  const { w, calls } = await scene();
  for (const call of calls({ present: ["laptop", "tablet"] }))
    await expect(w.run(call())).rejects.toThrow("present is not an option");
  for (const call of calls({ devices: "laptop" }))
    await expect(w.run(call())).rejects.toThrow("devices is not a list");
});

it("names the holders if too few are listed, and takes null as absent", async () => {
  const { w, home } = await scene();
  for (const devices of [["phone"], ["phon"]])
    await expect(w.run(home.sign(LOGIN, { devices }))).rejects.toThrow(
      "List enough of laptop, phone, tablet",
    );
  const absent: object = { devices: null };
  expect((await w.run(home.sign(LOGIN, absent))).signature).toHaveLength(64);
  await home.close();
  await expect((async () => home.sign(LOGIN))()).rejects.toMatchObject({ reason: "Closed" });
});
