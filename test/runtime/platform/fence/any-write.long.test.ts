/**
 * A page loses its locks at each of its writes in turn. A second page then opens the folder and
 * works, and the first one resumes.
 */
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { Home, createAccount } from "../../../../hosts/device/index.ts";
import { browserTest as it } from "../../../browser.ts";
import { stay } from "../../../contracts/stay/generated/stay.protocol.ts";
import { temporaryFolder } from "../../../hosts/relay/harness.ts";
import { seedOfRun, sized } from "../../../seed.ts";
import type { Log } from "./tab-page.ts";
import { finalLogOf, logOf, relayUrl, serveGuest, withPages } from "./pages.ts";
import type { Moment } from "./suspension.ts";

type Pages = readonly [Page, Page];
/** Plays one moment. Resolves with false if the work has ended before that write. */
type Play = (moment: Moment) => Promise<boolean>;

const openPages = withPages();
const SIDES = ["before", "after"] as const;
const SLOW = { timeout: 600_000 };

/** Plays every `stride`th write, and returns the number of the last one that it has played. */
async function atEachWrite(side: Moment["side"], play: Play, stride = 1): Promise<number> {
  let write = 1 + ((stride > 1 ? seedOfRun() : 0) % stride);
  while (await play({ write, side })) write += stride;
  return write - stride;
}

/** As after a crash, a step runs again only if its answer was not stored, and with the same key. */
function expectNoRepeats(actions: Log["actions"], unstored: readonly string[], at: string): void {
  const repeated = actions.filter(({ key }, n) => actions.findIndex((one) => one.key === key) < n);
  expect(unstored, `repeats ${at}`).toEqual(
    expect.arrayContaining(repeated.map(({ step }) => step)),
  );
  expect(repeated.length, `repeats ${at}`).toBeLessThanOrEqual(unstored.length);
}

async function devicePlay([first, second]: Pages): Promise<Play> {
  const [folder, errors, sessions] = [
    temporaryFolder(),
    Array<unknown>(),
    Array<Promise<number>>(),
  ];
  await createAccount({ folder }, "laptop", await relayUrl());
  const policy = { change: () => true };
  const laptop = await Home.open({ folder, policy, onError: (error) => errors.push(error) });
  onTestFinished(() => laptop.close());
  laptop.handle(stay, () => ({
    actions: { guest: {} },
    onRun: (run) => void sessions.push(run.result),
  }));
  await first.evaluate((code) => work.join("tab", code), (await laptop.invite()).code);
  const logs: Log[] = [];
  return async (moment) => {
    const at = `${moment.side} write ${moment.write}`;
    const isSuspended = await first.evaluate(
      ([given, text]) => {
        const suspended = suspension.at(given).then(() => true);
        const done = work.begin(() =>
          work.useDevice("tab", text).then(() => work.notes?.home.close()),
        );
        return Promise.race([suspended, done.then(() => false)]);
      },
      [moment, `first ${at}`] as const,
    );
    if (!isSuspended) return false;
    const [before, unstored] = [
      await logOf(first),
      await first.evaluate(() => suspension.unstored),
    ];
    await second.evaluate((text) => work.begin(() => work.useDevice("tab", text)), `second ${at}`);
    for (const result of await Promise.all(sessions.splice(0))) expect(result, at).toBe(2);
    await second.evaluate(() => work.notes?.home.close());
    await first.evaluate(() => suspension.resume());
    const [stale, fresh] = [await finalLogOf(first), await finalLogOf(second)];
    logs.push(stale, fresh);

    const ciphertexts = logs.flatMap((log) => log.ciphertexts);
    const found = await second.evaluate((all) => work.readDevice("tab", all), ciphertexts);
    expect(found.notes, `lost notes ${at}`).toEqual(
      expect.arrayContaining(logs.flatMap(({ notes }) => notes)),
    );
    expect(found.plaintexts, at).toEqual(ciphertexts.map(() => 7));
    const counts = logs.flatMap((log) => log.counts);
    expect(counts, at).toEqual([...new Set(counts)]);
    expect(fresh, at).toMatchObject({ outcomes: [2], complaints: [] });
    expectNoRepeats([...stale.actions, ...fresh.actions], unstored, at);
    // After its suspension, the first page is told of nothing but its failure, and does nothing.
    const results = stale.outcomes.filter((outcome) => typeof outcome === "number");
    expect({ ...stale, outcomes: results }, `late actions ${at}`).toEqual(before);
    expect(errors, at).toEqual([]);
    return true;
  };
}

async function clientPlay([first, second]: Pages, isFinished: boolean): Promise<Play> {
  const { url, saved } = await serveGuest();
  return async (moment) => {
    const at = `${moment.side} write ${moment.write}`;
    saved.length = 0;
    const isSuspended = await first.evaluate(
      ([given, server, folder]) => {
        const suspended = suspension.at(given).then(() => true);
        const done = work.begin(() => work.useClient(server, folder));
        return Promise.race([suspended, done.then(() => false)]);
      },
      [moment, url, at] as const,
    );
    if (!isSuspended) return false;
    const [before, unstored] = [
      await logOf(first),
      await first.evaluate(() => suspension.unstored),
    ];
    // Unless it finishes the session, the second page closes its run after a few writes.
    await second.evaluate(
      async ([server, folder, write]) => {
        const enough = suspension.at({ write, side: "after" });
        const done = work.begin(() => work.useClient(server, folder));
        await Promise.race([done, enough.then(() => (suspension.resume(), work.run?.close()))]);
      },
      [url, at, isFinished ? Infinity : 3] as const,
    );
    await first.evaluate(() => suspension.resume());
    const logs = [await finalLogOf(first), await finalLogOf(second)] as const;
    const actions = logs.flatMap((log) => log.actions);
    if (isFinished) expect(logs[0].actions, `late actions ${at}`).toEqual(before.actions);
    expectNoRepeats(actions, unstored, at);
    expect(
      logs.flatMap(({ complaints }) => complaints),
      at,
    ).toEqual([]);
    // Each session has both steps under one key each, and its result reaches exactly one page.
    const results = logs.flatMap(({ outcomes }) => outcomes.filter((outcome) => outcome === 2));
    expect(results, at).toEqual(saved);
    expect(new Set(actions.map(({ key }) => key)).size, at).toBe(2 * saved.length);
    return true;
  };
}

it.for(SIDES)("a device that is suspended %s any write loses nothing", SLOW, async (side) => {
  expect(await atEachWrite(side, await devicePlay(await openPages()), sized(5, 1))).toBeGreaterThan(
    15,
  );
});

it.for(SIDES)("a client that is suspended %s any write repeats nothing", SLOW, async (side) => {
  for (const isFinished of [true, false])
    expect(
      await atEachWrite(side, await clientPlay(await openPages(), isFinished)),
    ).toBeGreaterThan(5);
});

it.for([
  // Whether the stale page overwrites a note or only goes on acting depends on timing.
  ["device", devicePlay, /lost notes|late actions/],
  ["client", (pages: Pages) => clientPlay(pages, true), "late actions"],
] as const)("without the fence, that test of a %s fails", SLOW, async ([, prepare, failure]) => {
  const pages = await openPages();
  for (const page of pages) await page.evaluate(() => suspension.switchFenceOff());
  await expect(atEachWrite("before", await prepare(pages))).rejects.toThrow(failure);
});
