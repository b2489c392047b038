/** A `Home` in React's StrictMode, and in several tabs of one browser. */
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "vitest";
import { browserTest as it, openBrowser } from "../../browser.ts";
import { serve } from "../../site.ts";
import type { Site } from "../../site.ts";

const TAKEN_OVER = "TakenOver: another tab has taken this device over";
/** React reports a snapshot that is not cached, and an endless loop, to the console. */
const complaints: string[] = [];
let site: Site;
let browser: Browser;
let profile: BrowserContext;

beforeAll(async () => {
  [site, browser] = await Promise.all([serve(["test/hosts/react/tab-page.ts"]), openBrowser()]);
});
afterAll(async () => {
  await browser.close();
  site.close();
});
beforeEach(async () => void (profile = await browser.newContext()));
afterEach(async () => {
  await profile.close();
  if (complaints.length > 0) throw new Error(complaints.splice(0).join("\n"));
});

async function tab(choices: Parameters<typeof app.render>[0] = {}): Promise<Page> {
  const page = await profile.newPage();
  page.on("pageerror", (error) => complaints.push(String(error)));
  page.on("console", (line) => line.type() === "error" && complaints.push(line.text()));
  await page.goto(site.url);
  await page.evaluate((given) => app.render(given), choices);
  return page;
}

const errorsOf = (page: Page): Promise<readonly string[]> => page.evaluate(() => app.errors);
const waiters = (page: Page): Promise<number | undefined> =>
  page.evaluate(async () => (await navigator.locks.query()).pending?.length);

async function shows(page: Page, keys: string): Promise<void> {
  await expect.poll(() => page.innerText("main")).toBe(`[${keys}] [${keys}]`);
}

it("a double effect and a remount open the device, and both hooks follow its status", async () => {
  const page = await tab();
  await shows(page, "");
  await page.evaluate(() => app.makeKey("dkd"));
  await shows(page, "dkd");
  const first = await page.evaluateHandle(() => app.home);
  await page.evaluate(() => app.render());
  await page.waitForFunction((home) => app.home !== home, first);
  await page.evaluate(() => app.makeKey("sig"));
  await shows(page, "dkd,sig");
  expect(await errorsOf(page)).toEqual([]);
});

it("a second Home is refused, and is told who has the device", async () => {
  const first = await tab();
  await shows(first, "");
  const second = await tab();
  await expect.poll(() => errorsOf(second)).toHaveLength(2);
  expect((await errorsOf(second))[1]).toMatch(/^AlreadyOpen: .*another tab has this device open/);
  await expect(first.evaluate(() => app.open())).rejects.toThrow("this page has this device open");
  await first.evaluate(() => app.makeKey("dkd"));
});

it.each(["closes its Home", "is closed", "crashes"])(
  "a tab waits until the first %s",
  async (end) => {
    const first = await tab();
    await shows(first, "");
    const second = await tab({ ifOpen: "wait" });
    await expect.poll(() => waiters(second)).toBe(1);
    await first.evaluate(() => app.makeKey("dkd"));
    // This resolves when everything is stored.
    await first.evaluate(() => app.home?.setPassphrase(null));
    if (end === "closes its Home") await first.evaluate(() => app.home?.close());
    else if (end === "is closed") await first.close();
    else (await profile.newCDPSession(first)).send("Page.crash").catch(() => undefined);
    await shows(second, "dkd");
    expect(await errorsOf(second)).toEqual([]);
  },
);

it("a tab that stops waiting leaves the queue", async () => {
  const first = await tab();
  await shows(first, "");
  const second = await tab({ ifOpen: "wait" });
  await expect.poll(() => waiters(second)).toBe(1);
  await second.evaluate(() => app.cancel());
  await expect.poll(() => errorsOf(second)).toContain("Cancelled: the call was cancelled");
  await expect.poll(() => waiters(second)).toBe(0);
});

it("a take-over lets the first tab finish, and passes a tab that waits", async () => {
  const first = await tab({ saving: "makes a key" });
  await shows(first, "");
  const waiting = await tab({ ifOpen: "wait" });
  await expect.poll(() => waiters(waiting)).toBe(1);
  const taking = await tab({ ifOpen: "take-over" });
  await shows(taking, "saved");
  await expect(first.evaluate(() => app.makeKey("late"))).rejects.toThrow("device is closed");
  expect([await errorsOf(first), await errorsOf(taking)]).toEqual([[], []]);

  await first.evaluate(() => app.render({ ifOpen: "take-over" }));
  await expect.poll(() => errorsOf(taking)).toEqual([TAKEN_OVER]);
});

it("a tab takes over while its own earlier opening still waits", async () => {
  const first = await tab();
  await shows(first, "");
  const second = await tab({ ifOpen: "wait" });
  await expect.poll(() => waiters(second)).toBe(1);
  await second.evaluate(() => app.render({ ifOpen: "take-over" }));
  await shows(second, "");
  await second.evaluate(() => app.makeKey("dkd"));
  expect(await errorsOf(first)).toEqual([TAKEN_OVER]);
});

it("an onTakeOver that hangs holds the next tab up only for closeTimeout", async () => {
  await shows(await tab({ saving: "hangs", closeTimeout: "1s" }), "");
  await shows(await tab({ ifOpen: "take-over" }), "");
});
