/** Collects the faults in the histories of random contracts. */
import { expect } from "vitest";
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import { membersOf } from "../../../runtime/event/session.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { Observer } from "./observer.ts";
import type { Program } from "./programs.ts";

/** Each single role is played under its own name. */
function castOf({ global }: Program): Record<string, string | string[]> {
  return Object.fromEntries(
    Object.keys(global.roles).map((role) => [role, role === "f" ? ["dave", "erin"] : role]),
  );
}

function playersOf(program: Program): readonly (readonly [role: string, name: string])[] {
  const cast = castOf(program);
  return Object.keys(cast).flatMap((role) => membersOf(cast, role).map((name) => [role, name]));
}

interface Played {
  readonly program: Program;
  readonly observer: Observer;
  readonly hasFailed: boolean;
}

function fails(result: Promise<unknown>): Promise<boolean> {
  return result.then(
    () => false,
    () => true,
  );
}

class Findings {
  readonly faults: string[] = [];
  shown = 0;
  withheld = 0;
  inCalls = 0;

  add({ program, observer, hasFailed }: Played, viewer: string, history: readonly HistoryEntry[]) {
    const where = `seed ${program.style.seed}, ${program.global.session}: ${viewer}`;
    this.faults.push(
      ...observer.faultsIn(history, viewer, hasFailed).map((fault) => `${where} ${fault}`),
    );
    this.shown += history.length;
    this.inCalls += history.filter(({ step }) => step.includes(".")).length;
    this.withheld += observer.withheldFrom(viewer);
  }

  /** A sample of `count` programs with too few messages of some kind proves nothing. */
  failures(count: number): readonly string[] {
    const counts = Object.entries({
      shown: this.shown,
      withheld: this.withheld,
      "in calls": this.inCalls,
    });
    const few = counts.flatMap(([kind, found]) =>
      found > count ? [] : `only ${found} messages are ${kind}`,
    );
    return [...new Set(this.faults), ...few];
  }
}

async function all(entries: AsyncIterable<HistoryEntry> | []): Promise<readonly HistoryEntry[]> {
  const found = [];
  for await (const entry of entries) found.push(entry);
  return found;
}

/** Reads each run's history on a fleet, while it goes on and after its end. */
export async function findingsOnRuns(programs: readonly Program[]): Promise<Findings> {
  const findings = new Findings();
  for (const program of programs) {
    const [observer, players] = [new Observer(program), playersOf(program)];
    const devices = fleet(...players.map(([, name]) => name));
    const { runs } = await devices.start(program.protocol, {
      participants: castOf(program),
      inputs: (() => ({})) as never,
      actions: observer.actions,
    });
    const read = () => Promise.all(players.map(([, name]) => all(runs[name]?.history() ?? [])));
    const live = await read();
    const failures = await Promise.all(Object.values(runs).map(({ result }) => fails(result)));
    // A run can end before the others' records of an optional call have reached its device.
    await devices.skip(10);
    const played = { program, observer, hasFailed: failures.includes(true) };
    for (const histories of [live, await read()])
      for (const [at, player] of players.entries())
        findings.add(played, player.join(" "), histories[at] ?? []);
  }
  return findings;
}

/** Reads the history of each user and role on a service, after a restart. */
export async function findingsOnService(
  store: Parameters<typeof officeOf>[0],
  programs: readonly Program[],
): Promise<Findings> {
  const findings = new Findings();
  for (const program of programs) {
    const observer = new Observer(program);
    let users: Readonly<Record<string, unknown>> = {};
    const actions = (session: { users: typeof users }) => (({ users } = session), observer.actions);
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
  return findings;
}
