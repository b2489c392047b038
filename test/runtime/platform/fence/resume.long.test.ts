/** A page that loses its locks while it has nothing to write, and what it may do when it resumes. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import { browserTest as it } from "../../../browser.ts";
import { finalLogOf, logOf, relayUrl, serveGuest, withPages } from "./pages.ts";

const openPages = withPages();

async function suspend(page: Page, isTold = true): Promise<void> {
  await page.evaluate((told) => void suspension.suspend(told), isTold);
  await expect
    .poll(() => page.evaluate(async () => (await navigator.locks.query()).held))
    .toEqual([]);
}

const resume = (page: Page): Promise<void> => page.evaluate(() => suspension.resume());

/** Two pages, of which the first has an open device. */
async function device(): Promise<readonly [Page, Page]> {
  const pages = await openPages();
  await pages[0].evaluate(
    async (relay) => {
      await work.create("tab", relay);
      await (await work.open("tab")).write("first");
    },
    await relayUrl(),
  );
  return pages;
}

/** Connects, and waits until the page has charged and asks for the payout. */
function untilAsked(page: Page, url: string): Promise<void> {
  return page.evaluate(async (server) => {
    void work.begin(() => work.useClient(server, "shop", true));
    await work.prompt();
  }, url);
}

/** Two pages, of which the first has a run that waits at a prompt. */
async function client() {
  const [pages, server] = await Promise.all([openPages(), serveGuest()]);
  await untilAsked(pages[0], server.url);
  return { first: pages[0], second: pages[1], ...server };
}

const answer = (page: Page, payout: number): Promise<void> =>
  page.evaluate(async (value) => (await work.prompt()).answer(value), payout);

/** Deletes the generation of each opening that is unlocked, as version 0.4 does when it opens. */
function openAsOldRelease(page: Page, name: string): Promise<void> {
  return page.evaluate(async (database) => {
    const { result } = await new Promise<IDBOpenDBRequest>((resolve) => {
      const opening = indexedDB.open(database, 1);
      opening.addEventListener("success", () => resolve(opening));
    });
    const held = (await navigator.locks.query()).held?.map((lock) => lock.name) ?? [];
    const transaction = result.transaction("parts", "readwrite");
    const parts = transaction.objectStore("parts");
    const all: IDBRequest<{ path: string; number: number }[]> = parts.getAll();
    all.addEventListener("success", () => {
      for (const { path, number } of all.result) {
        const isTemporary = /\/ledger\/.*\.tmp$/.test(path);
        const isAbandoned = database.startsWith("aura-client/") && number < 1e12;
        if (isTemporary || (isAbandoned && !held.includes(`${database}/${path}`)))
          parts.delete([path, number]);
      }
    });
    await new Promise((resolve) => transaction.addEventListener("complete", resolve));
    result.close();
  }, name);
}

const undos = async (page: Page): Promise<number> =>
  (await logOf(page)).complaints.filter((each) => each === "undo Charge").length;

it("a device that was only read meanwhile goes on, keeps others out, and can be taken over", async () => {
  const [first, second] = await device();
  await suspend(first);
  expect(await second.evaluate(() => work.hasAccount("tab"))).toBe(true);
  await resume(first);
  await first.evaluate(() => work.notes?.write("later"));
  await expect(second.evaluate(() => work.open("tab"))).rejects.toThrow(
    "another tab has this device",
  );
  expect(await first.evaluate(() => work.takeOvers)).toBe(0);
  const texts = await second.evaluate(async () => (await work.open("tab", "take-over")).texts());
  expect(texts.toSorted()).toEqual(["first", "later"]);
  expect(await first.evaluate(() => work.takeOvers)).toBe(1);
});

/** Dispatches events with the names of the browser's own, as a video player or a router may. */
const dispatchNamesakes = (page: Page, types: readonly string[]): Promise<void> =>
  page.evaluate((names) => {
    for (const target of [document.body, document, window])
      for (const type of names) {
        target.dispatchEvent(new CustomEvent(type));
        target.dispatchEvent(new PageTransitionEvent(type, { persisted: true, bubbles: true }));
      }
  }, types);

/** Makes the page take itself for WebKit, where it also watches its transactions. */
const claimWebKit = (page: Page): Promise<unknown> =>
  page.evaluate(() =>
    Object.defineProperty(navigator, "vendor", { value: "Apple Computer, Inc." }),
  );

