/** The checks of the layout find each bad example and leave the good ones alone. */
import { expect, it } from "vitest";
import {
  folderCycles,
  formatRulesInStages,
  mixedHosts,
  sharedClassNames,
  wrongStages,
} from "./layout.ts";
import { parseSources } from "./source.ts";

/** Sources from `file > file` imports. */
function importing(...arrows: readonly string[]) {
  const texts = new Map<string, string>();
  for (const [from = "", to = ""] of arrows.map((arrow) => arrow.split(" > "))) {
    const root = "../".repeat(from.split("/").length - 1);
    texts.set(from, `${texts.get(from) ?? ""}import type { T } from "${root}${to}";\n`);
  }
  return parseSources(texts);
}

it.each([
  ["two folders, through different files", 2, ["r/a/1.ts > r/b/2.ts", "r/b/3.ts > r/a/4.ts"]],
  ["three folders", 3, ["r/a/1.ts > r/b/1.ts", "r/b/2.ts > r/c/1.ts", "r/c/2.ts > r/a/2.ts"]],
  ["subfolders of two folders", 2, ["r/a/x/1.ts > r/b/y/1.ts", "r/b/z/1.ts > r/a/2.ts"]],
  ["a folder and a file beside it", 2, ["r/1.ts > r/a/1.ts", "r/a/2.ts > r/1.ts"]],
  [
    "two files of a stage",
    2,
    [
      "runtime/session/send/1.ts > runtime/session/send/2.ts",
      "runtime/session/send/2.ts > runtime/session/send/1.ts",
    ],
  ],
  ["two files of a host", 2, ["hosts/a/1.ts > hosts/a/2.ts", "hosts/a/2.ts > hosts/a/1.ts"]],
  ["two files elsewhere", 0, ["r/a/1.ts > r/a/2.ts", "r/a/2.ts > r/a/1.ts"]],
  ["a diamond", 0, ["r/a/1.ts > r/b/1.ts", "r/a/1.ts > r/c/1.ts", "r/b/1.ts > r/c/1.ts"]],
  ["a folder between two files", 0, ["r/1.ts > r/a/1.ts", "r/a/1.ts > r/2.ts"]],
])("counts the imports on a cycle in %s", (_, count, arrows) => {
  expect(folderCycles(importing(...arrows))).toHaveLength(count);
});

it.each([
  ["runtime/session/loose.ts > runtime/task.ts", 1],
  ["runtime/session/misc/a.ts > runtime/task.ts", 1],
  ["runtime/session/send/a.ts > runtime/session/receive/b.ts", 1],
  ["runtime/session/run/a.ts > runtime/session/run/context.ts", 1],
  ["runtime/session/run/a.ts > runtime/session/send/b.ts", 0],
  ["runtime/index.ts > runtime/session/run/context.ts", 0],
])("counts the wrong stages in %s", (arrow, count) => {
  expect(importing(arrow).flatMap(wrongStages)).toHaveLength(count);
});

it.each([
  ["if (isFormat1(script)) run();", 1],
  ["if (script.format === undefined) run();", 1],
  ["const { legacyDigest } = script;", 1],
  ["if (formatOf(ledger, id) < 2) run();", 1],
  ['import { rulesFor } from "../../origin/script-rules.ts";', 0],
  ["const head = { format: 2 };", 0],
])("counts the format rules in %s", (text, count) => {
  const sources = parseSources(new Map([["runtime/session/send/a.ts", text]]));
  expect(sources.flatMap(formatRulesInStages)).toHaveLength(count);
});

it.each([
  ["hosts/server/a.ts > hosts/relay/store/b.ts", 1],
  ["hosts/wire/a.ts > hosts/client/b.ts", 1],
  ["hosts/server/store/a.ts > hosts/database/b.ts", 0],
  ["hosts/client/a.ts > runtime/task.ts", 0],
])("counts the imports between hosts in %s", (arrow, count) => {
  expect(importing(arrow).flatMap(mixedHosts)).toHaveLength(count);
});

it("finds both classes that share a name", () => {
  const texts = new Map([
    ["a/1.ts", "class Box {} class Lid {}"],
    ["b/1.ts", "class Box {}"],
  ]);
  expect(sharedClassNames(parseSources(texts)).map(({ place }) => place)).toEqual([
    "a/1.ts:1",
    "b/1.ts:1",
  ]);
});
