/** The escrow example in Chromium, as somebody who has copied it runs it. Reads dist/. `SHOTS` names a folder for screenshots. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import example from "../../../examples/16-web-escrow/package.json" with { type: "json" };
import manifest from "../../../package.json" with { type: "json" };
import { freePort } from "../../hosts/server/http.ts";
import { browserTest as it, openBrowser } from "../../browser.ts";
import { tsc } from "../../package/project.ts";
import { root } from "../../tidy/source.ts";
import { copyExample } from "../notes/project.ts";
import { storageOf } from "../notes/traces.ts";
import { sampled } from "../../seed.ts";

const ITEM = "<img src=x onerror=alert(1)> Teapot";
const ADDRESS = "12 Elm Street, Zürich";

const scratch = mkdtempSync(join(tmpdir(), "escrow-"));
const project = join(scratch, "project");
const dependencies = { ...example.dependencies, ...example.devDependencies };
beforeAll(() => {
  copyExample(project, "16-web-escrow", dependencies);
  execFileSync(process.execPath, [join(root, "node_modules/vite/bin/vite.js"), "build"], {
    cwd: project,
  });
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

/** Starts the server. Its output is added to `printed`. Returns how to kill it. */
async function launch(port: number, flags: readonly string[], printed: string[]) {
  const server = spawn(process.execPath, ["--import", "tsx", "server/main.ts", ...flags], {
    cwd: project,
    env: { PATH: process.env["PATH"], PORT: String(port) },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(server, "exit");
  const kill = async (): Promise<void> => void (server.kill("SIGKILL"), await exited);
  onTestFinished(kill);
  await new Promise<void>((resolve, reject) => {
    server.stdout.on("data", (chunk) => {
      printed.push(...String(chunk).split("\n"));
      if (String(chunk).includes("Escrow: open")) resolve();
    });
    server.on("exit", () => reject(new Error(`the server has ended: ${printed.join("\n")}`)));
  });
  return kill;
}

/** A seller who has made no offer yet, and a buyer, each in a browser profile of their own. */
async function meet(...flags: string[]) {
  const [port, printed, errors] = [await freePort(), [] as string[], [] as string[]];
  const [kill, browser] = await Promise.all([launch(port, flags, printed), openBrowser()]);
  onTestFinished(() => browser.close());
  const open = async (url: string, profile?: BrowserContext): Promise<Page> => {
    const page = await (
      profile ?? (await browser.newContext({ viewport: { width: 720, height: 700 } }))
    ).newPage();
    page.setDefaultTimeout(60_000);
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("console", (line) => {
      const isOutage = line.text().startsWith("WebSocket connection to");
      if (line.type() === "error" && !isOutage) errors.push(line.text());
    });
    await page.goto(url);
    return page;
  };
  const seller = await open(`http://127.0.0.1:${port}/`);
  await shows(seller, "Send this link", "1-invite");
  const link = await seller.getByRole("link").innerText();
  const restart = async (meanwhile?: () => Promise<void>): Promise<void> => {
    await kill();
    await meanwhile?.();
    await launch(port, flags, printed);
  };
  const bank = () => printed.flatMap((line) => /^bank: (\w+)/.exec(line)?.[1] ?? []);
  const reopen = (closed: Page) => open(closed.url(), closed.context());
  return {
    reopen,
    seller,
    buyer: await open(link),
    another: () => open(link),
    restart,
    bank,
    errors,
  };
}

async function shows(page: Page, text: string | RegExp, shot?: string): Promise<void> {
  await page.getByText(text).waitFor();
  const folder = process.env["SHOTS"];
  if (shot !== undefined && folder !== undefined)
    await page.screenshot({ path: join(folder, `escrow-${shot}.png`) });
}

async function answer(page: Page, button: string, fields: object = {}): Promise<void> {
  for (const [label, value] of Object.entries(fields))
    await page.getByLabel(label).fill(String(value));
  await page.getByRole("button", { name: button, exact: true }).click();
}

/** From now on, the page hears of each finished IndexedDB transaction a second late. */
function slowDisk(page: Page): Promise<void> {
  return page.evaluate(() => {
    IDBTransaction.prototype.addEventListener = function (type: string, listener: EventListener) {
      const late = (event: Event) => void setTimeout(listener, 1000, event);
      EventTarget.prototype.addEventListener.call(this, type, late);
    };
  });
}

test("the example declares the versions that are tested, and compiles in its own project", () => {
  expect({
    ...manifest.dependencies,
    ...manifest.devDependencies,
    [manifest.name]: `file:${manifest.name}-${manifest.version}.tgz`,
  }).toMatchObject(dependencies);
  expect(tsc("typescript", project)).toBe("");
});

it("settles a sale across an invalid answer, reloads and a killed server", async () => {
  const { seller, buyer, another, restart, bank, errors } = await meet("--built");
  await answer(seller, "Make the offer", { Item: ITEM, Price: 0 });
  await shows(seller, "Ask for at least 1", "2-refused");
  await shows(buyer, "Waiting for the seller");
  await answer(seller, "Make the offer", { Price: 45 });
  await shows(buyer, `${ITEM}, €45`, "3-offer");
  await shows(await another(), "No deal", "4-taken");

  await answer(buyer, "Buy");
  await shows(buyer, "Where should it go?");
  await buyer.reload();
  await answer(buyer, "Send the address", { Address: ADDRESS });
  await shows(seller, `Ship it to ${ADDRESS}`, "5-ship");

  await restart();
  await seller.reload();
  await answer(seller, "I have shipped it", { Tracking: "CH123456" });
  await shows(buyer, "CH123456", "6-restarted");
  await answer(buyer, "Pay the seller");
  await shows(buyer, "Settled");
  await shows(buyer, "Paid to the seller");
  await shows(seller, "Settled", "7-settled");
  await seller.reload();
  await shows(seller, "This deal is over");
  expect([bank(), errors]).toEqual([["hold", "pay"], []]);
});

for (const buyerLeaves of sampled(1, [true, false]))
  it(`settles a sale when the seller ${buyerLeaves ? "and the buyer close" : "closes"} the page after their last step`, async () => {
    const { seller, buyer, reopen, restart, bank, errors } = await meet("--built");
    await answer(seller, "Make the offer", { Item: "Teapot", Price: 45 });
    await answer(buyer, "Buy");
    await answer(buyer, "Send the address", { Address: ADDRESS });
    await shows(seller, "Ship it to");
    await slowDisk(seller);
    await answer(seller, "I have shipped it", { Tracking: "CH123456" });
    await shows(seller, "CH123456");
    await shows(seller, "You can close this page");
    await seller.close();
    await shows(buyer, "Is it as described?");
    await slowDisk(buyer);
    await answer(buyer, "Pay the seller");
    await shows(buyer, buyerLeaves ? /You can close this page|Settled/ : "Settled");
    await buyer.close();
    await expect.poll(bank).toEqual(["hold", "pay"]);

    const returned = await reopen(seller);
    await shows(returned, "Paid to the seller");
    await shows(returned, "Settled", "9-returned");
    await restart();
    await shows(await reopen(buyer), /Settled|This deal is over/);
    expect([bank(), errors]).toEqual([["hold", "pay"], []]);
  });

it("remembers the end of a deal if the page closes as its session is deleted", async () => {
  const { seller, buyer, reopen } = await meet("--built");
  await answer(seller, "Make the offer", { Item: "Teapot", Price: 45 });
  await answer(buyer, "Buy");
  await answer(buyer, "Send the address", { Address: ADDRESS });
  await answer(seller, "I have shipped it", { Tracking: "CH123456" });
  await slowDisk(buyer);
  await answer(buyer, "Pay the seller");
  await shows(buyer, "Paid to the seller");
  const places = async () => (await storageOf(buyer)).map(([place]) => place);
  await expect.poll(places, { timeout: 60_000 }).toEqual(["Web Storage"]);
  await buyer.close();
  await shows(await reopen(buyer), "This deal is over");
});

it("asks a seller who answers during an outage to stay until the server has the answer", async () => {
  const { seller, buyer, restart, errors } = await meet("--built");
  await shows(seller, "What do you offer?");
  await restart(async () => {
    await answer(seller, "Make the offer", { Item: "Teapot", Price: 45 });
    await shows(seller, "Teapot, €45");
    await shows(seller, "Sending");
    await shows(seller, "Keep this page open", "10-sending");
  });
  await shows(seller, "You can close this page", "11-stored");
  await seller.close();
  await shows(buyer, "Buy it for €45?");
  expect(errors).toEqual([]);
});

it("ends a declined offer for both, under Vite's development server", async () => {
  const { seller, buyer, bank, errors } = await meet();
  await answer(seller, "Make the offer", { Item: "Teapot", Price: 45 });
  await answer(buyer, "Decline");
  await shows(buyer, "No deal");
  await shows(seller, "the buyer declined the offer", "8-declined");
  expect([bank(), errors]).toEqual([[], []]);
});
