/**
 * Chooses which of the sessions stored in a client's folder a call of `connect` tries to resume. A
 * session's key is `session-NAME`, where NAME is a hash of the protocol, room (a named session of
 * several clients), roles and params. Users who share a folder can have sessions with the same
 * name, so all but the first add `-NUMBER`. A session that passed params to a room also adds
 * `.NAME`, hashed without the params, so that a later call without params can find it.
 */
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import { canonicalText } from "../../../runtime/value/canonical.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { ClientOptions } from "../options.ts";
import type { Storage } from "./log.ts";
import { openStored } from "./session.ts";
import type { StoredSession, StoredSessionOptions } from "./session.ts";

export interface FolderOptions
  extends StoredSessionOptions, Pick<ClientOptions, "room" | "roles" | "params" | "credential"> {
  readonly protocol: string;
  /**
   * The keys of stored sessions that the server has refused because they belong to another user.
   */
  readonly foreign: ReadonlySet<string>;
  /** The key of the session to open, if the run has had one open before. */
  readonly key?: string | undefined;
}

/**
 * How well a stored session suits this call, from worst to best:
 * - `none`: it is empty, failed to open, or was never admitted and has other params.
 * - `applied`: the client has stored its identity, but no welcome from the server.
 * - `admitted`: the server has welcomed the client, possibly as another user.
 * - `sameCredential`: the server has welcomed the client with this call's credential.
 */
const RANKS = { none: 0, applied: 1, admitted: 2, sameCredential: 3 };

/**
 * Opens the best-ranked stored session for these options, or else a new empty one. A call without
 * params may also resume a session that passed params to the same room.
 */
export async function chooseStored(
  storage: Storage,
  options: FolderOptions,
): Promise<StoredSession> {
  const { folder, protocol, room, roles, params, foreign } = options;
  if (options.key !== undefined && !foreign.has(options.key))
    return openStored(storage.open, options.key, options);
  const hashWithParams = (given: unknown): string =>
    sha256Hex(encode(canonicalText([protocol, room, roles, given ?? {}]))).slice(0, 32);
  const name = hashWithParams(params);
  const rankOf = (stored: StoredSession | undefined): number => {
    if (stored?.welcome !== undefined)
      return stored.hasCredential(options.credential) ? RANKS.sameCredential : RANKS.admitted;
    return stored?.identity && hasExactName(stored.key) ? RANKS.applied : RANKS.none;
  };
  const hasExactName = (key: string): boolean => key.startsWith(`session-${name}`);
  const keys = (await storage.keys(folder)).filter((key) => !foreign.has(key)).toSorted();
  const keysWithParams = keys.filter((key) => params === undefined && key.endsWith(`.${name}`));
  // The errors from opening sessions with this exact name. Other candidates are just skipped.
  const failures: unknown[] = [];
  let best: StoredSession | undefined;
  for (const key of [...keys.filter(hasExactName), ...keysWithParams]) {
    const stored = await openStored(storage.open, key, options).catch(
      (error: unknown) => void (hasExactName(key) && failures.push(error)),
    );
    const loser = rankOf(stored) > rankOf(best) ? best : stored;
    if (loser === best) best = stored;
    // Release the lower-ranked session, and delete it if it is empty.
    await loser?.close(loser.identity === undefined);
    if (rankOf(best) === RANKS.sameCredential) break;
  }
  // A session that failed to open, because it is locked or damaged, may be this user's. Unless an
  // admitted one was found, fail instead of starting a duplicate.
  if (failures.length > 0 && rankOf(best) < RANKS.admitted) {
    await best?.close(false);
    throw failures[0];
  }
  const suffix = room === undefined || name === hashWithParams({}) ? "" : `.${hashWithParams({})}`;
  // No stored session suits, so create one under the first key that is not another user's.
  for (let number = 0; best === undefined; number += 1) {
    const key = `session-${name}${number === 0 ? "" : `-${number}`}${suffix}`;
    if (!foreign.has(key)) best = await openStored(storage.open, key, options);
  }
  return best;
}
