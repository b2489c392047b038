/** The expenses example in Chromium, with `curl` as the provider. Reads dist/. `SHOTS` names a folder for screenshots. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { browserTest as it, openBrowser } from "../browser.ts";
import { freePort } from "../hosts/server/http.ts";
import { root } from "../tidy/source.ts";
import { launchLesson, press, showing } from "./form-pages.ts";

const EXAMPLE = join(root, "examples/17-expenses");
const MARKUP = '"><script>alert(1)</script> Taxi';
const PHONE_WIDTH = 390;
const env = { PATH: process.env["PATH"], WEBHOOK_TOKEN: "token-of-the-bank" };

const scratch = mkdtempSync(join(tmpdir(), "expenses-"));
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

const shows = showing("expenses");

function launch(port: number, printed: string[]): Promise<() => Promise<void>> {
  const settings = { ...env, PORT: String(port), STORE: join(scratch, String(port)) };
  return launchLesson(EXAMPLE, settings, printed);
}

async function openOffice() {
  const [port, printed] = [Number(await freePort()), new Array<string>()];
  let kill = await launch(port, printed);
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  return {
    /** Each login has a browser profile of its own. */
    logIn: async (Name: string, { width = 800, Password = "demo" } = {}): Promise<Page> => {
      const profile = await browser.newContext({
        baseURL: `http://127.0.0.1:${port}`,
        viewport: { width, height: 640 },
      });
      const page = await profile.newPage();
      await page.goto("/");
      await press(page, "Log in", { Name, Password });
      return page;
    },
    restart: async (): Promise<void> => {
      await kill();
      kill = await launch(port, printed);
    },
    lines: (start: string): string[] => printed.filter((line) => line.startsWith(start)),
  };
}

async function reload(page: Page, section: string): Promise<string> {
  await page.goto("/");
  return page.getByRole("region", { name: section }).innerText();
}

/** The response's body and status. */
function curl(command: string, token = env.WEBHOOK_TOKEN): string {
  return execFileSync("sh", ["-c", `${command} -s -w '%{http_code}'`], {
    env: { ...env, WEBHOOK_TOKEN: token },
    encoding: "utf8",
  });
}

async function post(
  page: Page,
  path: string,
  form: Record<string, string>,
  origin = new URL(page.url()).origin,
): Promise<number> {
  return (await page.request.post(path, { form, headers: { origin }, maxRedirects: 0 })).status();
}

test("the example's own test passes", () => {
  const flags = ["--import", "tsx", "--test", "--test-reporter=tap"];
  const output = execFileSync(process.execPath, [...flags, join(EXAMPLE, "expense.test.ts")], {
    env,
  });
  expect(String(output)).toContain("# pass 6\n# fail 0");
});

it("pays a claim that the manager sees on a laptop and, after a restart, approves on a phone", async () => {
  const { logIn, restart, lines } = await openOffice();
  const ann = await logIn("Ann");
  await press(ann, "Submit", { Purpose: MARKUP, Amount: 0 });
  await shows(ann, "Enter more than 0", "2-invalid");
  await press(ann, "Submit", { Amount: 19.99 });
  await shows(ann, "Waiting for the manager", "3-submitted");
  const laptop = await logIn("Mia");
  await shows(laptop, `Ann: ${MARKUP}`, "4-laptop");
  expect(await laptop.locator("script").count()).toBe(0);
  await expect.poll(() => lines("mail")).toEqual(["mail to Mia: Ann has a claim for you"]);

  await restart();
  const phone = await logIn("Mia", { width: PHONE_WIDTH });
  await shows(phone, "€19.99", "5-phone");
  await press(phone, "Approve");
  await shows(phone, "Nothing waits for you", "6-approved");
  await press(laptop, "Reject");
  await shows(laptop, "already answered", "7-stale");
  await expect.poll(() => reload(ann, "In progress")).toContain("Waiting for the bank");

  await restart();
  const [command = ""] = lines("curl");
  const order = /TR-(\w+)/.exec(command)?.[1];
  expect(curl(command, "demo")).toMatch(/401$/);
  expect(curl(command.replace("'{", "'"))).toMatch(/400$/);
  expect(curl(command.replace('"reference":"', "$&x"))).toMatch(/404$/);
  expect(curl(command.replace(/TR-\w+/, ""))).toMatch(/"path":\["transfer"\].*422$/);
  expect([curl(command), curl(command)]).toEqual(["Received\n200", "Received\n200"]);
  for (const page of [ann, laptop, phone])
    await expect.poll(() => reload(page, "History")).toContain(`Paid: TR-${order}`);
  await shows(ann, "No claims are waiting", "8-paid");
  expect([...lines("bank"), ...lines("error")]).toEqual([
    `bank: unavailable for order ${order}`,
    `bank: accepted order ${order}, 19.99 euros to Ann. Confirm it with:`,
  ]);
});

it("takes a rejection in one profile, and its reason in another after a restart", async () => {
  const { logIn, restart, lines } = await openOffice();
  const ann = await logIn("Ann");
  await press(ann, "Submit", { Purpose: "Hotel in Zürich", Amount: 1240 });
  const laptop = await logIn("Mia");
  await press(laptop, "Reject");
  await shows(laptop, "Reason for rejecting");
  await restart();
  const phone = await logIn("Mia", { width: PHONE_WIDTH });
  await press(phone, "Send");
  await shows(phone, "Give a reason", "9-reason");
  await press(phone, "Send", { Reason: "The receipt is missing" });
  await expect.poll(() => reload(phone, "History")).toContain("Hotel");
  await shows(phone, "Rejected: The receipt is missing", "10-rejected");
  expect(await reload(ann, "History")).toContain("Rejected: The receipt is missing");
  expect([...lines("bank"), ...lines("error")]).toEqual([]);
});

it("starts one claim for a repeated form, and lets only its manager answer", async () => {
  const { logIn, lines } = await openOffice();
  const visitor = await logIn("Mia", { Password: "wrong" });
  await shows(visitor, "Wrong name or password", "1-login");
  const ann = await logIn("ann");
  const claim = { nonce: "1", purpose: " Lunch ", euros: "12" };
  expect([await post(ann, "/claims", claim), await post(ann, "/claims", claim)]).toEqual([
    303, 303,
  ]);
  await press(ann, "Submit", { Amount: "twelve" });
  await shows(ann, "Say what it was for");
  await shows(ann, "Enter an amount such as");
  const [mia, max] = [await logIn("Mia"), await logIn("Max")];
  expect([await mia.locator("article").count(), await max.locator("article").count()]).toEqual([
    1, 0,
  ]);

  const promptId = await mia.locator("[name=promptId]").inputValue();
  const approval = { id: "Ann-1", step: "Approve | Reject", promptId, branch: "Approve" };
  for (const page of [ann, max]) expect(await post(page, "/answers", approval)).toBe(403);
  expect(await post(visitor, "/answers", approval)).toBe(303);
  expect(await post(mia, "/answers", approval, "null")).toBe(403);
  expect(await reload(mia, "Inbox")).toContain("Lunch");
  expect(await post(mia, "/answers", approval)).toBe(303);
  expect(await reload(mia, "Inbox")).not.toContain("Lunch");
  await press(mia, "Log out");
  await mia.goto("/");
  await shows(mia, "Password");
  expect(lines("error")).toEqual([]);
});
