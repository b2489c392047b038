/** Runs hand-written scripts in the simulator. Role `v` is the family x, y, z; other roles play on devices of their name. */
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { runScenario } from "../../../runtime/simulator/runs/run-scenario.ts";
import type { Report } from "../../../runtime/simulator/runs/run-scenario.ts";
import type { DeviceFault } from "../../../runtime/simulator/runs/scenario.ts";
import type { Trial } from "../../../runtime/simulator/trial.ts";
import { compute, scriptOf } from "../scripts.ts";

type Steps = Readonly<Record<string, readonly ScriptNode[]>>;

interface Options {
  readonly schema?: PayloadSchema<unknown>;
  readonly params?: unknown;
  readonly inputs?: (device: string) => unknown;
  readonly faults?: readonly DeviceFault[];
}

interface Played extends Report {
  /** By device: the result, or the error's code. */
  readonly results: Readonly<Record<string, unknown>>;
  readonly events: readonly SignedEvent[];
}

export function currentScripts(
  steps: Steps,
  params?: PayloadSchema<unknown>,
): Record<string, Script> {
  return Object.fromEntries(
    Object.entries(steps).map(([role, nodes]) => [
      role,
      { ...scriptOf(role, ...nodes), format: 2, ...(params && { params }) },
    ]),
  );
}

export async function play(steps: Steps, options: Options = {}): Promise<Played> {
  const { schema, params = {}, inputs, faults = [] } = options;
  const participants = Object.fromEntries(
    Object.keys(steps).map((role) => [role, role === "v" ? ["x", "y", "z"] : role]),
  );
  let events: readonly SignedEvent[] = [];
  const trial: Trial = {
    scripts: currentScripts(steps, schema),
    begin: () => ({ participants, params, inputs: ({ id }) => inputs?.(id) }),
    holds: (_, all) => void (events = all),
  };
  const devices = Object.values(participants).flat();
  const healed = Math.max(0, ...faults.map(({ at, until = at }) => until));
  const report = await runScenario(trial, {
    seed: 1,
    devices,
    threshold: 1,
    strategy: "in-order",
    network: {},
    faults,
    healed,
  });
  const results = Object.fromEntries(
    report.ends.map(({ device, result, error }) => [device, error?.code ?? result]),
  );
  return { ...report, results, events };
}

/** The node with more options. */
export function having(node: ScriptNode, options: object): ScriptNode {
  return { ...node, ...options };
}

/** A `local` at everyone. */
export function agreed(
  label: string,
  given: readonly string[],
  action: (context: never) => unknown,
): ScriptNode {
  return having(compute(label, action), { given });
}

export function crash(device: string, at = 3, until = at + 2): DeviceFault {
  return { kind: "crash", devices: [device], at, until };
}

export function ledgerText({ events }: Pick<Played, "events">): string {
  return events.map(({ bytes }) => Buffer.from(bytes).toString("latin1")).join("");
}
