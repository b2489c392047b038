/**
 * Sends one session's events, in order, to the relay inbox of one contact (a device of another
 * account), called the *receiver*. Third parties' events are included, so that the receiver has
 * their causal past and can detect equivocation. After a restart, everything is sent again.
 *
 * A relay that is restored from a backup loses acknowledged messages and closes its connections. On
 * reconnecting, the parties therefore send each other a *request* with their event counts, and
 * retransmit what the other lacks. Each retransmission holds one event, so that it fits in any
 * inbox that had space for the original. New events go before retransmissions.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { CONTINUED } from "../../../runtime/event/continued.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { WINDOW } from "../../../runtime/ledger/obsolete-segments.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { inboxChannel } from "../../wire/inbox-address.ts";
import type { LogClient } from "../../wire/log-client.ts";
import type { Dropped } from "../../wire/ledger.ts";
import { inSeconds } from "../../wire/seconds.ts";
import type { Card } from "./card.ts";
import { RETRY_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import { idleBackoff } from "./inbox-connections.ts";
import type { InboxUser } from "./inbox-connections.ts";
import { writeMessage, writeRequest } from "./messages.ts";
import type { Charter } from "./messages.ts";
import {
  abortPositions,
  positionsLacking,
  nextBatch,
  unbrokenCount,
  unconfirmedPositions,
} from "./retransmission.ts";

interface OutboxOptions extends ContactsContext {
  /** The receiver's card: its signed name, keys and inbox URL. */
  readonly to: Card;
  /**
   * The session's id, parties and encryption key, signed by the device that started it. It is
   * attached to the first message, which is then the receiver's *invitation*.
   */
  readonly charter: Charter;
  /** The session's events in ledger order. This is a live array that grows with the ledger. */
  readonly events: readonly SignedEvent[];
  /**
   * Returns a summary of the old events that were deleted from `events`, as happens in an unbounded
   * loop.
   */
  readonly dropped?: () => Dropped | undefined;
  /** Returns the index in `events` of the last event that must be delivered. */
  readonly lastDue: () => number;
  /** The number of events to treat as already sent at the start. */
  readonly sent?: number;
  /**
   * Returns true while the receiver's relay must be watched for reconnections, which may mean that
   * it has lost messages.
   */
  readonly isWatching: () => boolean;
  readonly isAborted?: () => boolean;
  /** Called whenever the send loop stops, even after a failure. */
  readonly onSent: () => void;
}

/** The connection to the inbox is released after this long with nothing to send. */
const IDLE_SECONDS = 5;
const CLOSE_WAIT_SECONDS = 3;

function isInboxFull(error: unknown): boolean {
  return error instanceof ProtocolError && error.code === "Storage";
}

