/**
 * Sends one session's events to one party's inbox, in order. Third parties' events go along with this device's own, so that
 * the receiver has their causal past and can detect equivocation. After a restart, everything is sent again.
 *
 * A relay that is restored from a backup loses acknowledged messages, and closes its connections. On reconnecting, the
 * parties therefore compare counts, and send again what the other lacks. A repetition holds one event, so it fits where
 * the original did, and it gives way to new events.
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
import { patientPause } from "./inbox-connections.ts";
import type { InboxUser } from "./inbox-connections.ts";
import { writeMessage, writeRequest } from "./messages.ts";
import type { Charter } from "./messages.ts";
import { aborts, lacking, nextBatch, unbrokenCount, unconfirmed } from "./repetition.ts";

interface OutboxOptions extends ContactsContext {
  readonly to: Card;
  readonly charter: Charter;
  /** Grows with the ledger. */
  readonly events: readonly SignedEvent[];
  readonly dropped?: () => Dropped | undefined;
  /** The index of the last event that must be delivered. */
  readonly lastDue: () => number;
  /** The number of events that count as sent at first. */
  readonly sent?: number;
  /** Whether to watch the receiver's relay for a restore. */
  readonly isWatching: () => boolean;
  readonly isAborted?: () => boolean;
  readonly onSent: () => void;
}

const IDLE_SECONDS = 5;
const CLOSE_WAIT_SECONDS = 3;

function isFull(error: unknown): boolean {
  return error instanceof ProtocolError && error.code === "Storage";
}

