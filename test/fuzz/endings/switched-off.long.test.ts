/** The fuzzer finds each rule for endings missing, so its silence means something. */
import { afterAll, afterEach, expect, it, vi } from "vitest";

const off = new Set<string>();

vi.doMock(import("../../../runtime/session/run/session-end.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    *mayAct(role, ...rest) {
      const env = off.has("backlog") ? { ...role.env, backlog: undefined } : role.env;
      if (!off.has("recorded end")) yield* actual.mayAct({ ...role, env }, ...rest);
    },
  };
});

vi.doMock(import("../../../runtime/session/journal/orphan.ts"), async (original) => {
  const actual = await original();
  return {
    ...actual,
    reportOrphan: (orphan, handlers) =>
      off.has("orphans") ? undefined : actual.reportOrphan(orphan, handlers),
  };
});

vi.doMock(import("../../../runtime/wait/interrupt.ts"), async (original) => {
  const { interruptible } = await original();
  return {
    interruptible: (task, by) =>
      interruptible(task, off.has("interruption") ? { ...by, end: () => undefined } : by),
  };
});

// Test files share their modules, so these are loaded afresh, and dropped again afterwards.
vi.resetModules();
const { SimulatedRun } = await import("./simulated.ts");

afterAll(() => {
  for (const name of ["session/run/session-end", "session/journal/orphan", "wait/interrupt"])
    vi.doUnmock(`../../../runtime/${name}.ts`);
  vi.resetModules();
});
afterEach(() => off.clear());

it.each([
  ["backlog", /started \w+ after the abort/],
  ["recorded end", /started \w+ after/],
  ["orphans", /is in no result and was not reported/],
  ["interruption", /outlived|never ended/],
])("finds a violation without the rule for the %s", { timeout: 300_000 }, async (rule, pattern) => {
  off.add(rule);
  let found: readonly string[] = [];
  let seed = 0;
  while (found.length === 0 && seed < 300) found = await new SimulatedRun((seed += 1)).run();
  expect(found[0]).toMatch(pattern);
  off.clear();
  expect(await new SimulatedRun(seed).run()).toEqual([]);
});
