/** Checks a session's pinned keys when a role begins, and ends the role if the account removes a participant. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { PinnedKeys } from "../../event/pinned-keys.ts";
import { openedStep } from "../../event/record.ts";
import type { Position } from "../../interpreter/position.ts";
import { mayBeAsked } from "../../interpreter/reach.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { isBetweenParties } from "../sealing/offers.ts";
import { isHolder } from "../role/key-holder.ts";
import type { KeyHolder } from "../role/key-holder.ts";
import { pinFault, unexpectedKey } from "./pin.ts";
import { removalError, staleError } from "./stale.ts";

/** The time to wait for a resharing that the session's opener has adopted before this device. */
const ADOPTION_SECONDS = 10;

/** The key of the journal entry that says that the role has accepted its session's keys. */
const ACCEPTED = "keys";

/**
 * Returns the error with which a role declines its session's keys, or else a text that says why. An
 * opener that could pin a package of its own would know the whole key. A role checks once, so that
 * it resumes after a resharing.
 * @param expected the packages that the application has passed as `keys`
 */
export function* keysRefusal(
  env: RoleEnv,
  expected: PinnedKeys["keys"],
  wait: SessionWait,
): Task<ProtocolError | string | undefined> {
  const { session, script, keyHolder: holder, ledger, time, secret } = env;
  if ((script.keys ?? session.keys) === undefined) return undefined;
  if (secret.journal.recovered(ACCEPTED) !== undefined) return undefined;
  if (holder === undefined) return "it has no account, and so no keys";
  const fault =
    pinFault(session, script, holder, isBetweenParties(ledger)) ??
    unexpectedKey(session, expected, holder);
  if (fault !== undefined) return fault;
  const own = Object.values(session.keys ?? {}).filter(({ account }) => account === holder.account);
  const unknown = (): PublicPackage | undefined =>
    own.find((shared) => holder.statusOf(shared) === "unknown");
  const aborted = abortWatch(wait);
  const end = yield* waitFor({
    ...aborted,
    check: () => aborted.check() ?? (unknown() === undefined || undefined),
    listen: (wake) => holder.watch(wake),
    deadline: time.epoch() + epochsIn(ADOPTION_SECONDS, time),
    atDeadline: () => `the session's key ${unknown()?.keyset} is not the account's`,
  });
  if (end !== true) return end;
  // A device without a share may have slept through the session's start, and can still use its result.
  const stale = own.find((shared) => {
    const status = holder.statusOf(shared);
    return status === "replaced" || (status === "reshared" && isHolder(holder, shared));
  });
  const where = placeOf(env, openedStep);
  if (stale !== undefined) return staleError(stale, where);
  // A removed holder could prove its old share to such a device.
  const removal = own.length === 0 ? undefined : removalError(env, holder, where);
  if (removal !== undefined) return removal;
  secret.journal.record(ACCEPTED, "");
  yield* secret.journal.flush();
  return undefined;
}

/**
 * Calls `abort` once the account has removed a participant, if this device holds a share and the role
 * can still reach an action that may read it. Returns a function that stops watching.
 */
export function endOnRemoval(
  env: RoleEnv,
  position: Position,
  abort: (error: ProtocolError) => void,
): () => void {
  const { session, script, keyHolder: holder, timeline } = env;
  if (holder === undefined || !holdsAny(holder, session.keys)) return () => undefined;
  let isWatching = true;
  const check = (): void => {
    if (!isWatching) return;
    const error = removalError(env, holder, placeOf(env, openedStep));
    if (error === undefined) return;
    // A replay has yet to pass the steps that the role has already performed.
    if (timeline.isReplaying) timeline.whenResumed(check);
    else if (ownActionsIn(script).some((path) => mayBeAsked(position, [], { path }))) abort(error);
  };
  // The abort is written in a microtask, because the ledger may be admitting the removal.
  const stop = holder.watch(() => void Promise.resolve().then(check));
  check();
  return () => {
    isWatching = false;
    stop();
  };
}

function holdsAny(holder: KeyHolder, keys: RoleEnv["session"]["keys"] = {}): boolean {
  return Object.values(keys).some((shared) => isHolder(holder, shared));
}

/** Returns the path of labels to each step at which the role runs an action of its own with `keys`. */
function ownActionsIn(script: Script): readonly (readonly string[])[] {
  if (script.keys === undefined) return [];
  return scriptFacts(script).nodes.flatMap((node) => {
    const { label = "" } = node;
    const inner = node.instruction === "RunSubProtocol" ? ownActionsIn(node.script) : [];
    return [...(hasOwnAction(node) ? [[label]] : []), ...inner.map((path) => [label, ...path])];
  });
}

/** A role's own choice needs no case, because a message of that role follows it. */
function hasOwnAction(node: ScriptNode): boolean {
  if (node.instruction === "Compute") return node.given === undefined;
  return node.instruction === "WriteToLedger";
}
