/** A page keeps responding while it derives keys, and an opening that fails leaves the other tab alone. */
import { scryptSync } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { Home, createAccount } from "../../../../hosts/device/index.ts";
import { startRelay } from "../../../../hosts/relay/server.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import {
  forgetBelow,
  makeVotingSecret,
  votingKeyOf,
} from "../../../../runtime/crypto/voting-key.ts";
import { browserTest as it, openBrowser } from "../../../browser.ts";
import { serve } from "../../../site.ts";
import type { Site } from "../../../site.ts";
import type { Opening } from "./page.ts";

const passphrase = "correct horse";
const KEY = toHex(scryptSync(passphrase, new Uint8Array(16), 32, { N: 2 ** 17, maxmem: 2 ** 28 }));
let site: Site;
let browser: Browser;

beforeAll(async () => {
  site = await serve(["test/hosts/device/unlocking/page.ts"]);
  browser = await openBrowser();
});
afterAll(async () => {
  await browser.close();
  site.close();
});

/** Two tabs of a new browser profile. */
async function tabs(): Promise<readonly [Page, Page]> {
  const profile = await browser.newContext();
  onTestFinished(() => profile.close());
  const pages = [await profile.newPage(), await profile.newPage()] as const;
  for (const page of pages) await page.goto(site.url);
  return pages;
}

const open = (page: Page, opening: Opening) =>
  page.evaluate((given) => unlocking.open(given), opening);
const derive = (page: Page) => page.evaluate((text) => unlocking.derive(text), passphrase);
const derivations = (page: Page) => page.evaluate(() => unlocking.derivations);
const lockRequests = (page: Page) =>
  page.evaluate(async () => (await navigator.locks.query()).pending);
const encrypt = (page: Page) => page.evaluate(() => unlocking.encrypt());

/** The first tab has a device open. */
async function openInFirst(): Promise<readonly [Page, Page]> {
  const [first, second] = await tabs();
  expect(await first.evaluate((text) => unlocking.create(text), passphrase)).toBe("done");
  expect(await open(first, { passphrase })).toBe("done");
  return [first, second];
}

async function invitationCode(change: () => boolean | Promise<boolean>): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), "unlocking-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
  await createAccount({ folder: `${root}/desk` }, "desk", relay.url);
  const desk = await Home.open({ folder: `${root}/desk`, policy: { change }, onError: () => {} });
  onTestFinished(async () => {
    await desk.close();
    await relay.close();
    rmSync(root, { recursive: true });
  });
  return (await desk.invite()).code;
}

it("a page paints, takes input and fires timers while scrypt runs, and a busy page does not starve it", async () => {
  const [page] = await tabs();
  await page.exposeFunction("press", () => page.keyboard.press("a"));
  const { key, timers, frames, presses } = await page.evaluate(async (text) => {
    const { port1, port2 } = new MessageChannel();
    port1.addEventListener("message", () => port2.postMessage(0));
    port1.start();
    port2.postMessage(0);
    const press = Reflect.get(globalThis, "press") as () => Promise<void>;
    const counts = { frames: 0, presses: 0 };
    addEventListener("keydown", () => (counts.presses += 1));
    const paint = (): void => {
      counts.frames += 1;
      void press().catch(() => undefined);
      requestAnimationFrame(paint);
    };
    requestAnimationFrame(paint);
    const [derived, fired] = await unlocking.derive(text);
    return { key: derived, timers: fired, ...counts };
  }, passphrase);
  expect(key).toBe(KEY);
  expect(Math.min(timers, frames, presses)).toBeGreaterThan(2);
});

it("without a scheduler, scrypt pauses too", async () => {
  const [page] = await tabs();
  await page.evaluate(() => Reflect.set(globalThis, "scheduler", undefined));
  const [key, timers] = await derive(page);
  expect(key).toBe(KEY);
  expect(timers).toBeGreaterThan(3);
});

