/** The booking example in Chromium, and in the model checker. Reads dist/. `SHOTS` names a folder for screenshots. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { browserTest as it, openBrowser } from "../browser.ts";
import { freePort } from "../hosts/server/http.ts";
import { root } from "../tidy/source.ts";
import { launchLesson, press, showing } from "./form-pages.ts";

const EXAMPLE = join(root, "examples/21-booking");
const MARKUP = "<script>alert(1)</script> No heating";
const shows = showing("booking");

/** Gus has requested the cabin, from ten days ahead for three nights, and has offered 300 euros. */
async function offered(width = 800) {
  const [port, printed] = [await freePort(), new Array<string>()];
  const env = {
    PATH: process.env["PATH"],
    PORT: port,
    FOLDER: mkdtempSync(join(tmpdir(), "booking-")),
  };
  onTestFinished(() => rmSync(env.FOLDER, { recursive: true, force: true }));
  let kill = await launchLesson(EXAMPLE, env, printed);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const profile = await browser.newContext({
    baseURL: `http://127.0.0.1:${port}`,
    viewport: { width, height: 560 },
  });
  const page = await profile.newPage();
  await page.goto("/");
  await press(page, "Request the cabin");
  const url = page.url();
  /** Reloads the status page until the server has caught up. */
  const until = async (text: string, shot?: string): Promise<void> => {
    await expect
      .poll(() => page.goto(url).then(() => page.getByRole("main").innerText()), {
        timeout: 30_000,
      })
      .toContain(text);
    await shows(page, text, shot);
  };
  await press(page, "Make the offer", { "Your offer": 300 });
  return {
    page,
    printed,
    until,
    /** Switches the user, and waits for the text on their status page. */
    as: async (name: string, text: string, shot?: string) => (
      await press(page, name),
      until(text, shot)
    ),
    restart: async (): Promise<void> => {
      await kill();
      kill = await launchLesson(EXAMPLE, env, printed);
    },
  };
}

it("a booking goes from offers to a ruling by a deputy and the payout, through a crash", async () => {
  const { page, printed, until, as, restart } = await offered();
  await as("Hana", "Gus offered €300", "choice");
  await press(page, "Ask for more", { "Your price": 0 });
  await shows(page, "Enter at least 1", "refused");
  for (const [asked, offer] of [
    [400, 320],
    [380, 360],
  ]) {
    await press(page, "Ask for more", { "Your price": asked });
    await press(page, "Next day");
    await as("Gus", "Make the offer");
    await press(page, "Make the offer", { "Your offer": offer });
    await as("Hana", "Decline");
  }
  await expect(page.getByRole("main").getByRole("button").allInnerTexts()).resolves.toEqual([
    "Accept",
    "Decline",
  ]);
  await press(page, "Accept");
  await as("Gus", "Waiting for the payment", "pay");
  await press(page, "Pay at the bank");
  await press(page, "Next week");
  await restart();
  await until("Cancel the booking", "confirmed");
  await press(page, "Next day");
  await press(page, "Next day");
  await until("Staying");
  expect(await page.getByRole("main").getByRole("button").count()).toBe(0);
  for (const _ of [1, 2, 3]) await press(page, "Next day");
  await until("Checked out");
  await until("What was wrong");
  await press(page, "Complain", { "What was wrong": MARKUP });
  await as("Ada", "Refund in euros");
  await press(page, "Olga");
  await shows(page, "In review", "operator");
  await press(page, "Hand over from Ada to Ben");
  await press(page, "Ada, agent");
  await shows(page, "None yet");
  await as("Ben", MARKUP);
  await press(page, "Rule", { Refund: 60 });
  await until("€300 went to the host", "settled");
  await shows(page, "Ben ruled on a refund of €60");
  await as("Hana", "€60 went back to the guest");
  expect(await page.getByRole("main").innerText()).not.toContain("ruled");
  expect(printed).toEqual([
    expect.stringMatching(/^bank: refunded 60 euros of payment-/),
    "bank: paid 300 euros to Hana",
  ]);
});

it("a cancellation before check-in refunds the payment", async () => {
  const { page, printed, until, as } = await offered(390);
  await as("Hana", "Decline");
  await press(page, "Accept");
  await as("Gus", "Pay at the bank");
  await press(page, "Pay at the bank");
  await press(page, "Next week");
  await until("Confirmed");
  await press(page, "Cancel the booking", { Reason: "I am ill" });
  await until("Cancelled", "cancelled");
  await shows(page, "Gus cancelled: I am ill");
  expect(await page.locator("s").allInnerTexts()).toEqual(["The bank confirmed the payment"]);
  await expect
    .poll(() => printed)
    .toEqual([expect.stringMatching(/^bank: refunded all of payment-/)]);
});

it("an unpaid booking expires at check-in, and a payment from a stale page is refunded", async () => {
  const { page, printed, until, as } = await offered();
  await as("Hana", "Decline");
  await press(page, "Accept");
  await as("Gus", "Pay at the bank");
  const stale = await page.context().newPage();
  await stale.goto(page.url());
  for (const _ of [1, 2]) await press(page, "Next week");
  await until("Expired", "expired");
  await press(stale, "Pay at the bank");
  await expect
    .poll(() => printed)
    .toEqual([expect.stringMatching(/^bank: refunded all of payment-/)]);
});

test("the contract holds in aura verify", () => {
  const command = [
    join(root, "dist/cli/main.js"),
    "verify",
    join(EXAMPLE, "choreography.ts"),
    "--turns",
    "2",
  ];
  expect(execFileSync(process.execPath, command, { encoding: "utf8" })).toContain("holds");
});
