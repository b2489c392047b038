/**
 * Finds where each role stops while a message is missing. Its receivers stop at that message and send nothing later, which
 * stops further roles in turn.
 */
import { bodiesIn } from "../../../dsl/projection/script.ts";
import type { CallingNode, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../get-or-make.ts";
import { fold, skip } from "../../interpreter/fold.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

/** A node of a role's script, or of a script that it calls. */
export interface Place {
  readonly node: ScriptNode;
  /** The calls around the node, the outermost first. */
  readonly calls: readonly CallingNode[];
}

/** The first required step that a role cannot pass. A role has several stops at a choice and in parallel blocks. */
export interface Stop extends Place {
  /** The outermost choice around it. */
  readonly choice?: ScriptNode;
  /** The optional messages that the role waits for in vain on its way there. */
  readonly omitted: readonly Place[];
}

interface Walk {
  readonly unsent: readonly string[];
  /** The paths of all steps that cannot happen. */
  readonly missing: Set<string>;
  /** The loops whose next iteration is known to be blocked. */
  readonly blockedLoops: ReadonlySet<ScriptNode>;
  /** Those, and the loops whose `Again` a blocked role has reached since. */
  readonly foundLoops: Set<ScriptNode>;
  readonly omitted: Place[];
  readonly stops: Stop[];
}

/** The labels that lead to a step, joined by spaces, as in the keys of a call's `delays`. */
export function pathOf({ node, calls }: Place): string {
  return [...calls, node].map(({ label }) => label).join(" ");
}

type StopsByRole = ReadonlyMap<string, readonly Stop[]>;

const knownStops = new WeakMap<ScriptsByRole, Map<string, StopsByRole>>();

/** `unsent` has the paths of the missing messages. The answer is the same in all sessions of a protocol. */
export function stopsWithout(unsent: readonly string[], scripts: ScriptsByRole): StopsByRole {
  const byUnsent = getOrMake(knownStops, scripts, () => new Map<string, StopsByRole>());
  return getOrMake(byUnsent, unsent.join("\n"), () => findStops(unsent, scripts));
}

function findStops(unsent: readonly string[], scripts: ScriptsByRole): StopsByRole {
  const stops = new Map<string, readonly Stop[]>();
  const missing = new Set(unsent);
  const foundLoops = new Set<ScriptNode>();
  let blockedLoops = new Set<ScriptNode>();
  for (;;) {
    const known = missing.size;
    const walks = Object.values(scripts).map(({ role, steps }) => {
      const walk: Walk = { unsent, missing, blockedLoops, foundLoops, omitted: [], stops: [] };
      isBlockedAfter(steps, false, { role, calls: [], loops: [] }, walk);
      return [role, walk.stops] as const;
    });
    if (missing.size > known) continue;
    // A stop in the current iteration of a loop comes before any in the next one.
    for (const [role, found] of walks)
      if (found.length > 0 && !stops.has(role)) stops.set(role, found);
    if (foundLoops.size === blockedLoops.size) return stops;
    blockedLoops = new Set(foundLoops);
  }
}

type Surroundings = Pick<Stop, "calls" | "choice"> & {
  readonly role: string;
  readonly loops: ScriptBody;
};

function isBlockedAfter(
  body: ScriptBody,
  isBlockedBefore: boolean,
  around: Surroundings,
  walk: Walk,
): boolean {
  const step = (node: ScriptNode, isBlocked: boolean, isAuthor = false): boolean => {
    const place = { ...around, node };
    const path = pathOf(place);
    if (isBlocked && isAuthor) walk.missing.add(path);
    if (isBlocked || !walk.missing.has(path)) return isBlocked;
    const isOmitted = "onTimeout" in node && !walk.unsent.includes(path);
    if (isOmitted) walk.omitted.push(place);
    else walk.stops.push({ ...place, omitted: [...walk.omitted] });
    return !isOmitted;
  };
  const inside = (node: ScriptNode, isBlocked: boolean, more: Partial<Surroundings>): boolean =>
    bodiesIn<ScriptNode>(node)
      .map((inner) => isBlockedAfter(inner, isBlocked, { ...around, ...more }, walk))
      .includes(true);
  return fold<boolean>(body, isBlockedBefore, {
    WriteToLedger: (node, isBlocked) => step(node, isBlocked, true),
    AwaitEvent: step,
    AwaitThreshold: step,
    // Another block can win, so a race stops a role only if its arbiter cannot begin it.
    Race: (node, isBlocked) => step(node, isBlocked, node.first === around.role),
    Branch: (node, isBlocked) =>
      inside(node, isBlocked, { choice: around.choice ?? node }) || isBlocked,
    Fork: (node, isBlocked) => inside(node, isBlocked, {}) || isBlocked,
    Loop: (node, isBlocked) =>
      inside(node, isBlocked || walk.blockedLoops.has(node), { loops: [...around.loops, node] }),
    Again: ({ label }, isBlocked) => {
      const loop = around.loops.findLast((each) => each.label === label);
      if (isBlocked && loop !== undefined) walk.foundLoops.add(loop);
      // This path does not lead to the steps after the loop.
      return false;
    },
    RunSubProtocol: (node, isBlocked) => {
      const { role, steps } = node.script;
      const inner = { ...around, role, calls: [...around.calls, node] };
      return isBlockedAfter(steps, isBlocked, inner, walk) || isBlocked;
    },
    Compute: skip,
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
    WaitEpochs: skip,
    AwaitAbort: skip,
    Abort: skip,
    Return: skip,
  });
}
