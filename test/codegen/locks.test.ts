/** What the generator reads in the params of an acquire and a release. */
import { afterAll, expect, it } from "vitest";
import { lockSource } from "./lock-source.ts";
import { workbench } from "./workbench.ts";

const bench = workbench();
afterAll(() => bench.close());

it.each([
  ['({ Take }) => ({ operation: "door", token: Take.token })', []],
  ['({ params }) => ({ operation: "dor", ...params })', []],
  ["() => ({ operation: gate })", ["AURA1516"]],
  ["ofGate", ["AURA1516"]],
])("beside a waiting bystander, a release with %s breaks %j", async (params, codes) => {
  bench.write("locked.ts", lockSource(params));
  const { out } = await bench.aura("check", "locked.ts", "--format", "tsc");
  expect(out.map((line) => /AURA\d+/.exec(line)?.[0])).toEqual(codes);
});
