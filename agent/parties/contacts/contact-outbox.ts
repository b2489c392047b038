/**
 * Sends one session's events to one party's inbox, in order. Third parties' events go along with this device's own, so that
 * the receiver has their causal past and can detect equivocation. After a restart, everything is sent again.
 *
 * A relay that is restored from a backup loses acknowledged messages, and closes its connections. A party that has joined
 * the session notices that at its own inbox, and requests what it lacks. One that has not joined cannot, so the sender
 * keeps a connection to its relay, and repeats its events on each reconnection.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { inboxChannel } from "../../network/log/inbox-address.ts";
import type { LogClient } from "../../network/log/log-client.ts";
import { firstBatch } from "../ledger.ts";
import { inSeconds } from "../seconds.ts";
import type { Card } from "./card.ts";
import { RETRY_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import type { InboxUser } from "./inbox-connections.ts";
import { writeMessage, writeRequest } from "./messages.ts";
import type { Charter } from "./messages.ts";

interface OutboxOptions extends ContactsContext {
  readonly to: Card;
  readonly charter: Charter;
  /** Grows with the ledger. */
  readonly events: readonly SignedEvent[];
  /** The index of the last event that must be delivered. */
  readonly lastDue: () => number;
  /** Whether to stay connected with nothing to send. */
  readonly isWatching: () => boolean;
  readonly onSent: () => void;
}

const IDLE_SECONDS = 5;
const CLOSE_WAIT_SECONDS = 3;

export class ContactOutbox {
  /** Settles when the current attempt is over. */
  sending: Promise<void> | undefined;
  readonly #options: OutboxOptions;
  readonly #changes = new Notifier();
  readonly #user: InboxUser = {
    onConnect: () => {
      this.#changes.notify();
      if (this.#options.isWatching()) this.repeat();
    },
    onError: (error) => this.#report(error),
  };
  /** The number of events that the relay has acknowledged in this pass, and in any pass. */
  #sent = 0;
  #acknowledged = 0;
  /** Where the next pass starts. */
  #repeatFrom = Infinity;
  #isRequesting = false;
  #isIdle = false;
  #cancelTimer: (() => void) | undefined;
  #isHurried = false;
  #isClosed = false;
  #hasReported = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#options.lastDue() < Math.min(this.#sent, this.#repeatFrom);
  }

  flush(): void {
    if (this.#hasWork()) this.sending ??= this.#sendAll();
    else if (this.#isIdle && !this.#options.isWatching()) void this.#disconnect();
  }

  /** Sends the events from this index again. By default, those since the receiver's last one. */
  repeat(from: number = this.#lastOfReceiver() + 1): void {
    if (from < this.#sent) this.#repeatFrom = Math.min(this.#repeatFrom, from);
    this.flush();
  }

  /** Asks the receiver to send its events again, if this device lacks any. */
  request(): void {
    this.#isRequesting = true;
    this.flush();
  }

  /** Gives unsent events a moment to leave, whatever pause a failure has called for, and closes. */
  async drain(): Promise<void> {
    const time = inSeconds(this.#options.clock);
    [this.#isHurried, this.#isRequesting] = [true, false];
    this.#changes.notify();
    this.flush();
    if (!this.isEmpty)
      await new Promise<void>((resolve) => {
        const cancel = time.at(time.epoch() + CLOSE_WAIT_SECONDS, resolve);
        void Promise.allSettled([this.sending]).then(cancel).then(resolve);
      });
    await this.close();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#changes.notify();
    this.#cancelTimer?.();
    return this.#disconnect();
  }

  #hasWork(): boolean {
    return !this.#isClosed && (!this.isEmpty || this.#isRequesting);
  }

  #lastOfReceiver(): number {
    const { events, to } = this.#options;
    return events.findLastIndex(({ author }) => author === to.id);
  }

  async #sendAll(): Promise<void> {
    const { time, onSent } = this.#options;
    this.#cancelTimer?.();
    this.#isIdle = false;
    try {
      while (this.#hasWork()) {
        const logs = await this.#connect();
        await (this.isEmpty ? this.#sendRequest(logs) : this.#sendBatch(logs));
      }
    } catch (error) {
      this.#report(error, error instanceof ProtocolError && error.code === "Storage");
    }
    this.sending = undefined;
    if (this.#isClosed) return;
    const isDone = !this.#hasWork();
    this.#cancelTimer = time.at(time.epoch() + (isDone ? IDLE_SECONDS : RETRY_SECONDS), () => {
      this.#isIdle = isDone;
      this.flush();
    });
    onSent();
  }

  async #sendBatch(logs: LogClient): Promise<void> {
    const { to, charter, events, device } = this.#options;
    [this.#sent, this.#repeatFrom] = [Math.min(this.#sent, this.#repeatFrom), Infinity];
    // The receiver's own events are included: they tell a restored copy that it is behind.
    const batch = firstBatch(events.slice(this.#sent));
    const hasCharter = this.#sent > 0 || this.#lastOfReceiver() >= 0;
    await this.#append(
      logs,
      await writeMessage(charter, batch, hasCharter ? undefined : to.sealingKey, device),
    );
    this.#sent += batch.length;
    this.#acknowledged = Math.max(this.#acknowledged, this.#sent);
  }

  async #sendRequest(logs: LogClient): Promise<void> {
    const { to, charter, events, device } = this.#options;
    const has = events.filter(({ author }) => author === to.id).length;
    await this.#append(logs, writeRequest(charter, { by: device.id, has }, device));
    this.#isRequesting = false;
  }

  #append(logs: LogClient, message: Uint8Array): Promise<void> {
    const channel = inboxChannel(this.#options.to.inbox.split("-").at(-2) ?? "");
    return logs.append(channel, message, "until-truncated");
  }

  /** A message is composed only once it can leave, so that a cancellation travels with the order that it cancels. */
  async #connect(): Promise<LogClient> {
    const { to, connections } = this.#options;
    const connection = connections.use(to.inbox, this.#user);
    const client = await connection.client;
    const watch = (wake: () => void): (() => void) => {
      const stops = [this.#changes.watch(wake), client.onFallback?.(wake)];
      return () => stops.forEach((stop) => stop?.());
    };
    const isDown = (): boolean => client.logs?.()?.isConnected() === false;
    if (isDown() && connection.failure !== undefined) this.#report(connection.failure);
    await waitUntil(() => !isDown() || this.#isHurried || this.#isClosed, { watch });
    const logs = client.logs?.();
    if (logs === undefined || this.#isClosed) throw new Error("the server has no inboxes");
    if (isDown()) logs.revive();
    return logs;
  }

  async #disconnect(): Promise<void> {
    const { to, connections } = this.#options;
    await connections.release(to.inbox, this.#user).catch((error: unknown) => this.#report(error));
  }

  /** A repetition or a request that cannot leave is no news: usually nothing was lost. */
  #report(cause: unknown, isFull = false): void {
    const { to, lastDue, onError } = this.#options;
    if (this.#isClosed || this.#hasReported || lastDue() < this.#acknowledged) return;
    this.#hasReported = true;
    const todo = isFull
      ? "Ask the contact to open its devices, or to have its relay quota raised"
      : "If the contact's relay or token has changed, start a new session with its new card";
    onError(
      new ProtocolError({
        code: "InvalidState",
        what: `the inbox of ${to.id} at ${new URL(to.inbox).host} is ${isFull ? "full" : "unreachable"}`,
        todo: `This device keeps trying. ${todo}`,
        missing: [to.id],
        cause,
      }),
    );
  }
}
