/**
 * Defines which roles a session needs. A role is *required* if one device plays it and no step can
 * continue without it. The other functions cover the cases that need a wider or narrower set.
 * Released peers compute the same sets, so none of them may change.
 */
import type { Script, Stream } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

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
  return singleRoles(cast).filter((role) => !isOptionalRole(cast, role));
}

/**
 * Returns the roles whose abort ends the session for all others. They include the single-device
 * roles that only some steps can do without.
 */
export function decisiveRoles(cast: Cast): readonly string[] {
  return singleRoles(cast).filter((role) => !isDispensableRole(cast, role));
}

/**
 * Checks whether a differing result of the role fails the others. That includes a family of which
 * every member is awaited.
 */
export function isRequiredToAgree(cast: Cast, role: string): boolean {
  if (isOptionalRole(cast, role)) return false;
  return (
    isSingle(cast, role) || protocolFacts(cast.scripts).waits.some(({ from }) => from === role)
  );
}

/**
 * Checks whether a stream cannot continue without the role. Steps before the stream do not count.
 */
export function isRequiredInStream(cast: Cast, stream: Stream, role: string): boolean {
  return isSingle(cast, role) && isAwaitedIn(stream, role);
}

/**
 * Returns the roles that some stream requires, including the streams of calls that must succeed.
 */
export function rolesRequiredByStreams(cast: Cast): readonly string[] {
  return Object.values(cast.scripts)
    .flatMap(awaitedByStreams)
    .filter((role) => isSingle(cast, role));
}

function awaitedByStreams(script: Script): readonly string[] {
  const own = (script.streams ?? []).flatMap((stream) =>
    stream.roles.filter((role) => isAwaitedIn(stream, role)),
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

function singleRoles(cast: Cast): readonly string[] {
  return Object.keys(cast.session.participants).filter((role) => isSingle(cast, role));
}

function isSingle({ session }: Cast, role: string): boolean {
  return typeof session.participants[role] === "string";
}
