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
    expect.stringMatching(/can no longer write.* is full.*Free some space/),
  ]);
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.found("device").length)).toBe(1);
});

async function pageWithFile(): Promise<Page> {
  const page = await openPage();
  await page.evaluate(async () => {
    await disk.open("device");
    await disk.isHeardAfter("device/first", 10);
    await disk.open("device");
  });
  return page;
}

async function writeSecond(page: Page) {
  const written = await page.evaluate(async () => ({
    isHeard: await disk.isHeardAfter("device/second", 10).catch(() => false),
    errors: disk.errors.join(),
  }));
  await page.reload();
  await opens(page);
  return { ...written, files: await page.evaluate(() => disk.files.list("device")) };
}

it("can be read, but not written, if the browser is too full for a new generation", async () => {
  const page = await pageWithFile();
  await page.evaluate(() => disk.close());
  await page.evaluate(`{
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function (part) {
      IDBObjectStore.prototype.put = put;
      const error = new DOMException("", "QuotaExceededError");
      Object.defineProperty(this.transaction, "error", { value: error });
      this.transaction.abort();
    };
  }`);
  await page.evaluate(() => disk.open("device"));
  expect(await page.evaluate(() => disk.files.list("device"))).toEqual(["first"]);
  expect(await writeSecond(page)).toEqual({
    isHeard: false,
    errors: expect.stringContaining("is full"),
    files: ["first"],
  });
});

it.for([
  ["has closed the connection", "disk.disconnect(0)"],
  ["refuses new connections for a moment", "disk.disconnect(2)"],
  ["closes the connection during the write", "disk.interrupt()"],
])("are written if the browser %s", async ([, fault]) => {
  const page = await pageWithFile();
  await page.evaluate(fault);
  expect(await writeSecond(page)).toEqual({
    isHeard: true,
    errors: "",
    files: ["first", "second"],
  });
});

it("are written after a reconnection that takes half a minute, in a page that was frozen", async () => {
  const page = await pageWithFile();
  await page.clock.install();
  await page.evaluate(`{
    disk.disconnect(0);
    const open = indexedDB.open;
    indexedDB.deleteDatabase = () => ({ addEventListener: (type, then) => type === "success" && then() });
    indexedDB.open = (...args) => {
      const slow = Object.assign(new EventTarget(), { readyState: "pending" });
      window.answer = () => void (open(...args).onsuccess = ({ target: { result } }) =>
        Object.assign(slow, { result, readyState: "done" }).dispatchEvent(new Event("success")));
      return slow;
    };
  }`);
  const written = writeSecond(page);
  await expect.poll(() => page.evaluate("'answer' in window")).toBe(true);
  await page.clock.runFor(30_000);
  await page.clock.fastForward(600_000);
  await page.evaluate("answer()");
  expect(await written).toEqual({ isHeard: true, errors: "", files: ["first", "second"] });
});

it("report no loss if the removal of the last file commits but seems to fail", async () => {
  const page = await pageWithFile();
  await page.evaluate(`{
    const { transaction } = IDBDatabase.prototype;
    IDBDatabase.prototype.transaction = function (...args) {
      IDBDatabase.prototype.transaction = transaction;
      const begun = transaction.apply(this, args);
      begun.oncomplete = () => begun.dispatchEvent(new Event("abort"));
      return begun;
    };
    disk.files.remove("device/first");
  }`);
  await page.evaluate(() => disk.close());
  expect(await page.evaluate(() => disk.errors)).toEqual([]);
});

it("ask for a reload if the connection does not return", async () => {
  const page = await pageWithFile();
  await page.evaluate(() => disk.disconnect(Infinity));
  expect(await writeSecond(page)).toEqual({
    isHeard: false,
    errors: expect.stringContaining("server lost). Reload the page"),
    files: ["first"],
  });
});

it("do not write half a device after the user has cleared the site's data", async () => {
  const page = await pageWithFile();
  const devtools = await profile?.newCDPSession(page);
  await devtools?.send("Storage.clearDataForOrigin", {
    origin: site?.url ?? "",
    storageTypes: "indexeddb",
  });
  await page.waitForFunction(() => disk.errors.length > 0);
  expect(await writeSecond(page)).toEqual({
    isHeard: false,
    errors: expect.stringContaining("the browser has deleted its database"),
    files: [],
  });
});

it.for([
  ["deletes", "indexedDB.deleteDatabase('aura/device')", "has deleted its database"],
  ["upgrades", "indexedDB.open('aura/device', 2)", "newer version of aura"],
])("give way at once when another tab %s the database", async ([, request, says]) => {
  const [page, other] = [await pageWithFile(), await openPage()];
  const answer = `new Promise((done) => { const request = ${request}; request.onsuccess = request.onblocked = ({ type }) => done(type); })`;
  expect(await other.evaluate(answer)).toBe("success");
  expect(await page.evaluate(() => disk.errors)).toEqual([expect.stringContaining(says ?? "")]);
  await expect(page.evaluate(() => disk.isHeardAfter("device/second", 10))).rejects.toThrow(says);
});

it.for([
  [
    "emptied",
    "indexedDB.open('aura/device').onsuccess = ({ target }) => target.result.transaction('parts', 'readwrite').objectStore('parts').clear().onsuccess = () => done()",
  ],
  [
    "deleted during a disconnection",
    "disk.disconnect(0); indexedDB.deleteDatabase('aura/device').onsuccess = () => done()",
  ],
])("do not write half a device to a database that was %s", async ([, fault]) => {
  const page = await pageWithFile();
  await page.evaluate(`new Promise((done) => { ${fault} })`);
  expect(await writeSecond(page)).toEqual({
    isHeard: false,
    errors: expect.stringContaining("has deleted its database"),
    files: [],
  });
});

it("do not wait for ever behind a deletion that another tab blocks", async () => {
  const [page, other] = [await openPage(), await openPage()];
  await other.evaluate(`new Promise((done) => {
    indexedDB.open("aura/device").onsuccess = () => (indexedDB.deleteDatabase("aura/device").onblocked = () => done());
  })`);
  await page.clock.install();
  let failure = "";
  page.evaluate(() => disk.open("device")).catch((error: unknown) => (failure = String(error)));
  await expect
    .poll(() => page.clock.runFor(5000).then(() => failure), { timeout: 10_000 })
    .toContain("Close this site's other tabs");
  await other.close();
  await opens(page);
});

it.for([
  ["delete window.indexedDB", "IndexedDB is not available"],
  ["delete Navigator.prototype.locks", "the Web Locks API is not available"],
  [
    "void (indexedDB.open = () => { throw new DOMException('', 'SecurityError') })",
    "Allow site data",
  ],
  ["void (indexedDB.open = () => { throw new Error('odd') })", "odd. Correct that"],
])("name the cause after %s", async ([fault, says]) => {
  const page = await openPage();
  await page.evaluate(fault);
  await expect(page.evaluate(() => disk.open("device"))).rejects.toThrow(says);
});
