/** What a page downloads at first use, and what its user gets when the download fails. */
import type { PeerId } from "@automerge/automerge-repo";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import WebSocket from "isomorphic-ws";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import type { RelayServer } from "../../hosts/relay/server.ts";
import { serve as serveRole } from "../../hosts/server/index.ts";
import { wallClock } from "../../runtime/index.ts";
import { browserTest as it, openBrowser } from "../browser.ts";
import { form } from "../contracts/people/generated/form.protocol.ts";
import { payment } from "../fixtures/protocols/payment/generated/payment.protocol.ts";
import { localServer } from "../hosts/server/http.ts";
import { stalled } from "../hosts/server/shop.ts";
import { serve } from "../site.ts";
import type { Site } from "../site.ts";
import { sampled } from "../seed.ts";

const notDownloaded = (purpose: string): unknown =>
  expect.stringMatching(
    `^InvalidState, DownloadFailed: the code for ${purpose} could not be downloaded`,
  );
// Each of these texts is in one chunk only.
const HPKE = "// dist/runtime/crypto/hpke-suite.js";
const AUTOMERGE_CLIENT = "// dist/hosts/device/transport/automerge/automerge-client.js";
const AUTOMERGE_WASM = "var automergeWasmBase64";

const EVERY_CHUNK = "";

type Fault = "fails" | "stalls";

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
  const recovery = { cooldown: "8s" as const, isWanted: yes };
  const policy = { change: yes, keyChange: yes, reshare: yes, recovery };
  const home = await Home.open({ folder: `${root}/${id}`, time, policy, onError: () => undefined });
  onTestFinished(() => home.close());
  return home;
}

async function account(id: string): Promise<Home> {
  await createAccount({ folder: `${root}/${id}` }, id, relay.url);
  return open(id);
}

/** A tab. `block` makes the chunks with a text unavailable. `restart` reloads it, opens its device and blocks all chunks. */
async function openTab(id: string, fault: Fault = "fails") {
  const page: Page = await browser.newPage();
  onTestFinished(() => page.unrouteAll({ behavior: "ignoreErrors" }).then(() => page.close()));
  let missing: string | undefined;
  await page.route(/\.js$/, async (route) => {
    const response = await route.fetch();
    const isMissing = missing !== undefined && (await response.text()).includes(missing);
    if (!isMissing) await route.fulfill({ response });
    else if (fault === "fails") await route.abort();
  });
  await page.goto(site.url);
  const block = (text: string | undefined): void => void (missing = text);
  const restart = async (): Promise<void> => {
    block(undefined);
    await page.reload();
    await page.evaluate((name) => device.open(name), id);
    block(EVERY_CHUNK);
  };
  return { page, block, restart, errors: () => page.evaluate(() => device.errors) };
}

async function invitedTab(inviter: Home, id: string, kind?: "guardian") {
  const tab = await openTab(id);
  const { code } = await inviter.invite(kind);
  await tab.page.evaluate((given) => device.join(given.id, given.code), { id, code });
  return tab;
}

it("a device joins and opens once the download of HPKE succeeds", async () => {
  const { code } = await (await account("desk")).invite();
  const { page, block } = await openTab("tab");
  for (const call of [
    () => page.evaluate((given) => device.join("tab", given).catch(device.describe), code),
    () => page.evaluate(() => device.open("tab").catch(device.describe)),
  ]) {
    await page.reload();
    block(HPKE);
    expect(await call()).toEqual(notDownloaded("encryption"));
    block(undefined);
    expect(await call()).toBeUndefined();
  }
});

/** A reloaded page that has a session in its folder, and cannot download HPKE. */
async function storedVisit(fault: Fault) {
  const { server, port } = await localServer();
  const thanks = stalled<string>();
  const service = serveRole(form, {
    server,
    role: "desk",
    onError: () => undefined,
    closeTimeout: 0,
    authenticate: () => true,
    origins: () => true,
    actions: { desk: { Thanks: thanks.run } },
  });
  onTestFinished(() => service.close().then(() => void server.close()));
  const { page, block } = await openTab("tab", fault);
  const url = `ws://127.0.0.1:${port}`;
  await page.evaluate((given) => void device.visit(given), url);
  await expect.poll(() => thanks.calls).toBe(1);
  await page.reload();
  block(HPKE);
  return { page, block, url, thanks, service };
}

it.each(["fails", "stalls"] as const)(
  "a client cancels its stored session while a download %s",
  async (fault) => {
    const { page, url, service } = await storedVisit(fault);
    expect(await page.evaluate((given) => device.interrupt(given, "cancel"), url)).toBe(
      "Cancelled",
    );
    await expect.poll(() => service.list()).toEqual([]);
  },
);

it("a stalled download ends with a client's close or timeout, and keeps its session", async () => {
  const { page, url, service } = await storedVisit("stalls");
  expect(await page.evaluate((given) => device.interrupt(given, "close"), url)).toBe("Paused");
  const late = await page.evaluate((given) => device.visit(given, 2).catch(device.describe), url);
  expect(late).toEqual(notDownloaded("encryption"));
  expect(late).toContain("to resume the session");
  expect(await service.list()).toHaveLength(1);
});

