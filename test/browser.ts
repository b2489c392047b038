/** Chromium, from `CHROMIUM` or the path. */
import type { Browser } from "playwright-core";
import { findProgram, testWith } from "./tools.ts";

const executablePath =
  process.env["CHROMIUM"] ?? findProgram("chromium", "chromium-browser", "google-chrome");

export const browserTest = testWith(executablePath);

export async function openBrowser(): Promise<Browser> {
  if (executablePath === undefined)
    throw new Error("Install chromium, or set CHROMIUM to its path");
  const { chromium } = await import("playwright-core");
  return chromium.launch({ executablePath });
}
