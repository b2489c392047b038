/** Lists of a script's nodes, computed once for each script. */
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { allNodes, isEventWait, isEventWrite } from "../../dsl/projection/script.ts";
import type {
  CallingNode,
  EventWait,
  EventWrite,
  Script,
  ScriptBody,
  ScriptNode,
} from "../../dsl/projection/script.ts";
import { getOrMake } from "../get-or-make.ts";

/**
 * A script's nodes, listed by kind. Each list is in the script's order, includes nested nodes, and
 * excludes those of called scripts.
 */
export interface ScriptFacts {
  readonly nodes: ScriptBody;
  readonly writes: readonly EventWrite[];
  readonly waits: readonly EventWait[];
  readonly calls: readonly CallingNode[];
  /** The script's nodes that are inside loops. */
  readonly looped: ScriptBody;
  /** The script's races, and the nodes inside them. */
  readonly raced: ScriptBody;
  /**
   * The script's nodes, with those of called scripts each after its call. The other lists omit
   * called scripts.
   */
  readonly withCalled: ScriptBody;
  /**
   * If results are private, the roles that have one, in the order of `returns`. Such a result is
   * never hashed or compared.
   */
  readonly resultOwners: readonly string[] | undefined;
}

const known = new WeakMap<ScriptBody, ScriptFacts>();

export function scriptFacts({ steps }: Pick<Script, "steps">): ScriptFacts {
  return getOrMake(known, steps, () => {
    const nodes = allNodes(steps);
    return {
      nodes,
      writes: nodes.filter(isEventWrite),
      waits: nodes.filter(isEventWait),
      calls: nodes.filter((node) => node.instruction === "RunSubProtocol"),
      looped: allNodes(nodes.flatMap((node) => (node.instruction === "Loop" ? node.steps : []))),
      raced: allNodes<ScriptNode>(nodes.filter(isRaceNode)),
      withCalled: nodes.flatMap((node) =>
        node.instruction === "RunSubProtocol"
          ? [node, ...scriptFacts(node.script).withCalled]
          : node,
      ),
      resultOwners: nodes.find((node) => node.instruction === "Return")?.owners,
    };
  });
}

export function hasPrivateResults(script: Pick<Script, "steps">): boolean {
  return scriptFacts(script).resultOwners !== undefined;
}
