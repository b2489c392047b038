/** A page is suspended while it takes a secret, and a second page then takes it too. */
import { expect } from "vitest";
import { browserTest as it } from "../../../browser.ts";
import { relayUrl, withPages } from "./pages.ts";

const openPages = withPages();

it.for([
  ["before", [[], [7]]],
  ["after", [[], []]],
] as const)("a page suspended %s its write does not share the secret", async ([side, expected]) => {
  const [first, second] = await openPages();
  await first.evaluate((url) => work.create("tab", url), await relayUrl());
  await first.evaluate(async (moment) => {
    const pool = (await work.open("tab")).home.secrets("pool");
    for (const id of ["first", "a", "b"]) await pool.put(id, Uint8Array.of(7));
    await pool.take("first");
    const suspended = suspension.at({ write: 1, side: moment });
    void work.begin(async () => work.log.counts.push(...((await pool.take("a")) ?? [])));
    await suspended;
  }, side);
  const [fresh, other] = await second.evaluate(async () => {
    const pool = (await work.open("tab", "wait")).home.secrets("pool");
    return [[...((await pool.take("a")) ?? [])], [...((await pool.take("b")) ?? [])]];
  });
  await first.evaluate(() => suspension.resume());
  const stale = await first.evaluate(() => work.done.then(() => work.log.counts));
  expect([stale, fresh]).toEqual(expected);
  expect(other).toEqual([7]);
});
