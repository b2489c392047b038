/** The manual's programs on each platform of docs/reference/platforms.md. Needs the registry: `npm run test:install`. */
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { startRelay } from "../../hosts/relay/index.ts";
import { browserTest, openBrowser } from "../browser.ts";
import { freePort } from "../hosts/database/pgbouncer.ts";
import { testWith } from "../tools.ts";
import { firefox, reportsIn, webKit } from "./browsers.ts";
import { run, start } from "./processes.ts";
import type { Started } from "./processes.ts";
import { createProjects } from "./projects.ts";

type Command = readonly [program: string, ...args: string[]];

const scratch = mkdtempSync(join(tmpdir(), "aura-platforms-"));
const [next, plain] = [join(scratch, "shop"), join(scratch, "plain")];
const port = await freePort();
const origin = `http://127.0.0.1:${port}`;
const node24 = process.env["NODE_24"];
const tsx: Command = ["node", "--import", "tsx"];
const offline: Command = [
  "env",
  `NODE_OPTIONS=--require "${resolve("test/install/programs/offline.cjs")}"`,
];
const bin = (name: string): string => join(next, "node_modules/.bin", name);
const FIRST_ORDER = /^\{\s+order: 1,?\s\}\n$/;

beforeAll(() => createProjects(next, plain, port), 900_000);
afterAll(() => rmSync(scratch, { recursive: true }));

const startServer = (runner: Command = tsx): Promise<void> =>
  start(plain, ...runner, "server.ts").prints("listening");

async function expectProgramsToRun(...runner: Command): Promise<void> {
  const output = (file: string): Promise<string> => run(plain, ...runner, file);
  await Promise.all([
    expect(output("test.ts")).resolves.toMatch(FIRST_ORDER),
    expect(startServer(runner).then(() => output("client.ts"))).resolves.toMatch(FIRST_ORDER),
    expect(output("account.ts")).resolves.toBe("valid: true\n"),
  ]);
}

async function request(method: string, path: string, body?: object): Promise<unknown> {
  const response = await fetch(origin + path, {
    method,
    ...(body && { body: JSON.stringify(body) }),
  });
  return response.ok ? response.json() : response.status;
}

async function visit(path: string): Promise<Page> {
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(90_000);
  await page.goto(origin + path);
  return page;
}

async function startNext(): Promise<Started> {
  const server = start(
    next,
    ...offline,
    bin("next"),
    "start",
    "--hostname",
    "127.0.0.1",
    "--port",
    `${port}`,
  );
  await server.prints("Ready");
  return server;
}

describe("Next.js", () => {
  let buildLog = "";
  beforeAll(async () => {
    await run(next, bin("aura"), "generate");
    await run(next, bin("aura"), "new", "ask");
    await run(next, bin("aura"), "freeze", "sale.ts", "--as", "v1");
    buildLog = await run(next, ...offline, "sh", "-c", "npm run build 2>&1");
  }, 900_000);

  it("builds without warnings", () => expect(buildLog).not.toMatch(/warning/i));

  browserTest("finishes an approval and a sale behind routes, after a crash", async () => {
    const first = await startNext();
    expect(await request("PUT", "/expenses/taxi", { cents: -1 })).toBe(422);
    expect(await request("PUT", "/expenses/taxi", { cents: 1800 })).toEqual({ id: "taxi" });
    expect(await request("PUT", "/sales/cart", { item: "tea" })).toEqual({ id: "cart" });
    await first.kill();
    await startNext();
    expect(await request("POST", "/sales/cart", { card: "4242" })).toEqual({ order: 1 });
    const approve = (await visit("/")).getByText("Approve");
    await approve.click();
    await approve.waitFor({ state: "detached" });
    await expect.poll(() => request("GET", "/expenses/taxi")).toEqual({ result: { paid: 1800 } });
  });

  it("runs a fleet, an account and the starter in a route, and loads a frozen version", async () => {
    const server = await startNext();
    expect(await request("POST", "/programs")).toEqual(["sale"]);
    for (const line of ["{ order: 1 }", "valid: true", "1 said yes"]) await server.prints(line);
  });

  browserTest("serves the client on a custom server, also in a page", async () => {
    await start(next, ...offline, "NODE_ENV=production", ...tsx, "server.ts").prints("listening");
    // Next.js listens for upgrades from its first request on.
    expect(await (await fetch(`${origin}/buy`)).text()).toContain("<p>idle</p>");
    expect(await run(plain, ...tsx, "client.ts")).toMatch(FIRST_ORDER);
    const page = await visit("/buy");
    for (const name of ["Buy", "Pay"]) await page.getByRole("button", { name }).click();
    expect(await page.locator("output").textContent()).toBe("3");
  });

  browserTest(
    "in development, serves the client and keeps its service through a hot reload",
    async () => {
      await start(next, ...offline, ...tsx, "server.ts").prints("listening");
      await request("PUT", "/expenses/train", { cents: 900 });
      const page = await visit("/");
      expect(await run(plain, ...tsx, "client.ts")).toMatch(FIRST_ORDER);
      const logged = async () => (await page.consoleMessages()).map((line) => line.text());
      await expect.poll(logged, { timeout: 90_000 }).toContain("[HMR] connected");
      const source = join(next, "app/page.tsx");
      writeFileSync(source, readFileSync(source, "utf8").replace("Reject", "Decline"));
      await page.getByText("Decline").click();
      await expect.poll(() => request("GET", "/expenses/train")).toEqual({ result: { paid: 0 } });
    },
  );
});

