/**
 * In random contracts, `history` shows each role and user the messages that it knows, with their turns, and no other.
 * `PROGRAMS=N` runs N contracts, from `SEED`.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { ANY_STORE, usePostgres } from "../../hosts/server/cluster.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { Findings, castOf, fails, findingsOnRuns, playersOf } from "./findings.ts";
import { Observer } from "./observer.ts";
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
    const findings = new Findings();
    for (const program of programs) {
      const observer = new Observer(program);
      let users: Readonly<Record<string, unknown>> = {};
      const actions = (session: { users: typeof users }) => (
        ({ users } = session),
        observer.actions
      );
      const office = await officeOf(store, program.protocol, { actions, inputs: () => ({}) });
      await office.service.start({ id: "s", users: castOf(program) });
      for (let round = 0; (await office.service.list()).length > 0; round += 1)
        await office.cluster.pass(2 ** round);
      await office.restart();
      const played = { program, observer, hasFailed: await fails(office.service.result("s")) };
      for (const [role, user] of playersOf(program)) {
        const party = role === "f" ? Object.keys(users).find((id) => users[id] === user) : "server";
        const history = await office.service.history("s", { user });
        findings.add(played, `${role} ${party}`, history);
        if (role !== "f") expect(await office.service.history("s", { role })).toEqual(history);
      }
      expect(await office.service.history("s", { user: "stranger" })).toEqual([]);
      await office.cluster.close();
    }
    expect(findings.failures(count)).toEqual([]);
  });
});
