/** A loop that one role decides to leave. */
import { adder } from "../../fixtures/protocols/adder/generated/adder.protocol.ts";
import { localAgents } from "../../../runtime/index.ts";
import { cpuMs } from "./devices.ts";

/** The same scripts, with limits high enough for any loop here and for a busy machine. */
function unbounded<Value>(value: Value): Value {
  if (Array.isArray(value)) return value.map(unbounded) as Value;
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).map(([key, inner]: [string, unknown]) => {
    if (key === "atMost" || key === "within") return [key, 20_000];
    return [key, key === "event" || key === "abort" ? inner : unbounded(inner)];
  });
  return Object.fromEntries(entries) as Value;
}

async function loopMs(iterations: number): Promise<number> {
  const protocol = { ...adder, scripts: unbounded(adder.scripts) };
  const [client, server] = localAgents("client", "server");
  const sums = Array.from({ length: iterations }, (_, a) => ({ a: a % 100, b: 1 }));
  const start = cpuMs();
  const run = client.start(protocol, {
    participants: { client: "client", server: "server" },
    params: {},
    inputs: { sums },
  });
  await server.join(await server.invitations(protocol).next(), { inputs: { sums: [] } }).result;
  await run.result;
  return cpuMs() - start;
}

export async function benchLoop(print: (line: string) => void, iterations = 10_000): Promise<void> {
  await loopMs(iterations / 10);
  const [short, long] = [await loopMs(iterations / 10), await loopMs(iterations)];
  print(
    `loop of ${iterations / 10}: ${short.toFixed(0)} ms; of ${iterations}: ${long.toFixed(0)} ms; x${(long / short).toFixed(1)} (target 12)`,
  );
}
