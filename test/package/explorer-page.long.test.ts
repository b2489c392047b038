/** The page of `aura explore`, as the package brings it, in a browser that has no network. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect } from "vitest";
import type { Explored } from "../../cli/explorer/model.ts";
import { browserTest as it, openBrowser } from "../browser.ts";
import { aura } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-explorer-"));
const errors: string[] = [];
let browser: Browser;

const stuck =
  "verify test/fixtures/protocols/approvals/choreography.ts --devices 3 --faults 1 --timeouts none";
const { out } = await aura(root, stuck.split(" "));
const [, link = ""] = /Explore: aura explore (.*)/.exec(out.join("\n")) ?? [];
const pages: Readonly<Record<string, readonly string[]>> = {
  dkd: ["protocols/dkd"],
  recovery: ["protocols/recovery"],
  "two-buyer": ["test/fixtures/protocols/two-buyer"],
  rental: ["test/runtime/simulator/attack/rental"],
  counterexample: link.split(" "),
};
const fileOf = (name: string): string => join(folder, `${name}.html`);

/** Writes all pages in one process, which loads the compiler once. */
const program = `
const { runCommand } = await import(process.argv[1] + "/dist/codegen/command.js");
const { commands } = await import(process.argv[1] + "/dist/cli/commands.js");
for (const args of JSON.parse(process.argv[2])) process.exitCode ||= await runCommand(args, commands);
`;

beforeAll(async () => {
  const commands = Object.entries(pages).map(([name, args]) => [
    "explore",
    ...args,
    "--out",
    fileOf(name),
  ]);
  const written = promisify(execFile)(
    process.execPath,
    ["--input-type=module", "--eval", program, root, JSON.stringify(commands)],
    { cwd: root },
  );
  [browser] = await Promise.all([openBrowser(), written]);
});
afterAll(async () => {
  await browser.close();
  rmSync(folder, { recursive: true });
});

async function open(name: string, before?: (page: Page) => Promise<unknown>): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.on("pageerror", (error) => errors.push(error.message));
  page.on("request", (request) => {
    if (!/^(?:file|blob):/.test(request.url())) errors.push(`asked for ${request.url()}`);
  });
  await before?.(page);
  await page.goto(pathToFileURL(fileOf(name)).href);
  return page;
}

/** For people: `SCREENSHOTS=folder` keeps what was seen. */
async function picture(page: Page, name: string): Promise<void> {
  const to = process.env["SCREENSHOTS"];
  if (to !== undefined) await page.screenshot({ path: join(to, `${name}.png`) });
}

async function press(page: Page, times: number): Promise<void> {
  for (let left = times; left > 0; left -= 1) await page.keyboard.press("ArrowRight");
}

it("says of dkd what it is for, and why a device waits, as one steps through", async () => {
  const page = await open("dkd");
  expect(await page.innerText("header")).toContain("any threshold devices derive the same key");
  await press(page, 1);
  expect(await page.innerText(".lanes li:first-child")).toMatch(
    /phone\s+as coordinator\s+waits for Commit from phone, laptop and tablet, until 10s after the start/,
  );
  expect(await page.innerText("[aria-current=step]")).toContain("Describe");
  await page.keyboard.press("ArrowLeft");
  expect(await page.innerText("[aria-current=step]")).toContain("Initiate");
  await press(page, 14);
  await picture(page, "dkd");
  expect(await page.innerText(".summary")).toMatch(
    /Reveal needs a quorum of 2.*phone, laptop and tablet finished/s,
  );
  await page.getByRole("button", { name: /^Finalize/ }).focus();
  expect(await page.innerText("aside h3")).toBe("Finalize");
  // As the server does it after an edit.
  await page.evaluate(() => dispatchEvent(new Event("aura:reload")));
  await page.reload();
  expect(await page.getByRole("slider").inputValue()).toBe("14");
});

it("runs a cheater of the trial", async () => {
  const page = await open("rental");
  await page.getByRole("button", { name: "host cheated: another pin" }).click();
  await page.getByText("runs the cheater 'another pin'").first().waitFor();
  expect(await page.getByRole("button", { name: /^Undo: host cheated/ }).count()).toBe(1);
});

