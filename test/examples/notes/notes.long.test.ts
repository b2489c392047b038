/** The notes example in Chromium, as somebody who has copied it runs it. */
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { browserTest as it } from "../../browser.ts";
import { tsc } from "../../package/project.ts";
import { sampled } from "../../seed.ts";
import { dependencies } from "./project.ts";
import { stage } from "./scene.ts";
import type { Scene } from "./scene.ts";
import type { Tab } from "./tab.ts";
import { filesIn, placesWithChunks, placesWithText, storageOf, untilWritten } from "./traces.ts";

const JAM = "Quince marmalade\n\nTwo kilos of fruit";
const RIPE = "Quince marmalade\n\nTwo kilos of ripe fruit";
const MERGED = `${RIPE}, and cardamom`;
const MARKUP = "<img src=x onerror=alert(1)> Zürich";
const LATER = "Surprise party for Ada";
const WORDS = ["marmalade", "kilos of", "cardamom", "Zürich", "Surprise party"];

const { scratch, project, start, patch } = stage();

async function link({ tab }: Scene, laptop: Tab): Promise<Tab> {
  const phone = await tab("phone");
  await phone.click("I have a code");
  await phone.enter("not a code");
  await phone.page.getByRole("alert").waitFor();
  await phone.picture("wrong-code");
  await laptop.click("Devices");
  await phone.join("Link a device", laptop);
  await phone.reads("Quince marmalade", JAM);
  await phone.write(MARKUP);
  await laptop.reads(MARKUP, MARKUP);
  await laptop.click("Delete note");
  await laptop.click("Delete");
  await phone.sees("Choose a note.");
  return phone;
}

async function editOffline({ withoutRelay }: Scene, laptop: Tab, phone: Tab): Promise<void> {
  await withoutRelay(async () => {
    await laptop.open("Quince marmalade");
    await laptop.editor.pressSequentially(", and cardamom");
    await phone.open("Quince marmalade");
    await phone.editor.fill(RIPE);
    await phone.sees("Offline, saved on this device");
    await phone.page.reload();
    await phone.reads("Quince marmalade", RIPE);
    await phone.picture("offline");
  });
  for (const device of [laptop, phone]) await device.reads("Quince marmalade", MERGED);
  await laptop.sees("Synced");
  await laptop.picture("notes");
  await phone.page.setViewportSize({ width: 390, height: 720 });
  await phone.picture("notes-narrow");
}

async function remove(laptop: Tab, phone: Tab): Promise<void> {
  await laptop.click("Devices");
  await laptop.click("Remove phone");
  await laptop.click("Remove");
  await phone.sees("Remove phone?");
  await phone.picture("remove");
  await laptop.picture("remove-waiting");
  await phone.click("Remove");
  await phone.sees("This device was removed");
  await phone.picture("removed");
  await untilWritten(phone.page, phone.name);
  await phone.page.close();
}

/** The first tab's last edit is made just before it has to close. */
async function moveToNewTab({ tab }: Scene, first: Tab): Promise<Tab> {
  const second = await tab(first.name);
  await second.sees("Notes is open in another tab");
  await second.picture("other-tab");
  await first.write(LATER);
  await second.click("Use here");
  await first.sees("Notes is open in another tab");
  await second.reads(LATER, LATER);
  await second.page.close();
  await first.sees("Synced");
  return first;
}

async function recover({ tab }: Scene, laptop: Tab): Promise<Tab> {
  const friend = await tab("friend");
  await friend.click("I have a code");
  await laptop.click("Devices");
  await friend.join("Invite a guardian", laptop);
  await laptop.click("Turn on recovery");
  await laptop.sees("Recovery is on. It takes 1 of 1.");
  await laptop.picture("devices");
  await laptop.page.close();

  const tablet = await tab("tablet");
  await tablet.click("I have a code");
  await friend.page.getByLabel("laptop").check();
  await friend.picture("guardian");
  await tablet.join("Start a recovery", friend);
  for (const each of [friend, tablet]) await each.sees("Recover the account?");
  const [code, same] = await Promise.all(
    [friend, tablet].map(({ page }) => page.innerText("dialog .digits")),
  );
  expect(code).toBe(same);
  await tablet.picture("recovery-code");
  await tablet.click("Recover");
  await tablet.picture("recovering");
  await friend.click("Recover");
  await friend.picture("recovering-guardian");
  return tablet;
}

test("the example declares the versions that are tested, and compiles in its own project", () => {
  const tested = {
    ...manifest.dependencies,
    ...manifest.devDependencies,
    [manifest.name]: `file:${manifest.name}-${manifest.version}.tgz`,
  };
  expect(tested).toMatchObject(dependencies);
  expect(tsc("typescript", project)).toBe("");
});

