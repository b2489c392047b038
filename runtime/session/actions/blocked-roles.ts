/**
 * Finds where each role blocks while a message is missing. The message's receivers block on it and
 * send nothing later, which blocks further roles. `later-deadlines.ts` uses this to find the
 * timeouts that limit an unanswered prompt.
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

/**
 * The first required step that a role cannot pass. A role can have several stops: one per branch of
 * a choice, and one per parallel block.
 */
export interface Stop extends Place {
  /** The outermost choice around the step. */
  readonly choice?: ScriptNode;
  /** The optional messages that the role waits for in vain before it reaches this step. */
  readonly omitted: readonly Place[];
}

/** The state of one pass over one role's script. */
interface Walk {
  /** The paths of the messages that are assumed never to be sent. */
  readonly unsent: readonly string[];
  /** The paths of all steps that cannot happen without the `unsent` messages. */
  readonly missing: Set<string>;
  /**
   * The loops whose next iteration was known to be blocked by a missing message at the start of
   * this pass over the script.
   */
  readonly blockedLoops: ReadonlySet<ScriptNode>;
  /**
   * The `blockedLoops`, plus the loops that a blocked role would repeat (`Again`), as found in this
   * pass.
   */
  readonly foundLoops: Set<ScriptNode>;
  readonly omitted: Place[];
  readonly stops: Stop[];
}

/**
 * Returns a step's path: the labels of its calls and its own, joined by spaces, as in the keys of a
 * call's `delays`.
 */
export function pathOf({ node, calls }: Place): string {
  return [...calls, node].map(({ label }) => label).join(" ");
}

type StopsByRole = ReadonlyMap<string, readonly Stop[]>;

const knownStops = new WeakMap<ScriptsByRole, Map<string, StopsByRole>>();

/**
 * Returns where each role blocks if the messages with the paths in `unsent` are never sent. The
 * answer is cached, since it is the same in all sessions of a protocol.
 */
export function stopsWithout(unsent: readonly string[], scripts: ScriptsByRole): StopsByRole {
  const byUnsent = getOrMake(knownStops, scripts, () => new Map<string, StopsByRole>());
  return getOrMake(byUnsent, unsent.join("\n"), () => findStops(unsent, scripts));
}

/** Walks all scripts repeatedly, until no further step turns out to be blocked. */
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
    // A step that blocks a role in a loop's current iteration comes before any in the next one.
    for (const [role, found] of walks)
      if (found.length > 0 && !stops.has(role)) stops.set(role, found);
    // A role that is blocked before it repeats a loop also misses the next iteration, so walk again
    // with each such loop blocked from its start.
    if (foundLoops.size === blockedLoops.size) return stops;
    blockedLoops = new Set(foundLoops);
  }
}

/** The role whose steps are being walked, and the calls, choice and loops around them. */
type Surroundings = Pick<Stop, "calls" | "choice"> & {
  readonly role: string;
  readonly loops: ScriptBody;
};

/**
 * Walks a list of steps, and returns true if the role can be blocked at its end. Adds the role's
 * stops, and the messages that it cannot send, to `walk`.
 */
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
    // A role continues after an optional wait has timed out. A wait for one of the `unsent`
    // messages is a stop even so, because its timeout already ends the prompt.
    const isOptionalWait = "onTimeout" in node && !walk.unsent.includes(path);
    if (isOptionalWait) walk.omitted.push(place);
    else walk.stops.push({ ...place, omitted: [...walk.omitted] });
    return !isOptionalWait;
  };
  const inside = (node: ScriptNode, isBlocked: boolean, more: Partial<Surroundings>): boolean =>
    bodiesIn<ScriptNode>(node)
      .map((inner) => isBlockedAfter(inner, isBlocked, { ...around, ...more }, walk))
      .includes(true);
  return fold<boolean>(body, isBlockedBefore, {
    WriteToLedger: (node, isBlocked) => step(node, isBlocked, true),
    AwaitEvent: step,
    AwaitThreshold: step,
    // Another block can win, so a race blocks a role only if its arbiter cannot begin it.
    Race: (node, isBlocked) => step(node, isBlocked, node.first === around.role),
    Branch: (node, isBlocked) =>
      inside(node, isBlocked, { choice: around.choice ?? node }) || isBlocked,
    Fork: (node, isBlocked) => inside(node, isBlocked, {}) || isBlocked,
    Loop: (node, isBlocked) =>
      inside(node, isBlocked || walk.blockedLoops.has(node), { loops: [...around.loops, node] }),
    Again: ({ label }, isBlocked) => {
      const loop = around.loops.findLast((each) => each.label === label);
      if (isBlocked && loop !== undefined) walk.foundLoops.add(loop);
      // A path that repeats the loop does not reach the steps after it.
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
