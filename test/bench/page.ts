/**
 * The longest task of the built notes example in Chromium, while it creates, joins and unlocks an account. The baseline
 * is one blocking call of noble's scrypt in the same browser.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { chromium } from "playwright-core";
import type { Browser, Page } from "playwright-core";
import { build, preview } from "vite";
import type { InlineConfig, Plugin } from "vite";
import { startRelay } from "../../hosts/relay/index.ts";
import { Tab } from "../examples/notes/tab.ts";
import { thisPackage } from "../examples/notes/this-package.ts";
import { longestTasks } from "./long-tasks.ts";

type Measure = (
  pages: Readonly<Record<string, Page>>,
  work: () => Promise<unknown>,
) => Promise<void>;

const PASSPHRASE = "correct horse";
const BLOCKING_SCRYPT = `import { scrypt } from "@noble/hashes/scrypt.js";
setTimeout(() => (document.title = scrypt("horse", "salt", { N: 2 ** 17, r: 8, p: 1 }).length));`;

/** Passes the example the passphrase in the page's URL, in place of one that a passkey unwraps. */
const passphraseFromUrl: Plugin = {
  name: "passphrase-from-url",
  enforce: "pre",
  transform: (code) =>
    code.includes("folder: FOLDER")
      ? code
          .replace("needsPassphrase({ folder: FOLDER })", "Promise.resolve(false)")
          .replaceAll(
            "folder: FOLDER",
            '$&, passphrase: new URLSearchParams(location.search).get("passphrase") ?? undefined',
          )
      : null,
};

export async function benchPage(print: (line: string) => void): Promise<void> {
  const scratch = mkdtempSync(join(tmpdir(), "bench-page-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(scratch, "relay") });
  const config: InlineConfig = {
    root: "examples/15-notes",
    configLoader: "runner",
    logLevel: "error",
    plugins: [thisPackage, passphraseFromUrl],
    define: { "import.meta.env.VITE_RELAY": JSON.stringify(relay.url) },
    build: { outDir: join(scratch, "site") },
    preview: { host: "127.0.0.1", port: 0 },
  };
  await build(config);
  const site = await preview(config);
  const browser = await chromium.launch({
    executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium",
  });
  const row = (name: string, ...cells: readonly string[]): void =>
    print(name.padEnd(36) + cells.map((cell) => cell.padStart(14)).join(""));
  const measure: Measure = async (pages, work) => {
    const names = Object.keys(pages);
    const tasks = await longestTasks(browser, Object.values(pages), work);
    for (const [index, { elapsed, cpu, total }] of tasks.entries())
      row(names[index] ?? "", ...[elapsed, cpu, total].map((ms) => `${ms.toFixed(0)} ms`));
  };
  try {
    row(`Chromium ${browser.version()}`, "longest task", "most CPU time", "whole step");
    await blockingScrypt(await browser.newPage(), measure);
    const [url = ""] = site.resolvedUrls?.local ?? [];
    print("Without a passphrase");
    await useNotes(browser, url, measure);
    print("With a passphrase");
    await useNotes(browser, `${url}?passphrase=${PASSPHRASE}`, measure);
  } finally {
    await browser.close();
    await site.close();
    await relay.close();
    rmSync(scratch, { recursive: true });
  }
}

async function blockingScrypt(page: Page, measure: Measure): Promise<void> {
  const stdin = { contents: BLOCKING_SCRYPT, resolveDir: "." };
  const [script] = buildSync({ stdin, bundle: true, write: false }).outputFiles;
  await measure({ "Baseline: blocking scrypt": page }, async () => {
    await page.addScriptTag({ content: script?.text ?? "" });
    await page.waitForFunction(() => document.title !== "");
  });
}

async function useNotes(browser: Browser, url: string, measure: Measure): Promise<void> {
  const laptop = new Tab(await browser.newPage(), "laptop");
  const phone = new Tab(await browser.newPage(), "phone");
  await measure({ "  load and create": laptop.page }, async () => {
    await laptop.page.goto(url);
    await laptop.createAccount();
    await laptop.write("Quince");
  });
  await measure({ "  load and join": phone.page, "  invite": laptop.page }, async () => {
    await phone.page.goto(url);
    await phone.click("I have a code");
    await laptop.click("Devices");
    await laptop.click("Link a device");
    await phone.enter(await laptop.page.locator("code").innerText());
    await laptop.click("They match");
    await phone.open("Quince");
  });
  await measure({ "  reload and unlock": laptop.page }, async () => {
    await laptop.page.reload();
    await laptop.open("Quince");
  });
  await Promise.all([laptop.page.close(), phone.page.close()]);
}
