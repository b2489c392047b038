/** The exports, members, options, commands and flags that the latest release's manual shows are in the build. Reads dist/. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { upgradeSteps } from "./release/upgrade-steps.ts";
import { readApi } from "./tools/declarations.ts";
import { commandNames, hasName } from "./tools/names.ts";

const api = await readApi();
const commands = await commandNames();
const released = readFileSync("test/compat/release/names.txt", "utf8").trim().split(/\r?\n/);
const has = (line: string): boolean => commands.includes(line) || hasName(api, line);

it("has every released name, except for exactly those that an upgrade step removes", () => {
  const removed = released.filter((line) =>
    upgradeSteps.some(({ removes }) => removes?.test(line) === true),
  );
  expect(released.filter((line) => !has(line))).toEqual(removed);
});

it("finds each upgrade step in the changelog", () => {
  const [, latest = ""] = readFileSync("CHANGELOG.md", "utf8").split(/^## /m);
  const [, steps = ""] = latest.split(/^### Upgrade steps/m);
  expect(upgradeSteps.filter(({ step }) => !steps.includes(step))).toEqual([]);
});

it.each([
  "./server: serve",
  "./runtime: openSession",
  "./server: serve (2).previousKeys",
  "./server: ServeLimits cachedBytes",
  "./client: ConnectOptions credential",
  "./testing: Fleet start(2).confirmWithin",
  "./testing: Fleet start().runs",
  ".: OpenHomeOptions listen.host",
  "./dsl/types: Chain send(2).interrupts",
  "aura generate: --check",
])("guards %s, and would miss it under another name", (line) => {
  expect(released).toContain(line);
  expect([has(line), has(`${line}2`)]).toEqual([true, false]);
});
