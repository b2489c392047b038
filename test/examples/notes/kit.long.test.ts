/** The notes example's recovery kit and passkey, in Chromium. */
import { expect } from "vitest";
import { browserTest as it } from "../../browser.ts";
import { plugIn } from "./authenticator.ts";
import { stage } from "./scene.ts";
import type { Paper, Tab } from "./tab.ts";
import { filesIn, placesWithText, storageOf } from "./traces.ts";

const JAM = "Quince marmalade\n\nTwo kilos of fruit";
const LATER = "Surprise party for Ada";
const NO_KIT = "You have no recovery kit. If you lose your devices, you lose your notes.";
const UNCHECKED =
  "Your recovery kit is not checked. Check its words, or replace it if you do not have them.";
const UNLOCKED = "Anyone at this browser can open Notes.";
/** Valid words of no kit: BIP-39's encoding of 32 zero bytes. */
const NOBODYS = [...Array.from({ length: 23 }, () => "abandon"), "art"];
const CANCELLED = /The prompt was cancelled/;

const { start, patch } = stage();

const misspelt = (paper: Paper): Paper => ({ ...paper, words: paper.words.with(6, "qzxv") });

/** Three of the words, as a list, a URL or the test's typing would have them. One alone is ordinary English. */
function tracesOf({ words: [a = "", b = "", c = ""] }: Paper): readonly string[] {
  const typed = `1. ${a}\n2. ${b}\n3. ${c}`.toUpperCase();
  return [typed, ...[" ", ",", ", ", '","', "+", "%20"].map((gap) => [a, b, c].join(gap))];
}

async function untilSafe(tab: Tab): Promise<void> {
  await tab.sees("Synced");
  await tab.page.locator(".at-risk").waitFor({ state: "detached" });
}

async function print(tab: Tab, { id, relay, words }: Paper): Promise<void> {
  await tab.page.emulateMedia({ media: "print", colorScheme: "dark" });
  await tab.picture("kit-print");
  const printed = await tab.page.innerText("body");
  for (const text of [id, relay, words.join("\n")]) expect(printed).toContain(text);
  expect(await tab.page.getByRole("button").count()).toBe(0);
  await tab.page.emulateMedia({ media: null, colorScheme: null });
}

async function beginWithKit(tab: Tab): Promise<Paper> {
  await tab.begin();
  await tab.picture("kit-offer");
  await tab.click("Show my words");
  const paper = await tab.copyKit();
  expect(paper.words).toHaveLength(24);
  await tab.picture("kit-words");
  await print(tab, paper);
  await tab.click("I have them on paper");
  await tab.check(misspelt(paper).words);
  await tab.isTold(/\b7(th)?\b/);
  await tab.picture("kit-check");
  await tab.check(paper.words);
  await tab.sees("No notes yet.");
  return paper;
}

async function lock(tab: Tab): Promise<void> {
  await tab.click("Devices");
  await tab.click("Add a passkey");
  await tab.sees("Notes opens only with your passkey.");
  await tab.picture("passkey");
  await tab.page.reload();
  await tab.sees("Your notes are locked");
}

