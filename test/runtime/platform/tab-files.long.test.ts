/** The files of a browser's tab: as those of Node, and kept as safely. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, expect } from "vitest";
import { nodeFiles } from "../../../runtime/platform/node-files.ts";
import { serve } from "../../site.ts";
import type { Site } from "../../site.ts";
import { browserTest as it, openBrowser } from "../../browser.ts";
import { use } from "../ledger/store/use.ts";

let [site, browser, profile]: [Site?, Browser?, BrowserContext?] = [];

beforeAll(async () => {
  [site, browser] = await Promise.all([
    serve(["test/runtime/platform/tab-page.ts"]),
    openBrowser(),
  ]);
});
afterAll(async () => {
  await browser?.close();
  site?.close();
});
beforeEach(async () => (profile = await browser?.newContext()));
afterEach(() => profile?.close());

async function openPage(): Promise<Page> {
  const page = await profile?.newPage();
  if (page === undefined || site === undefined) throw new Error("no browser");
  await page.goto(site.url);
  return page;
}

/** The browser takes a moment to notice that another tab has gone. */
async function opens(page: Page): Promise<void> {
  const open = (): Promise<unknown> => page.evaluate(() => disk.open("device")).catch(String);
  await expect.poll(open, { timeout: 10_000 }).toBe(undefined);
}

it("do what those of Node do, and are there when the tab comes back", async () => {
  const onNode = use(nodeFiles, mkdtempSync(join(tmpdir(), "files-")));
  const page = await openPage();
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.use("device"))).toEqual(onNode);
  await page.evaluate(() => disk.close());
  await page.reload();
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.found("device"))).toEqual(onNode.slice(1));
});

it("are refused when a newer version has upgraded the database", async () => {
  const page = await openPage();
  await page.evaluate(async () => {
    const opening = indexedDB.open("aura/device", 2);
    await new Promise((resolve) => opening.addEventListener("success", resolve));
    opening.result.close();
  });
  await expect(page.evaluate(() => disk.open("device"))).rejects.toThrow("newer version of aura");
});

it("are of one tab at a time", async () => {
  const [page, other] = [await openPage(), await openPage()];
  await page.evaluate(() => disk.open("device"));
  const refused = other.evaluate(() => disk.open("device"));
  await expect(refused).rejects.toThrow("another tab has this device open");
  await other.evaluate(() => disk.open("another device"));
  await page.close();
  await opens(other);
});

it("have all that the tab has said, when it crashes in the midst of it", async () => {
  const page = await openPage();
  const devtools = await profile?.newCDPSession(page);
  let said = 0;
  await page.exposeFunction("say", (bytes: number) => {
    said = bytes;
    if (bytes === 2_000_000) devtools?.send("Page.crash").catch(() => undefined);
  });
  await page.evaluate(() => disk.open("device"));
  const crash = page.waitForEvent("crash");
  await page.evaluate(() => void disk.writeOn(say));
  await crash;
  const next = await openPage();
  await opens(next);
  const kept = await next.evaluate(() => disk.files.read("device/long").length);
  expect(kept).toBeGreaterThanOrEqual(said);
});

it("say when the browser is full, and let nothing out after that", async () => {
  const page = await openPage();
  const devtools = await profile?.newCDPSession(page);
  const limit = { origin: site?.url ?? "", quotaSize: 200_000 };
  await devtools?.send("Storage.overrideQuotaForOrigin", limit);
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.isHeardAfter("device/small", 10))).toBe(true);
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.isHeardAfter("device/large", 400_000))).toBe(false);
  expect(await page.evaluate(() => disk.errors)).toEqual([
    expect.stringContaining("can no longer write"),
  ]);
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.found("device").length)).toBe(1);
});