it.for(["freeze", "pagehide"])("a script's own %s event stalls no device", async (type) => {
  const [first] = await device();
  await claimWebKit(first);
  await first.evaluate(() => work.notes?.write("second"));
  await dispatchNamesakes(first, [type]);
  await first.evaluate(() => work.notes?.write("third"));
  await first.evaluate(() => work.notes?.network.flush());
  expect(await first.evaluate(() => work.notes?.texts())).toHaveLength(3);
});

it("a script's own events stall no client", async () => {
  const { first, saved } = await client();
  await dispatchNamesakes(first, ["freeze", "pagehide"]);
  await answer(first, 2);
  expect([(await finalLogOf(first)).outcomes, saved]).toEqual([[2], [2]]);
});

it("a superseded device acknowledges no save, even of nothing, and is taken over once", async () => {
  const [first, second] = await device();
  await suspend(first);
  await second.evaluate(async () => (await work.open("tab", "wait")).write("second"));
  const saving = first.evaluate(() => {
    const saved = work.notes?.network.save();
    suspension.reportsLocks = false;
    suspension.resume();
    return saved;
  });
  await expect(saving).rejects.toThrow(/another page has opened|is closed/);
  await first.evaluate(() => work.notes?.home.close());
  expect(await first.evaluate(() => [work.takeOvers, work.log.complaints])).toEqual([1, []]);
  await second.evaluate(() => work.notes?.write("more"));
  expect(await second.evaluate(() => work.takeOvers)).toBe(0);
});

it("a device whose locks are stolen hands over, and cannot write after that", async () => {
  const [first, second] = await device();
  await second.evaluate(() => {
    for (const name of ["queue/aura/tab", "aura/tab"])
      void navigator.locks.request(name, { steal: true }, () => new Promise(() => undefined));
  });
  await first.waitForFunction(() => work.takeOvers === 1);
  await expect(first.evaluate(() => work.notes?.write("late"))).rejects.toThrow("is closed");
});

it("a device whose storage keeps failing can still be taken over", async () => {
  const [first, second] = await device();
  await first.evaluate(
    `IDBDatabase.prototype.transaction = () => { throw new Error("broken"); }; 0`,
  );
  expect(await second.evaluate(async () => (await work.open("tab", "take-over")).texts())).toEqual([
    "first",
  ]);
});

it("version 0.4 supersedes a suspended device, whose folder then opens without a generation", async () => {
  const [first, second] = await device();
  await suspend(first);
  await openAsOldRelease(second, "aura/tab");
  await resume(first);
  await first.waitForFunction(() => work.takeOvers === 1);
  expect(await first.evaluate(async () => (await work.open("tab", "wait")).texts())).toEqual([
    "first",
  ]);
});

it("version 0.4 leaves a running client alone, and makes a suspended one read again", async () => {
  const { first, second, saved } = await client();
  const prompt = await first.evaluateHandle(() => work.prompt());
  await openAsOldRelease(second, "aura-client/shop");
  await suspend(first);
  const sent = await first.evaluate(() => suspension.sent);
  await resume(first);
  // The page sends nothing until it has checked its generation.
  await first.waitForFunction((count) => suspension.sent > count, sent);
  expect(await prompt.evaluate(({ signal }) => signal.aborted)).toBe(false);
  await suspend(first);
  await openAsOldRelease(second, "aura-client/shop");
  await resume(first);
  await expect.poll(() => prompt.evaluate(({ signal }) => signal.aborted)).toBe(true);
  await answer(first, 2);
  expect([(await finalLogOf(first)).actions.length, saved]).toEqual([1, [2]]);
});

it("a superseded client leaves the session to a tab that still runs it", async () => {
  const { first, second, url, saved } = await client();
  await suspend(first);
  await untilAsked(second, url);
  await resume(first);
  const sent = await first.evaluate(() => suspension.sent);
  expect(await finalLogOf(first)).toMatchObject({ outcomes: ["AlreadyOpen"], complaints: [] });
  expect(await first.evaluate(() => suspension.sent)).toBe(sent);
  await answer(second, 3);
  expect([(await finalLogOf(second)).actions, saved]).toEqual([[], [3]]);
});

it("a superseded client yields each message of its history once", async () => {
  const { first, second, url } = await client();
  const history = first.evaluate(async () => {
    const steps: string[] = [];
    for await (const { step } of work.run?.history() ?? []) steps.push(step);
    return steps;
  });
  const prompt = await first.evaluateHandle(() => work.prompt());
  await suspend(first);
  await untilAsked(second, url);
  await second.evaluate(() => work.run?.close());
  await resume(first);
  await expect(prompt.evaluate((stale) => stale.answer(9))).rejects.toThrow("prompt has closed");
  await answer(first, 2);
  expect(await history).toEqual(["Charge", "Payout"]);
  expect(await finalLogOf(first)).toMatchObject({ outcomes: [2], complaints: [] });
});

