/** Programs that some tests need. Without one its tests are skipped, or fail under `REQUIRE_TOOLS=1`. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { TestRunner, test } from "vitest";
import { postgresBin } from "./hosts/relay/postgres.ts";

declare module "vitest" {
  interface TaskMeta {
    /** Set on a test file, for `summary-reporter.ts`. */
    missingTools?: readonly string[];
  }
}

export function findProgram(...names: readonly string[]): string | undefined {
  const folders = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin"];
  return names.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);
}

/** WebKitGTK's browser, which Debian installs beside the library of its architecture. */
function findMiniBrowser(): string | undefined {
  const architectures = existsSync("/usr/lib") ? readdirSync("/usr/lib") : [];
  return ["webkit2gtk-4.1", "webkitgtk-6.0"]
    .flatMap((api) => architectures.map((each) => join("/usr/lib", each, api, "MiniBrowser")))
    .find(existsSync);
}

function mayMount(): boolean {
  return spawnSync("unshare", ["--mount", "mount", "-t", "tmpfs", "tmpfs", tmpdir()]).status === 0;
}

function recordsBirthTimes(): boolean {
  const probe = mkdtempSync(join(tmpdir(), "aura-probe-"));
  const { birthtimeMs } = statSync(probe);
  rmSync(probe, { recursive: true });
  return process.platform === "linux" && birthtimeMs > 0;
}

/** The path of each tool that this machine has. */
export const tools = {
  Chromium:
    process.env["CHROMIUM"] ??
    findProgram("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"),
  Firefox: process.env["FIREFOX"] ?? findProgram("firefox-esr", "firefox"),
  WebKit: process.env["WEBKIT"] ?? findMiniBrowser(),
  Xvfb: findProgram("Xvfb"),
  "Node 24": process.env["NODE_24"],
  PostgreSQL: postgresBin,
  PgBouncer: findProgram("pgbouncer"),
  SPIN: findProgram("spin"),
  gcc: findProgram("gcc"),
  openssl: findProgram("openssl"),
  "ssh-keygen": findProgram("ssh-keygen"),
  sqlite3: findProgram("sqlite3"),
  procfs: ["/proc/thread-self/children"].find(existsSync),
  "mount as root": mayMount() ? findProgram("mount") : undefined,
  "tar on Linux with file birth times": recordsBirthTimes() ? findProgram("tar") : undefined,
};

export function testWith(...needed: readonly (keyof typeof tools)[]) {
  const missing = needed.filter((name) => tools[name] === undefined);
  if (missing.length === 0) return test;
  if (process.env["REQUIRE_TOOLS"] === "1")
    throw new Error(`These tests need ${missing.join(" and ")}`);
  const { file, suite } = TestRunner.getCurrentSuite();
  const meta = (file ?? suite?.file)?.meta ?? {};
  meta.missingTools = [...(meta.missingTools ?? []), ...missing];
  return test.skip;
}