// The other tests run under vite build.
it.each(sampled(1, ["dev", "build"] as const))(
  "notes outlive their devices and are stored unreadably, under vite %s",
  async (mode) => {
    const scene = await start(mode);
    const laptop = await scene.tab("laptop");
    await laptop.createAccount();
    await laptop.write(JAM);
    const phone = await link(scene, laptop);
    await editOffline(scene, laptop, phone);
    await remove(laptop, phone);
    const tablet = await recover(scene, await moveToNewTab(scene, laptop));
    await tablet.reads(LATER, LATER);
    await tablet.reads("Quince marmalade", MERGED);
    await tablet.picture("recovered");
    expect(await tablet.page.evaluate(() => wasmInstances)).toBe(1);
    expect(scene.errors).toEqual([expect.stringMatching(/device phone: .* was removed/)]);

    const stored = [...(await storageOf(tablet.page)), ...filesIn(scene.folders.relay)];
    await scene.profile.close();
    expect(placesWithText([...stored, ...filesIn(scene.folders.profile)], WORDS)).toEqual([]);
    // A ledger keeps its signed events in such chunks, and does not deflate them.
    expect(placesWithChunks(stored).filter((place) => !place.includes("/ledger/"))).toEqual([]);
  },
  180_000,
);

it("notes move from a removed device to another account in a file, offline", async () => {
  const scene = await start("build");
  const [laptop, other] = [await scene.tab("laptop"), await scene.tab("other")];
  const [encrypted, plain] = [join(scratch, "encrypted"), join(scratch, "plain")];
  for (const each of [laptop, other]) await each.createAccount();
  await laptop.write(JAM);
  await remove(laptop, await link(scene, laptop));
  await scene.withoutRelay(async () => {
    const phone = await scene.tab("phone");
    await phone.sees("This device was removed");
    await phone.exportTo(encrypted, "correct horse");
    await phone.sees("Exported 1 note. This device is not up to date, so there may be more.");
    await phone.picture("export");
    await other.click("Devices");
    await other.importFrom(encrypted, "wrong horse");
    await other.sees("The file has another passphrase.");
    await other.importFrom(encrypted, "correct horse");
    await other.sees("Imported 1 note.");
    await other.picture("import");
    await other.page.reload();
    await other.reads("Quince marmalade", JAM);
    await other.editor.fill(RIPE);
    await other.click("Devices");
    await other.exportTo(plain, "");
    await laptop.importFrom(plain, "");
    await laptop.reads("Quince marmalade", RIPE);
  });
  await laptop.sees("Synced");
  expect(scene.errors.filter((error) => !/device phone: .* was removed/.test(error))).toEqual([]);
}, 180_000);

/** Only the app's side of it: the adapter reports unverified changes until it has had two decisions. */
const UNVERIFIED = `documents(home);
  const { status } = this.network;
  const doubtful = { ...status(), error: { reason: "Unverified" } };
  const decisions = [];
  this.network.status = () => (decisions.length < 2 ? doubtful : status());
  this.network.resolveUnverified = (decision) => {
    decisions.push(decision);
    document.title = decisions.join();
  };`;

it("the user decides on unverified edits", async () => {
  patch("notes/notebook.ts", "documents(home);", UNVERIFIED);
  const laptop = await (await start("build")).tab("laptop");
  await laptop.createAccount();
  await laptop.picture("unverified");
  await laptop.click("Accept the edits");
  await laptop.click("Discard the edits");
  await laptop.page.getByRole("alert").waitFor({ state: "detached" });
  expect(await laptop.page.title()).toBe("accept,discard");
  expect(await laptop.page.evaluate(() => wasmInstances)).toBe(1);
});

it("a first run in two tabs makes one account, which moves between them", async () => {
  const { tab, errors } = await start("build");
  const [first, second] = [await tab("laptop"), await tab("laptop")];
  await second.page.getByLabel("Name of this device").fill("laptop");
  await first.createAccount();
  await first.write(JAM);
  // Any other database could be blocked by a page in WebKit's back/forward cache.
  expect(await first.page.evaluate(() => indexedDB.databases())).toMatchObject([
    { name: "aura/notes-laptop" },
  ]);
  await second.click("Create an account");
  await second.sees("Notes is open in another tab");
  await second.click("Use here");
  await second.reads("Quince marmalade", JAM);
  await first.click("Use here");
  await first.reads("Quince marmalade", JAM);
  expect(errors).toEqual([]);
});

it("an account is created in a browser without navigator.storage", async () => {
  const { tab, profile, errors } = await start("build");
  await profile.addInitScript("delete Navigator.prototype.storage");
  await (await tab("laptop")).createAccount();
  expect(errors).toEqual([]);
});

it("the search finds a note that was stored without encryptedStorage", async () => {
  const file = join(project, "src/notes/notebook.ts");
  const source = readFileSync(file, "utf8");
  const adapter = createRequire(import.meta.url).resolve(
    "@automerge/automerge-repo-storage-indexeddb",
  );
  writeFileSync(
    file,
    `import { IndexedDBStorageAdapter } from ${JSON.stringify(adapter)};
    ${source.replace("new Repo({", '$& storage: new IndexedDBStorageAdapter("notes-laptop"),')}`,
  );
  onTestFinished(() => writeFileSync(file, source));
  const { tab, profile, folders } = await start("build");
  const laptop = await tab("laptop");
  await laptop.createAccount();
  await laptop.write(JAM);
  await expect
    .poll(async () => placesWithText(await storageOf(laptop.page), WORDS))
    .toContainEqual(expect.stringMatching(/^notes-laptop /));
  expect(placesWithChunks(await storageOf(laptop.page))).toContainEqual(
    expect.stringMatching(/^notes-laptop /),
  );
  await profile.close();
  expect(placesWithText(filesIn(folders.profile), WORDS).join()).toContain("IndexedDB");
});