it.for([true, false])(
  "a stale cancel undoes nothing, and leaves the next session alone (told: %s)",
  async (isTold) => {
    const { first, second, url, saved } = await client();
    await suspend(first, isTold);
    await untilAsked(second, url);
    await answer(second, 3);
    await finalLogOf(second);
    await untilAsked(second, url);
    await second.evaluate(() => work.run?.close());
    await first.evaluate(() => (work.run?.cancel(), suspension.resume()));
    expect(await finalLogOf(first)).toMatchObject({ outcomes: ["TakenOver"], complaints: [] });
    await untilAsked(second, url);
    await answer(second, 4);
    expect([(await finalLogOf(second)).actions, saved]).toEqual([[], [3, 4]]);
  },
);

it("a device does not try an undo again after another page has done it", async () => {
  const [first, second] = await device();
  await first.clock.install();
  await first.evaluate(() => ((work.failingUndos = Infinity), work.chargeAndCancel()));
  await expect.poll(() => undos(first)).toBeGreaterThan(0);
  await suspend(first, false);
  await second.evaluate(() => work.open("tab", "wait").then(() => undefined));
  const before = await undos(first);
  await expect.poll(() => undos(second)).toBe(1);
  await first.clock.runFor(10_000);
  await resume(first);
  await first.waitForFunction(() => work.takeOvers === 1);
  expect(await undos(first)).toBe(before);
});

it("a client does not try an undo again after another page has done it", async () => {
  const { first, second, url } = await client();
  await first.clock.install();
  await first.clock.pauseAt(Date.now() + 1000);
  await first.evaluate(() => ((work.failingUndos = 1), work.run?.cancel()));
  await expect.poll(() => undos(first)).toBe(1);
  await finalLogOf(first);
  await suspend(first, false);
  await second.evaluate((server) => work.begin(() => work.useClient(server, "shop", true)), url);
  await expect.poll(() => undos(second)).toBe(1);
  await resume(first);
  await first.clock.runFor(5000);
  // The next run of this page waits until the first one has given its session up.
  await first.clock.resume();
  expect(await undos(first)).toBe(1);
  await untilAsked(first, url);
  expect(await undos(first)).toBe(0);
});

it("a client finishes if each of its writes commits but seems to fail", async () => {
  const [[page], { url, saved }] = await Promise.all([openPages(), serveGuest()]);
  await page.evaluate(`{
    const { transaction } = IDBDatabase.prototype;
    let writes = 0;
    IDBDatabase.prototype.transaction = function (...args) {
      const begun = transaction.apply(this, args);
      if (begun.mode === "readwrite" && writes++ % 2 === 0)
        begun.oncomplete = () => begun.dispatchEvent(new Event("abort"));
      return begun;
    };
  }`);
  await page.evaluate((server) => work.begin(() => work.useClient(server, "shop")), url);
  expect([(await logOf(page)).outcomes, saved]).toEqual([[2], [2]]);
});

it("a page that waits for a device goes on waiting after a suspension", async () => {
  const [first, second] = await device();
  const opening = second.evaluate(async () => {
    suspension.abortsNextRequest = true;
    return (await work.open("tab", "wait")).texts();
  });
  await first.evaluate(() => work.notes?.home.close());
  expect(await opening).toEqual(["first"]);
});

it("a device opens if its lock's holder gives way once it is asked, as a cached page does in Chromium", async () => {
  const [first, second] = await device();
  await first.evaluate(() => work.notes?.home.close());
  await first.evaluate(
    () =>
      new Promise<void>((held) => {
        void navigator.locks.request("queue/aura/tab", {}, async () => {
          held();
          while ((await navigator.locks.query()).pending?.length === 0);
        });
      }),
  );
  expect(await second.evaluate(async () => (await work.open("tab")).texts())).toEqual(["first"]);
});

it("a page that is suspended while it opens a device does not supersede a tab that has opened it since", async () => {
  const [first, second] = await device();
  const opening = first.evaluate(async () => {
    await work.notes?.home.close();
    suspension.atNextClaim = true;
    await work.open("tab");
  });
  await first.waitForFunction(() => suspension.isSuspended);
  await second.evaluate(async () => void (await work.open("tab", "wait")));
  await Promise.all([expect(opening).rejects.toThrow("another page has opened"), resume(first)]);
  await second.evaluate(() => work.notes?.write("second"));
  expect(await second.evaluate(() => work.takeOvers)).toBe(0);
});