it("has a timeline on a phone that is no higher than its screen", async () => {
  const page = await open("dkd");
  await page.setViewportSize({ width: 400, height: 800 });
  // A button that moves all the time can't be pressed.
  await page.getByRole("button", { name: /lost power/ }).click();
  await page.getByText("loses power").first().waitFor();
  expect((await page.locator(".timeline").boundingBox())?.height).toBeLessThan(800);
  const slider = page.getByRole("slider");
  await slider.focus();
  const before = await slider.boundingBox();
  await press(page, 3);
  expect(await slider.boundingBox()).toEqual(before);
  await picture(page, "phone");
});

it("shows what a role sees of recovery, and all that is to say of a step", async () => {
  const page = await open("recovery");
  await page.getByRole("button", { name: "each seeker", exact: true }).click();
  await page.getByRole("button", { name: /^Claim/ }).hover();
  expect(await page.innerText("aside")).toContain("Claim");
  expect(await page.locator(".faded").allInnerTexts()).toEqual([
    expect.stringContaining("Stay"),
    expect.stringContaining("Reshare.Approve"),
  ]);
  await picture(page, "recovery");
});

it("plays two-buyer again on another branch, and beside the first run", async () => {
  const page = await open("two-buyer");
  await page.getByLabel("the choice were").selectOption("Reject");
  await page.getByText("sends Reject").waitFor();
  await page.getByLabel("beside the first run").check();
  await page.getByRole("button", { name: /^moment/ }).click();
  expect(await page.innerText(".pane:last-child p.moment")).toContain("buyer2 sends Reject");
  expect(await page.locator(".pane").count()).toBe(2);
  await picture(page, "two-buyer");
});

it("opens a counterexample by its link", async () => {
  const page = await open("counterexample");
  expect(await page.innerText(".pane")).toContain("Property violated: every device ends.");
  expect(await page.innerText(".lanes")).toMatch(/approver 3\s+lacks Request from clerk/);
  expect(await page.innerText("p.moment")).toContain("clerk crashes");
  await picture(page, "counterexample");
});

it("goes smoothly through 5,000 moments, of which it draws those that are seen", async () => {
  const page = await open(
    "two-buyer",
    async (blank) => void (await blank.addInitScript(enlarge, 5000)),
  );
  const slider = page.getByRole("slider", { name: "Time" });
  expect(await slider.getAttribute("max")).toBe("4999");
  const times = await slider.evaluate(async (input: HTMLInputElement) => {
    const frames: number[] = [];
    for (let at = 0; at < 5000; at += 100) {
      const start = performance.now();
      input.value = String(at);
      input.dispatchEvent(new Event("input", { bubbles: true }));
      await new Promise(requestAnimationFrame);
      frames.push(performance.now() - start);
    }
    return frames.toSorted((a, b) => a - b);
  });
  console.info(`a step of the slider takes ${times[25]?.toFixed(0)} ms`);
  expect(await page.locator("g.moment").count()).toBeLessThan(80);
  expect(await page.innerText(".scroll")).toContain("sends");
  const top = async (part: string) => (await page.locator(part).boundingBox())?.y ?? Number.NaN;
  expect(
    Math.abs((await top("rect.now")) - (await top(".timeline"))),
    "the moment is in sight",
  ).toBeLessThan(300);
});

/** In the page: makes the run that the page is given as long as this, by going on with it from its start. */
function enlarge(length: number): void {
  let held: Explored | undefined;
  Object.defineProperty(globalThis, "explored", {
    get: () => held,
    set: (given: Explored) => {
      const runs = given.runs.map((run) => {
        const size = run.moments.length;
        const rounds = Array.from({ length: Math.ceil(length / size) }, (_, at) => at * size);
        return {
          ...run,
          moments: rounds.flatMap(() => run.moments).slice(0, length),
          arrows: rounds.flatMap((by) =>
            run.arrows.map(({ from, to }) => ({ from: from + by, to: to + by })),
          ),
          waits: rounds.flatMap((by) =>
            run.waits.map((wait) => ({
              ...wait,
              from: wait.from + by,
              to: (wait.to ?? size) + by,
            })),
          ),
        };
      });
      held = { ...given, runs };
    },
  });
}

it("is small, and asked for nothing", () => {
  for (const name of Object.keys(pages)) {
    const kB = gzipSync(readFileSync(fileOf(name))).length / 1000;
    console.info(`${name}: ${kB.toFixed(0)} kB compressed`);
    expect(kB).toBeLessThan(300);
  }
  expect(errors).toEqual([]);
});
