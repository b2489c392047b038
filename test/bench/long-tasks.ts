/** Reads the longest task on a page's main thread from Chromium's trace. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import * as v from "valibot";

/** In milliseconds. */
export interface LongestTask {
  readonly elapsed: number;
  /** The most CPU time of any task, which other processes do not inflate. */
  readonly cpu: number;
  /** The duration of the whole work. */
  readonly total: number;
}

const trace = v.object({
  traceEvents: v.array(
    v.object({
      name: v.string(),
      pid: v.number(),
      tid: v.optional(v.number()),
      dur: v.optional(v.number(), 0),
      tdur: v.optional(v.number(), 0),
    }),
  ),
});

/**
 * Waits up to ten seconds until the browser uses under a fifth of a core. Opening a window keeps its
 * other processes busy for a while, which on two cores would take time from the page.
 */
async function untilIdle(browser: Browser): Promise<void> {
  const session = await browser.newBrowserCDPSession();
  const cpuSeconds = async (): Promise<number> => {
    const { processInfo } = await session.send("SystemInfo.getProcessInfo");
    return processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0);
  };
  for (let left = 20; left > 0; left -= 1) {
    const before = await cpuSeconds();
    await sleep(500);
    if ((await cpuSeconds()) - before < 0.1) break;
  }
  await session.detach();
}

/** Runs `work`, and returns each page's longest task meanwhile. The pages must be in separate contexts. */
export async function longestTasks(
  browser: Browser,
  pages: readonly Page[],
  work: () => Promise<unknown>,
): Promise<readonly LongestTask[]> {
  await browser.startTracing(undefined, { categories: ["toplevel", "blink.user_timing"] });
  await untilIdle(browser);
  const start = performance.now();
  await work();
  const total = performance.now() - start;
  // A mark identifies its page's main thread in the trace.
  for (const [index, page] of pages.entries())
    await page.evaluate((name) => void performance.mark(name), `page ${index}`);
  const { traceEvents } = v.parse(trace, JSON.parse(String(await browser.stopTracing())));
  return pages.map((_, index) => {
    const mark = traceEvents.find(({ name }) => name === `page ${index}`);
    const tasks = traceEvents.filter(
      ({ name, pid, tid }) => name.endsWith("RunTask") && pid === mark?.pid && tid === mark.tid,
    );
    if (tasks.length === 0) throw new Error(`The trace has no task of page ${index}`);
    const longest = (field: "dur" | "tdur"): number =>
      tasks.reduce((most, task) => Math.max(most, task[field]), 0) / 1000;
    return { elapsed: longest("dur"), cpu: longest("tdur"), total };
  });
}
