/** The page that checks receipts, as the package brings it, in a browser that has no network. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { AnswerRequest } from "../fixtures/protocols/approvals/events.ts";
import { makeReceipt } from "../../runtime/index.ts";
import { browserTest as it, openBrowser } from "../browser.ts";
import { write } from "../runtime/forge.ts";
import { servedLodging } from "../runtime/receipt/lodging.ts";
import { payment } from "../runtime/receipt/scene.ts";
import type { Payment } from "../runtime/receipt/scene.ts";
import { root } from "../tidy/source.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-page-"));
const path = join(folder, "receipt.html");
const oldReceipt = join(root, "test/compat/fixtures/receipt-version-1-wording.json");
const sent: string[] = [];
const errors: string[] = [];
let browser: Browser;
let page: Page;
let scene: Payment;

beforeAll(async () => {
  execFileSync(process.execPath, [join(root, "dist/cli/main.js"), "receipt", "--page", path]);
  console.info(`the page has ${Math.round(statSync(path).size / 1000)} kB`);
  scene = await payment();
  browser = await openBrowser();
  page = await browser.newPage({ viewport: { width: 900, height: 1400 } });
  page.on("request", (request) => sent.push(request.url()));
  page.on("pageerror", (error) => errors.push(error.message));
  await page.goto(pathToFileURL(path).href);
});
afterAll(async () => {
  await browser.close();
  rmSync(folder, { recursive: true });
});

/** Chooses files, given by name, and returns the text that the page shows for each. */
async function shownFiles(texts: Readonly<Record<string, string>>): Promise<readonly string[]> {
  const files = Object.entries(texts).map(([name, text]) => ({
    name,
    mimeType: "application/json",
    buffer: Buffer.from(text),
  }));
  await page.setInputFiles("input", files);
  await expect.poll(() => page.locator(".verdict").count()).toBe(files.length);
  const picture = process.env["SCREENSHOT"];
  if (picture !== undefined) await page.screenshot({ path: picture, fullPage: true });
  return page.locator("article").allInnerTexts();
}

async function shown(text: string): Promise<string> {
  return (await shownFiles({ "receipt.json": text })).join();
}

it("says that an honest receipt holds, and what it says", async () => {
  const said = await shown(JSON.stringify(makeReceipt(scene.ledger, scene.session.id)));
  expect(said).toContain("Valid receipt");
  expect(said).toContain("approvals, completed according to laptop");
  expect(said).toContain("to: “the baker”, cents: 1250");
  expect(said).toContain("watch joins (voted by laptop, phone, tablet)");
  expect(said).not.toContain("Who is at fault");
  expect(said).toMatch(/^receipt\.json\n/);
  expect(said).toContain(`session ${scene.session.id}`);
  expect(said).toMatch(/had seen nothing; \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC/);
  expect(said).not.toContain("epoch");
});

it("counts iterations from 1 and shows dates, also where the stored text does not", async () => {
  const said = await shown(readFileSync(oldReceipt, "utf8"));
  expect(said).toContain("Unverified signers");
  expect(said).toContain("signed two different messages for Approve, iteration 2");
  expect(said).toContain("starts a wait until 1970-01-01 00:00:09 UTC");
  expect(said).not.toMatch(/iteration 1|epoch/);
});

it("gives each file its verdict, and keeps none for the next files", async () => {
  const good = JSON.stringify(makeReceipt(scene.ledger, scene.session.id));
  const files = {
    "<b>good.json": good,
    "empty.json": "",
    "later.json": JSON.stringify({ ...JSON.parse(good), version: 4 }),
    "old.json": readFileSync(oldReceipt, "utf8"),
  };
  expect(await shownFiles(files)).toEqual([
    expect.stringMatching(/^<b>good\.json\s+Valid receipt\s+approvals, completed/),
    expect.stringMatching(/^empty\.json\s+Invalid receipt/),
    expect.stringMatching(/^later\.json\s+Receipt too new(?!.*invalid)/is),
    expect.stringMatching(/^old\.json\s+Unverified signers/),
  ]);
  const badRoster = JSON.stringify({ version: 2, proof: { roster: "z", votes: [], events: [] } });
  expect(await shown(badRoster)).toContain("Invalid receipt");
  expect(await page.innerText("body")).not.toContain("Valid");
});

it("shows the steps inside calls, and takes what they say for text", async () => {
  const dispute = "<b>noisy</b>";
  const said = await shown(JSON.stringify(await servedLodging(dispute)));
  expect(said).toContain("Valid receipt");
  expect(said).toContain(
    "Stay, iteration 2 (night, with keeper server; sleeper server), completed",
  );
  expect(said).toContain(`server Stay.Dispute\n“${dispute}”`);
  expect(said).toContain("server Stay.Appeal.Verdict");
});

it("shows the first thing that does not hold in a forged one, and nothing that it says", async () => {
  const receipt = JSON.stringify(makeReceipt(scene.ledger, scene.session.id));
  const said = await shown(receipt.replace("the baker", "the butcher"));
  expect(said).toContain("Invalid receipt");
  expect(said).toContain("the field params does not match the signed events");
  expect(said).not.toContain("butcher");
});

it("names who cheated, takes what devices say for text, and has no way to the network", async () => {
  const { ledger, session, device } = scene;
  const note = "<img src=x onerror=alert(1)>";
  write(ledger, device("tablet"), session, "Approve", AnswerRequest, { yes: false, note });
  const said = await shown(JSON.stringify(makeReceipt(ledger, session.id)));
  expect(said).toContain(
    "tablet signed two different messages for Approve. Proved: the device signed both events.",
  );
  expect(said).toContain("Valid, with faults");
  expect(said).toContain(note);
  // This server would answer, so only the page's own policy can fail the request.
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const local = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const asks = (url: string) => fetch(url, { mode: "no-cors" }).then(String, String);
  expect(await page.evaluate(asks, local)).toContain("Failed to fetch");
  expect(sent.filter((url) => !url.startsWith("file:") && !url.startsWith(local))).toEqual([]);
  expect(errors).toEqual([]);
});
