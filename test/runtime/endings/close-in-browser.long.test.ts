import { build } from "esbuild";
import { expect, onTestFinished } from "vitest";
import { browserTest as it, openBrowser } from "../../browser.ts";

const contents = `
import { virtualClock } from "../../../runtime/time/virtual-clock.ts";
import { Callbacks, Shutdown } from "../../../runtime/wait/callbacks.ts";
const host = new Callbacks();
const never = new Promise(() => {});
const pause = () => new Promise((resolve) => setTimeout(resolve));
const shutdown = new Shutdown(never, { hosts: () => [host], time: virtualClock(), timeoutMs: 1000 });
host.follow("awaits", (async () => { await pause(); await shutdown.wait(); })());
host.follow("calls", (async () => { shutdown.wait(); await never; })());
globalThis.found = pause().then(pause).then(() => ["awaits", "calls"].map((id) => host.awaitsClose(id)));
`;

it("a minified page tells a function that awaits close from one that only calls it", async () => {
  const stdin = { contents, resolveDir: import.meta.dirname };
  const { outputFiles } = await build({ stdin, bundle: true, minify: true, write: false });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.addScriptTag({ content: outputFiles[0]?.text ?? "" });
  expect(await page.evaluate("found")).toEqual([true, false]);
});
