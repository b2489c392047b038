/**
 * Lends a device's key shares to one call of a role's own action. A share is read from the key store
 * each time, and an answer or an error that holds one goes no further.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { packageHash } from "../../crypto/key-package.ts";
import type { Facts } from "../../interpreter/instruction.ts";
import { keysWith } from "../../interpreter/shared-keys.ts";
import { isPromise } from "../../task.ts";
import { REDACTED } from "../../value/secret.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { isHolder } from "../role/key-holder.ts";
import type { KeyHolder } from "../role/key-holder.ts";
import { holdsShare } from "../journal/leaks.ts";
import { removalError, staleError } from "./stale.ts";

/**
 * Calls an action through `run`, which gets the fields to add to the action's context.
 * @param onRefusal called before a read of a share fails, so that the role can end even if the action
 * catches the error
 */
export function withShares(
  env: RoleEnv,
  label: string,
  run: (fields: Facts) => unknown,
  onRefusal?: (error: ProtocolError) => void,
): unknown {
  const { keyHolder: holder, session } = env;
  if (session.keys === undefined || holder === undefined) return run({});
  const where = placeOf(env, label);
  const lent: Uint8Array[] = [];
  const keys = keysWith(session, (shared) => {
    const share = shareOf(env, holder, shared, where);
    if (share instanceof ProtocolError) {
      onRefusal?.(share);
      throw share;
    }
    lent.push(share);
    return unprintable(share);
  });
  const checked = (answer: unknown): unknown => {
    if (isLeak(env, answer, lent)) throw leakError("answer", where);
    return answer;
  };
  const rethrow = (error: unknown): never => {
    throw withoutShare(env, label, error, lent);
  };
  let answer: unknown;
  try {
    answer = run({ keys });
  } catch (error) {
    return rethrow(error);
  }
  return isPromise(answer) ? Promise.resolve(answer).then(checked, rethrow) : checked(answer);
}

/**
 * Checks whether a value holds a share. Besides those that a call has read, it looks for the device's
 * others, which an earlier call may have kept in a variable.
 */
export function isLeak(
  { session, keyHolder }: RoleEnv,
  value: unknown,
  lent: readonly Uint8Array[] = [],
): boolean {
  if (session.keys === undefined || keyHolder === undefined || value === undefined) return false;
  return holdsShare(value, [...lent, ...keyHolder.shares().map(({ secret }) => secret)]);
}

/** Returns the error that a user's function has thrown, or another in its place if it holds a share. */
export function withoutShare(
  env: RoleEnv,
  label: string,
  error: unknown,
  lent?: readonly Uint8Array[],
): unknown {
  return isLeak(env, error, lent) ? leakError("error", placeOf(env, label)) : error;
}

/** Reads this device's share of a package, or returns the reason why the session cannot have it. */
function shareOf(
  env: RoleEnv,
  holder: KeyHolder,
  shared: PublicPackage,
  where: ErrorPlace,
): Uint8Array | ProtocolError {
  if (!isHolder(holder, shared)) return noShareError(holder, shared, where);
  if (holder.statusOf(shared) !== "current") return staleError(shared, where);
  const hash = packageHash(shared);
  return (
    removalError(env, holder, where) ??
    holder.shares().find((each) => equalBytes(packageHash(each.publicPackage), hash))?.secret ??
    new ProtocolError({
      code: "InvalidState",
      reason: "Failed",
      what: `${holder.device} has lost its share of the key ${shared.keyset}, or has yet to receive it`,
      todo: "Keep it online, or call reshare on a device that has a share",
      where,
    })
  );
}

/** Returns a copy of the share that prints and serialises as `[secret]`. */
function unprintable(share: Uint8Array): Uint8Array {
  const redacted = { value: () => REDACTED };
  return Object.defineProperties(Uint8Array.from(share), {
    toString: redacted,
    toJSON: redacted,
    [Symbol.for("nodejs.util.inspect.custom")]: redacted,
  });
}

/** The error has a reason, so that its text also reaches a contact that has started the session. */
function noShareError(holder: KeyHolder, shared: PublicPackage, where: ErrorPlace): ProtocolError {
  const { keyset, members, account } = shared;
  const advice =
    account === holder.account
      ? {
          what: `${holder.device} holds no share of the key ${keyset}, whose holders are ${members.join(", ")}`,
          todo: "Give this role only to holders, or add this device to them with reshare. A test deals the key among the family's devices, unless it calls dealKey",
        }
      : {
          what: `the session's key ${keyset} is another account's: its starter must pass the holders' public package as keys`,
          todo: `Send the starter this account's publicPackage("${keyset}"), or give this role to that other account`,
        };
  return new ProtocolError({ code: "InvalidState", reason: "Failed", ...advice, where });
}

function leakError(part: "answer" | "error", where: ErrorPlace): ProtocolError {
  return new ProtocolError({
    code: "ActionFailed",
    what: `the action's ${part} holds a key share, and was discarded`,
    todo:
      part === "answer"
        ? "Return a value computed from the share. A later step or a called choreography can read the share from keys again"
        : "Keep the share out of the error's message and fields",
    where,
  });
}
