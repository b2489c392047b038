/**
 * Checks that a `giveLock` call releases a lock that the session took with `takeLock`. These two
 * built-in protocols run as nested sessions, and identify a lock by the `operation` that it guards,
 * the device that is its `holder`, and the fencing `token` that the acquire returned. A release
 * that differs in any of them would release nothing, so it fails with an error instead, unless it
 * names a lock that the device holds from an earlier session.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { openedStep } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import type { RoleEnv } from "../role/role-env.ts";

/** The names of the protocols that take and release the account's operation locks. */
export const TAKE_LOCK = "take-lock";
export const GIVE_LOCK = "give-lock";

interface Lock {
  readonly operation: unknown;
  readonly holder: unknown;
  readonly token: unknown;
}

const fields = ["operation", "holder", "token"] as const;

/** The locks of one role, shared with its nested sessions. */
export class SessionLocks {
  #held: readonly Lock[] = [];

  /**
   * Records the lock that a nested session took or released. Call it when that session has
   * returned.
   */
  record(callee: Session, result: unknown): void {
    if (callee.protocol === TAKE_LOCK) this.#held = [...this.#held, lockOf(callee, result)];
    if (callee.protocol !== GIVE_LOCK) return;
    const released = lockOf(callee, callee.params);
    this.#held = this.#held.filter((held) => differences(held, released).length > 0);
  }

  /**
   * Checks that a `giveLock` call matches a held lock.
   * @throws ProtocolError `InvalidInput` on the releasing device if `callee` would release nothing
   */
  requireMatch(callee: Session, step: string, caller: RoleEnv): void {
    if (callee.protocol !== GIVE_LOCK) return;
    const { device, script, ledger } = caller;
    const released = lockOf(callee, callee.params);
    if (released.holder !== device.id) return;
    // A role that took no part in the acquire has recorded no lock, so compare with the ledger's
    // grant of that token.
    const granted = ledger.state.lock(String(released.operation));
    const isGranted = granted !== undefined && granted.token === released.token;
    const known = this.#held.length === 0 && isGranted ? [{ ...released, ...granted }] : this.#held;
    const [closest = []] = known
      .map((held) => differences(held, released))
      .sort((a, b) => a.length - b.length);
    if (closest.length === 0 || isFromEarlierSession(released, callee, caller)) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the release names a different ${closest.join(" and ")} than the acquire, so it would release nothing`,
      todo: "Pass the acquire's operation and holder, and the token that it returned",
      where: { protocol: script.protocol, role: script.role, device: device.id, step },
    });
  }
}

/**
 * Whether a release is valid although this session did not take the lock. Either the device still
 * holds it from an earlier session, or it had already begun this release before a restart.
 */
function isFromEarlierSession(lock: Lock, callee: Session, caller: RoleEnv): boolean {
  const { ledger, device } = caller;
  const granted = ledger.state.lock(String(lock.operation));
  const isOwn = granted?.holder === device.id && granted.token === lock.token;
  const written = ledger.events({ session: callee.id, authors: [device.id] });
  return (isOwn && !granted.isReleased) || written.some(({ step }) => step !== openedStep);
}

/**
 * Describes the lock of a `takeLock` or `giveLock` session. `withToken` has the fencing token: it
 * is the result of the first, or the params of the second.
 */
function lockOf({ params, participants }: Session, withToken: unknown): Lock {
  const operation = fieldOf(params, "operation");
  return { operation, holder: participants["holder"], token: fieldOf(withToken, "token") };
}

/**
 * Lists the fields in which two locks differ. It skips missing or oddly typed fields, which a
 * user's protocol of the same name may have.
 */
function differences(held: Lock, released: Lock): readonly string[] {
  const isComparable = (value: unknown): boolean => ["string", "number"].includes(typeof value);
  return fields.filter(
    (name) => [held[name], released[name]].every(isComparable) && held[name] !== released[name],
  );
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, name) : undefined;
}
