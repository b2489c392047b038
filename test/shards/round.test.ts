/** The round's history tells CI which files a change has touched. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { advanceRound, changedFiles, readRound } from "./round.ts";

function repository() {
  const folder = mkdtempSync(join(tmpdir(), "aura-round-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const settings = ["user.name=test", "user.email=test@example.org", "commit.gpgSign=false"];
  const git = (...words: string[]) =>
    execFileSync("git", [...settings.flatMap((each) => ["-c", each]), ...words], {
      cwd: folder,
      stdio: "pipe",
    });
  const write = (file: string, text = "") => writeFileSync(join(folder, file), text);
  const commit = () => {
    git("add", ".");
    git("commit", "-m", "Change");
  };
  const changed = () => changedFiles(folder).filter((file) => !file.startsWith(".ci/"));
  git("init");
  mkdirSync(join(folder, ".ci"));
  write(".ci/round", "0\n");
  write("old");
  commit();
  return { folder, git, write, commit, changed };
}

it("counts a change's files before and after its round is advanced, and not those of earlier rounds", () => {
  const { folder, write, commit, changed } = repository();
  for (const [round, file] of ["first", "second", "third"].entries()) {
    write(file);
    expect(changed()).toContain(file);
    commit();
    expect(changed()).toContain(file);
    advanceRound(folder);
    expect(changed()).toEqual([file]);
    commit();
    expect(changed()).toEqual([file]);
    expect(readRound(folder)).toBe(round + 1);
  }
});

it("counts edited and renamed files and a fix after the round, and no deleted file", () => {
  const { folder, git, write, commit, changed } = repository();
  for (const file of ["edited", "deleted"]) write(file);
  advanceRound(folder);
  commit();
  write("edited", "again");
  git("rm", "deleted");
  git("mv", "old", "renamed");
  advanceRound(folder);
  commit();
  write("fix");
  commit();
  expect(changed()).toEqual(["edited", "fix", "renamed"]);
});

it("refuses a shallow clone, and a round that is no number", () => {
  const { folder, git, write } = repository();
  git("clone", "--depth=1", pathToFileURL(folder).href, "shallow");
  expect(() => changedFiles(join(folder, "shallow"))).toThrow("git fetch --unshallow");
  write(".ci/round", "next\n");
  expect(() => advanceRound(folder)).toThrow(".ci/round must hold a whole number");
});
