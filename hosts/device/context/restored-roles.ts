/**
 * Revokes the roles that a restored device has not finished. It may have continued them after the
 * backup, and a second answer from the same `entropy` can reveal a key share.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import {
  genesisProtocol,
  protectedResharingProtocol,
  recoveryProtocol,
  resharingProtocol,
} from "../../../protocols/index.ts";
import { keyChangeProtocol } from "../../../protocols/key-change/index.ts";
import { isOver } from "../../../runtime/account/sessions.ts";
import { callerOf } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { recentSessions } from "../../../runtime/ledger/live.ts";
import { unendedRoles } from "../../../runtime/ledger/role-records.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import {
  REVOKED_ROLE,
  isRoleSecretName,
  roleSecretName,
  storedSeedOf,
} from "../../../runtime/session/journal/secret.ts";
import type { KeyStore } from "../disk/key-store.ts";

/**
 * The protocols whose sessions continue. To abort a recovery is to veto it, and to leave one gives
 * up the veto. The others may hold the only way to the device's new share. A replay of these reveals
 * nothing new: a polynomial is evaluated only for the session's members, and a proof's nonce depends
 * on its statement.
 */
const CONTINUING = [
  recoveryProtocol,
  keyChangeProtocol,
  genesisProtocol,
  resharingProtocol,
  protectedResharingProtocol,
];

export class RestoredRoles {
  readonly #store: KeyStore;
  readonly #ledger: Ledger;
  readonly #device: string;

  constructor(store: KeyStore, ledger: Ledger, device: string) {
    this.#store = store;
    this.#ledger = ledger;
    this.#device = device;
  }

  /**
   * Erases the seed of every stored role, also in sessions with contacts, and revokes the roles that
   * the ledger shows to have begun after the backup. It can be repeated after a crash.
   * @throws ProtocolError `Storage`
   */
  revokeAll(): void {
    const store = this.#store;
    const sessions = recentSessions(this.#ledger).flatMap(
      ({ id }) => sessionOn(this.#ledger, id) ?? [],
    );
    const continuing = new Set(
      sessions
        .filter(continues)
        .flatMap(({ id, participants }) =>
          Object.keys(participants).map((role) => roleSecretName(id, role)),
        ),
    );
    for (const name of store.names()) {
      const seed = isRoleSecretName(name) && !continuing.has(name) ? this.#seedAt(name) : undefined;
      if (seed?.isRevoked === false) void store.erasable.save(name, seed.revoked);
    }
    for (const name of this.#begunRoles(sessions))
      if (!continuing.has(name) && !store.has(name)) store.save(name, REVOKED_ROLE);
  }

  /** Checks whether a role of the session, on any ledger, is revoked and not erased yet. */
  isRevoked({ id, participants }: Pick<Session, "id" | "participants">): boolean {
    return Object.keys(participants).some(
      (role) => this.#seedAt(roleSecretName(id, role))?.isRevoked === true,
    );
  }

  /** Returns the record names of the unfinished roles that have written an event, also in a call. */
  #begunRoles(sessions: readonly Session[]): readonly string[] {
    const [ledger, device] = [this.#ledger, this.#device];
    const callers = new Map(sessions.map(({ id, origin }) => [id, callerOf(origin)]));
    const begun = new Set(
      [...callers.keys()].filter(
        (session) => ledger.events({ session, authors: [device] }).length > 0,
      ),
    );
    // A set's iterator also visits the entries that are added meanwhile.
    for (const id of begun) begun.add(callers.get(id) ?? id);
    return recentSessions(ledger)
      .filter(
        (state) => begun.has(state.id) && callers.get(state.id) === undefined && !isOver(state),
      )
      .flatMap((state) =>
        unendedRoles(ledger, state, device).map((role) => roleSecretName(state.id, role)),
      );
  }

  #seedAt(name: string): ReturnType<typeof storedSeedOf> {
    try {
      const stored = this.#store.has(name) ? this.#store.load(name) : undefined;
      return isBytes(stored) ? storedSeedOf(stored) : undefined;
    } catch (error) {
      // A file that was read, and could not be decrypted, gives no role its seed.
      if (error instanceof ProtocolError && error.cause instanceof ProtocolError) return undefined;
      throw error;
    }
  }
}

function continues({ protocol, digest }: Session): boolean {
  return CONTINUING.some((each) => each.name === protocol && each.digest === digest);
}
