/** A guardian follows the removal of a lost device after a whole cooldown, although clocks are wrong. */
import { expect, it } from "vitest";
import { DAY, HOUR } from "../world/world.ts";
import { Scene } from "./scene.ts";

it.each([
  { what: "its slow clock is corrected", guardian: -DAY, survivors: 0, days: 2 },
  { what: "the survivors' clocks are slow", guardian: 0, survivors: -DAY, days: 2 },
  { what: "the survivors' clocks are a year ahead", guardian: 0, survivors: 365 * DAY, days: 16 },
])("waits $days days if $what", async ({ guardian, survivors, days }) => {
  const w = await Scene.create(["laptop", "phone", "tablet"], ["bob"]);
  await w.close("laptop", "phone", "tablet", "bob");
  await w.pass(3 * DAY);
  w.skew("bob", guardian);
  for (const name of ["laptop", "phone"]) w.skew(name, survivors);
  for (const name of ["laptop", "phone", "bob"]) await w.open(name);
  await w.run(w.home("laptop").lost("tablet"));
  await w.pass(60);
  await w.close("laptop", "phone");
  w.skew("bob", 0);
  await w.pass(days * DAY - HOUR);
  expect((await w.home("bob").status()).losses).toHaveLength(1);
  await w.pass(2 * HOUR);
  expect((await w.home("bob").status()).losses).toEqual([]);
});
