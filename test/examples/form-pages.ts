/** Drives a lesson that is a server with HTML forms. Reads dist/. `SHOTS` names a folder for screenshots. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";

/** Starts the server. Its output is added to `printed`. Returns how to kill it. */
export async function launchLesson(
  folder: string,
  env: NodeJS.ProcessEnv,
  printed: string[],
): Promise<() => Promise<void>> {
  const server = spawn(process.execPath, ["--import", "tsx", join(folder, "main.ts")], { env });
  const exited = once(server, "exit");
  const kill = async (): Promise<void> => void (server.kill("SIGKILL"), await exited);
  onTestFinished(kill);
  createInterface(server.stderr).on("line", (line) => printed.push(`error: ${line}`));
  await new Promise<void>((resolve, reject) => {
    createInterface(server.stdout).on("line", (line) =>
      line.includes(": open http") ? resolve() : printed.push(line),
    );
    server.on("close", () => reject(new Error(`the server has ended: ${printed.join("\n")}`)));
  });
  return kill;
}

export async function press(page: Page, button: string, fields: object = {}): Promise<void> {
  for (const [label, value] of Object.entries(fields))
    await page.getByLabel(label).fill(String(value));
  await Promise.all([
    page.waitForEvent("load"),
    page.getByRole("button", { name: button }).click(),
  ]);
}

/** Makes a check of a page's text, which can also take a screenshot. */
export function showing(lesson: string) {
  return async (page: Page, text: string, shot?: string): Promise<void> => {
    expect(await page.getByRole("main").innerText()).toContain(text);
    const folder = process.env["SHOTS"];
    if (shot === undefined || folder === undefined) return;
    await page.screenshot({ path: join(folder, `${lesson}-${shot}.png`), fullPage: true });
  };
}
