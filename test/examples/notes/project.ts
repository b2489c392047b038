/** The notes example, copied into a project of its own with the packed package. Reads dist/. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, symlinkSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import manifest from "../../../examples/15-notes/package.json" with { type: "json" };
import { install } from "../../package/project.ts";
import { root } from "../../tidy/source.ts";

export const dependencies = { ...manifest.dependencies, ...manifest.devDependencies };

export function copyExample(
  project: string,
  example = "15-notes",
  packages: Readonly<Record<string, string>> = dependencies,
): void {
  mkdirSync(project);
  install(project);
  cpSync(join(root, "examples", example), project, {
    recursive: true,
    // Running the example in this repository leaves these behind.
    filter: (path) => ![".aura", "node_modules"].includes(basename(path)),
  });
  for (const name of Object.keys(packages)) {
    const link = join(project, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    if (!existsSync(link)) symlinkSync(join(root, "node_modules", name), link);
  }
}

/** Serves the project until the test ends. Returns its URL, on localhost, since WebAuthn refuses an IP address. */
export async function serve(
  project: string,
  mode: "dev" | "build",
  relay: string,
): Promise<string> {
  const vite = join(root, "node_modules/vite/bin/vite.js");
  const settings = { VITE_RELAY: relay, VITE_COOLDOWN_SECONDS: "2", NO_COLOR: "1" };
  const options = { cwd: project, env: { PATH: process.env["PATH"], ...settings } };
  if (mode === "build") execFileSync(process.execPath, [vite, "build"], options);
  const command = [vite, mode === "dev" ? "dev" : "preview", "--host", "127.0.0.1", "--port", "0"];
  const server = spawn(process.execPath, command, {
    ...options,
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = once(server, "exit");
  onTestFinished(async () => {
    server.kill();
    await exited;
  });
  let output = "";
  return new Promise((resolve, reject) => {
    server.stdout.on("data", (chunk) => {
      const [url] = /http:\S+\//.exec((output += String(chunk))) ?? [];
      if (url !== undefined) resolve(url.replace("127.0.0.1", "localhost"));
    });
    server.on("exit", () => reject(new Error(`Vite has ended: ${output}`)));
  });
}
