/** Guests: clients without a token, who can append to one inbox and do nothing else. */
import * as v from "valibot";
import { equalBytes, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { LOG_VERSION, encodeFrame, readClientFrame } from "../network/log/log-frames.ts";
import type { Outcome } from "../network/log/log-frames.ts";
import { INBOX_PATH, inboxChannel, inboxPath } from "../network/log/inbox-address.ts";
import type { Connection, Session } from "./connection.ts";
import type { Logs, RelayContext } from "./logs.ts";
import { newMessage } from "./store/messages.ts";

export interface Inbox {
  readonly tokenHash: string;
  readonly account: string;
  readonly channel: string;
}

const MAX_INBOX_BYTES = 32 * 1024 * 1024;
const MAX_INBOX_MESSAGES = 10_000;
const OWNERS = "SELECT name, token_hash FROM aura_accounts WHERE substr(token_hash, 1, 16) = $1";
/** Guests leave half of the quota to the account's own channels. */
const HAS_ROOM = `
  SELECT name FROM aura_accounts,
    (SELECT count(*) AS messages, coalesce(sum(size), 0) AS bytes FROM aura_messages WHERE account = $1 AND channel = $2) inbox
  WHERE name = $1 AND token_hash = $3 AND (quota IS NULL OR used + $4 <= quota / 2)
    AND messages < ${MAX_INBOX_MESSAGES} AND bytes < ${MAX_INBOX_BYTES}`;
const owners = v.array(v.object({ name: v.string(), token_hash: v.string() }));

export class Inboxes {
  readonly #context: RelayContext & { readonly logs: Logs };
  /** The last append to each inbox. They take turns, so that each sees the size that the one before has left. */
  readonly #appending = new Map<string, Promise<Outcome>>();

  constructor(context: RelayContext & { readonly logs: Logs }) {
    this.#context = context;
  }

  /** The inbox at this URL path, if the path is a valid address. */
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

  session(inbox: Inbox, connection: Connection): Session {
    const heartbeat = (): void => connection.send(encodeFrame({ type: "pong" }));
    const receive = (bytes: Uint8Array): void => {
      const frame = readClientFrame(bytes);
      if (frame?.type === "join")
        return connection.send(encodeFrame({ type: "welcome", version: LOG_VERSION }));
      if (frame?.type === "ping") return heartbeat();
      if (frame?.type !== "append" || frame.channel !== inbox.channel) return connection.close();
      const answer = (outcome: Outcome): void =>
        connection.send(encodeFrame({ type: "result", id: frame.id, outcome }));
      connection.track(bytes.length, this.#append(inbox, frame.message, connection).then(answer));
    };
    return { receive, heartbeat, close: () => undefined };
  }

  async #append(
    { account, channel, tokenHash }: Inbox,
    body: Uint8Array,
    connection: Connection,
  ): Promise<Outcome> {
    const { database, logs, report } = this.#context;
    const append = async (): Promise<Outcome> => {
      if (!connection.isOpen) return "unavailable";
      const room = await database
        .query(HAS_ROOM, [account, channel, tokenHash, body.length])
        .catch(report);
      if (room === undefined) return "unavailable";
      return room.length === 0
        ? "quota"
        : logs.append(newMessage(account, channel, body, "until-truncated"));
    };
    const key = `${account} ${channel}`;
    const turn = this.#appending.get(key)?.then(append) ?? append();
    this.#appending.set(key, turn);
    await turn;
    if (this.#appending.get(key) === turn) this.#appending.delete(key);
    return turn;
  }
}
