/** A relay, the served notes example, and a Chromium profile, for one test. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { BrowserContext } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { startRelay } from "../../../hosts/relay/index.ts";
import { openProfile } from "../../browser.ts";
import { copyExample, serve } from "./project.ts";
import { Tab } from "./tab.ts";

export interface Scene {
  readonly profile: BrowserContext;
  readonly folders: { readonly relay: string; readonly profile: string };
  /** Uncaught errors, and what React or the app logs as one. */
  readonly errors: readonly string[];
  readonly tab: (name: string) => Promise<Tab>;
  readonly withoutRelay: (work: () => Promise<void>) => Promise<void>;
}

type Mode = "dev" | "build";

interface Stage {
  readonly scratch: string;
  readonly project: string;
  readonly start: (mode: Mode) => Promise<Scene>;
  /** Replaces a text in one of the copy's sources until the test ends. */
  readonly patch: (file: string, text: string, replacement: string) => void;
}

/** Copies the example for the tests of the calling file. */
export function stage(): Stage {
  const scratch = mkdtempSync(join(tmpdir(), "notes-"));
  const project = join(scratch, "project");
  beforeAll(() => copyExample(project));
  afterAll(() => rmSync(scratch, { recursive: true, force: true }));
  const patch: Stage["patch"] = (file, text, replacement) => {
    const path = join(project, "src", file);
    const source = readFileSync(path, "utf8");
    expect(source).toContain(text);
    writeFileSync(path, source.replace(text, replacement));
    onTestFinished(() => writeFileSync(path, source));
  };
  return { scratch, project, patch, start: (mode) => start(scratch, project, mode) };
}

async function start(scratch: string, project: string, mode: Mode): Promise<Scene> {
  const folder = mkdtempSync(join(scratch, `${mode}-`));
  const folders = { relay: join(folder, "relay"), profile: join(folder, "profile") };
  let relay = await startRelay({ port: 0, folder: folders.relay });
  onTestFinished(() => relay.close());
  const url = await serve(project, mode, relay.url);
  const profile = await openProfile(folders.profile);
  onTestFinished(() => profile.close());
  profile.setDefaultTimeout(40_000);
  await profile.addInitScript(countWasmInstances);
  const errors: string[] = [];
  profile.on("weberror", (error) => errors.push(String(error.error())));
  profile.on("console", (line) => {
    const isOutage = line.text().startsWith("WebSocket connection to");
    if (line.type() === "error" && !isOutage) errors.push(line.text());
  });
  onTestFinished(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    const screens = await Promise.all(profile.pages().map((page) => page.innerText("body")));
    console.error(errors, screens);
  });
  const tab = async (name: string): Promise<Tab> => {
    const page = await profile.newPage();
    await page.goto(`${url}?profile=${name}`);
    return new Tab(page, name);
  };
  const withoutRelay = async (work: () => Promise<void>): Promise<void> => {
    await relay.close();
    await work();
    relay = await startRelay({ port: Number(new URL(relay.url).port), folder: folders.relay });
  };
  return { profile, folders, errors, tab, withoutRelay };
}

declare global {
  var wasmInstances: number;
}

function countWasmInstances(): void {
  globalThis.wasmInstances = 0;
  const counted = <Make extends object>(make: Make): Make =>
    new Proxy(make, {
      apply: (...call): unknown => (++globalThis.wasmInstances, Reflect.apply(...call)),
    });
  WebAssembly.instantiate = counted(WebAssembly.instantiate);
  WebAssembly.instantiateStreaming = counted(WebAssembly.instantiateStreaming);
}
