/** A script that is too old is refused, with advice that works. */
import { expect, it, onTestFinished } from "vitest";
import { expectCurrent } from "../../cli/loading/stale-scripts.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { localAgents, openSession, runScript, virtualClock } from "../../runtime/index.ts";
import { start } from "../../runtime/interpreter/interpreter.ts";
import { workbench } from "../codegen/workbench.ts";
import { again, compute, loop, say, scriptOf } from "../runtime/scripts.ts";
import poll from "./fixtures/format-1-scripts.json" with { type: "json" };

const call = {
  instruction: "RunSubProtocol",
  label: "Call",
  script: scriptOf("callee", say("Hello", "hello")),
  cast: { callee: "host" },
  params: () => ({}),
} as unknown as ScriptNode;

it.each([
  ["loop", loop("Loop", 3, say("Tick", "tick"), again("Loop"))],
  ["call", call],
])("refuses a %s of format 0 before the script's first step", async (_, node) => {
  const steps: string[] = [];
  const first = compute("First", () => steps.push("First"));
  const { recursions: _none, ...script }: Script = scriptOf("host", first, node);
  const refusal = expect.objectContaining({ code: "Outdated", todo: "Run aura generate" });
  const [{ device, ledger }] = localAgents("laptop");
  const participants = { host: "laptop" };
  const { roster } = ledger.state;
  const session = openSession({
    roster,
    script,
    params: {},
    participants,
    nonce: Uint8Array.of(1),
  });
  const run = async () =>
    (await runScript({ session, script, device, ledger, inputs: {}, time: virtualClock() })).result;
  await expect(run()).rejects.toEqual(refusal);
  expect(steps).toEqual([]);
  expect(() => start(script, { params: {}, participants, self: "laptop" })).toThrow(refusal);
});

it("has the scripts of format 1 regenerated, which keeps the digest of their sessions", async () => {
  const bench = workbench();
  onTestFinished(() => bench.close());
  bench.write("tsconfig.json", "{}");
  for (const [path, text] of Object.entries(poll))
    bench.write(path, text.replace("device: type<", "rerun: true, device: type<"));
  const [, digest] = /digest: "(\w{64})"/.exec(poll["poll/generated/poll.host.ts"]) ?? [];
  expect(() => expectCurrent("poll", bench.folder)).toThrow(/out of date.*Run aura generate/s);
  expect((await bench.aura("generate", "poll/poll.ts")).errors).toEqual([]);
  expect(() => expectCurrent("poll", bench.folder)).not.toThrow();
  expect(bench.read("poll/generated/poll.host.ts")).toContain(`legacyDigest: "${digest}"`);
});
