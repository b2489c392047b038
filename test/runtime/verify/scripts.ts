/** Scripts written by hand, for the explorer: their actions are never run. */
import { event } from "../../../dsl/index.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { abortPayload, anything } from "../../../runtime/schema.ts";
import { recursionsIn } from "../scripts.ts";

const Said = event("Said", anything(), "device");
const within = 10;

function notRun(): never {
  throw new Error("the explorer ran an action");
}

export function script(protocol: string, role: string, steps: ScriptBody): Script {
  const GaveUp = event("GaveUp", abortPayload, "device");
  const recursions = recursionsIn(steps);
  return { protocol, role, digest: "", abort: GaveUp, steps, recursions };
}

export const end: ScriptNode = { instruction: "Return" };

export function give(label: string): ScriptNode {
  return { instruction: "Return", label };
}

export function write(label: string): ScriptNode {
  return { instruction: "WriteToLedger", label, event: Said, payload: notRun };
}

/** A broadcast by one member, on which its family votes. */
export function lead(label: string): ScriptNode {
  const vote = { only: notRun, agreed: [], within, onTimeout: "absent", failover: true } as const;
  return { instruction: "WriteToLedger", label, event: Said, payload: notRun, ...vote };
}

export function gather(
  label: string,
  from: string,
  atLeast: number | string,
  more: { readonly onTimeout?: "absent" } = {},
): ScriptNode {
  return { instruction: "AwaitThreshold", label, from, event: Said, atLeast, within, ...more };
}

export function compute(label: string): ScriptNode {
  return { instruction: "Compute", label, action: notRun };
}

export function decide(label: string, branches: Readonly<Record<string, ScriptBody>>): ScriptNode {
  return { instruction: "Branch", label, decide: notRun, branches };
}

export function follow(
  label: string,
  from: string,
  branches: Readonly<Record<string, ScriptBody>>,
): ScriptNode {
  return { instruction: "Branch", label, from, branches };
}

export function loop(label: string, steps: ScriptBody): ScriptNode {
  return { instruction: "Loop", label, atMost: 3, steps };
}

export function abort(reason: string): ScriptNode {
  return { instruction: "Abort", label: "abort", reason };
}

export function call(
  label: string,
  nested: Script,
  roles: Readonly<Record<string, string>>,
  more: { readonly onAbort?: "absent" } = {},
): ScriptNode {
  return { instruction: "RunSubProtocol", label, script: nested, roles, params: notRun, ...more };
}
