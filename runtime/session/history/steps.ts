/**
 * Looks up a step in a protocol's scripts, for the history: its receivers, and the races around it.
 */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { allNodes, isEventWait } from "../../../dsl/projection/script.ts";
import type { RaceNode, Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Performed } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { isPartial } from "../../interpreter/wait-rule.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

/** A role that waits for a step. */
export interface ReceivingRole {
  readonly role: string;
  /** True if the role can continue without some message of the step. */
  readonly isPartial: boolean;
  /**
   * The number of the step's messages that the role needs to continue. It is 0 if the script alone
   * does not say.
   */
  readonly need: number;
  /** True if the role collects the contributions of a family. */
  readonly isCollecting: boolean;
}

/** A race, and the block of it that holds a step. */
export interface RaceSite {
  readonly race: RaceNode;
  readonly block: string;
  /** The iteration of the race, if known. */
  readonly iteration?: number | undefined;
  /** The author's counts of its steps when that iteration began, if known. */
  readonly performed?: Performed;
}

const receiving = new WeakMap<Script, Map<string, ReceivingRole | undefined>>();

export function receivingRole(script: Script, label: string): ReceivingRole | undefined {
  const byLabel = getOrMake(receiving, script, () => new Map<string, ReceivingRole | undefined>());
  return getOrMake(byLabel, label, () => {
    const waits = scriptFacts(script).nodes.filter((node) => node.label === label && isWait(node));
    if (waits.length === 0) return undefined;
    return {
      role: script.role,
      isPartial: waits.some((node) => !isEventWait(node) || isPartial(node)),
      need: Math.min(...waits.map(messagesNeeded)),
      isCollecting: waits.some(({ instruction }) => instruction === "AwaitThreshold"),
    };
  });
}

function messagesNeeded(node: ScriptNode): number {
  if (!isEventWait(node) || node.onTimeout !== undefined || "failover" in node) return 0;
  if (node.instruction !== "AwaitThreshold") return 1;
  return typeof node.atLeast === "number" ? node.atLeast : 0;
}

/**
 * Checks whether a node waits for a message. With `only`, the other members of the author's family
 * wait at the write node.
 */
function isWait(node: ScriptNode): boolean {
  return isEventWait(node) || ("payload" in node && "only" in node && "within" in node);
}

/**
 * Returns the races around a step or a loop. A race that several roles take part in is listed once
 * for each.
 */
export function racesAround(scripts: ScriptsByRole, label: string): readonly RaceSite[] {
  const races = Object.values(scripts).flatMap((each) =>
    scriptFacts(each).raced.filter(isRaceNode),
  );
  return races.flatMap((race) =>
    Object.entries(race.blocks)
      .filter(([, body]) => allNodes(body).some((node) => node.label === label))
      .map(([block]) => ({ race, block })),
  );
}

export function isRepeated(scripts: ScriptsByRole, label: string): boolean {
  return Object.values(scripts).some((script) =>
    scriptFacts(script).looped.some((node) => node.label === label),
  );
}