it("the words bring the notes back after the site's data is cleared, and after a passkey is lost", async () => {
  const { tab, profile, folders, errors } = await start("build");
  const said: string[] = [];
  profile.on("console", (line) => said.push(line.text()));
  profile.on("request", (request) => said.push(request.url()));
  const laptop = await tab("laptop");
  laptop.page.on("framenavigated", (frame) => said.push(frame.url()));
  const paper = await beginWithKit(laptop);
  await laptop.write(JAM);
  await untilSafe(laptop);
  const stored = [...(await storageOf(laptop.page))];

  await laptop.clearSiteData();
  await laptop.click("I have a recovery kit");
  await laptop.picture("restore");
  await laptop.restore(misspelt(paper), "second");
  await laptop.isTold(/\b7(th)?\b/);
  await laptop.picture("restore-typo");
  await laptop.restore(paper, "second");
  await laptop.reads("Quince marmalade", JAM);
  await laptop.picture("restored");

  const authenticator = await plugIn(laptop.page, { hasPrf: true });
  await lock(laptop);
  await laptop.picture("locked");
  // Wrong words must not erase a device whose passkey may still turn up.
  await laptop.click("I lost my passkey");
  await laptop.restore({ ...paper, words: NOBODYS }, "third");
  await laptop.isTold(/kit/);
  await laptop.picture("lost-passkey");
  await laptop.click("Cancel");
  await laptop.click("Unlock with your passkey");
  await laptop.reads("Quince marmalade", JAM);
  await laptop.write(LATER);
  await untilSafe(laptop);

  await authenticator.losePasskeys();
  await laptop.page.reload();
  await laptop.click("Unlock with your passkey");
  await laptop.isTold(CANCELLED);
  await laptop.picture("locked-cancelled");
  await laptop.click("I lost my passkey");
  await laptop.restore(paper, "third");
  await laptop.reads(LATER, LATER);
  await laptop.reads("Quince marmalade", JAM);
  await untilSafe(laptop);
  expect(errors).toEqual([]);

  stored.push(...(await storageOf(laptop.page)), ["console and URLs", Buffer.from(said.join())]);
  await profile.close();
  stored.push(...filesIn(folders.relay), ...filesIn(folders.profile));
  expect(placesWithText(stored, tracesOf(paper))).toEqual([]);
}, 180_000);

it("a kit is checked, replaced and revoked, and the other device is asked", async () => {
  const { tab, errors } = await start("build");
  const [laptop, phone] = [await tab("laptop"), await tab("phone")];
  await laptop.createAccount();
  await laptop.sees(NO_KIT);
  await laptop.picture("no-kit");
  await laptop.click("Review");
  await laptop.click("Make a recovery kit");
  await laptop.click("Show my words");
  const old = await laptop.copyKit();
  await laptop.page.reload();
  await laptop.sees(UNCHECKED);
  await laptop.click("Review");
  await laptop.click("Check my words");
  await laptop.picture("kit-unchecked");
  await laptop.check(old.words);
  await laptop.sees("These words restore all your notes.");
  await untilSafe(laptop);

  await phone.click("I have a code");
  await phone.join("Link a device", laptop);
  await laptop.click(`Replace ${old.id}`);
  await laptop.click("Show my words");
  await phone.sees("Add a recovery kit?");
  await phone.picture("kit-question");
  await laptop.picture("kit-waiting");
  await phone.click("Add the kit");
  await phone.sees("Give the recovery kit your keys?");
  await phone.picture("kit-question-keys");
  await phone.click("Give the keys");
  const paper = await laptop.copyKit();
  await laptop.click("I have them on paper");
  await laptop.check(old.words);
  await laptop.isTold(/words of an earlier kit/);
  await laptop.check(paper.words);
  await phone.sees(`Revoke ${old.id}?`);
  await phone.picture("kit-question-revoke");
  await phone.click("Revoke");
  await laptop.page.getByText(old.id).waitFor({ state: "detached" });
  await laptop.sees("Up to date");
  await laptop.picture("kits");
  await laptop.click("Check my words");
  await laptop.check(old.words);
  await laptop.isTold(/revoked/);

  await laptop.click(`Revoke ${paper.id}`);
  for (const each of [laptop, phone]) await each.click("Revoke");
  for (const each of [laptop, phone]) await each.sees(NO_KIT);
  expect(errors).toEqual([]);
}, 180_000);

