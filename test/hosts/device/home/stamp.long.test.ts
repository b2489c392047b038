/** Which changes to a folder on a real disk count as a restore. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { HomeFolder } from "../../../../hosts/device/folder/folder.ts";
import { nodeInode } from "../../../../hosts/device/folder/inodes.ts";
import { PLATFORM, platformOf } from "../../../../hosts/device/folder/platform.ts";
import type { Inode } from "../../../../hosts/device/folder/platform.ts";
import { isCopy, stampFolder, voidStamp } from "../../../../hosts/device/folder/stamp.ts";
import { Home, createAccount } from "../../../../hosts/device/index.ts";
import { accepted } from "../../../../dsl/index.ts";
import { writeWhole } from "../../../../runtime/platform/files.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import { testWith } from "../../../tools.ts";

/** A device's folder, `home`, in a temporary directory. */
class Machine {
  readonly root = mkdtempSync(`${tmpdir()}/aura-stamp-`);
  readonly home: HomeFolder = { folder: `${this.root}/home` };

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true }));
    for (const name of ["keys", "ledger"]) nodeFiles.makeFolder(`${this.home.folder}/${name}`);
    this.work();
  }

  /** Replaces a file, as a running device does. */
  work(): void {
    writeWhole(nodeFiles, `${this.home.folder}/keys`, "voting-key.sealed", Uint8Array.of(1));
  }

  async shell(command: string): Promise<void> {
    await this.#nextTick();
    execFileSync("sh", ["-ec", command], { cwd: this.root });
    await this.#nextTick();
  }

  /** Waits until the file system's clock has moved on. */
  async #nextTick(): Promise<void> {
    const probe = `${this.root}/clock`;
    const now = (): number => {
      rmSync(probe, { force: true });
      writeFileSync(probe, "");
      return statSync(probe).birthtimeMs;
    };
    const start = now();
    await vi.waitUntil(() => now() > start + 1, { interval: 1, timeout: 20_000 });
  }

  /** The same folder on a file system that reports inodes differently. */
  reporting(change: (inode: Inode) => Inode | undefined): HomeFolder {
    const real = platformOf({});
    const inode = (path: string): Inode | undefined => {
      const found = nodeInode(path);
      return found && change(found);
    };
    return { ...this.home, [PLATFORM]: { ...real, inode } };
  }
}

const releases = {
  "this release": (machine: Machine): void => stampFolder(machine.home, nodeFiles),
  // It recorded only the change time.
  "an earlier release": (machine: Machine): void =>
    stampFolder(
      machine.reporting(() => undefined),
      nodeFiles,
    ),
};

const HARMLESS = [
  'chown -R "$(id -u)" home',
  "chmod -R go-rwx home",
  "find home -exec touch {} +",
  "mv home moved; chmod -R go-rwx moved; mv moved home",
];

/** How to take a backup, and how to restore it. */
const RESTORES = [
  ["cp -a home backup", "rm -r home; cp -a backup home"],
  ["cp -a home backup", "rm -r home; cp -r backup home"],
  ["cp -a home backup", "rm -r home/*; cp -a backup/. home"],
  ["cp -a home backup", "cp -a backup/. home"],
  ["tar cf backup home", "rm -r home; tar xf backup"],
  ["tar cf backup home", "tar xf backup"],
  ["cp -al home backup", "rm -r home; mv backup home"],
  ["cp -al home backup", "rm -r home/*; cp -al backup/. home"],
  ["cp -al home backup", "rm -r home/*; mv backup/* home"],
  ["cp -al home backup", "cp -alf backup/. home"],
] as const;

const test = testWith("tar on Linux with file birth times");

describe.each(Object.entries(releases))("a folder stamped by %s", (_, open) => {
  test.each(HARMLESS)("is current after `%s`", async (command) => {
    const machine = new Machine();
    open(machine);
    machine.work();
    await machine.shell(command);
    expect(isCopy(machine.home, nodeFiles)).toBe(false);
  });

  describe.each(["reopened", "kept running"])("whose device %s after a backup", (after) => {
    test.each(RESTORES)("is a copy after `%s` and `%s`", async (backUp, restore) => {
      const machine = new Machine();
      open(machine);
      await machine.shell(backUp);
      if (after === "reopened") open(machine);
      machine.work();
      await machine.shell(`${restore}; chmod -R go-rwx home`);
      expect(isCopy(machine.home, nodeFiles)).toBe(true);
    });
  });

  test("stays a copy while its stamp is void", async () => {
    const machine = new Machine();
    open(machine);
    voidStamp(machine.home, nodeFiles);
    await machine.shell("chmod -R go-rwx home");
    expect(isCopy(machine.home, nodeFiles)).toBe(true);
  });
});

describe("on other file systems", () => {
  const preservedBirth = (inode: Inode): Inode => ({ ...inode, born: 1n, canSetBirth: true });
  const reusedNumber = (inode: Inode): Inode => ({ ...inode, number: 1n });

  test.each([
    ["tools preserve birth times", preservedBirth],
    ["inode numbers are reused", reusedNumber],
  ])("tells chmod from a restore where %s", async (_, change) => {
    const machine = new Machine();
    const home = machine.reporting(change);
    stampFolder(home, nodeFiles);
    await machine.shell("chmod -R go-rwx home");
    expect(isCopy(home, nodeFiles)).toBe(false);
    await machine.shell("mv home old; cp -r old home");
    expect(isCopy(home, nodeFiles)).toBe(true);
  });

  test.each([
    ["there are no birth times", (inode: Inode): Inode => ({ ...inode, born: 0n })],
    ["birth times can be set", (inode: Inode): Inode => ({ ...inode, canSetBirth: true })],
  ])("trusts only the change time of an earlier release's stamp where %s", async (_, change) => {
    const machine = new Machine();
    releases["an earlier release"](machine);
    expect(isCopy(machine.reporting(change), nodeFiles)).toBe(false);
    await machine.shell("chmod -R go-rwx home");
    expect(isCopy(machine.reporting(change), nodeFiles)).toBe(true);
  });
});

it("writes the stamp that earlier releases expect", () => {
  const { home } = new Machine();
  stampFolder(home, nodeFiles);
  const { ctimeNs } = statSync(`${home.folder}/instance`, { bigint: true });
  expect(readFileSync(`${home.folder}/instance.stamp`, "utf8")).toBe(`changed ${ctimeNs}`);
});

test("a backup of a running device is detected when it is restored in place after the device has closed", async () => {
  const machine = new Machine();
  const folder = `${machine.root}/till`;
  const policy = { change: () => true, reshare: () => accepted, derive: () => accepted };
  const open = () => Home.open({ folder, policy, onError: () => undefined });
  await createAccount({ folder }, "till");
  const before = await open();
  await before.count("invoices");
  await machine.shell("cp -r till backup");
  const { first } = await before.count("invoices");
  await before.close();
  await machine.shell("cp -r backup/. till");
  const after = await open();
  onTestFinished(() => after.close());
  expect((await after.count("invoices")).first).toBeGreaterThan(first + 1_000_000);
});
