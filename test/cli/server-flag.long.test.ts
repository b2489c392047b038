import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { served } from "../../cli/flags/server.ts";
import { runScenario, swarm } from "../../runtime/simulator/index.ts";
import type { Trial } from "../../runtime/simulator/index.ts";
import { aura } from "../codegen/workbench.ts";
import { trial } from "../fixtures/protocols/saga/trial.ts";
import { temporaryFolder } from "../hosts/relay/harness.ts";

const saga = "test/fixtures/protocols/saga/choreography.ts";
const commands = [
  ["verify", "--faults", "0"],
  ["simulate", "--runs", "20"],
];
const run = (...args: readonly string[]) => aura(process.cwd(), [...args, saga]);

it.each(commands)("aura %s --server changes the rule", async (...args) => {
  const { code, out } = await run(...args, "--server", "agency,hotel");
  expect(code).toBe(0);
  expect(out).not.toEqual((await run(...args)).out);
});

it.each(commands)("aura %s --server refuses an unknown role", async (...args) => {
  const { code, errors } = await run(...args, "--server", "bank");
  expect(code).toBe(2);
  expect(errors.join()).toContain("Name roles of one device: agency, airline, hotel");
});

it.each([
  [["hotel"], { agency: "carol", airline: "bob", hotel: "alice" }],
  [["agency", "airline"], { agency: "alice", airline: "alice", hotel: "carol" }],
])("a simulated server plays exactly %j", async (roles, expected) => {
  let cast = {};
  const holds: Trial["holds"] = (ends) =>
    void (cast = Object.fromEntries(ends.map(({ role, device }) => [role, device])));
  await runScenario(served({ ...trial, holds }, roles), swarm(1, { devices: 3, faults: [] }));
  expect(cast).toEqual(expected);
});

it("the command that replays a violation has the flag", async () => {
  const bug = `${temporaryFolder()}/trial.mts`;
  const source = JSON.stringify(resolve(saga, "../trial.ts"));
  writeFileSync(
    bug,
    `import { trial as saga } from ${source}; export const trial = { ...saga, holds: () => "wrong" };`,
  );
  const { out } = await aura(process.cwd(), ["simulate", bug, "--runs", "1", "--server", "hotel"]);
  expect(out.at(-1)).toContain(`aura simulate ${bug} --server hotel --replay `);
});
