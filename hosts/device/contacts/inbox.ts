/**
 * Reads this device's *inbox* at one relay, the log to which devices of other accounts send
 * messages, and deletes the messages once they are stored. The *backlog* is the messages that were
 * already waiting when a read began. Sessions wait until it has been read.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { RelayBacklog } from "../network/backlog.ts";
import { connectClient } from "../network/connect.ts";
import type { LogClient, LogPage, NegotiatedClient } from "../../wire/log-client.ts";
import { RETRY_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import { reportRefusals } from "./refusal-notices.ts";

interface InboxReaderOptions extends Pick<
  ContactsContext,
  "access" | "time" | "clock" | "onError"
> {
  readonly url: string;
  /**
   * The account's own connection, if it leads to the same relay. Reusing it avoids doubling the
   * idle traffic.
   */
  readonly shared?: NegotiatedClient | undefined;
  /** The id of the inbox's log at the relay. */
  readonly channel: string;
  /** Handles and stores one message. If it rejects, the message is read again later. */
  readonly take: (message: Uint8Array) => Promise<void>;
  /** Called each time that the disk refuses a message. */
  readonly onNotStored: (error: ProtocolError) => void;
  /** Called whenever the inbox's backlog may have become fully read. */
  readonly onRead: () => void;
  /**
   * Called once per connection, after the backlog is stored. The relay may have lost messages while
   * disconnected, so sessions resynchronise then.
   */
  readonly onCaughtUp: () => void;
  /** The backlog trackers of all this device's inboxes, to which this reader adds its own. */
  readonly group: Set<RelayBacklog>;
}

type Page = LogPage & { readonly isBacklog: boolean };

export class InboxReader {
  readonly shared: NegotiatedClient | undefined;
  readonly #backlog: RelayBacklog;
  readonly #options: InboxReaderOptions;
  readonly #client: Promise<NegotiatedClient | void>;
  #logs: LogClient | undefined;
  #cursor = "";
  /**
   * True if the latest read has reached the end of the inbox. Some of its pages may not be stored
   * yet.
   */
  #hasReachedEnd = false;
  /** Pages of messages that have been received but not yet stored. */
  readonly #pages: Page[] = [];
  #unsubscribe: (() => void) | undefined;
  readonly #stops: (() => void)[] = [];
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;
  /** True once `onCaughtUp` has been called on the current connection. */
  #hasReportedCatchUp = false;

  constructor(options: InboxReaderOptions) {
    this.#options = options;
    this.shared = options.shared;
    const source = {
      isConnected: () => this.#logs?.isConnected() === true,
      isBehind: () => !this.#hasReachedEnd || this.#pages.length > 0 || !source.isConnected(),
      isCongested: () => !this.#hasReachedEnd && this.#logs?.isCongested() === true,
      check: () => this.#read(),
      revive: () => this.#logs?.revive(),
    };
    this.#backlog = new RelayBacklog(source, options.clock, options.onRead, options.group);
    this.#client = this.#connect().catch(options.onError);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#backlog.close();
    this.#unsubscribe?.();
    this.#cancelRetry?.();
    const client = await this.#client;
    for (const stop of this.#stops) stop();
    if (client !== this.shared) await client?.close();
  }

  async #connect(): Promise<NegotiatedClient> {
    const { url, access } = this.#options;
    // Connection errors are ignored here, since the account's own connection reports outages.
    const client = await (this.shared ??
      connectClient(url, { ...access, onError: () => undefined }));
    const logs = (this.#logs = client.logs?.());
    if (logs === undefined || this.#isClosed) return client;
    const onConnect = (): void => {
      this.#hasReportedCatchUp = false;
      this.#hasReachedEnd = false;
      this.#backlog.noteConnection();
    };
    this.#read();
    this.#stops.push(logs.onConnect(onConnect), reportRefusals(logs, this.#options));
    return client;
  }

  #read(): void {
    if (this.#isClosed) return;
    this.#unsubscribe?.();
    this.#cancelRetry?.();
    this.#hasReachedEnd = false;
    this.#unsubscribe = this.#logs?.read(this.#options.channel, this.#cursor, (page) => {
      // Live messages do not count as backlog. Otherwise anyone who knows the inbox's address could
      // delay sessions by sending messages.
      const isBacklog = !this.#hasReachedEnd || !page.isCurrent;
      this.#cursor = page.cursor;
      this.#hasReachedEnd = page.isCurrent;
      if (this.#pages.push({ ...page, isBacklog }) === 1) void this.#storePages();
    });
  }

  /**
   * Stores the queued pages in order. After a failure, it reports the error and later reads the
   * inbox again from its start.
   */
  async #storePages(): Promise<void> {
    const { time, onCaughtUp, onNotStored, onError } = this.#options;
    try {
      for (; this.#pages[0] !== undefined; this.#pages.shift())
        await this.#storePage(this.#pages[0]);
      this.#backlog.update();
      if (!this.#hasReachedEnd || this.#isClosed || this.#hasReportedCatchUp) return;
      this.#hasReportedCatchUp = true;
      onCaughtUp();
    } catch (error) {
      if (this.#isClosed) return;
      this.#unsubscribe?.();
      this.#pages.length = 0;
      this.#cursor = "";
      this.#hasReachedEnd = false;
      this.#cancelRetry = time.at(time.epoch() + RETRY_SECONDS, () => this.#read());
      if (error instanceof ProtocolError && error.code === "Storage") onNotStored(error);
      else onError(error);
    }
  }

  async #storePage({ messages, cursor, isBacklog }: Page): Promise<void> {
    const { take, channel } = this.#options;
    for (const message of messages) {
      if (this.#isClosed) return;
      if (isBacklog) this.#backlog.notePiece();
      await take(message);
    }
    // Ignore a failure to delete. A message that stays is recognised as a duplicate when it is read
    // again.
    if (!this.#isClosed && messages.length > 0)
      this.#logs?.truncate(channel, cursor).catch(() => undefined);
  }
}
