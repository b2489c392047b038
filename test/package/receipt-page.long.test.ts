/** The page that checks receipts, as the package brings it, in a browser that has no network. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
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

async function shown(text: string): Promise<string> {
  const buffer = Buffer.from(text);
  const file = { name: "receipt.json", mimeType: "application/json", buffer };
  await page.setInputFiles("input", file);
  await page.waitForSelector(".verdict");
  const picture = process.env["SCREENSHOT"];
  if (picture !== undefined) await page.screenshot({ path: picture, fullPage: true });
  return page.innerText("body");
}

it("says that an honest receipt holds, and what it says", async () => {
  const said = await shown(JSON.stringify(makeReceipt(scene.ledger, scene.session.id)));
  expect(said).toContain("Valid receipt");
  expect(said).toContain("approvals, completed according to laptop");
  expect(said).toContain("to: “the baker”, cents: 1250");
  expect(said).toContain("watch joins (voted by laptop, phone, tablet)");
  expect(said).not.toContain("Who is at fault");
});

it("shows the steps inside calls, and takes what they say for text", async () => {
  const dispute = "<b>noisy</b>";
  const said = await shown(JSON.stringify(await servedLodging(dispute)));
  expect(said).toContain("Valid receipt");
  expect(said).toContain(
    "Stay, iteration 1 (night, with keeper server; sleeper server), completed",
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
  expect(said).toContain(note);
  const asks = () => fetch("https://example.org").then(String, String);
  expect(await page.evaluate(asks)).toContain("Failed to fetch");
  expect(
    sent.filter((url) => !url.startsWith("file:") && !url.startsWith("https://example.org")),
  ).toEqual([]);
  expect(errors).toEqual([]);
});
