/** Chromium, from `CHROMIUM` or the path. */
import type { Browser, BrowserContext, BrowserType } from "playwright-core";
import { testWith, tools } from "./tools.ts";

export const browserTest = testWith("Chromium");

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
  if (tools.Chromium !== undefined) return tools.Chromium;
  throw new Error("Install chromium, or set CHROMIUM to its path");
}
