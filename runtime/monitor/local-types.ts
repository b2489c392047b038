/**
 * Queries on a session's local scripts for the monitor and the runtime: which roles a device plays,
 * which steps they write, and which features a script uses.
 */
import { isPassed } from "../../dsl/model/contract.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { rolesPlayedBy } from "../event/session.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { protocolFacts } from "../interpreter/protocol-facts.ts";
import { scriptFacts } from "../interpreter/script-facts.ts";

/** The local scripts of a protocol, by role. @tier advanced */
export type ScriptsByRole = Readonly<Record<string, Script>>;

export type WriteStep = Extract<ScriptNode, { readonly instruction: "WriteToLedger" }>;

/** One role's script, with its write nodes by label. A label can occur in several branches. */
interface IndexedScript {
  readonly role: string;
  readonly script: Script;
  readonly writes: ReadonlyMap<string, readonly WriteStep[]>;
}

/**
 * Lookups from a session's devices to the scripts of their roles. "Local type" is the session-types
 * term for one role's script.
 */
export interface LocalTypes {
  /** The roles that a device plays and whose scripts are known. */
  readonly of: (device: string) => readonly IndexedScript[];
  /** All roles that a device plays. */
  readonly rolesOf: (device: string) => readonly string[];
  /** Whether the scripts of all the device's roles are known. */
  readonly isWhole: (device: string) => boolean;
  /** Names of all roles. */
  readonly roles: readonly string[];
}

const indexedScripts = new WeakMap<Script, IndexedScript>();

export function localTypes(participants: Participants, scripts: ScriptsByRole): LocalTypes {
  const roles = Object.keys(participants);
  const types = new Map<string, IndexedScript>();
  for (const script of Object.values(scripts))
    types.set(
      script.role,
      getOrMake(indexedScripts, script, () => indexWrites(script)),
    );
  const rolesOf = (device: string) => rolesPlayedBy(participants, device);
  const byDevice = new Map<string, readonly IndexedScript[]>();
  const known = (device: string) =>
    getOrMake(byDevice, device, () => rolesOf(device).flatMap((role) => types.get(role) ?? []));
  const isWhole = (device: string) => rolesOf(device).every((role) => types.has(role));
  return { of: known, rolesOf, isWhole, roles };
}

function indexWrites(script: Script): IndexedScript {
  const writes = new Map<string, WriteStep[]>();
  for (const node of scriptFacts(script).nodes) {
    if (node.instruction !== "WriteToLedger") continue;
    writes.set(node.label, [...(writes.get(node.label) ?? []), node]);
  }
  return { role: script.role, script, writes };
}

/** All nodes of these scripts, and of those that they call. */
export function nodesWithin(scripts: readonly Script[]): readonly ScriptNode[] {
  return scripts.flatMap((script) => scriptFacts(script).withCalled);
}

/**
 * Returns the scripts of the choreography that is called at `label`, as embedded in the callers'
 * scripts.
 */
export function calledScripts(scripts: ScriptsByRole, label: string): ScriptsByRole {
  return protocolFacts(scripts).callees.get(label) ?? {};
}

/**
 * Whether a step of these scripts has a placeholder for its code, which the role that runs it
 * passes in `actions`. That role may add private checks and `undo`, which the scripts do not show.
 */
export function hasPassedSteps(scripts: readonly Script[]): boolean {
  return scripts.some(hasPassedStep);
}

const hasPassedStep = cachedNodeTest((node) => Object.values(node).some(isPassed));

/** Whether a step of the script, or of one that it calls, has an `undo`. */
export const hasUndoSteps: (script: Script) => boolean = cachedNodeTest((node) => "undo" in node);

/**
 * Whether the script, or one that it calls, sends a commit point: a message after which earlier
 * side effects are never undone.
 */
export const hasCommitPoint: (script: Script) => boolean = cachedNodeTest(
  (node) => "commits" in node,
);

/**
 * Whether the script, or one that it calls, takes part in a stream: a loop that runs until it is
 * cancelled.
 */
export function hasStream(script: Script): boolean {
  return isInStream(script) || hasInnerStream(script);
}

/**
 * Whether the script, or one that it calls, takes part in a loop that is meant to run in segments:
 * a stream, or a bounded loop with checkpoints.
 */
export function hasSegments(script: Script): boolean {
  return script.streams !== undefined || hasInnerSegments(script);
}

function isInStream({ streams }: Pick<Script, "streams">): boolean {
  return streams?.some(({ isBounded }) => isBounded === undefined) === true;
}

export const hasRace: (script: Script) => boolean = /* @__PURE__ */ cachedNodeTest(isRaceNode);

const hasInnerStream = cachedNodeTest((node) =>
  node.instruction === "Loop"
    ? node.atMost === UNTIL_CANCELLED
    : "script" in node && isInStream(node.script),
);

const hasInnerSegments = cachedNodeTest((node) =>
  node.instruction === "Loop"
    ? node.atMost === UNTIL_CANCELLED
    : "script" in node && "streams" in node.script,
);

/** Returns a cached test for whether a script, or one that it calls, has a matching node. */
export function cachedNodeTest(test: (node: ScriptNode) => boolean): (script: Script) => boolean {
  const known = new WeakMap<Script, boolean>();
  return (script) => getOrMake(known, script, () => scriptFacts(script).withCalled.some(test));
}

/**
 * Whether these scripts, or those that they call, have a `once` step: one that is undone or
 * reported if its session fails.
 */
export function hasOnceStep(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some((node) => "once" in node && node.once);
}

/**
 * Whether the shared choreography declares a step `once`. False if only the role's private action
 * does: a simulator sees such actions, but a server does not see those of its clients.
 */
export function isOnceInContract(node: ScriptNode): boolean {
  return "once" in node && !("isPrivatelyOnce" in node);
}
