/**
 * Finds the steps at which a role must wait for a lock that other roles acquire. Without that wait,
 * the role could write or call inside the critical section before the lock is held. For the
 * `acquire` verb, rule AURA1515 already orders such steps after it. A plain `call` of `takeLock`,
 * and scripts generated before that rule, have no such guarantee. The critical sections are read
 * from the scripts of the roles that take the lock.
 */
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type { InterpreterState } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { GIVE_LOCK, TAKE_LOCK } from "./session-locks.ts";

type CallNode = Extract<ScriptNode, { readonly instruction: "RunSubProtocol" }>;

export interface CriticalSection {
  readonly acquire: CallNode;
  /** The labels of the steps that occur only after the lock is acquired. */
  readonly labels: ReadonlySet<string>;
  /**
   * The critical section's steps that are outside its inner loops. Iteration n of such a step
   * belongs to iteration n of the lock's acquire. Any other step waits only for the first acquire.
   */
  readonly unrepeated: ReadonlySet<string>;
}

/**
 * Returns the critical sections around a step, each with the iteration of its acquire that must
 * have succeeded.
 */
export type LockGate = (
  state: InterpreterState,
  label: string,
) => readonly (readonly [CriticalSection, number])[];

/**
 * Builds a role's lock gate. Returns `undefined` if the role takes part in every acquire, which is
 * the usual case.
 */
export function lockGate(env: RoleEnv): LockGate | undefined {
  const sections = Object.values(env.scripts)
    .flatMap(findCriticalSections)
    .filter(({ acquire }) => !Object.values(acquire.roles).includes(env.script.role));
  if (sections.length === 0) return undefined;
  return ({ frames, performed }, label) => {
    const node = nodeOf(frames)?.instruction;
    if (node !== "WriteToLedger" && node !== "RunSubProtocol") return [];
    const done = iterationOf(performed, node === "WriteToLedger" ? "write" : "call", label);
    return sections
      .filter(({ labels }) => labels.has(label))
      .map((section) => [section, section.unrepeated.has(label) ? done : 0]);
  };
}

/**
 * Finds a script's critical sections: the steps between a required `takeLock` call and the last
 * `giveLock` call of the same block.
 */
function findCriticalSections({ steps }: Script): readonly CriticalSection[] {
  const all = scriptFacts({ steps }).nodes;
  if (!all.some((node) => isCallOf(GIVE_LOCK, node))) return [];
  const labelsOf = (nodes: readonly ScriptNode[]): readonly string[] =>
    nodes.flatMap(({ label }) => label ?? []);
  return [steps, ...all.flatMap(bodiesIn<ScriptNode>)].flatMap((body) =>
    body.flatMap((acquire, index) => {
      if (!isCallOf(TAKE_LOCK, acquire) || acquire.onAbort !== undefined) return [];
      const end = body.findLastIndex((node) => isCallOf(GIVE_LOCK, node));
      const inside = allNodes(body.slice(index + 1, end > index ? end : undefined));
      const outside = all.filter((node) => node.instruction !== "Return" && !inside.includes(node));
      const labels = labelsOf(inside).filter((label) => !labelsOf(outside).includes(label));
      const looped = labelsOf(
        allNodes<ScriptNode>(inside.filter((node) => node.instruction === "Loop")),
      );
      const unrepeated = labels.filter((label) => !looped.includes(label));
      return [{ acquire, labels: new Set(labels), unrepeated: new Set(unrepeated) }];
    }),
  );
}

function isCallOf(protocol: string, node: ScriptNode): node is CallNode {
  return node.instruction === "RunSubProtocol" && node.script.protocol === protocol;
}
