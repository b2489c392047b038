/** Local scripts written by hand, and sessions to run them in. */
import * as v from "valibot";
import { accepted } from "../../dsl/model/action.ts";
import type { AnyAmount } from "../../dsl/model/amount.ts";
import { event } from "../../dsl/model/event.ts";
import type { AnyAccept } from "../../dsl/model/action.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import type { Recursion, Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import { openSession } from "../../runtime/index.ts";
import type { Session, SessionSpec, Participants } from "../../runtime/index.ts";

/** What most tests' events say. */
export const Said = event("Said", v.strictObject({ text: v.string() }), "device");

export const Shouted = event("Shouted", v.strictObject({ text: v.string() }), "device");

export const GaveUp = event(
  "GaveUp",
  v.strictObject({
    reason: v.string(),
    blamed: v.array(
      v.strictObject({ device: v.string(), reason: v.string(), evidence: v.array(v.string()) }),
    ),
  }),
  "device",
);

/** A script of the protocol `test`; it returns the fact under its last node's label. */
export function scriptOf(role: string, ...nodes: readonly ScriptNode[]): Script {
  const label = nodes.at(-1)?.label ?? "Nothing";
  const steps: readonly ScriptNode[] = [...nodes, { instruction: "Return", label }];
  const recursions = recursionsIn(steps);
  return { protocol: "test", role, digest: "00".repeat(32), abort: GaveUp, steps, recursions };
}

/** The protocol of these scripts: each role is one device's, and what comes of it is a text. */
export function protocolOf<Role extends string>(
  scripts: Readonly<Record<Role, Script>>,
): Protocol<object, Readonly<Record<Role, string>>, unknown, { readonly text: string }> {
  const roles = Object.fromEntries(Object.keys(scripts).map((role) => [role, "one" as const]));
  return { name: "test", digest: "00".repeat(32), roles, scripts };
}

/** The recursions of a script that was written by hand: its loops are what is written. */
export function recursionsIn(steps: ScriptBody): readonly Recursion[] {
  return recursionsOf({ roles: {}, steps: steps.map(asWritten) }, steps);
}

function asWritten(node: ScriptNode): GlobalStep<AnyAmount> {
  const parts = (bodies: Lists) =>
    Object.entries(bodies).map(([label, body]) => ({ label, steps: body.map(asWritten) }));
  switch (node.instruction) {
    case "Branch": {
      const by = node.from ?? "everyone";
      const branches = parts(node.branches);
      return { verb: "choice", label: node.label, by, decide: 0, branches };
    }
    case "Loop": {
      const { label, atMost } = node;
      return { verb: "rec", label, atMost, steps: node.steps.map(asWritten) };
    }
    case "Again":
      return { verb: "again", label: node.label };
    case "Fork":
      return { verb: "parallel", label: node.label, blocks: parts(node.blocks) };
    case "Abort":
    case "AwaitAbort":
    case "Return":
      return { verb: "abort", label: "abort", by: "", reason: "", within: 0 };
    default:
      return { verb: "local", label: node.label, at: "everyone", action: 0 };
  }
}

/** Writes `text`, or what is computed from the facts. */
export function say(
  label: string,
  text: string | ((context: never) => unknown),
  type: AnyEvent = Said,
): ScriptNode {
  const payload = typeof text === "string" ? () => ({ text }) : text;
  return { instruction: "WriteToLedger", label, event: type, payload };
}

/** Waits for one event, ten epochs. */
export function hear(label: string, from: string, accept: AnyAccept = anything): ScriptNode {
  const within = 10;
  return { instruction: "AwaitEvent", label, from, event: Said, within, accept };
}

/** Waits for events of `atLeast` authors, ten epochs. */
export function gather(
  label: string,
  from: string,
  atLeast: AnyAmount,
  accept: AnyAccept = anything,
): ScriptNode {
  const within = 10;
  return { instruction: "AwaitThreshold", label, from, event: Said, atLeast, within, accept };
}

export function compute(label: string, action: (context: never) => unknown): ScriptNode {
  return { instruction: "Compute", label, action };
}

export function sleep(label: string, count: AnyAmount): ScriptNode {
  return { instruction: "WaitEpochs", label, epochs: count };
}

/** Nodes in nodes, by the label of each list. */
export type Lists = Readonly<Record<string, readonly ScriptNode[]>>;

export function select(branches: Lists, decide: (context: never) => unknown): ScriptNode {
  const label = Object.keys(branches).join(" | ");
  // What an author's function returns is not to be trusted: some tests let it return nonsense.
  const decideOn = async (context: never) => (await decide(context)) as string;
  return { instruction: "Branch", label, decide: decideOn, branches };
}

export function offer(from: string, branches: Lists): ScriptNode {
  return { instruction: "Branch", label: Object.keys(branches).join(" | "), from, branches };
}

export function loop(
  label: string,
  atMost: number | string,
  ...steps: readonly ScriptNode[]
): ScriptNode {
  return { instruction: "Loop", label, atMost, steps };
}

export function again(label: string): ScriptNode {
  return { instruction: "Again", label };
}

export function fork(blocks: Lists): ScriptNode {
  return { instruction: "Fork", label: Object.keys(blocks).join(" || "), blocks };
}

export function giveUp(reason: string): ScriptNode {
  return { instruction: "Abort", label: "abort", reason };
}

export function awaitAbort(from: string): ScriptNode {
  return { instruction: "AwaitAbort", label: "abort", from, within: 10 };
}

export const ret: ScriptNode = { instruction: "Return" };

function anything() {
  return accepted;
}

/** A session of the protocol `test`. */
export function sessionOf(
  roster: SessionSpec["roster"],
  participants: Participants,
  params: unknown = {},
  sealingKeys?: Session["sealingKeys"],
): Session {
  const script = { protocol: "test", digest: "00".repeat(32) };
  return openSession({
    roster,
    script,
    params,
    participants,
    nonce: new Uint8Array(16),
    sealingKeys,
  });
}

/** The same protocol with another digest, as after an edit. */
export function edited<Edited extends { readonly scripts: Readonly<Record<string, object>> }>(
  protocol: Edited,
): Edited {
  const digest = "11".repeat(32);
  const scripts = Object.entries(protocol.scripts).map(([role, each]) => [
    role,
    { ...each, digest },
  ]);
  return { ...protocol, digest, scripts: Object.fromEntries(scripts) };
}

/** The same protocol with this `rerun` in its header. */
export function withRerun<Given extends { readonly scripts: Readonly<Record<string, Script>> }>(
  protocol: Given,
  rerun: boolean | undefined,
): Given {
  const scripts = Object.entries(protocol.scripts).map(([role, each]) => [
    role,
    { ...each, rerun },
  ]);
  return { ...protocol, scripts: Object.fromEntries(scripts) };
}

/** The same protocol with `once` on a message outside all blocks. */
export function withOnce<Given extends { readonly scripts: Readonly<Record<string, Script>> }>(
  protocol: Given,
  label: string,
): Given {
  const marked = (node: ScriptNode): ScriptNode =>
    node.instruction === "WriteToLedger" && node.label === label
      ? ({ ...node, once: true } as ScriptNode)
      : node;
  const scripts = Object.entries(protocol.scripts).map(([role, each]) => [
    role,
    { ...each, steps: each.steps.map(marked) },
  ]);
  return { ...protocol, scripts: Object.fromEntries(scripts) };
}
