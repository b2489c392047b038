/** Applies the mutations to steps that run in sessions of their own: those of a call, or of a loop's segment. */
import { allNodes, changedBody, isEventWrite } from "../../../dsl/projection/script.ts";
import type { CallingNode, Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { calledScripts } from "../../monitor/local-types.ts";
import { payloadOf, replaceNode } from "../edit.ts";
import type { ByzantineDevice } from "./byzantine-device.ts";
import type { Attack, BaselineFacts, Mutation } from "./mutation.ts";

/** Extends a mutation to the calls that the honest session reached, at any depth. */
export function includingCalls(mutation: Mutation): Mutation {
  const extended: Mutation = (script, known) => [
    ...mutation(script, known).map((attack) => (script.streams ? inSegments(attack) : attack)),
    ...allNodes(script.steps).flatMap((node) => {
      if (node.instruction !== "RunSubProtocol") return [];
      const inner = factsIn(node, known);
      if (inner.payloads.size === 0) return [];
      // A twin runs the whole role twice, with its calls.
      const attacks = extended(node.script, inner).filter(({ isTwin }) => isTwin !== true);
      return attacks.map((attack) => inCall(attack, node, script));
    }),
  ];
  return extended;
}

/** Returns the observations from a call, with the callee's own names for steps and roles. */
function factsIn({ label, roles }: CallingNode, known: BaselineFacts): BaselineFacts {
  const path = `${label}.`;
  const payloads = [...known.payloads]
    .filter(([step]) => step.startsWith(path))
    .map(([step, payload]) => [step.slice(path.length), payload] as const);
  return {
    scripts: calledScripts(known.scripts, label),
    devices: known.devices,
    roles: Object.keys(roles).filter((role) => known.roles.includes(roles[role] ?? "")),
    payloads: new Map(payloads),
  };
}

function inSegments(attack: Attack): Attack {
  return { ...attack, change: (attacker) => followedBy(attacker, attack.change(attacker)) };
}

/** Turns an attack on a callee into one on its caller. */
function inCall(attack: Attack, call: CallingNode, caller: Script): Attack {
  const { name, does, change, forgedStep } = attack;
  return {
    ...attack,
    name: name.replace(/:(?:write-|wait-)?/, (start) => `${start}${call.label}.`),
    does: `${does}, in the call ${call.label}`,
    ...(forgedStep !== undefined && { forgedStep: `${call.label}.${forgedStep}` }),
    change: (attacker) =>
      replaceNode(caller, call, [{ ...call, script: followedBy(attacker, change(attacker)) }]),
  };
}

/** Makes each of the script's functions tell the attacker in which session it runs. */
function followedBy(attacker: ByzantineDevice, script: Script): Script {
  const entering =
    (code: (context: never) => unknown) =>
    (context: never): unknown => {
      const { session }: { readonly session: string } = context;
      attacker.enter(session, script);
      return code(context);
    };
  const change = (node: ScriptNode): ScriptNode => {
    if (isEventWrite(node)) return { ...node, payload: entering(payloadOf(node)) };
    return node.instruction === "Compute" ? { ...node, action: entering(node.action) } : node;
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.map(change)) };
}
