/**
 * Decides when a session may no longer use a key's shares: the key has been reshared or replaced, or
 * the account has removed one of the participants.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { PublicPackage } from "../../../dsl/model/keys.ts";
import { deviceNameOf } from "../../event/pinned-keys.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { KeyHolder } from "../role/key-holder.ts";

export function staleError({ keyset }: PublicPackage, where: ErrorPlace): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "StaleKey",
    what: `the session's sharing of the key ${keyset} is out of date`,
    todo: "Start a new session. If you pass keys to start, get the current public package from a holder first",
    where,
  });
}

/** Returns an error if the account has removed a participant of the role's outermost session. */
export function removalError(env: RoleEnv, where: ErrorPlace): ProtocolError | undefined {
  const { keyHolder } = env;
  const removed = accountMembersOf(env)?.find((device) => keyHolder?.isMember(device) === false);
  if (removed === undefined) return undefined;
  return new ProtocolError({
    code: "Aborted",
    reason: "StaleKey",
    what: `${removed} has been removed from the account, so its session gets no more use of a key`,
    todo: "Start a new session without that device",
    where,
  });
}

const noted = new WeakMap<RoleEnv["secret"]["journal"], readonly string[]>();
const KEY = "keys";

/**
 * Returns the participants that belonged to the account when the role accepted the session's keys, or
 * `undefined` if it has not accepted them yet.
 */
export function accountMembersOf({ secret: { journal } }: RoleEnv): readonly string[] | undefined {
  const recovered = journal.recovered(KEY);
  if (recovered === undefined) return noted.get(journal);
  return getOrMake(noted, journal, () => recovered.split(" "));
}

/**
 * Journals that the role has accepted the session's keys, with the participants that belong to the
 * account. Between contacts they are recognised by name, now: a card does not show its account, so
 * later a stranger could not be told from a removed device of the same name.
 */
export function noteAccepted({ session, secret: { journal } }: RoleEnv, holder: KeyHolder): void {
  const holders = new Set(
    Object.values(session.keys ?? {}).flatMap(({ account, members }) =>
      account === holder.account ? members : [],
    ),
  );
  const names = Object.values(session.participants)
    .flat()
    .map((id) => deviceNameOf(session, id))
    .filter(
      (name) => session.deviceNames === undefined || holder.isMember(name) || holders.has(name),
    );
  const members = [...new Set([holder.device, ...names])];
  noted.set(journal, members);
  journal.record(KEY, members.join(" "));
}
