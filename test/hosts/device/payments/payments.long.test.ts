/** Three tabs are an account, and pay what two of them approve of. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
import { startRelay } from "../../../../hosts/relay/server.ts";
import type { RelayServer } from "../../../../hosts/relay/server.ts";
import { serve } from "../../../site.ts";
import type { Site } from "../../../site.ts";
import { browserTest as it, openBrowser } from "../../../browser.ts";

let relay: RelayServer;
let site: Site;
let browser: Browser;

beforeAll(async () => {
  const folder = mkdtempSync(`${tmpdir()}/tabs-`);
  relay = await startRelay({ host: "127.0.0.1", port: 0, folder });
  site = await serve(["test/hosts/device/payments/tab-page.ts"], {
    page: "test/hosts/device/payments/page.html",
  });
  browser = await openBrowser();
});
afterAll(async () => {
  await browser.close();
  site.close();
  await relay.close();
});

/** Clicks on "Add a …", and is on the page of the tab that this opens. */
async function add(page: Page): Promise<Page> {
  const opening = page.waitForEvent("popup");
  await page.click("#invite");
  const other = await opening;
  const name = new URL(other.url()).searchParams.get("device");
  await page.waitForSelector(`#devices .on:text("${name}")`);
  return other;
}

it("one asks, two approve, and all three see that it is paid", async () => {
  const context = await browser.newContext({ viewport: { width: 640, height: 620 } });
  context.setDefaultTimeout(50_000);
  const laptop = await context.newPage();
  await laptop.goto(`${site.url}/?relay=${encodeURIComponent(relay.url)}`);
  const phone = await add(laptop);
  const tablet = await add(laptop);
  await laptop.fill("[name=to]", "the florist");
  await laptop.click("text=Ask the others");
  await phone.click("[value=yes]");
  await tablet.reload();
  await tablet.click("[value=yes]");
  for (const page of [laptop, phone, tablet]) {
    await page.waitForSelector(".paid:has-text('to the florist')");
    expect(await page.innerText(".paid .state")).toBe("Paid: phone and tablet approved");
  }
}, 120_000);
