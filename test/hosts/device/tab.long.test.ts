/** Devices in a browser's tabs, beside others on Node. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
import { Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import { startRelay } from "../../../hosts/relay/server.ts";
import type { RelayServer } from "../../../hosts/relay/server.ts";
import { accepted } from "../../../dsl/index.ts";
import { toHex, wallClock } from "../../../runtime/index.ts";
import { accountSays } from "../../../runtime/membership/account-says.ts";
import { serve } from "../../site.ts";
import type { Site } from "../../site.ts";
import { browserTest as it, openBrowser } from "../../browser.ts";

const time = wallClock({ epochMs: 500 });
const root = mkdtempSync(join(tmpdir(), "tab-"));
const soon = { timeout: 10_000 };
const errors: string[] = [];
const homes: Home[] = [];
let relay: RelayServer;
let site: Site;
let browser: Browser;

beforeAll(async () => {
  relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
  site = await serve(["test/hosts/device/tab-page.ts"]);
  browser = await openBrowser();
});
afterAll(async () => {
  await browser.close();
  for (const home of homes) await home.close();
  site.close();
  await relay.close();
});

async function open(id: string): Promise<Home> {
  const home = await Home.open({
    folder: `${root}/${id}`,
    time,
    listen: { host: "127.0.0.1", port: 0 },
    policy: { change: () => true, derive: () => accepted, reshare: () => accepted },
    onError: (error) => errors.push(String(error)),
  });
  homes.push(home);
  return home;
}

async function openPage(): Promise<Page> {
  const page = await browser.newPage();
  page.on("pageerror", (error) => errors.push(String(error)));
  await page.goto(site.url);
  return page;
}

it("a tab joins, is reloaded in the midst of a derivation, and has the same key", async () => {
  await createAccount({ folder: `${root}/laptop` }, "laptop", relay.url);
  const laptop = await open("laptop");
  const [forPhone, forTab] = [await laptop.invite(), await laptop.invite()];
  await joinAccount({ folder: `${root}/phone` }, "phone", forPhone.code, time);
  await open("phone");
  const page = await openPage();
  await page.evaluate((code) => tab.join("tab", code), forTab.code);
  await page.evaluate(() => tab.open("tab", false));
  const ids = ["laptop", "phone", "tab"];
  for (const home of homes) {
    await accountSays(home.account.agent.ledger, () => home.constitution.height === 2);
    await home.account.agent.whenSealable(ids);
  }
  await laptop.account.makeKey("dkd", { members: ids, threshold: 2 });

  const request = { application: "mail", context: "ada@example.org" };
  const derived = laptop.account.derive(request, ["laptop", "tab"]);
  await page.waitForFunction(() => tab.isAsked);
  await page.reload();
  await page.evaluate(() => tab.open("tab", true));
  const inTab = await page.evaluate(() => tab.derive(["laptop", "tab"]));
  expect(toHex((await derived).publicKey)).toBe(inTab);
  expect([errors, await page.evaluate(() => tab.errors)]).toEqual([[], []]);
}, 120_000);

it("two tabs speak with nobody in between, and again after one was reloaded", async () => {
  const [desktop, tablet] = [await openPage(), await openPage()];
  await desktop.evaluate((url) => tab.create("desktop", url), relay.url);
  await desktop.evaluate(() => tab.open("desktop", true));
  const code = await desktop.evaluate(async () => (await tab.home.invite()).code);
  await tablet.evaluate((invitation) => tab.join("tablet", invitation), code);
  await desktop.evaluate(() => tab.listen("tablet"));
  for (const length of [300_000, 3]) {
    await tablet.evaluate(() => tab.open("tablet", true));
    const ways = (): Promise<unknown> =>
      Promise.all([
        desktop.evaluate(() => tab.home.network.wayTo("tablet")),
        tablet.evaluate(() => tab.home.network.wayTo("desktop")),
      ]);
    await expect.poll(ways, soon).toEqual(["direct", "direct"]);
    await tablet.evaluate((count) => tab.say("desktop", "o".repeat(count)), length);
    const heard = (): Promise<unknown> => desktop.evaluate(() => tab.heard.at(-1)?.length);
    await expect.poll(heard, soon).toBe(length);
    await tablet.reload();
  }
}, 120_000);

it("a join that waits behind another one in its tab can be cancelled", async () => {
  await createAccount({ folder: `${root}/away` }, "away", relay.url);
  const inviter = await open("away");
  const { code } = await inviter.invite();
  await inviter.close();
  const page = await openPage();
  const outcomes = await page.evaluate(async (invitation) => {
    const [first, second] = [new AbortController(), new AbortController()];
    const ended: string[] = [];
    const [one, other] = [first, second].map(({ signal }, index) =>
      tab
        .join("queued", invitation, { signal })
        .catch(({ reason }) => ended.push(`${index} ${reason}`)),
    );
    second.abort();
    await other;
    first.abort();
    await one;
    return ended;
  }, code);
  expect(outcomes).toEqual(["1 Cancelled", "0 Cancelled"]);
});

it("a tab that cannot write any more says so to its holder, and nothing to anybody else", async () => {
  const page = await openPage();
  const devtools = await page.context().newCDPSession(page);
  const limit = { origin: site.url, quotaSize: 2_000_000 };
  await devtools.send("Storage.overrideQuotaForOrigin", limit);
  await page.evaluate((url) => tab.create("tab", url), relay.url);
  await page.evaluate(() => tab.open("tab", true));
  const invited = page.evaluate(async () => (await tab.home.invite()).code);
  await joinAccount({ folder: `${root}/server` }, "server", await invited, time);
  const server = await open("server");
  await expect.poll(() => server.network.wayTo("tab"), soon).toBe("direct");

  const heard: string[] = [];
  const line = server.network.connect("tab");
  line.onMessage((message) => heard.push(new TextDecoder().decode(message)));
  await page.evaluate(() => tab.listen("server"));
  await page.evaluate(() => tab.say("server", "hello"));
  await expect.poll(() => heard, soon).toEqual(["hello"]);

  await page.evaluate(fillBrowser);
  const learnt: string[] = [];
  server.account.agent.ledger.subscribe(({ author }) => learnt.push(author));
  await page.evaluate(
    () =>
      void tab.home.account
        .makeKey("dkd", { members: ["server", "tab"], threshold: 2 })
        .catch(() => undefined),
  );
  await expect.poll(() => page.evaluate(() => tab.errors.length), soon).toBeGreaterThan(0);
  await page.evaluate(() => tab.say("server", "it is done"));
  line.send(new TextEncoder().encode("are you there?"));
  await expect.poll(() => page.evaluate(() => tab.heard), soon).toEqual(["are you there?"]);
  expect([heard, learnt]).toEqual([["hello"], []]);
});

it.for(["this", "another"])(
  "a logout in %s tab closes the device, and frees its folder",
  async (which) => {
    const profile = await browser.newContext();
    const page = await profile.newPage();
    const next = which === "this" ? page : await profile.newPage();
    const uncaught: unknown[] = [];
    page.on("pageerror", (error) => uncaught.push(error));
    for (const each of new Set([page, next])) await each.goto(site.url);
    await page.evaluate((url) => tab.create("tab", url), relay.url);
    const old = await page.evaluateHandle(() => tab.open("tab", true).then(() => tab.home));
    await next.evaluate(async (url) => {
      await new Promise((done) =>
        indexedDB.deleteDatabase("aura/tab").addEventListener("success", done),
      );
      await tab.create("tab", url);
      await tab.open("tab", true);
    }, relay.url);
    await expect(old.evaluate((home) => home.invite())).rejects.toThrow("this device is closed");
    await old.evaluate((home) => home.close());
    expect([...new Set(await page.evaluate(() => tab.errors)), ...uncaught]).toEqual([
      expect.stringContaining("has deleted its database"),
    ]);
    await profile.close();
  },
);

it.for(["home.encrypt(Uint8Array.of(1))", "home.count('invoices')", "journal()"])(
  "%s does not resolve if its write fails",
  async (call) => {
    const page = await browser.newPage();
    await page.goto(site.url);
    // The writes fail from the opening on, or the device could store its first data key before the call.
    await page.evaluate(async (url) => {
      await tab.create("tab", url);
      await tab.open("tab", true);
      // A lost connection is retried, so the failure comes well after the change in memory.
      const failures = ["UnknownError", "UnknownError", "UnknownError"];
      IDBObjectStore.prototype.put = () => {
        throw new DOMException("", failures.pop() ?? "QuotaExceededError");
      };
    }, relay.url);
    await expect(page.evaluate(`tab.${call}`)).rejects.toThrow("is full");
    await page.close();
  },
);

/** Leaves no space for anything in the browser. */
async function fillBrowser(): Promise<void> {
  const opening = indexedDB.open("filling", 1);
  opening.addEventListener("upgradeneeded", () => opening.result.createObjectStore("all"));
  await new Promise((resolve) => opening.addEventListener("success", resolve));
  const put = (bytes: number): Promise<boolean> =>
    new Promise((resolve) => {
      const writing = opening.result.transaction("all", "readwrite");
      writing.addEventListener("complete", () => resolve(true));
      writing.addEventListener("abort", () => resolve(false));
      const noise = Uint8Array.from({ length: bytes }, () => Math.floor(Math.random() * 256));
      writing.objectStore("all").put(noise, Math.random());
    });
  for (let bytes = 500_000; bytes > 1; bytes = Math.floor(bytes / 2)) while (await put(bytes));
}
