/**
 * In random contracts, `history` shows each role and user the messages that it knows, with their turns, and no other.
 * `PROGRAMS=N` runs N contracts, from `SEED`.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { ANY_STORE, usePostgres } from "../../hosts/server/cluster.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { findingsOnRuns, findingsOnService } from "./findings.ts";
import { programsFrom } from "./programs.ts";
import type { Program } from "./programs.ts";

usePostgres();

const count = Number(process.env["PROGRAMS"] ?? sized(6, 200));
const timeout = count * 20_000;
let programs: readonly Program[] = [];

beforeAll(async () => void (programs = await programsFrom(seedOfRun(), count)), timeout);

it("on runs, while they go on and after their end", { timeout }, async () => {
  expect((await findingsOnRuns(programs)).failures(count)).toEqual([]);
});

describe.each(ANY_STORE)("on a service with %s", (store, test) => {
  test("for each user and role, after a restart", { timeout }, async () => {
    expect((await findingsOnService(store, programs)).failures(count)).toEqual([]);
  });
});
