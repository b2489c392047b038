/** A device and a client in a service worker, where `import()` is forbidden. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import type { PeerId } from "@automerge/automerge-repo";
import WebSocket from "isomorphic-ws";
import type { Worker } from "playwright-core";
import { afterAll, expect, onTestFinished } from "vitest";
import { Home, createAccount } from "../../hosts/device/index.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import { serve as serveRole } from "../../hosts/server/index.ts";
import { wallClock } from "../../runtime/index.ts";
import { browserTest as it, openProfile } from "../browser.ts";
import { form } from "../contracts/people/generated/form.protocol.ts";
import { localServer } from "../hosts/server/http.ts";
import { serve } from "../site.ts";

const root = mkdtempSync(join(tmpdir(), "service-worker-"));
afterAll(() => rmSync(root, { recursive: true }));

async function startWorker(splitting: boolean): Promise<Worker> {
  // Only the built files have replacements for browsers.
  const site = await serve(["dist/test/package/downloads/tab-page.js"], { splitting });
  const profile = await openProfile(mkdtempSync(join(root, "profile-")));
  onTestFinished(() => profile.close().then(site.close));
  const page = await profile.newPage();
  await page.goto(site.url);
  const started = profile.waitForEvent("serviceworker");
  await page.evaluate(async () => {
    await navigator.serviceWorker.register("/tab-page.js", { type: "module" });
    await navigator.serviceWorker.ready;
  });
  return started;
}

async function invitationCode(id: string): Promise<string> {
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: `${root}/relay-${id}` });
  const folder = `${root}/${id}`;
  await createAccount({ folder }, id, relay.url);
  const time = wallClock({ epochMs: 500 });
  const home = await Home.open({ folder, time, policy: { change: () => true }, onError: () => {} });
  onTestFinished(() => home.close().then(() => relay.close()));
  return (await home.invite()).code;
}

/** Serves a form that has a sealed step, and returns its URL. */
async function serveForm(): Promise<string> {
  const { server, port } = await localServer();
  const service = serveRole(form, {
    server,
    role: "desk",
    onError: () => undefined,
    closeTimeout: 0,
    authenticate: () => true,
    origins: () => true,
    actions: { desk: { Thanks: () => "welcome" } },
  });
  onTestFinished(() => service.close().then(() => void server.close()));
  return `ws://127.0.0.1:${port}`;
}

it("a bundle with code splitting is told to do without", async () => {
  const worker = await startWorker(true);
  const given = { code: await invitationCode("desk"), url: await serveForm() };
  const errors = await worker.evaluate(async ({ code, url }) => {
    await device.create("own");
    const calls = [device.open("own"), device.join("worker", code), device.visit(url)];
    return Promise.all(calls.map((call) => call.catch(device.describe)));
  }, given);
  const advice =
    /DownloadFailed: .* a service worker cannot import\. .* without code splitting.*"module"/;
  expect(errors).toEqual(errors.map((): unknown => expect.stringMatching(advice)));
});

it("a bundle of one file joins, opens, runs a client, and loads Automerge", async () => {
  const worker = await startWorker(false);
  await worker.evaluate((code) => device.join("worker", code), await invitationCode("laptop"));
  await worker.evaluate(() => device.open("worker"));
  expect(await worker.evaluate(async () => (await device.home.lock("backup")).token)).toBe(1);
  const visit = await worker.evaluate((url) => device.visit(url), await serveForm());
  expect(visit).toEqual({ result: "welcome", receiptOf: "form" });

  const { server, port } = await localServer();
  const sockets = new WebSocket.Server({ server });
  const syncServer = new WebSocketServerAdapter(sockets);
  syncServer.connect("server" as PeerId, {});
  onTestFinished(() => {
    sockets.close();
    server.close();
  });
  await worker.evaluate((url) => device.create("synced", url), `ws://127.0.0.1:${port}`);
  await worker.evaluate(() => device.open("synced"));
  await expect.poll(() => Object.keys(syncServer.sockets)).toHaveLength(1);
  expect(await worker.evaluate(() => device.errors)).toEqual([]);
});
