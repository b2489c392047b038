/**
 * Serves *guests*, the clients without a token. A guest knows the address of one device's *inbox*,
 * the channel in which that device receives messages from other accounts. It can append to that
 * inbox and do nothing else.
 */
import * as v from "valibot";
import { equalBytes, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { CLOSE, LOG_VERSION, encodeFrame, readClientFrame } from "../wire/log-frames.ts";
import type { Outcome } from "../wire/log-frames.ts";
import { INBOX_PATH, inboxChannel, inboxPath } from "../wire/inbox-address.ts";
import type { Connection, ProtocolHandler } from "./connection.ts";
import { noteRefusal, checkInboxSpace } from "./inbox-space.ts";
import type { Logs, RelayContext } from "./logs.ts";
import { newMessage } from "./store/messages.ts";

export interface Inbox {
  /**
   * The hash of the owner's token. The inbox's address derives from it, and is valid only as long
   * as that token.
   */
  readonly tokenHash: string;
  /** The name of the owner's credential, whose quota the inbox uses. */
  readonly account: string;
  readonly channel: string;
}

/**
 * Seconds after its last answered message from which a guest counts as idle, and may be
 * disconnected to make space. Such a guest stays connected only to learn whether the relay's
 * database is restored.
 */
const IDLE_SECONDS = 10;
const OWNERS = "SELECT name, token_hash FROM aura_accounts WHERE substr(token_hash, 1, 16) = $1";
const owners = v.array(v.object({ name: v.string(), token_hash: v.string() }));

export class Inboxes {
  readonly #context: RelayContext & { readonly logs: Logs };
  /**
   * The latest append to each account's inboxes. Appends run one at a time, so that each space
   * check sees the previous append.
   */
  readonly #appending = new Map<string, Promise<Outcome>>();
  /** The time at which the last message of each guest (a client without a token) was answered. */
  readonly #answeredAt = new WeakMap<Connection, number>();

  constructor(context: RelayContext & { readonly logs: Logs }) {
    this.#context = context;
  }

  /** Returns the inbox at this URL path, or `null` if the path is not a valid inbox address. */
  async find(path: string): Promise<Inbox | null> {
    const [, prefix, id] = INBOX_PATH.exec(path) ?? [];
    if (prefix === undefined || id === undefined) return null;
    const owner = v
      .parse(owners, await this.#context.database.query(OWNERS, [prefix]))
      .find((row) => equalBytes(utf8ToBytes(inboxPath(row.token_hash, id)), utf8ToBytes(path)));
    return owner === undefined
      ? null
      : { tokenHash: owner.token_hash, account: owner.name, channel: inboxChannel(id) };
  }

  /**
   * Closes one idle guest connection, so that idle senders cannot keep a new one out. Returns false
   * if there is none.
   */
  closeIdle(guests: Iterable<Connection> = []): boolean {
    const before = this.#context.time.epoch() - IDLE_SECONDS;
    const idle = [...guests].find(
      (guest) => guest.isOpen && (this.#answeredAt.get(guest) ?? Infinity) <= before,
    );
    idle?.close(CLOSE.stopping, "the inbox has too many connections");
    return idle !== undefined;
  }

  /**
   * Returns the protocol handler for a guest. It answers greetings, pings and appends to this
   * inbox, and closes the connection on anything else.
   */
  session(inbox: Inbox, connection: Connection): ProtocolHandler {
    const heartbeat = (): void => connection.send(encodeFrame({ type: "pong", isUnasked: true }));
    const receive = (bytes: Uint8Array): void => {
      const frame = readClientFrame(bytes);
      if (frame?.type === "join")
        return connection.send(
          encodeFrame({ type: "welcome", version: LOG_VERSION, watches: true }),
        );
      if (frame?.type === "ping") return connection.send(encodeFrame({ type: "pong" }));
      if (frame?.type !== "append" || frame.channel !== inbox.channel) return connection.close();
      const answer = (outcome: Outcome): void => {
        this.#answeredAt.set(connection, this.#context.time.epoch());
        connection.send(encodeFrame({ type: "result", id: frame.id, outcome }));
      };
      this.#answeredAt.delete(connection);
      connection.track(bytes.length, this.#append(inbox, frame.message, connection).then(answer));
    };
    return { receive, heartbeat, close: () => undefined };
  }

  async #append(
    { account, channel, tokenHash }: Inbox,
    body: Uint8Array,
    connection: Connection,
  ): Promise<Outcome> {
    const { database, logs, metrics, report } = this.#context;
    const message = newMessage(account, channel, body, "until-truncated");
    const append = async (): Promise<Outcome> => {
      if (!connection.isOpen) return "unavailable";
      const space = await checkInboxSpace(database, message, tokenHash).catch(report);
      if (space === "revoked") connection.close(CLOSE.revoked, "its token was revoked");
      if (space === undefined || space === "revoked") return "unavailable";
      const outcome = space === "fits" ? await logs.append(message) : "quota";
      if (space !== "fits") metrics.appends.inc({ status: "quota" });
      if (outcome === "quota")
        await noteRefusal(this.#context, message, space === "fits" ? "quota" : space).catch(report);
      return outcome;
    };
    const appended = this.#appending.get(account)?.then(append) ?? append();
    this.#appending.set(account, appended);
    await appended;
    if (this.#appending.get(account) === appended) this.#appending.delete(account);
    return appended;
  }
}
