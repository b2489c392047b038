/** Chromium, from `CHROMIUM` or the path. */
import type { Browser, BrowserContext, BrowserType } from "playwright-core";
import { findProgram, testWith } from "./tools.ts";

const executablePath =
  process.env["CHROMIUM"] ?? findProgram("chromium", "chromium-browser", "google-chrome");

export const browserTest = testWith(executablePath);

export async function openBrowser(): Promise<Browser> {
  return (await browserType()).launch({ executablePath: requirePath() });
}

/** A browser that keeps its storage in the folder. */
export async function openProfile(folder: string): Promise<BrowserContext> {
  const options = { executablePath: requirePath(), viewport: { width: 1000, height: 720 } };
  return (await browserType()).launchPersistentContext(folder, options);
}

async function browserType(): Promise<BrowserType> {
  return (await import("playwright-core")).chromium;
}

function requirePath(): string {
  if (executablePath !== undefined) return executablePath;
  throw new Error("Install chromium, or set CHROMIUM to its path");
}
