/**
 * Decides when a session may no longer use a key's shares: the key has been reshared or replaced, or
 * the account has removed one of the participants.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import type { KeyHolder } from "../role/key-holder.ts";
import type { RoleEnv } from "../role/role-env.ts";

export const staleAdvice =
  "Start a new session. If you pass keys to start, get the current public package from a holder first";

export function staleError({ keyset }: PublicPackage, where: ErrorPlace): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "StaleKey",
    // Peers see only this sentence, and the starter is the one that must act.
    what: `the sharing of the key ${keyset} has changed, so a new session needs its current public package`,
    todo: staleAdvice,
    where,
  });
}

/** Returns an error if the account has removed a participant of the role's session or of a calling one. */
export function removalError(
  env: RoleEnv,
  holder: KeyHolder,
  where: ErrorPlace,
): ProtocolError | undefined {
  const caller = env.call?.from?.env;
  if (caller !== undefined) return removalError(caller, holder, where);
  const removed = Object.values(env.session.participants)
    .flat()
    .find((id) => holder.isRemoved(id));
  if (removed === undefined) return undefined;
  return new ProtocolError({
    code: "Aborted",
    reason: "StaleKey",
    what: `${removed} has been removed from the account, so its session gets no more use of a key`,
    todo: "Start a new session without that device",
    where,
  });
}