it.each(
  sampled(2, [
    ["hpke", HPKE],
    ["automerge", AUTOMERGE_CLIENT],
    ["wasm", AUTOMERGE_WASM],
  ]),
)("a stalled download of %s ends with the signal of a join or an opening", async (name, chunk) => {
  const { code } = await (await account(`tablet-${name}`)).invite();
  const { page, block } = await openTab("tab", "stalls");
  await page.evaluate((url) => device.create("tab", url), relay.url);
  await page.reload();
  block(chunk);
  const reasons = await page.evaluate((given) => device.giveUp(given.code, given.hasAdapter), {
    code,
    hasAdapter: chunk !== HPKE,
  });
  expect(reasons).toEqual(["Cancelled", "Cancelled"]);
  if (chunk !== HPKE)
    await expect(page.evaluate(() => device.open("tab"))).resolves.toBeUndefined();
});

it("a device without a relay needs no Automerge for its relayAdapter", async () => {
  const { page, block } = await openTab("tab");
  await page.evaluate(() => device.create("tab"));
  block(AUTOMERGE_CLIENT);
  await expect(page.evaluate(() => device.open("tab", true))).resolves.toBeUndefined();
});

it("a client keeps its stored session through a failed download, and needs none for its receipt", async () => {
  const { page, block, url, thanks } = await storedVisit("fails");
  const visit = () => page.evaluate((given) => device.visit(given).catch(device.describe), url);
  expect(await visit()).toEqual(notDownloaded("encryption"));
  block(undefined);
  const connected = page.waitForEvent("websocket");
  const resumed = visit();
  await connected;
  block(EVERY_CHUNK);
  thanks.resolve("welcome");
  expect(await resumed).toEqual({ result: "welcome", receiptOf: "form" });
  expect(thanks.calls).toBe(1);
});

/** An open device whose relay is an Automerge sync server. */
async function tabAtSyncServer(chunk: string, fault: Fault) {
  const { server, port } = await localServer();
  const sockets = new WebSocket.Server({ server });
  // Without a Repo, which has an unhandled rejection a minute after a peer leaves in the middle of a sync.
  const adapter = new WebSocketServerAdapter(sockets);
  adapter.connect("server" as PeerId, {});
  const peers = () => Object.keys(adapter.sockets);
  onTestFinished(() => {
    sockets.close();
    server.close();
  });
  const { page, block, errors } = await openTab("tab", fault);
  await page.evaluate((url) => device.create("tab", url), `ws://127.0.0.1:${port}`);
  block(chunk);
  const requested = page.waitForRequest(/automerge-client/);
  await page.evaluate(() => device.open("tab"));
  await requested;
  return { page, block, errors, peers };
}

it("a device closes while the download of Automerge stalls", async () => {
  const { page, errors } = await tabAtSyncServer(AUTOMERGE_WASM, "stalls");
  await page.evaluate(() => device.home.close());
  expect(await errors()).toEqual([]);
});

it.each(
  sampled(1, [
    ["client", AUTOMERGE_CLIENT],
    ["WebAssembly", AUTOMERGE_WASM],
  ]),
)(
  "a device reaches a sync server once the download of Automerge's %s succeeds",
  async (_, chunk) => {
    const { page, block, errors, peers } = await tabAtSyncServer(chunk, "fails");
    await expect.poll(errors).toContainEqual(notDownloaded("Automerge"));
    // The attempts must not keep a device from closing.
    await page.evaluate(() => device.home.close().then(() => device.open("tab")));
    await expect.poll(errors).toEqual([notDownloaded("Automerge"), notDownloaded("Automerge")]);
    await expect.poll(peers).toEqual([]);
    block(undefined);
    await expect.poll(peers).toHaveLength(1);
  },
);

it("an open tab answers a key change, locks and signs as a group without any download", async () => {
  const laptop = await account("laptop");
  const { page, restart, errors } = await invitedTab(laptop, "tab");
  await restart();
  await laptop.makeKey("sig", { members: ["laptop", "tab"], threshold: 2 });
  await expect.poll(() => page.evaluate(() => device.home.constitution.keys.length)).toBe(1);
  expect(await page.evaluate(async () => (await device.home.lock("backup")).token)).toBe(1);
  laptop.handle(payment, () => ({ inputs: { limit: 10 } }));
  const { session, end } = await page.evaluate(() => device.pay("laptop"));
  expect(end).toEqual({ bill: "tea", amount: 3 });
  await expect
    .poll(() => laptop.account.agent.ledger.state.session(session)?.status)
    .toBe("Completed");
  expect(await errors()).toEqual([]);
});

it("an open tab starts and resumes a recovery without any download", async () => {
  const phone = await account("phone");
  const { page, restart } = await invitedTab(phone, "bob", "guardian");
  await restart();
  await phone.makeKey("dkd", { members: ["phone"], threshold: 1 });
  await phone.entrust("dkd", { members: ["bob"], threshold: 1 });
  const request = { application: "mail", context: "ada@example.org" };
  const { publicKey } = await phone.derive(request);
  await phone.close();

  const recover = () =>
    page.evaluate(() => device.home.recover().then(({ code }) => code, device.describe));
  await restart();
  await joinAccount({ folder: `${root}/new` }, "new", await recover(), time);
  const replacement = await open("new");
  await expect.poll(async () => (await replacement.status()).recoveries).toHaveLength(1);
  await restart();
  const voters = () => replacement.constitution.voters.map(({ id }) => id);
  await expect.poll(voters, { timeout: 60_000 }).toEqual(["new"]);
  await replacement.account.recovered();
  expect((await replacement.derive(request)).publicKey).toEqual(publicKey);
});
