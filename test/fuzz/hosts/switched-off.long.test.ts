/** The stories find each rule that all hosts share missing, so their silence means something. */
import { afterAll, afterEach, expect, it, onTestFinished, vi } from "vitest";
import type { Verdict } from "./run.ts";

const off = new Set<string>();

vi.doMock(import("../../../runtime/session/finish/siblings.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    *awaitSiblings(...given) {
      return off.has("a host's roles have one outcome")
        ? undefined
        : yield* actual.awaitSiblings(...given);
    },
  };
});

vi.doMock(import("../../../runtime/session/journal/replay.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    replayOf: (secret) => (off.has("the past stands") ? undefined : actual.replayOf(secret)),
  };
});

vi.doMock(import("../../../runtime/session/finish/server-rule.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    endsWithSteps: (env) =>
      !off.has("a served session ends with its steps") && actual.endsWithSteps(env),
  };
});

vi.doMock(import("../../../runtime/session/actions/step-over.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    isStepOver: (...given) =>
      !off.has("no action starts after its step") && actual.isStepOver(...given),
  };
});

vi.doMock(import("../../../hosts/server/state/stall.ts"), async (original) => {
  const actual = await original();
  return { ...actual, isExpendable: (head) => off.has("stalls") || actual.isExpendable(head) };
});

// Test files share their modules, so these are loaded afresh, and dropped again afterwards.
vi.resetModules();
const { HOSTS, seedsFrom, verdicts } = await import("./run.ts");
const { CALL_RULES } = await import("./call-rules.ts");
const { defaultStoryOf, storyOf } = await import("./upset.ts");

afterAll(() => {
  for (const name of ["finish/siblings", "journal/replay", "finish/served", "actions/step-over"])
    vi.doUnmock(`../../../runtime/session/${name}.ts`);
  vi.doUnmock("../../../hosts/server/state/stall.ts");
  vi.resetModules();
});
afterEach(() => off.clear());

async function firstFailure(...given: Parameters<typeof verdicts>) {
  for await (const verdict of verdicts(...given)) if (verdict.failure !== undefined) return verdict;
  return undefined;
}

it.each([
  ["a host's roles have one outcome", "eachDeviceHasOneOutcome"],
  ["the past stands", "thePastStands"],
  ["a served session ends with its steps", "nobodyWaitsForAnIdleClient"],
  ["no action starts after its step", "noActionAfterItsStep"],
])("a story fails without the rule that %s", { timeout: 300_000 }, async (rule, law) => {
  off.add(rule);
  // The fastest host searches. The story must then fail on a real server too.
  const fleet = HOSTS.filter(({ name }) => name === "fleet with a server");
  const seeds: number[] = [];
  for await (const { seed, failure } of verdicts(seedsFrom(1, 500), fleet, storyOf)) {
    if (failure?.includes(law) !== true) continue;
    seeds.push(seed);
    break;
  }
  expect((await firstFailure(seeds, HOSTS, storyOf))?.failure).toContain(
    `serve with a store: ${law}`,
  );
  off.clear();
  expect(await firstFailure(seeds, HOSTS, storyOf)).toBeUndefined();
});

it("a story fails if a server aborts what it cannot resume", { timeout: 300_000 }, async () => {
  off.add("stalls");
  const store = HOSTS.filter(({ name }) => name === "serve with a store");
  const found = await firstFailure(seedsFrom(1, 500), store);
  expect(found?.failure).toContain("thePastStands");
  off.clear();
  expect(await firstFailure([found?.seed ?? 0], store)).toBeUndefined();
});

it.each(CALL_RULES)(
  "a story fails without the rule that $rule",
  async ({ switchOff, violation }) => {
    const spy = switchOff();
    onTestFinished(() => spy.mockRestore());
    const store = HOSTS.filter(({ name }) => name.endsWith("with a store"));
    // The server dies as its action starts, just after its own answer to the step before.
    const seeds = seedsFrom(1, 500).filter((seed) => {
      const {
        diesInActions,
        restarts: [restart],
        contract: { steps },
      } = defaultStoryOf(seed);
      if (diesInActions !== true || restart?.device !== "app") return false;
      return steps[steps.indexOf(restart.at) - 1]?.by === restart.at.by;
    });
    let found: Verdict | undefined;
    for await (found of verdicts(seeds.slice(0, 4), store))
      if (found.failure?.includes(violation) === true) break;
    expect(found?.failure).toContain(violation);
  },
);
