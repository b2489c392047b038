/** Facts that follow from the scripts of a protocol's roles alone. They are computed once, and shared by all its sessions. */
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import type { EventWait, Script, ScriptNode } from "../../dsl/projection/script.ts";
import { wonStep } from "../event/race.ts";
import { getOrMake } from "../get-or-make.ts";
import { scriptFacts } from "./script-facts.ts";
import { isPartial } from "./wait-rule.ts";

type Scripts = Readonly<Record<string, Script>>;

export interface ProtocolFacts {
  /** The waits of all roles for messages. */
  readonly waits: readonly EventWait[];
  /**
   * The waits that can end without some member of the awaited role, because they need just a
   * quorum, continue after a timeout (`onTimeout`), or await one selected member (`only`).
   */
  readonly partialWaits: readonly EventWait[];
  /** For each role that has a script, the steps whose events it waits for. */
  readonly awaitedSteps: ReadonlyMap<string, ReadonlySet<string>>;
  /** The roles that some wait or call can continue without. */
  readonly sometimesSkipped: ReadonlySet<string>;
  /** The roles that are awaited, but only by waits that can continue without them. */
  readonly alwaysSkippable: ReadonlySet<string>;
  /** The scripts of each called protocol, by the label of its call. */
  readonly callees: ReadonlyMap<string, Scripts>;
}

const factsCache = new WeakMap<Scripts, ProtocolFacts>();

export function protocolFacts(scripts: Scripts): ProtocolFacts {
  return getOrMake(factsCache, scripts, () => computeFacts(Object.values(scripts)));
}

function computeFacts(scripts: readonly Script[]): ProtocolFacts {
  const parts = scripts.map(scriptFacts);
  const waits = parts.flatMap((part) => part.waits);
  const calls = parts.flatMap((part) => part.calls);
  const partialWaits = waits.filter(isPartial);
  const skipped = partialWaits.map(({ from }) => from);
  const partial = new Set<ScriptNode>(partialWaits);
  const needed = new Set(
    parts.flatMap(({ nodes }) => nodes.filter((node) => !partial.has(node)).map(awaitedRole)),
  );
  const callees = new Map<string, Scripts>();
  for (const { label, script } of calls)
    callees.set(label, { ...callees.get(label), [script.role]: script });
  return {
    waits,
    partialWaits,
    awaitedSteps: new Map(scripts.map((script) => [script.role, awaitedStepsOf(script)])),
    sometimesSkipped: new Set([...skipped, ...calls.flatMap(({ each }) => each ?? [])]),
    alwaysSkippable: new Set(skipped.filter((role) => !needed.has(role))),
    callees,
  };
}

/**
 * Returns the role whose event the node waits for, if any. A race waits for its arbiter (`first`),
 * which records the winner.
 */
function awaitedRole(node: ScriptNode): string | undefined {
  if (isRaceNode(node)) return node.first;
  return "from" in node ? node.from : undefined;
}

function awaitedStepsOf(script: Script): ReadonlySet<string> {
  return new Set(
    scriptFacts(script).nodes.flatMap((node) =>
      isRaceNode(node) ? wonStep(node.label) : "within" in node ? node.label : [],
    ),
  );
}
