/** Two pages of one Chromium profile, and their peers in Node. */
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { serve } from "../../../../hosts/server/index.ts";
import { openBrowser } from "../../../browser.ts";
import { stay } from "../../../contracts/stay/generated/stay.protocol.ts";
import { temporaryFolder } from "../../../hosts/relay/harness.ts";
import { localServer } from "../../../hosts/server/http.ts";
import { serve as serveSite } from "../../../site.ts";
import type { Site } from "../../../site.ts";
import type { Log } from "./tab-page.ts";

/** Starts a browser for a test file. Returns a function that opens the pages for one test. */
export function withPages(): () => Promise<readonly [Page, Page]> {
  let [site, browser]: [Site?, Browser?] = [];
  beforeAll(async () => {
    [site, browser] = await Promise.all([
      serveSite(["test/runtime/platform/fence/tab-page.ts"]),
      openBrowser(),
    ]);
  });
  afterAll(async () => {
    await browser?.close();
    site?.close();
  });
  return async () => {
    if (site === undefined || browser === undefined) throw new Error("no browser");
    const { url } = site;
    const profile = await browser.newContext();
    const uncaught: unknown[] = [];
    profile.on("weberror", (error) => uncaught.push(error.error()));
    onTestFinished(async () => {
      await profile.close();
      expect(uncaught).toEqual([]);
    });
    const pages = [await profile.newPage(), await profile.newPage()] as const;
    await Promise.all(pages.map((page) => page.goto(url)));
    return pages;
  };
}

export const logOf = (page: Page): Promise<Log> => page.evaluate(() => work.log);

/** Waits for the page's work to end, and returns its log. */
export const finalLogOf = (page: Page): Promise<Log> =>
  page.evaluate(() => work.done.then(() => work.log));

export async function relayUrl(): Promise<string> {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: temporaryFolder() });
  onTestFinished(() => relay.close());
  return relay.url;
}

/** Serves the guest of `stay`, and collects its results. */
export async function serveGuest(): Promise<{ url: string; saved: number[] }> {
  const { server, url } = await localServer();
  const saved: number[] = [];
  const service = serve(stay, {
    server,
    role: "guest",
    authenticate: () => true,
    origins: () => true,
    store: false,
    save: (result) => void saved.push(result),
    closeTimeout: 0,
    onError: () => undefined,
  });
  onTestFinished(async () => {
    await service.close();
    server.close();
  });
  return { url, saved };
}
