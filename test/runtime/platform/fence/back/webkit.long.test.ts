/** The Back button in WebKit, which restores a page that has lost its Web Locks. */
import { build } from "esbuild";
import { beforeAll, expect } from "vitest";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { reportsIn, webKit } from "../../../../install/browsers.ts";
import { testWith } from "../../../../tools.ts";
import { relayUrl, serveGuest } from "../pages.ts";
import type { Story } from "./tab-page.ts";

const it = testWith("WebKit", "Xvfb");
let site = "";

beforeAll(async () => {
  site = mkdtempSync(join(tmpdir(), "aura-back-"));
  const entryPoints = { page: "test/runtime/platform/fence/back/tab-page.ts" };
  await build({ entryPoints, outdir: site, bundle: true, splitting: true, format: "esm" });
  return () => rmSync(site, { recursive: true });
});

const play = (story: Story, server: string) =>
  reportsIn(webKit, site, `?${new URLSearchParams({ story, server }).toString()}`);

it("a device that another page has opened is taken over, and keeps that page's note", async () => {
  expect(await play("device, opened meanwhile", await relayUrl())).toEqual([
    { saving: "refused" },
    ["first", "second"],
  ]);
});

it("a device that no other page has opened goes on, and has its locks again", async () => {
  expect(await play("device, left alone", await relayUrl())).toEqual([
    { saving: "saved" },
    ["aura/app", "queue/aura/app"],
    ["after Back", "first"],
  ]);
});

it.for(["client, left alone", "client, opened meanwhile"] as const)(
  "a %s, continues without repeating its step",
  async (story) => {
    const { url, saved } = await serveGuest();
    expect([await play(story, url), saved]).toEqual([["charged", { first: 2 }], [2]]);
  },
);

it("a client whose session another page has finished neither repeats nor undoes it", async () => {
  const { url, saved } = await serveGuest();
  expect(await play("client, finished meanwhile", url)).toEqual([
    "charged",
    { second: 3 },
    { first: "TakenOver" },
  ]);
  expect(saved).toEqual([3]);
});

it.for([
  ["saving, read meanwhile", [true, "saved"]],
  ["saving, opened meanwhile", ["TakenOver"]],
  ["reading, created meanwhile", [true]],
  ["closing on pagehide", ["opened"]],
] as const)(
  "a page that leaves during a transaction blocks no other: %s",
  async ([story, reports]) => {
    expect(await play(story, await relayUrl())).toEqual(reports);
  },
);

it("a call that is refused on the next page leaves the cached device open", async () => {
  expect(await play("device, mistyped meanwhile", await relayUrl())).toEqual([
    ...Array.from({ length: 3 }, () => "WrongPassphrase"),
    "InvalidInput",
    "InvalidState",
    "WrongPassphrase",
    "InvalidState",
    "saved",
  ]);
});

it("a client that left before it had opened its session does not repeat one that has ended", async () => {
  const { url } = await serveGuest();
  expect(await play("connecting, finished meanwhile", url)).toEqual([
    "charged",
    { second: 3 },
    "TakenOver",
  ]);
});
