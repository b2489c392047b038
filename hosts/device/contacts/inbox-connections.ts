/**
 * Pools a device's connections to its contacts' inboxes, so that all sessions with one contact
 * share a connection.
 */
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import { connectClient } from "../network/connect.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import type { RelayAccess } from "../transport/place.ts";

export interface InboxUser {
  readonly onConnect: () => void;
  /** Called once per outage. The connection keeps trying. */
  readonly onError: (error: unknown) => void;
}

/**
 * Returns the seconds to wait before reconnecting to an unreachable relay, when nothing new is
 * waiting to be sent to it.
 */
export function idleBackoff(failures: number, max = 600): number {
  return backoff(failures, { first: 5, max });
}

export class InboxConnection {
  readonly client: Promise<NegotiatedClient>;
  readonly users: Set<InboxUser> = new Set();
  /** The cause of the current outage, once it has been reported. */
  failure: unknown;

  constructor(url: string, access: RelayAccess) {
    const onError = (error: unknown): void => {
      this.failure = error;
      for (const user of this.users) user.onError(error);
    };
    this.client = connectClient(url, { ...access, onError }).then((client) => {
      client.logs?.()?.onConnect(() => {
        this.failure = undefined;
        for (const user of this.users) user.onConnect();
      });
      return client;
    });
  }
}

export class InboxConnections {
  readonly #access: RelayAccess;
  readonly #byUrl = new Map<string, InboxConnection>();

  constructor(access: RelayAccess) {
    this.#access = access;
  }

  /**
   * Registers a user of the connection to this inbox, and opens the connection if there is none.
   * Pair it with `release`.
   */
  use(url: string, user: InboxUser): InboxConnection {
    const connection = getOrMake(this.#byUrl, url, () => new InboxConnection(url, this.#access));
    connection.users.add(user);
    return connection;
  }

  /** Removes a user of a connection, and closes the connection if that was its last user. */
  async release(url: string, user: InboxUser): Promise<void> {
    const connection = this.#byUrl.get(url);
    if (connection?.users.delete(user) !== true || connection.users.size > 0) return;
    this.#byUrl.delete(url);
    await (await connection.client).close();
  }
}
