/** The round: a checked-in number that picks the shard for CI, and whose history says which files are new. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const ROUND = ".ci/round";
/** The branch that changes are submitted to, if the repository is a clone. */
const LANDED = "refs/remotes/origin/main";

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

/** Refuses to advance it twice for one change, which would draw another shard and forget the change's own tests. */
export function advanceRound(repository: string): void {
  const round = readRound(repository);
  const [landed] = git(repository, "for-each-ref", "--format=%(refname)", LANDED);
  const [before] = git(repository, "show", `${landed ?? "HEAD"}:${ROUND}`);
  if (round > Number(before))
    throw new Error(`The round has already been advanced to ${round}. A fix keeps it`);
  writeFileSync(join(repository, ROUND), `${round + 1}\n`);
}

/** The files that are new or differ from one of these commits, committed or not. */
function filesSince(repository: string, commits: readonly string[]): readonly string[] {
  const edited = commits.flatMap((commit) =>
    git(repository, "diff", "--name-only", "--no-renames", "--diff-filter=d", commit, "--"),
  );
  const added = git(repository, "ls-files", "--others", "--exclude-standard");
  return [...new Set([...edited, ...added])].toSorted();
}

/** The files that have changed since the last commit of `file`. */
export function filesNewerThan(repository: string, file: string): readonly string[] {
  return filesSince(repository, git(repository, "log", "-1", "--format=%H", "--", file));
}

/**
 * The files that have changed since the previous round was set. Counting from the current round instead would miss
 * everything that came before the command that advanced it. After a merge, several commits can have set it.
 */
export function changedFiles(repository: string): readonly string[] {
  if (git(repository, "rev-parse", "--is-shallow-repository")[0] === "true")
    throw new Error('A shallow clone cannot tell which tests changed. Run "git fetch --unshallow"');
  const setsPrevious = `-G^${Math.max(readRound(repository) - 1, 0)}$`;
  const words = ["log", "--full-history", "--format=%H", setsPrevious, "--", ROUND];
  return filesSince(repository, git(repository, ...words));
}
