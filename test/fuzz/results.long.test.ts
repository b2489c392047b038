/**
 * Private results in random contracts, with calls that have them too. `PROGRAMS=N` runs N programs, from `SEED`.
 *
 * Each program runs twice on one schedule, with another secret for one role. Nothing that another role or a reader of
 * the ledger sees may differ, which also rules out a hash of the secret.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { generate } from "../../codegen/generate.ts";
import { checkGlobal } from "../../dsl/check/check.ts";
import { allSteps } from "../../dsl/model/global.ts";
import { Simulation, trialOf } from "../../runtime/simulator/index.ts";
import { withActions } from "../../runtime/simulator/trial.ts";
import { Chance } from "../../runtime/simulator/world/chance.ts";
import { officeOf } from "../hosts/server/workflows/office.ts";
import { seedOfRun, sized } from "../seed.ts";
import { root } from "../tidy/source.ts";
import { isBlurred } from "./blurred.ts";
import { randomCaller, randomChoreography } from "./choreography.ts";
import { Actions } from "./contracts/actions.ts";
import { Style, contractSource } from "./contracts/source.ts";
import type { Deal } from "./hosts/compile.ts";
import { players } from "./play.ts";
import * as make from "./steps.ts";
import type { Global, Step } from "./steps.ts";

const MARK = "Swordfish";
/** The role whose secrets differ in the second run. */
let changed = "";
const secretOf = (role: string): string => `${MARK} of ${role}${role === changed ? " again" : ""}`;

/** No payload reads a label that begins with `K`. */
function keep(label: string, role: string): Step {
  return { verb: "local", label, at: role, action: () => secretOf(role) };
}

/** Some roles, in any order, compute a secret first, and return it or the result of `call`. */
function keeping(global: Global, name: string, chance: Chance, call?: Step): Global {
  const roles = Object.keys(global.roles).filter(() => chance.happens(0.7));
  const owners = chance.happens(0.5) ? roles : roles.toReversed();
  const inCall = (role: string) =>
    call?.verb === "call" && call.callee.results?.[role] !== undefined;
  const labelOf = (role: string) => (inCall(role) ? "K0" : `K${role}`);
  const secrets = owners.filter((role) => !inCall(role)).map((role) => keep(`K${role}`, role));
  return make.globalOf(global.roles, [...secrets, ...(call ? [call] : []), ...global.steps], {
    name,
    results: Object.fromEntries(owners.map((role) => [role, labelOf(role)])),
  });
}

function programOf(seed: number): Global | undefined {
  const chance = new Chance(seed, "private results");
  const main = seed % 3 === 0 ? randomCaller(seed) : randomChoreography(seed);
  const callee = keeping(randomChoreography(seed + 1, main.roles), "inner", chance);
  const isFit = (global: Global) =>
    checkGlobal(global).length === 0 && !isBlurred(global) && !make.givesUp(global);
  if (!isFit(callee)) return undefined;
  const global = keeping(main, "fuzz", chance, make.call("K0", callee));
  return isFit(global) ? global : undefined;
}

/** In a mixed style, receivers have checks, so senders publish hashes of their computed values. */
class SecretsPassed extends Style {
  override passes(label: string, owner: string): boolean {
    return label.startsWith("K") || super.passes(label, owner);
  }
}

interface Program {
  readonly seed: number;
  readonly global: Global;
  readonly protocol: Deal;
  readonly actions: object;
}

const count = Number(process.env["PROGRAMS"] ?? sized(10, 300));
const folder = mkdtempSync(join(root, ".fuzz-"));
const programs: Program[] = [];
afterAll(() => rmSync(folder, { recursive: true }));

beforeAll(async () => {
  for (let seed = seedOfRun(); programs.length < count; seed += 1) {
    const global = programOf(seed);
    if (global === undefined) continue;
    const style = new SecretsPassed(seed, true);
    mkdirSync(join(folder, `${seed}`));
    writeFileSync(join(folder, `${seed}/choreography.ts`), contractSource(global, style, "step"));
    const [refusal] = generate({ files: [`${seed}/choreography.ts`], cwd: folder }).refused;
    if (refusal !== undefined) throw refusal;
    const path = join(folder, `${seed}/generated/fuzz.protocol.ts`);
    const { fuzz: protocol } = (await import(path)) as { fuzz: Deal };
    programs.push({ seed, global, protocol, actions: new Actions(global, style).functions() });
  }
}, 1e9);

