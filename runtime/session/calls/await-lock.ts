/**
 * Keeps a role out of a critical section until other roles have acquired its lock. They do so by
 * calling the `takeLock` protocol in a nested session, the *acquire*. This role takes no part in
 * that call and gets no message from it, so it looks for its success on the ledger.
 * `lock-gate.ts` finds the steps that need this wait.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelOf } from "../../event/addressed.ts";
import { membersOf } from "../../event/session.ts";
import { recentSessions } from "../../ledger/live.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { childSession } from "../../origin/child-session.ts";
import type { Task } from "../../task.ts";
import { abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { sessionDuration } from "../role/duration.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { CriticalSection } from "./lock-gate.ts";

/**
 * Waits until the call that acquires the section's lock has succeeded in this iteration. Returns
 * `undefined` then, or the error if the session aborts or times out first.
 */
export function* awaitLock(
  section: CriticalSection,
  iteration: number,
  env: RoleEnv,
  wait: SessionWait,
): Task<ProtocolError | undefined> {
  const { ledger, session, time } = env;
  const { label, roles } = section.acquire;
  const missing = membersOf(session.participants, roles["holder"] ?? "");
  const aborted = abortWatch(wait);
  const end = yield* waitFor({
    ...aborted,
    // Watch the whole ledger, because the acquire's session id depends on params that this role may
    // not know.
    listen: (wake) => ledger.subscribe(wake),
    check: () => (isAcquired(section, iteration, env) ? "held" : aborted.check()),
    deadline: time.epoch() + sessionDuration(env),
    atDeadline: () => {
      const what = `this step needs the lock of '${label}', which was not acquired in time`;
      return new ProtocolError({
        code: "Timeout",
        what,
        todo: checkBeforeRepeat,
        where: wait.place,
        missing,
      });
    },
    missing: () => missing,
  });
  return end === "held" ? undefined : end;
}

/**
 * Checks whether the ledger shows that the lock was acquired: an event inside the critical section
 * exists, or a role has completed the acquire's session.
 */
function isAcquired(
  { acquire, labels }: CriticalSection,
  iteration: number,
  { ledger, session, device }: RoleEnv,
): boolean {
  const players = Object.values(acquire.roles).flatMap((role) =>
    membersOf(session.participants, role),
  );
  const isEntered = ledger
    .events({ session: session.id, authors: [...new Set([...players, device.id])] })
    .some((event) => event.iteration >= iteration && labels.has(labelOf(event.step)));
  if (isEntered) return true;
  return recentSessions(ledger).some(({ id, protocol }) => {
    if (protocol !== acquire.script.protocol) return false;
    const opened = sessionOn(ledger, id);
    if (opened === undefined) return false;
    const { params, digest } = opened;
    const call = { ...acquire, script: { protocol, digest }, iteration, params };
    // The candidate is this acquire's session only if its params, used at this step and iteration,
    // give its id.
    if (childSession(session, call).id !== id) return false;
    const records = recordsIn(ledger, id);
    return Object.keys(acquire.roles).some((role) =>
      players.some((player) => records.endOf(role, player).isCompleted),
    );
  });
}
