/**
 * Defines which roles a session needs. A role is *optional* if some step can continue without it,
 * and *dispensable* if every step that waits for it can. It is *required* if one device plays it
 * and it is not optional. Peers on version 0.5 compute the same sets, so these
 * definitions must not change.
 */
import type { Script, Stream } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

/** A session's scripts, with the devices that play them. */
interface Cast {
  readonly scripts: ScriptsByRole;
  readonly session: Pick<Session, "participants">;
}

/**
 * Checks whether some step can continue without the role. If this device lacks any role's script,
 * it must assume so.
 */
export function isOptionalRole({ scripts, session }: Cast, role: string): boolean {
  const { awaitedSteps, sometimesSkipped } = protocolFacts(scripts);
  const isKnown = [role, ...Object.keys(session.participants)].every((each) =>
    awaitedSteps.has(each),
  );
  return !isKnown || sometimesSkipped.has(role);
}

/** Checks that some step waits for the role, and that every such step can continue without it. */
export function isDispensableRole({ scripts }: Cast, role: string): boolean {
  return protocolFacts(scripts).alwaysSkippable.has(role);
}

/** Returns the required roles, whose records decide whether side effects are kept. */
export function requiredRoles(cast: Cast): readonly string[] {
  return singleDeviceRoles(cast).filter((role) => !isOptionalRole(cast, role));
}

/**
 * Returns the roles whose abort ends the session for all others. They include the single-device
 * roles that only some steps can do without.
 */
export function decisiveRoles(cast: Cast): readonly string[] {
  return singleDeviceRoles(cast).filter((role) => !isDispensableRole(cast, role));
}

/**
 * Checks whether the session fails if this role computes a different result. That holds for a
 * required role, and for a family of which every member is awaited.
 */
export function isRequiredToAgree(cast: Cast, role: string): boolean {
  if (isOptionalRole(cast, role)) return false;
  return (
    isSingleDevice(cast, role) ||
    protocolFacts(cast.scripts).waits.some(({ from }) => from === role)
  );
}

/**
 * Checks whether a stream cannot continue without the role. Steps before the stream do not count.
 */
export function isRequiredInStream(cast: Cast, stream: Stream, role: string): boolean {
  return isSingleDevice(cast, role) && isAwaitedIn(stream, role);
}

/**
 * Returns the roles that some stream requires, including the streams of calls that must succeed.
 */
export function rolesRequiredByStreams(cast: Cast): readonly string[] {
  return Object.values(cast.scripts)
    .flatMap(awaitedByStreams)
    .filter((role) => isSingleDevice(cast, role));
}

function awaitedByStreams(script: Script): readonly string[] {
  const own = (script.streams ?? []).flatMap((stream) =>
    stream.isBounded ? [] : stream.roles.filter((role) => isAwaitedIn(stream, role)),
  );
  const called = scriptFacts(script)
    .calls.filter(({ onAbort, each }) => (onAbort ?? each) === undefined)
    .flatMap(({ script: callee, families = [], roles }) =>
      awaitedByStreams(callee).flatMap((role) =>
        families.includes(role) ? [] : (roles[role] ?? []),
      ),
    );
  return [...own, ...called];
}

function isAwaitedIn({ optional = [] }: Stream, role: string): boolean {
  return !optional.includes(role);
}

function singleDeviceRoles(cast: Cast): readonly string[] {
  return Object.keys(cast.session.participants).filter((role) => isSingleDevice(cast, role));
}

function isSingleDevice({ session }: Cast, role: string): boolean {
  return typeof session.participants[role] === "string";
}