testWith("Node 24")("Node 24", async () => {
  if (node24 === undefined) throw new Error("Set NODE_24 to the path of Node 24");
  expect(await run(plain, node24, "--version")).toMatch(/^v24\./);
  await expectProgramsToRun(node24, "--import", "tsx");
});

it("Bun", () => expectProgramsToRun(bin("bun")));

it("Deno", () => expectProgramsToRun(bin("deno"), "run", "--allow-all", "--sloppy-imports"));

it("Vitest with jsdom", async () => {
  await startServer();
  expect(await run(plain, bin("vitest"), "run", "--globals", "--environment=jsdom")).toContain(
    "3 passed",
  );
});

it("Jest", async () => {
  await startServer();
  const report = await run(
    plain,
    "env",
    "NODE_OPTIONS=--experimental-vm-modules",
    bin("jest"),
    "--json",
    "readme.spec",
  );
  expect(JSON.parse(report)).toMatchObject({ numPassedTests: 3 });
});

/** The README's server, with the line that it advises for a page of another origin. */
function startServerFor(page: string): Promise<void> {
  const source = readFileSync(join(plain, "server.ts"), "utf8");
  const listed = source.replace("authenticate:", `origins: ["${page}"], authenticate:`);
  writeFileSync(join(plain, "page-server.ts"), listed);
  return start(plain, ...tsx, "page-server.ts").prints("listening");
}

async function expectPageToRun(browser: typeof firefox): Promise<void> {
  const relay = await startRelay({
    host: "127.0.0.1",
    port: 0,
    folder: mkdtempSync(join(scratch, "relay-")),
  });
  onTestFinished(() => relay.close());
  await run(
    plain,
    bin("esbuild"),
    "page.ts",
    "--bundle",
    "--splitting",
    "--format=esm",
    "--outdir=site",
  );
  expect(await reportsIn(browser, join(plain, "site"), `#${relay.url}`, startServerFor)).toEqual([
    { order: 1 },
    { isResumed: true },
    { order: 2 },
    { valid: true },
  ]);
}

testWith("Firefox")("Firefox", () => expectPageToRun(firefox));

testWith("WebKit", "Xvfb")("WebKit", () => expectPageToRun(webKit));

it("a bundled server with a store, beside libsql alone", async () => {
  const image = join(scratch, "image");
  await run(plain, "sh", "bundle.sh");
  renameSync(join(plain, "out"), image);
  mkdirSync(join(image, "node_modules"));
  symlinkSync(join(next, "node_modules/libsql"), join(image, "node_modules/libsql"));
  await start(image, "node", "server.mjs").prints("listening");
  expect(await run(plain, ...tsx, "client.ts")).toMatch(FIRST_ORDER);
  expect(readdirSync(join(image, "sessions"))).not.toEqual([]);
});