export class ContactOutbox {
  /** The send loop, while it is running. */
  sending: Promise<void> | undefined;
  readonly #options: OutboxOptions;
  readonly #changes = new Notifier();
  readonly #connectionListener: InboxUser = {
    onConnect: () => this.#changes.notify(),
    onError: (error) => {
      this.#report(error);
      this.#changes.notify();
    },
  };
  readonly #onReconnect = (): void => {
    if (this.#sentCount > 0 || this.#receivedAtLastRequest !== undefined) this.resynchronise();
  };
  /**
   * The number of events that existed when this outbox was created, which an earlier process may
   * already have sent.
   */
  #countAtStart: number;
  /** The number of events that the relay has acknowledged. */
  #sentCount: number;
  /** The indexes of the events to retransmit, in order. */
  #retransmissions = new Set<number>();
  /**
   * The request for missing events that is waiting to be sent. With `compares`, it also says how
   * many events this device has sent, so that a receiver with fewer asks for the rest.
   */
  #request: { readonly compares: boolean } | undefined;
  /**
   * The number of the receiver's events that this device had when it last sent a request for
   * missing events.
   */
  #receivedAtLastRequest: number | undefined;
  /**
   * True once the receiver has sent a request, which shows that it has the invitation and will ask
   * for any events that it lacks.
   */
  #receiverCanAsk = false;
  #failures = 0;
  /**
   * The value of `lastDue()` at the last failure. Sending pauses until a timer fires or a later
   * event becomes due.
   */
  #lastDueAtFailure: number | undefined;
  #cancelTimer: (() => void) | undefined;
  #isDraining = false;
  #isClosed = false;
  /** The kinds of failure already reported to `onError`. Each is reported once. */
  readonly #reported = new Set<"full" | "unreachable">();

  constructor(options: OutboxOptions) {
    this.#options = options;
    this.#sentCount = options.sent ?? 0;
    this.#countAtStart = options.events.length;
  }

  /**
   * True if no event or retransmission is left to send. Unlike `isIdle`, it ignores a waiting
   * request.
   */
  get isEmpty(): boolean {
    return !this.#hasNewEvents() && this.#retransmissions.size === 0;
  }

  /** True if there are no events, retransmissions or requests left to send. */
  get isIdle(): boolean {
    return !this.#hasWork();
  }

  /**
   * True if this device has made a request and no event of the receiver has arrived since. The
   * receiver's relay may then have lost the request.
   */
  get isAsking(): boolean {
    return (
      this.#receivedAtLastRequest !== undefined &&
      this.#receivedAtLastRequest === this.#countFromReceiver()
    );
  }

  /** True once a request for missing events has been queued for the contact. */
  get hasAsked(): boolean {
    return this.#receivedAtLastRequest !== undefined;
  }

  /**
   * The number of leading events that need no further delivery and may be dropped from the ledger.
   * An unbounded loop runs as a chain of sessions (*segments*), of which the ledger keeps about the
   * last `WINDOW`. If the unsent events span more than `WINDOW + 2` segments, the result is
   * `Infinity`, so that an unreachable receiver cannot make the ledger grow forever.
   */
  get delivered(): number {
    const { events, device } = this.#options;
    const count = Math.min(this.#sentCount, ...this.#retransmissions);
    const segmentEnds = events
      .slice(count)
      .filter(({ type, author }) => type === CONTINUED && author === device.id);
    const isLeftBehind = new Set(segmentEnds.map(({ session }) => session)).size > WINDOW + 2;
    // Let the ledger drop no events while retransmissions are pending, since those refer to events
    // by index.
    return isLeftBehind ? Infinity : this.#retransmissions.size === 0 ? count : 0;
  }

  /**
   * Adjusts the stored indexes after the events at the indexes `gone` were dropped from the ledger.
   */
  shift(gone: readonly number[]): void {
    const shifted = (count: number): number => count - gone.filter((at) => at < count).length;
    this.#sentCount = shifted(this.#sentCount);
    this.#countAtStart = shifted(this.#countAtStart);
    this.#retransmissions.clear();
    this.#lastDueAtFailure = undefined;
  }

  /**
   * Starts the send loop if there is work and no pause after a failure. Also starts or stops
   * watching the receiver's relay.
   */
  flush(): void {
    const { to, watches, isWatching, lastDue } = this.#options;
    if (this.#isClosed) return;
    if (isWatching()) watches.add(to.inbox, this.#onReconnect);
    else void watches.remove(to.inbox, this.#onReconnect);
    if (this.#hasWork() && this.#lastDueAtFailure !== lastDue()) this.sending ??= this.#sendAll();
  }

  /**
   * Recovers from messages that a relay may have lost, by asking the receiver to compare event
   * counts. Aborts are retransmitted unasked. A receiver that has never sent a request also gets a
   * few of the events that followed its own last one.
   */
  resynchronise(): void {
    const { events, to } = this.#options;
    const sent = events.slice(0, this.#sentCount);
    this.#retransmit(
      this.#receiverCanAsk ? abortPositions(sent) : unconfirmedPositions(sent, to.id),
    );
    this.request(true);
  }

  /** Call it for a request that is known to come from the receiver. */
  noteReceiverAsks(): void {
    this.#receiverCanAsk = true;
  }

  /**
   * Answers the receiver's request by retransmitting the events that it lacks, given that it has
   * `has` of this device's events.
   */
  answer(has: number): void {
    const { events, device } = this.#options;
    this.#retransmit(
      positionsLacking(events.slice(0, this.#sentCount), device.id, has, this.#options.dropped?.()),
    );
    this.#resume();
  }

  /**
   * Asks the receiver for the events that this device lacks, if any.
   * @param compares also sends this device's count of sent events, so that the receiver can notice
   * a loss
   */
  request(compares: boolean = false): void {
    this.#request = { compares: compares || this.#request?.compares === true };
    this.#receivedAtLastRequest = this.#countFromReceiver();
    this.#resume();
  }

  /**
   * Tries for a few seconds to send the unsent events, even during the pause after a failure, and
   * then closes.
   */
  async drain(): Promise<void> {
    const time = inSeconds(this.#options.clock);
    this.#isDraining = !this.#isLowPriority();
    this.#request = undefined;
    this.#changes.notify();
    this.#resume();
    if (!this.isEmpty)
      await new Promise<void>((resolve) => {
        const cancel = time.at(time.epoch() + CLOSE_WAIT_SECONDS, resolve);
        void Promise.allSettled([this.sending]).then(cancel).then(resolve);
      });
    await this.close();
  }

  async close(): Promise<void> {
    const { to, watches } = this.#options;
    this.#isClosed = true;
    this.#changes.notify();
    this.#cancelTimer?.();
    await Promise.all([watches.remove(to.inbox, this.#onReconnect), this.#disconnect()]);
  }

  #resume(): void {
    this.#lastDueAtFailure = undefined;
    this.flush();
  }

  #hasNewEvents(): boolean {
    return this.#options.lastDue() >= this.#sentCount;
  }

  #hasWork(): boolean {
    return !this.#isClosed && (!this.isEmpty || this.#request !== undefined);
  }

  /**
   * Returns true if everything left to send has probably been delivered before. An unreachable
   * relay is then retried with a long backoff, and not reported.
   */
  #isLowPriority(): boolean {
    const { lastDue, isAborted } = this.#options;
    return !this.#hasNewEvents() || (isAborted?.() === true && lastDue() < this.#countAtStart);
  }

  #countFromReceiver(): number {
    return unbrokenCount(this.#options.events, this.#options.to.id, this.#options.dropped?.());
  }

  #retransmit(due: readonly number[]): void {
    this.#retransmissions = new Set([...due, ...this.#retransmissions]);
  }

  /**
   * Sends until nothing is left or a send fails. It then sets a timer that retries, or closes the
   * idle connection.
   */
  async #sendAll(): Promise<void> {
    const { time, lastDue, onSent } = this.#options;
    let pause = IDLE_SECONDS;
    let due = -1;
    this.#lastDueAtFailure = undefined;
    this.#cancelTimer?.();
    try {
      while (this.#hasWork()) {
        due = lastDue();
        await this.#sendNext(await this.#connect());
      }
      this.#failures = 0;
    } catch (error) {
      this.#report(error);
      this.#lastDueAtFailure = due;
      pause = this.#isLowPriority() ? idleBackoff(this.#failures++) : RETRY_SECONDS;
      if (this.#isLowPriority()) void this.#disconnect();
    }
    this.sending = undefined;
    if (this.#isClosed) return;
    this.#cancelTimer = time.at(time.epoch() + pause, () =>
      this.#hasWork() ? this.#resume() : void this.#disconnect(),
    );
    onSent();
  }

  /**
   * Sends the most urgent message: new events, then retransmissions, then the request. If the inbox
   * is too full for one, it tries the others before throwing.
   */
  async #sendNext(logs: LogClient): Promise<void> {
    const refusals: unknown[] = [];
    const noteRefusal = (error: unknown): void => {
      if (!isInboxFull(error)) throw error;
      refusals.push(error);
    };
    if (this.#hasNewEvents()) {
      await this.#sendBatch(logs).catch(noteRefusal);
      if (refusals.length === 0) return;
      // The inbox has no space for the batch, but an abort alone may still fit.
      this.#retransmit(abortPositions(this.#options.events));
    }
    while (this.#retransmissions.size > 0) {
      const before = refusals.length;
      await this.#sendRetransmission(logs).catch(noteRefusal);
      if (refusals.length === 0) return;
      if (refusals.length > before) break;
    }
    await this.#sendRequest(logs);
    if (refusals.length > 0) throw refusals[0];
  }

  async #sendBatch(logs: LogClient): Promise<void> {
    const { events, isAborted } = this.#options;
    // The batch includes the receiver's own events, which show a receiver that was restored from a
    // backup that it is behind.
    const { batch, count } = nextBatch(events.slice(this.#sentCount), isAborted?.() === true);
    await this.#sendEvents(logs, batch, this.#sentCount);
    this.#sentCount += count;
  }

  async #sendRetransmission(logs: LogClient): Promise<void> {
    const { events, isAborted } = this.#options;
    const [at = 0] = this.#retransmissions;
    // Do not retransmit the first event (the opening) of an aborted session. A receiver that lacks
    // the opening ignores the abort, and would then run the session.
    const event = at === 0 && isAborted?.() === true ? undefined : events[at];
    if (event !== undefined) await this.#sendEvents(logs, [event.bytes], at);
    this.#retransmissions.delete(at);
  }

  async #sendEvents(logs: LogClient, batch: readonly Uint8Array[], from: number): Promise<void> {
    const { to, charter, events, device } = this.#options;
    const receiverHasCharter = from > 0 || events.some(({ author }) => author === to.id);
    await this.#append(
      logs,
      await writeMessage(charter, batch, receiverHasCharter ? undefined : to.sealingKey, device),
    );
  }

  async #sendRequest(logs: LogClient): Promise<void> {
    const { charter, events, device } = this.#options;
    const request = this.#request;
    if (request === undefined) return;
    // Include the `sent` count only after all retransmissions, or the receiver would request them
    // again.
    const hasRetransmittedAll = this.#retransmissions.size === 0;
    const sent = unbrokenCount(
      events.slice(0, this.#sentCount),
      device.id,
      this.#options.dropped?.(),
    );
    const counts = {
      has: this.#countFromReceiver(),
      ...(request.compares && hasRetransmittedAll ? { sent } : {}),
    };
    const abort = this.#options.isAborted?.() === true ? { aborted: true } : {};
    await this.#append(logs, writeRequest(charter, { by: device.id, ...counts, ...abort }, device));
    if (hasRetransmittedAll && this.#request === request) this.#request = undefined;
  }

  #append(logs: LogClient, message: Uint8Array): Promise<void> {
    // An inbox URL ends in `-<inbox id>-<MAC>`.
    const channel = inboxChannel(this.#options.to.inbox.split("-").at(-2) ?? "");
    return logs.append(channel, message, "until-truncated");
  }

  /**
   * Waits for a connection to the inbox. Messages are composed only afterwards, so that a session
   * cancelled meanwhile sends its abort together with its earlier events.
   */
  async #connect(): Promise<LogClient> {
    const { to, connections } = this.#options;
    const connection = connections.use(to.inbox, this.#connectionListener);
    const client = await connection.client;
    const watch = (wake: () => void): (() => void) => {
      const stops = [this.#changes.watch(wake), client.onFallback?.(wake)];
      return () => stops.forEach((stop) => stop?.());
    };
    const isDown = (): boolean => client.logs?.()?.isConnected() === false;
    const shouldStopWaiting = (): boolean =>
      connection.failure !== undefined && this.#isLowPriority();
    if (isDown() && connection.failure !== undefined) this.#report(connection.failure);
    await waitUntil(() => !isDown() || this.#isDraining || this.#isClosed || shouldStopWaiting(), {
      watch,
    });
    if (isDown() && !this.#isDraining && shouldStopWaiting()) throw connection.failure;
    const logs = client.logs?.();
    if (logs === undefined || this.#isClosed) throw new Error("the server has no inboxes");
    if (isDown()) logs.revive();
    return logs;
  }

  async #disconnect(): Promise<void> {
    const { to, connections } = this.#options;
    await connections
      .release(to.inbox, this.#connectionListener)
      .catch((error: unknown) => this.#report(error));
  }

  /**
   * Reports a full or unreachable inbox to `onError`, once. Failures of retransmissions and
   * requests are not reported, since usually nothing was lost.
   */
  #report(cause: unknown): void {
    const { to, onError } = this.#options;
    const state = isInboxFull(cause) ? "full" : "unreachable";
    if (this.#isClosed || this.#reported.has(state) || this.#isLowPriority()) return;
    this.#reported.add(state);
    const todo = isInboxFull(cause)
      ? "Ask the contact to open its devices, or to have its relay quota raised"
      : "If the contact's relay or token has changed, later sessions need its new card";
    onError(
      new ProtocolError({
        code: "InvalidState",
        what: `the inbox of ${to.id} at ${new URL(to.inbox).host} is ${state}`,
        todo: `This device keeps trying. ${todo}`,
        missing: [to.id],
        cause,
      }),
    );
  }
}