it("a restore that names the lost device keeps the other one", async () => {
  const { tab, errors } = await start("build");
  const [laptop, phone, tablet] = [await tab("laptop"), await tab("phone"), await tab("tablet")];
  const paper = await beginWithKit(laptop);
  await laptop.write(JAM);
  await laptop.click("Devices");
  await phone.click("I have a code");
  await phone.join("Link a device", laptop);
  await phone.reads("Quince marmalade", JAM);
  await untilSafe(laptop);
  await laptop.page.close();

  await tablet.click("I have a recovery kit");
  await tablet.page.getByText("Keep some?").click();
  await tablet.page.getByLabel("Remove only these lost devices").fill("Laptop");
  await tablet.restore(paper, "tablet");
  await tablet.sees("Recovering your notes…");
  await tablet.picture("restoring");
  await phone.sees("Your recovery kit was used");
  await phone.picture("kit-question-recovery");
  await phone.click("It is me");
  await tablet.reads("Quince marmalade", JAM);
  await tablet.write(LATER);
  await phone.reads(LATER, LATER);
  for (const each of [phone, tablet]) await untilSafe(each);
  expect(errors).toEqual([]);
}, 180_000);

it("a restore that has failed can be repeated", async () => {
  // The example's kits have no cooldown, and so no veto that could make an attempt fail.
  patch("kit/NewKit.tsx", "makeRecoveryKit({", '$& cooldown: "1h",');
  const { tab, errors } = await start("build");
  const [laptop, tablet] = [await tab("laptop"), await tab("tablet")];
  const paper = await beginWithKit(laptop);
  await tablet.click("I have a recovery kit");
  await tablet.restore(paper, "tablet");
  await laptop.click("It is not me");
  await tablet.sees("The recovery was stopped");
  await tablet.isTold(/vetoed/);
  await tablet.picture("restore-stopped");
  await tablet.click("I have a recovery kit");
  await tablet.restore(paper);
  await tablet.sees("Recovering your notes…");
  await laptop.sees("Your recovery kit was used");
  expect(await tablet.page.getByRole("alert").count()).toBe(0);
  expect(errors).toEqual([expect.stringMatching(/vetoed/)]);
}, 180_000);

/** Stops for good between storing the wrapped passphrase and setting it, once. */
const CRASH = `if (sessionStorage.getItem("crashed") === null) {
    sessionStorage.setItem("crashed", "");
    await new Promise(() => (document.title = "Crashed"));
  }
  $&`;

it("a passkey that fails or is interrupted never locks the user out", async () => {
  patch("device/passkey.ts", "await home.setPassphrase(", CRASH);
  const { tab, errors } = await start("build");
  const laptop = await tab("laptop");
  const opensUnlocked = async (): Promise<void> => {
    await laptop.page.reload();
    await laptop.click("Devices");
    await laptop.sees(UNLOCKED);
  };
  await laptop.createAccount();
  await laptop.write(JAM);
  await laptop.click("Devices");
  const plain = await plugIn(laptop.page, { hasPrf: false });
  await laptop.click("Add a passkey");
  await laptop.isTold(/This passkey cannot encrypt/);
  await laptop.picture("passkey-unsupported");
  await plain.unplug();

  const refusing = await plugIn(laptop.page, { hasPrf: true });
  await refusing.verifies(false);
  await laptop.click("Add a passkey");
  await laptop.isTold(CANCELLED);
  await refusing.unplug();
  await opensUnlocked();

  await plugIn(laptop.page, { hasPrf: true });
  await laptop.click("Add a passkey");
  await expect.poll(() => laptop.page.title()).toBe("Crashed");
  expect(placesWithText(await storageOf(laptop.page, "passkeys"), ["ciphertext"])).toHaveLength(1);
  await opensUnlocked();

  await lock(laptop);
  const second = await tab("laptop");
  await second.sees("Your notes are locked");
  await second.page.close();
  await laptop.click("Unlock with your passkey");
  await laptop.reads("Quince marmalade", JAM);
  await laptop.click("Devices");
  await laptop.click("Remove the passkey");
  await laptop.sees(UNLOCKED);
  await opensUnlocked();
  expect(errors).toEqual([]);
}, 180_000);
