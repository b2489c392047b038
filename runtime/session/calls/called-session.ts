/**
 * Derives the nested session of a call. The session's id depends on the params, so they are
 * journalled if their schema may parse the same value differently later. A replay then gets the
 * same session.
 */
import type { Session } from "../../event/session.ts";
import { childSession, childSessionFromWire } from "../../origin/child-session.ts";
import type { Calling } from "../../origin/child-session.ts";
import { paramsToWire } from "../../origin/params.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { mayVary } from "../../value/varying.ts";
import { replayOf } from "../journal/replay.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Returns the nested session of a call.
 * @throws ProtocolError as {@link childSession} does
 */
export function calledSession({ session, secret, readings }: RoleEnv, call: Calling): Session {
  const { script, label: step, iteration } = call;
  if (!mayVary(script.params)) return childSession(session, call);
  const author = call.member?.id ?? "";
  const key = `params ${session.id} ${step} ${iteration} ${author}`;
  const entry = replayOf(secret) && secret.journal.recovered(key);
  const wire = entry === undefined ? paramsToWire(script, call.params, true) : restore(entry);
  const child = childSessionFromWire(session, call, wire, readings.at({ author, step, iteration }));
  const snapshot = snapshotOf(wire);
  if (typeof snapshot === "string") secret.journal.record(key, snapshot);
  return child;
}
