/** `useRun` in React, on a server and in Chromium. */
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { expect, it, onTestFinished } from "vitest";
import { browserTest as test, openBrowser } from "../../browser.ts";
import { serve } from "../../site.ts";
import { openShop } from "../server/shop.ts";
import { RunView } from "./run-view.ts";

it("renders on a server, with a client's run and without one", async () => {
  const { buy, pass } = openShop();
  const html = [undefined, buy().run].map((run) => renderToString(createElement(RunView, { run })));
  expect(html).toEqual(["<p>idle []</p>", "<p>connecting []</p>"]);
  await pass(1);
});

test("follows a run from hydration to its result, and then another run", async () => {
  const [site, browser] = await Promise.all([
    serve(["test/hosts/react/run-page.ts"]),
    openBrowser(),
  ]);
  onTestFinished(() => browser.close().finally(site.close));
  const [page, complaints] = [await browser.newPage(), [] as string[]];
  page.on("pageerror", (error) => complaints.push(String(error)));
  page.on("console", (line) => line.type() === "error" && complaints.push(line.text()));
  const shows = async (...lines: string[]): Promise<void> => {
    await expect.poll(() => page.locator("p").allInnerTexts()).toEqual(lines);
  };
  await page.goto(site.url);

  await page.evaluate(() => polling.start());
  await shows("waiting voter []", "asking Vote []");
  await page.evaluate(() => polling.answer(1, true));
  await shows("asking Close [Vote]", "waiting host [Vote]");
  await page.evaluate(() => polling.answer(0, "carried"));
  await shows("done carried [Vote,Close]", "done carried [Vote,Close]");

  await page.evaluate(() => polling.start());
  await shows("waiting voter []", "asking Vote []");
  await page.evaluate(() => polling.cancel());
  await shows("failed Cancelled []", "failed Cancelled []");
  await page.evaluate(() => polling.forget());
  await shows("idle []", "idle []");
  expect(complaints).toEqual([]);
});