it("timers fire while a voting key is generated and renewed, which gives the same keys", async () => {
  const [page] = await tabs();
  const { root, renewals, timers } = await page.evaluate(() => unlocking.votingKeys());
  const secret = makeVotingSecret(new Uint8Array(32), 0);
  expect(root).toBe(toHex(votingKeyOf(secret).root));
  expect(renewals).toBe(toHex(forgetBelow(secret, 1024).renewals ?? Uint8Array.of(0)));
  expect(Math.min(...timers)).toBeGreaterThan(8);
});

it("each call with a passphrase derives one key, in slices", async () => {
  const [first, second] = await openInFirst();
  await first.evaluate(() => unlocking.home.setPassphrase("another"));
  expect(await derivations(first)).toEqual({ all: 3, sliced: 3 });
  expect(await open(second, { passphrase: "another", ifOpen: "take-over" })).toBe("done");
  expect(await derivations(second)).toEqual({ all: 1, sliced: 1 });
  expect(await encrypt(first)).toBe("Closed");
});

it("a take-over that would fail leaves the first tab open", async () => {
  const [first, second] = await openInFirst();
  const refusals: readonly (readonly [Opening, string])[] = [
    [{ passphrase: "typo" }, "WrongPassphrase"],
    [{}, "WrongPassphrase"],
    [{ passphrase: "" }, "InvalidInput"],
    [{ passphrase, retention: "1s" }, "InvalidInput"],
    [{ passphrase, listen: { host: "127.0.0.1", port: 0 } }, "InvalidInput"],
  ];
  for (const [opening, refusal] of refusals) {
    expect(await open(second, { ...opening, ifOpen: "take-over" })).toBe(refusal);
    expect(await encrypt(first)).toBe("done");
  }
  await second.evaluate(() => void (unlocking.onDerivation = () => unlocking.cancel()));
  expect(await open(second, { passphrase, ifOpen: "take-over" })).toBe("Cancelled");
  await second.reload();
  for (const part of ["ledger", "keys"]) {
    await second.evaluate((given) => unlocking.markNewer(given), part);
    expect(await open(second, { passphrase, ifOpen: "take-over" })).toMatch(/Outdated|Newer/);
  }
  expect(await encrypt(first)).toBe("done");
});

it("a take-over checks the passphrase again, and a wait only once it has the folder", async () => {
  const [first, second] = await openInFirst();
  const waiting = open(second, { passphrase: "next", ifOpen: "wait" });
  await expect.poll(() => lockRequests(first)).toHaveLength(1);
  await first.evaluate(() => unlocking.home.setPassphrase("next"));
  await first.evaluate(() => unlocking.home.close());
  expect(await waiting).toBe("done");
  // The passphrase is removed after the other tab has read the folder.
  await first.exposeFunction("change", () =>
    second.evaluate(() => unlocking.home.setPassphrase(null)),
  );
  await first.evaluate(() => void (unlocking.onDerivation = Reflect.get(globalThis, "change")));
  expect(await open(first, { passphrase: "next", ifOpen: "take-over" })).toBe("WrongPassphrase");
  expect(await open(first, {})).toBe("done");
});

it("a join can be cancelled while it derives its key, and a take-over waits for the next", async () => {
  let approve: ((isApproved: boolean) => void) | undefined;
  const code = await invitationCode(() => new Promise((resolve) => (approve = resolve)));
  const [first, second] = await tabs();
  const joinWith = (text: string) =>
    first.evaluate((given) => unlocking.join(given.text, given.code), { text, code });
  await first.evaluate(() => void (unlocking.onDerivation = () => unlocking.cancel()));
  expect(await joinWith("other")).toBe("Cancelled");
  await first.reload();
  const joining = joinWith(passphrase);
  await expect.poll(() => approve).toBeDefined();
  const opening = open(second, { passphrase, ifOpen: "take-over" });
  await expect.poll(() => lockRequests(second)).toHaveLength(1);
  approve?.(true);
  expect([await joining, await opening]).toEqual(["done", "done"]);
  expect(await derivations(first)).toEqual({ all: 1, sliced: 1 });
});
