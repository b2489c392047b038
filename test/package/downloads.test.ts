/** What a page downloads at first use, and what its user gets when the download fails. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import type { RelayServer } from "../../hosts/relay/server.ts";
import { wallClock } from "../../runtime/index.ts";
import { browserTest as it, openBrowser } from "../browser.ts";
import { payment } from "../fixtures/protocols/payment/generated/payment.protocol.ts";
import { serve } from "../site.ts";
import type { Site } from "../site.ts";

const NOT_LOADED =
  "InvalidState: the code for this operation could not be loaded. Reload the page while it is online, and serve every chunk of its bundle";
/** A module of each of the two chunks. */
const [ACCOUNT_CODE, SESSION_CODE] = ["account/locks/locks.js", "run/group-write.js"];

const time = wallClock({ epochMs: 500 });
const root = mkdtempSync(join(tmpdir(), "downloads-"));
const yes = () => true;
let relay: RelayServer;
let site: Site;
let browser: Browser;

beforeAll(async () => {
  relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay` });
  // Only the built files have replacements for browsers.
  site = await serve(["dist/test/package/downloads/tab-page.js"]);
  browser = await openBrowser();
});
afterAll(async () => {
  await browser.close();
  site.close();
  await relay.close();
  rmSync(root, { recursive: true });
});

async function open(id: string): Promise<Home> {
  const recovery = { cooldown: 16, isWanted: yes };
  const policy = { change: yes, keyChange: yes, reshare: yes, recovery };
  const home = await Home.open({ folder: `${root}/${id}`, time, policy, onError: () => undefined });
  onTestFinished(() => home.close());
  return home;
}

async function account(id: string): Promise<Home> {
  await createAccount({ folder: `${root}/${id}` }, id, relay.url);
  return open(id);
}

/** A tab. `restart` reloads it and opens its device, while the chunk with the given code cannot be downloaded. */
async function openTab(id: string) {
  const page: Page = await browser.newPage();
  onTestFinished(() => page.close());
  let missing: string | undefined;
  await page.route(/\.js$/, async (route) => {
    const response = await route.fetch();
    const isMissing = missing !== undefined && (await response.text()).includes(missing);
    await (isMissing ? route.abort() : route.fulfill({ response }));
  });
  await page.goto(site.url);
  const restart = async (without?: string): Promise<void> => {
    missing = without;
    await page.reload();
    await page.evaluate((name) => device.open(name), id);
  };
  return { page, restart, errors: () => page.evaluate(() => device.errors) };
}

async function invitedTab(inviter: Home, id: string, kind?: "guardian") {
  const tab = await openTab(id);
  const { code } = await inviter.invite(kind);
  await tab.page.evaluate((given) => device.join(given.id, given.code), { id, code });
  return tab;
}

it("lock fails without its chunk, and works after a reload", async () => {
  const { page, restart, errors } = await openTab("tab");
  const lock = () =>
    page.evaluate(() => device.home.lock("backup").then(({ token }) => token, device.describe));
  await page.evaluate((url) => device.create("tab", url), relay.url);
  await restart(ACCOUNT_CODE);
  expect(await lock()).toBe(NOT_LOADED);
  await restart();
  expect([await lock(), await errors()]).toEqual([1, []]);
});

it("the answer to a key change waits for its chunk, and a group-signed step needs both", async () => {
  const laptop = await account("laptop");
  const { page, restart, errors } = await invitedTab(laptop, "tab");
  await restart(ACCOUNT_CODE);
  const made = laptop.makeKey("sig", { members: ["laptop", "tab"], threshold: 2 });
  await expect.poll(errors).toContain(NOT_LOADED);
  await restart();
  await made;
  await expect.poll(() => page.evaluate(() => device.home.constitution.keys.length)).toBe(1);

  laptop.handle(payment, () => ({
    inputs: { limit: 10 },
    onRun: ({ result }) => void result.catch(() => undefined),
  }));
  for (const [without, expected, status] of [
    [SESSION_CODE, NOT_LOADED, "Aborted"],
    [ACCOUNT_CODE, NOT_LOADED, "Aborted"],
    [undefined, { bill: "tea", amount: 3 }, "Completed"],
  ] as const) {
    await restart(without);
    const { session, end } = await page.evaluate(() => device.pay("laptop"));
    expect(end).toEqual(expected);
    await expect
      .poll(() => laptop.account.agent.ledger.state.session(session)?.status)
      .toBe(status);
  }
});

it("a sponsor starts and resumes a recovery only with its chunk", async () => {
  const phone = await account("phone");
  const { page, restart, errors } = await invitedTab(phone, "bob", "guardian");
  await restart();
  await phone.makeKey("dkd", { members: ["phone"], threshold: 1 });
  await phone.entrust("dkd", { members: ["bob"], threshold: 1 });
  const request = { application: "mail", context: "ada@example.org" };
  const { publicKey } = await phone.derive(request);
  await phone.close();

  const recover = () =>
    page.evaluate(() => device.home.recover().then(({ code }) => code, device.describe));
  await restart(ACCOUNT_CODE);
  expect(await recover()).toBe(NOT_LOADED);
  await restart();
  await joinAccount({ folder: `${root}/new` }, "new", await recover(), time);
  const replacement = await open("new");
  await expect.poll(async () => (await replacement.status()).recoveries).toHaveLength(1);
  await restart(ACCOUNT_CODE);
  await expect.poll(errors).toContain(NOT_LOADED);
  await restart();
  const voters = () => replacement.constitution.voters.map(({ id }) => id);
  await expect.poll(voters, { timeout: 60_000 }).toEqual(["new"]);
  await replacement.account.recovered();
  expect((await replacement.derive(request)).publicKey).toEqual(publicKey);
});
