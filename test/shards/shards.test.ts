/** CI runs every test file within its budgets, and the commands that keep it so work. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { deal } from "./deal.ts";
import {
  BUDGET,
  faultsOf,
  fixedFiles,
  readPlan,
  shardOfRound,
  testFiles,
  timesOf,
} from "./plan.ts";
import type { Plan } from "./plan.ts";

const foldersIn = (folder: string) =>
  readdirSync(folder, { withFileTypes: true }).flatMap((each) =>
    each.isDirectory() ? each.name : [],
  );

describe("the repository's plan", () => {
  const plan = readPlan();
  const quick = Object.keys(plan.quick);

  it("has each test file once, and keeps its budgets", () => {
    expect(faultsOf(plan, testFiles()).join("\n")).toBe("");
  });

  it("has no test with a name or a place in which nothing would run it", () => {
    const words = ["ls-files", "--cached", "--others", "--exclude-standard"];
    const runByOtherTests =
      /^test\/types\/[^/]+\.test-d\.ts$|^test\/install\/programs\/|^examples\/(?:17-expenses\/expense|22-elgamal\/order)\./;
    const strays = execFileSync("git", words, { encoding: "utf8" })
      .split("\n")
      .filter((file) => /\.(?:test|spec)(?:-d)?\.[cm]?[jt]sx?$/.test(file) && existsSync(file))
      .filter((file) => !/^test\/.*\.test\.ts$/.test(file) && !runByOtherTests.test(file));
    expect(strays, "Name a test test/**/*.test.ts, or test/types/*.test-d.ts").toEqual([]);
  });

  it("has the type tests, the golden messages and the README's programs in npm test", () => {
    expect(quick).toContain("test/types/types.test.ts");
    expect(quick).toContain("test/messages/messages.test.ts");
    expect(quick).toContain("test/package/readme.test.ts");
  });

  it("has a test of each source folder, host and built-in protocol in npm test", () => {
    const protocols = foldersIn("protocols").filter((name) =>
      existsSync(`protocols/${name}/choreography.ts`),
    );
    const parts = [
      "dsl",
      "codegen",
      "runtime",
      "cli",
      ...foldersIn("hosts").map((name) => `hosts/${name}`),
      ...protocols.map((name) => `protocols/${name}`),
    ];
    const isTested = (part: string) => quick.some((file) => file.startsWith(`test/${part}/`));
    expect(parts.filter((part) => !isTested(part))).toEqual([]);
  });
});

const FULL = BUDGET.shard;
const small: Plan = { yardstick: 1, quick: { q: 1 }, shards: [{ a: FULL - 10, b: 5 }, { c: 20 }] };
const files = ["a", "b", "c", "q"];

it.each<readonly [string, Plan, readonly string[]]>([
  ['d is in no shard. Run "npm run test:record"', small, [...files, "d"]],
  ["c is in test/shards/times.json, but does not exist", small, ["a", "b", "q"]],
  ["c is in test/shards/times.json twice", { ...small, quick: { c: 1, q: 1 } }, files],
  [`npm test takes ${BUDGET.quick + 1} s`, { ...small, quick: { q: BUDGET.quick + 1 } }, files],
  [`Shard 1 takes ${FULL + 1} s`, { ...small, shards: [{ a: 1 }, { b: 1, c: FULL }] }, files],
])("reports that %s", (fault, plan, present) => {
  expect(faultsOf(plan, present)).toEqual([expect.stringContaining(fault)]);
});

it("runs each shard once in as many rounds as there are shards", () => {
  expect([7, 8, 9].map((round) => shardOfRound(small, round))).toEqual([1, 0, 1]);
});

it("has the changed files of other shards in the fixed part, with test/compat and the pinned seeds", () => {
  const always = ["test/compat/old.test.ts", "test/fuzz/x/pinned.long.test.ts"];
  const elsewhere = ["test/tidy.test.ts", "test/install/install.test.ts"];
  const all = [...files, ...always, ...elsewhere];
  const changed = ["b", "c", "q", "helper.ts", ...elsewhere];
  expect(fixedFiles(small, all, 0, changed)).toEqual(["c", ...always]);
  expect(fixedFiles(small, all, 1, changed)).toEqual(["b", ...always]);
});

describe("recording", () => {
  it("puts a new file into the shortest shard, however fast it is", () => {
    expect(deal(small, { d: 0.1 }, [...files, "d"])).toEqual({
      ...small,
      shards: [small.shards[0], { c: 20, d: 0.1 }],
    });
  });

  it("opens a shard when the others are full", () => {
    const { shards } = deal(small, { d: FULL - 1 }, [...files, "d"]);
    expect(shards).toEqual([...small.shards, { d: FULL - 1 }]);
  });

  it("leaves a file in its place until that is full", () => {
    expect(deal(small, { b: 10, q: 2 }, files)).toMatchObject({
      quick: { q: 2 },
      shards: [{ b: 10 }, {}],
    });
    expect(deal(small, { b: 11 }, files).shards).toEqual([{ a: FULL - 10 }, { b: 11, c: 20 }]);
  });

  it("moves a file into npm test and out of it", () => {
    const moved = deal(small, { b: 5 }, files, "quick");
    expect(moved).toEqual({
      ...small,
      quick: { b: 5, q: 1 },
      shards: [{ a: FULL - 10 }, { c: 20 }],
    });
    expect(deal(moved, { b: 5 }, files, "shard").quick).toEqual({ q: 1 });
  });

  it("forgets a deleted file, and a shard that it leaves empty", () => {
    expect(deal(small, {}, ["a", "b"])).toEqual({ ...small, quick: {}, shards: [small.shards[0]] });
  });

  it("keeps every file in one shard, and every shard in its budget", () => {
    const times = fc.dictionary(
      fc.constantFrom(..."abcdefghijkl".split("")),
      fc.integer({ min: 0, max: FULL }),
    );
    fc.assert(
      fc.property(fc.array(times), (recordings) => {
        const last = recordings.reduce(
          (plan, measured) => deal(plan, measured, Object.keys({ ...timesOf(plan), ...measured })),
          small,
        );
        const expected = Object.fromEntries(
          [timesOf(small), ...recordings].flatMap((each) => Object.entries(each)),
        );
        expect(timesOf(last)).toEqual(expected);
        expect(faultsOf(last, Object.keys(expected))).toEqual([]);
      }),
    );
  });
});
