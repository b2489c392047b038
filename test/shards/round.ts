/** The round: a checked-in number that picks the shard for CI, and whose history says which files are new. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROUND = ".ci/round";

function git(repository: string, ...words: readonly string[]): readonly string[] {
  const output = execFileSync("git", ["-c", "core.quotePath=false", ...words], {
    cwd: repository,
    encoding: "utf8",
  });
  return output.split("\n").filter((line) => line !== "");
}

export function readRound(repository: string): number {
  const text = readFileSync(join(repository, ROUND), "utf8").trim();
  if (!/^\d+$/.test(text))
    throw new Error(`${ROUND} must hold a whole number. Restore it with git`);
  return Number(text);
}

export function advanceRound(repository: string): void {
  writeFileSync(join(repository, ROUND), `${readRound(repository) + 1}\n`);
}

/**
 * The files that were added or edited since the previous round was set, committed or not. Counting from the current
 * round instead would miss everything that came before the command that advanced it.
 */
export function changedFiles(repository: string): readonly string[] {
  if (git(repository, "rev-parse", "--is-shallow-repository")[0] === "true")
    throw new Error('A shallow clone cannot tell which tests changed. Run "git fetch --unshallow"');
  const settings = git(repository, "log", "-2", "--format=%H", "--", ROUND);
  const isCommitted = git(repository, "status", "--porcelain", "--", ROUND).length === 0;
  const base = (isCommitted ? settings.at(-1) : settings[0]) ?? "HEAD";
  return [
    ...git(repository, "diff", "--name-only", "--no-renames", "--diff-filter=d", base, "--"),
    ...git(repository, "ls-files", "--others", "--exclude-standard"),
  ];
}
