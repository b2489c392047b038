/** The round's history tells CI which files a change has touched. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { advanceRound, changedFiles, filesNewerThan, readRound } from "./round.ts";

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
  git("init", "--initial-branch=main");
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

it("counts the files of both branches after a merge of two that set the same round", () => {
  const { folder, git, write, commit, changed } = repository();
  for (const branch of ["theirs", "ours"]) {
    git("switch", "-c", branch, "main");
    write(branch);
    advanceRound(folder);
    commit();
  }
  git("merge", "theirs", "-m", "Merge");
  advanceRound(folder);
  commit();
  expect(changed()).toEqual(["ours", "theirs"]);
});

it("advances the round once for each change that lands", () => {
  const { folder, git, commit } = repository();
  const land = () => git("update-ref", "refs/remotes/origin/main", "HEAD");
  advanceRound(folder);
  expect(() => advanceRound(folder)).toThrow("already been advanced to 1");
  land();
  commit();
  expect(() => advanceRound(folder)).toThrow("already been advanced to 1");
  land();
  advanceRound(folder);
  expect(readRound(folder)).toBe(2);
});

it("finds the files that are newer than the recorded times", () => {
  const { folder, write, commit } = repository();
  for (const file of ["recorded", "times"]) write(file);
  commit();
  write("old", "edited");
  commit();
  write("new");
  expect(filesNewerThan(folder, "times")).toEqual(["new", "old"]);
});

it("refuses a shallow clone, and a round that is no number", () => {
  const { folder, git, write } = repository();
  git("clone", "--depth=1", pathToFileURL(folder).href, "shallow");
  expect(() => changedFiles(join(folder, "shallow"))).toThrow("git fetch --unshallow");
  write(".ci/round", "next\n");
  expect(() => advanceRound(folder)).toThrow(".ci/round must hold a whole number");
});