const castOf = ({ roles }: Global) =>
  Object.fromEntries(Object.entries(players).filter(([role]) => Object.hasOwn(roles, role)));
const textOf = (value: unknown): string =>
  inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null });

/** Returns how the roles end, and all that is visible outside `owner`. */
async function simulate({ seed, global, protocol, actions }: Program, owner: string) {
  const notices: unknown[] = [];
  const world = new Simulation(seed, { tags: true, notice: (each) => void notices.push(each) });
  const participants = castOf(global);
  world.addAccountWithDevices(Object.values(participants).flat());
  const scripts = withActions(protocol.scripts, actions);
  const ends = await world.run(
    await world.start(trialOf({ scripts, begin: () => ({ participants }) }), 1),
  );
  const events = world.devices.flatMap(({ ledger }) =>
    ledger.sessions().flatMap((session) => ledger.events({ session })),
  );
  return { ends, seen: textOf([events, notices, ends.filter(({ role }) => role !== owner)]) };
}

it("each role gets its own, and nothing else depends on it", { timeout: 1e9 }, async () => {
  let completed = 0;
  for (const program of programs) {
    const { seed, global } = program;
    for (const owner of Object.keys(global.results ?? {})) {
      const where = `seed ${seed}, ${owner}`;
      changed = "";
      const { ends, seen } = await simulate(program, owner);
      expect(seen, where).not.toContain(secretOf(owner));
      // The actions may ask for more iterations than a loop allows.
      if (!ends.some(({ error }) => error?.code === "Infeasible")) {
        const expected = ends.map(({ role }) =>
          role in (global.results ?? {}) ? secretOf(role) : undefined,
        );
        expect(
          ends.map(({ error, result }) => error ?? result),
          where,
        ).toEqual(expected);
        completed += 1;
      }
      changed = owner;
      expect((await simulate(program, owner)).seen, where).toBe(seen);
    }
  }
  expect(completed).toBeGreaterThan(count / 2);
});

/** A server names the members of a family itself, so the fuzzer's selections do not fit. */
const selects = ({ steps }: Pick<Global, "steps">): boolean =>
  allSteps(steps).some(
    (step) => "only" in step || "toOnly" in step || ("callee" in step && selects(step.callee)),
  );

it("a server gives it to save and result alone", { timeout: 1e9 }, async () => {
  let completed = 0;
  for (const { seed, global, protocol, actions } of programs) {
    if (selects(global)) continue;
    const [saved, shown]: [unknown[], unknown[]] = [[], []];
    const office = await officeOf("SQLite", protocol, {
      actions,
      save: (result: unknown) => void saved.push(result),
      onReceipt: (receipt: unknown) => void shown.push(receipt),
      onError: (error: unknown) => void shown.push(error),
    });
    const users = castOf(global);
    await office.service.start({ id: "s", users });
    await office.cluster.pass(2000);
    await office.restart();
    const { service } = office;
    const [entry] = await service.list({ ended: true });
    expect(shown, `seed ${seed}`).not.toEqual([]);
    shown.push(entry, await service.history("s"));
    for (const user of Object.values(users).flat())
      shown.push(await service.list({ ended: true, user }), await service.history("s", { user }));
    expect(textOf(shown), `seed ${seed}`).not.toContain(MARK);
    if (entry?.error?.code === "Infeasible") continue;
    // The members of a family are parties of their own.
    const owner = Object.keys(global.results ?? {}).find((role) => global.roles[role] === "one");
    const expected = owner === undefined ? undefined : secretOf(owner);
    expect([saved, await service.result("s")], `seed ${seed}`).toEqual([[expected], expected]);
    completed += 1;
  }
  expect(completed).toBeGreaterThan(0);
});