export class ContactOutbox {
  /** Settles when the current attempt is over. */
  sending: Promise<void> | undefined;
  readonly #options: OutboxOptions;
  readonly #changes = new Notifier();
  readonly #user: InboxUser = {
    onConnect: () => this.#changes.notify(),
    onError: (error) => {
      this.#report(error);
      this.#changes.notify();
    },
  };
  readonly #onReconnect = (): void => {
    if (this.#sent > 0 || this.#askedAt !== undefined) this.resynchronise();
  };
  /** The number of events that an earlier process may have sent. */
  #inherited: number;
  /** The number of events that the relay has acknowledged. */
  #sent: number;
  /** The positions of the events to send again, in order. */
  #repeats = new Set<number>();
  /** The request that is due. One that compares also tells how many events this device has sent. */
  #request: { readonly compares: boolean } | undefined;
  /** How many of the receiver's events this device had at its last request. */
  #askedAt: number | undefined;
  /** Whether the receiver has sent a request. It then has the invitation, and asks for what it lacks. */
  #canAsk = false;
  #failures = 0;
  /** After a failure: the last event that was due. Only a later one ends the pause early. */
  #pausedAt: number | undefined;
  #cancelTimer: (() => void) | undefined;
  #isHurried = false;
  #isClosed = false;
  /** The causes that `onError` has been told. */
  readonly #reported = new Set<"full" | "unreachable">();

  constructor(options: OutboxOptions) {
    this.#options = options;
    this.#sent = options.sent ?? 0;
    this.#inherited = options.events.length;
  }

  get isEmpty(): boolean {
    return !this.#hasNews() && this.#repeats.size === 0;
  }

  /** Whether no request waits either. */
  get isIdle(): boolean {
    return !this.#hasWork();
  }

  /** Whether no event of the receiver has arrived since the last request, which its relay may thus have lost. */
  get isAsking(): boolean {
    return this.#askedAt !== undefined && this.#askedAt === this.#received();
  }

  get hasAsked(): boolean {
    return this.#askedAt !== undefined;
  }

  /** The number of events, from the first, that may be dropped. All may, if a stream has left the receiver behind. */
  get delivered(): number {
    const { events, device } = this.#options;
    const count = Math.min(this.#sent, ...this.#repeats);
    const ends = events
      .slice(count)
      .filter(({ type, author }) => type === CONTINUED && author === device.id);
    const isLeftBehind = new Set(ends.map(({ session }) => session)).size > WINDOW + 2;
    // A repetition that is under way has its position.
    return isLeftBehind ? Infinity : this.#repeats.size === 0 ? count : 0;
  }

  /** The events at these positions were dropped. */
  shift(gone: readonly number[]): void {
    const shifted = (count: number): number => count - gone.filter((at) => at < count).length;
    this.#sent = shifted(this.#sent);
    this.#inherited = shifted(this.#inherited);
    this.#repeats.clear();
    this.#pausedAt = undefined;
  }

  flush(): void {
    const { to, watches, isWatching, lastDue } = this.#options;
    if (this.#isClosed) return;
    if (isWatching()) watches.add(to.inbox, this.#onReconnect);
    else void watches.remove(to.inbox, this.#onReconnect);
    if (this.#hasWork() && this.#pausedAt !== lastDue()) this.sending ??= this.#sendAll();
  }

  /** Makes up for messages that a relay may have lost, in both directions. */
  resynchronise(): void {
    const { events, to } = this.#options;
    const sent = events.slice(0, this.#sent);
    this.#repeat(this.#canAsk ? aborts(sent) : unconfirmed(sent, to.id));
    this.request(true);
  }

  /** Sends again what a receiver lacks that has so many of this device's events. */
  answer(has: number): void {
    const { events, device } = this.#options;
    this.#canAsk = true;
    this.#repeat(lacking(events.slice(0, this.#sent), device.id, has, this.#options.dropped?.()));
    this.#resume();
  }

  /** Asks the receiver for the events that this device lacks, if any. */
  request(compares: boolean = false): void {
    this.#request = { compares: compares || this.#request?.compares === true };
    this.#askedAt = this.#received();
    this.#resume();
  }

  /** Gives unsent events a moment to leave, whatever pause a failure has called for, and closes. */
  async drain(): Promise<void> {
    const time = inSeconds(this.#options.clock);
    this.#isHurried = !this.#isPatient();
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
    this.#pausedAt = undefined;
    this.flush();
  }

  #hasNews(): boolean {
    return this.#options.lastDue() >= this.#sent;
  }

  #hasWork(): boolean {
    return !this.#isClosed && (!this.isEmpty || this.#request !== undefined);
  }

  /** Whether all that is left has probably been delivered before, so that an unreachable relay is dialled rarely. */
  #isPatient(): boolean {
    const { lastDue, isAborted } = this.#options;
    return !this.#hasNews() || (isAborted?.() === true && lastDue() < this.#inherited);
  }

  #received(): number {
    return unbrokenCount(this.#options.events, this.#options.to.id, this.#options.dropped?.());
  }

  #repeat(due: readonly number[]): void {
    this.#repeats = new Set([...due, ...this.#repeats]);
  }

  async #sendAll(): Promise<void> {
    const { time, lastDue, onSent } = this.#options;
    let pause = IDLE_SECONDS;
    let due = -1;
    this.#pausedAt = undefined;
    this.#cancelTimer?.();
    try {
      while (this.#hasWork()) {
        due = lastDue();
        await this.#sendNext(await this.#connect());
      }
      this.#failures = 0;
    } catch (error) {
      this.#report(error);
      this.#pausedAt = due;
      pause = this.#isPatient() ? patientPause(this.#failures++) : RETRY_SECONDS;
      if (this.#isPatient()) void this.#disconnect();
    }
    this.sending = undefined;
    if (this.#isClosed) return;
    this.#cancelTimer = time.at(time.epoch() + pause, () =>
      this.#hasWork() ? this.#resume() : void this.#disconnect(),
    );
    onSent();
  }

  /** Sends the most urgent message. One that does not fit lets the others pass, and is thrown afterwards. */
  async #sendNext(logs: LogClient): Promise<void> {
    const refusals: unknown[] = [];
    const note = (error: unknown): void => {
      if (!isFull(error)) throw error;
      refusals.push(error);
    };
    if (this.#hasNews()) {
      await this.#sendBatch(logs).catch(note);
      if (refusals.length === 0) return;
      this.#repeat(aborts(this.#options.events));
    }
    while (this.#repeats.size > 0) {
      const before = refusals.length;
      await this.#sendRepetition(logs).catch(note);
      if (refusals.length === 0) return;
      if (refusals.length > before) break;
    }
    await this.#sendRequest(logs);
    if (refusals.length > 0) throw refusals[0];
  }

  async #sendBatch(logs: LogClient): Promise<void> {
    const { events, isAborted } = this.#options;
    // The receiver's own events are included: they tell a restored copy that it is behind.
    const { batch, count } = nextBatch(events.slice(this.#sent), isAborted?.() === true);
    await this.#sendEvents(logs, batch, this.#sent);
    this.#sent += count;
  }

  async #sendRepetition(logs: LogClient): Promise<void> {
    const { events, isAborted } = this.#options;
    const [at = 0] = this.#repeats;
    // A receiver that has lost the opening ignores the abort, and would then carry the session out.
    const event = at === 0 && isAborted?.() === true ? undefined : events[at];
    if (event !== undefined) await this.#sendEvents(logs, [event.bytes], at);
    this.#repeats.delete(at);
  }

  async #sendEvents(logs: LogClient, batch: readonly Uint8Array[], from: number): Promise<void> {
    const { to, charter, events, device } = this.#options;
    const hasCharter = from > 0 || events.some(({ author }) => author === to.id);
    await this.#append(
      logs,
      await writeMessage(charter, batch, hasCharter ? undefined : to.sealingKey, device),
    );
  }

  async #sendRequest(logs: LogClient): Promise<void> {
    const { charter, events, device } = this.#options;
    const request = this.#request;
    if (request === undefined) return;
    // The count must arrive after the repetitions, or the receiver would ask for them.
    const isLast = this.#repeats.size === 0;
    const sent = unbrokenCount(events.slice(0, this.#sent), device.id, this.#options.dropped?.());
    const counts = { has: this.#received(), ...(request.compares && isLast ? { sent } : {}) };
    const abort = this.#options.isAborted?.() === true ? { aborted: true } : {};
    await this.#append(logs, writeRequest(charter, { by: device.id, ...counts, ...abort }, device));
    if (isLast && this.#request === request) this.#request = undefined;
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
    const givesUp = (): boolean => connection.failure !== undefined && this.#isPatient();
    if (isDown() && connection.failure !== undefined) this.#report(connection.failure);
    await waitUntil(() => !isDown() || this.#isHurried || this.#isClosed || givesUp(), { watch });
    if (isDown() && !this.#isHurried && givesUp()) throw connection.failure;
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
  #report(cause: unknown): void {
    const { to, onError } = this.#options;
    const state = isFull(cause) ? "full" : "unreachable";
    if (this.#isClosed || this.#reported.has(state) || this.#isPatient()) return;
    this.#reported.add(state);
    const todo = isFull(cause)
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
