/** Scripts in the layout of format 0 run without being regenerated. */
import { expect, it, onTestFinished } from "vitest";
import type { Script, ScriptNode } from "../../dsl/types.ts";
import { localAgents, openSession, runScript, start, virtualClock } from "../../runtime/index.ts";
import { workbench } from "../codegen/workbench.ts";
import { scriptOf } from "../runtime/scripts.ts";

interface Context {
  readonly turn: number;
  readonly Count?: string;
  readonly cast: Readonly<Record<string, string>>;
}

const count: ScriptNode = {
  instruction: "Compute",
  label: "Count",
  action: ({ cast, turn, Count }: Context) => `${Count ?? cast["counter"]} ${turn}`,
};

function counter(atMost: number, ...before: readonly ScriptNode[]): Script {
  const choice: ScriptNode = {
    instruction: "Branch",
    label: "More | Done",
    decide: ({ turn }: Context) => (turn < 2 ? "More" : "Done"),
    branches: { More: [{ instruction: "Again", label: "Loop" }], Done: [] },
  };
  const { recursions: _, ...head } = scriptOf("counter");
  const loop: ScriptNode = { instruction: "Loop", label: "Loop", atMost, steps: [count, choice] };
  return { ...head, steps: [...before, loop, { instruction: "Return", label: "Count" }] };
}

async function resultOf(script: Script): Promise<unknown> {
  const [{ device, ledger }] = localAgents("laptop");
  const cast = { [script.role]: "laptop" };
  const session = openSession({
    roster: ledger.state.roster,
    script,
    params: {},
    cast,
    nonce: Uint8Array.of(1),
  });
  return (await runScript({ session, script, device, ledger, inputs: {}, time: virtualClock() }))
    .result;
}

it("counts and bounds a loop's iterations, and gives actions the cast and earlier values", async () => {
  expect(await resultOf(counter(3))).toBe("laptop 0 1 2");
  await expect(resultOf(counter(2))).rejects.toMatchObject({ code: "Infeasible" });
});

it("runs a call", async () => {
  const call = {
    instruction: "RunSubProtocol",
    label: "Call",
    script: counter(3),
    cast: { counter: "host" },
    params: () => ({}),
  };
  const { recursions: _, ...host } = scriptOf("host", call as unknown as ScriptNode);
  expect(await resultOf(host)).toBe("laptop 0 1 2");
});

it("refuses an unrolled loop, whose iterations it would miscount", async () => {
  await expect(resultOf(counter(3, count))).rejects.toThrow("Run aura generate");
});

it("starts a loop in the bare interpreter, which the monitor uses", () => {
  const session = { params: {}, participants: { counter: "laptop" }, self: "laptop" };
  expect(start(counter(3), session).instruction).toMatchObject({ kind: "Compute", label: "Count" });
});

const source = `import { choreography, one, type } from "aura-choreography/dsl";
import { Abort, Said, decide } from "./parts.ts";

export const sum = choreography("sum", {
  roles: { a: one, b: one },
  session: "rec Loop { { Add . Loop | Done } }",
  params: type<object>(),
  abort: Abort,
})
  .rec("Loop", { atMost: 3 }, (loop) =>
    loop.choice("Add | Done", { by: "a", decide, branches: {
      Add: (b) => b.broadcast("Add", { by: "a", event: Said, payload: (c) => c.Add ?? {}, within: 5 }).again("Loop"),
      Done: (b) => b.broadcast("Done", { by: "a", event: Said, payload: () => ({}), within: 5 }),
    } }),
  )
  .returns("nothing");
`;

it("does not regenerate a script whose action reads an earlier iteration", async () => {
  const bench = workbench();
  onTestFinished(() => bench.close());
  bench.write("sum.ts", source);
  expect((await bench.aura("generate", "sum.ts")).errors).toEqual([]);
  const script = "generated/sum.a.ts";
  bench.write(script, bench.read(script).replace(/recursions: \[.*\],/s, ""));
  expect((await bench.aura("generate")).errors).toEqual([expect.stringContaining("read last.Add")]);
  bench.write(
    "sum.ts",
    source
      .replace("c.Add", "c.last.Add")
      .replace("atMost: 3", "atMost: 3, last: type<{ Add: object }>()"),
  );
  expect((await bench.aura("generate")).errors).toEqual([]);
});
