/** What a user does in one tab of the notes app. With `SCREENSHOTS` set to a folder, `picture` writes there. */
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";

/** What a kit's page says. */
export interface Paper {
  readonly id: string;
  readonly relay: string;
  readonly words: readonly string[];
}

export class Tab {
  readonly page: Page;
  readonly name: string;

  constructor(page: Page, name: string) {
    [this.page, this.name] = [page, name];
  }

  get editor(): Locator {
    return this.page.getByRole("textbox", { name: "Note", exact: true });
  }

  click(name: string): Promise<void> {
    return this.page.getByRole("button", { name, exact: true }).click();
  }

  sees(text: string): Promise<void> {
    return this.page.getByText(text, { exact: true }).filter({ visible: true }).first().waitFor();
  }

  async picture(name: string): Promise<void> {
    const folder = process.env["SCREENSHOTS"];
    if (folder !== undefined) await this.page.screenshot({ path: `${folder}/${name}.png` });
  }

  /** Creates an account, up to the offer of a recovery kit. */
  async begin(): Promise<void> {
    await this.page.getByLabel("Name of this device").fill(this.name);
    await this.picture("welcome");
    await this.click("Create an account");
    await this.sees("Make a recovery kit");
  }

  /** Creates an account without a kit. */
  async createAccount(): Promise<void> {
    await this.begin();
    await this.click("Not now");
    await this.sees("No notes yet.");
  }

  /** Reads the page of a new kit. */
  async copyKit(): Promise<Paper> {
    await this.sees("Your recovery kit for Notes");
    const [relay = "", id = ""] = await this.page.getByRole("definition").allInnerTexts();
    return { relay, id, words: await this.page.getByRole("listitem").allInnerTexts() };
  }

  async check(words: readonly string[]): Promise<void> {
    await this.page.getByLabel("Your 24 words").fill(words.join(" "));
    await this.click("Check the words");
  }

  /** Fills in the form. A second attempt asks for no name. */
  async restore({ relay, words }: Paper, name?: string): Promise<void> {
    const typed = words.map((word, index) => `${index + 1}. ${word.toUpperCase()}`);
    await this.page.getByLabel("Your 24 words").fill(typed.join("\n"));
    await this.page.getByLabel("Relay address").fill(relay);
    if (name !== undefined) await this.page.getByLabel("Name of this device").fill(name);
    await this.click("Restore");
  }

  async isTold(problem: RegExp): Promise<void> {
    await this.page.getByRole("alert").filter({ hasText: problem }).waitFor();
  }

  /** Clears the site's data as the browser's settings do, which keeps passkeys. */
  async clearSiteData(): Promise<void> {
    const url = this.page.url();
    await this.page.goto("about:blank");
    const session = await this.page.context().newCDPSession(this.page);
    const { origin } = new URL(url);
    await session.send("Storage.clearDataForOrigin", { origin, storageTypes: "all" });
    await this.page.goto(url);
  }

  async enter(code: string): Promise<void> {
    await this.page.getByLabel("Name of this device").fill(this.name);
    await this.page.getByRole("textbox", { name: "Code" }).fill(code);
    await this.click("Join");
  }

  /** Joins with the code that the first tab's button makes. Each tab compares the fingerprint. */
  async join(button: string, inviter: Tab, ...others: readonly Tab[]): Promise<void> {
    await inviter.click(button);
    const code = await inviter.page.locator("code").innerText();
    await inviter.picture(`invite-${this.name}`);
    await this.enter(code);
    const fingerprint = await this.page.locator(".digits").innerText();
    await this.picture("fingerprint");
    for (const tab of [inviter, ...others]) {
      await becomes(() => tab.page.innerText("dialog .digits"), fingerprint);
      await tab.picture(`compare-${this.name}`);
      await tab.click("They match");
    }
  }

  async write(text: string): Promise<void> {
    await this.click("Notes");
    await this.click("New note");
    await this.editor.fill(text);
  }

  async open(title: string): Promise<void> {
    await this.click("Notes");
    await this.page.getByRole("listitem").getByText(title, { exact: true }).click();
  }

  async exportTo(path: string, passphrase: string): Promise<void> {
    await this.page.getByLabel("Passphrase of the file").fill(passphrase);
    const [download] = await Promise.all([
      this.page.waitForEvent("download"),
      this.click("Export notes"),
    ]);
    await download.saveAs(path);
  }

  async importFrom(path: string, passphrase: string): Promise<void> {
    await this.page.getByLabel("Passphrase of the file").fill(passphrase);
    const [chooser] = await Promise.all([
      this.page.waitForEvent("filechooser"),
      this.click("Import notes"),
    ]);
    await chooser.setFiles(path);
  }

  async reads(title: string, text: string): Promise<void> {
    await this.open(title);
    await becomes(() => this.editor.inputValue(), text);
  }
}

async function becomes(read: () => Promise<string>, text: string): Promise<void> {
  await expect.poll(read).toBe(text);
}
