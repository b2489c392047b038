/**
 * Sends one session's events to one party's inbox, in order. Third parties' events go along with this device's own, so that
 * the receiver has their causal past and can detect equivocation. After a restart, everything is sent again.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { connectClient } from "../../network/connect.ts";
import { inboxChannel } from "../../network/log/inbox-address.ts";
import type { LogClient, NegotiatedClient } from "../../network/log/log-client.ts";
import { firstBatch } from "../ledger.ts";
import type { Card } from "./card.ts";
import { RETRY_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import { writeMessage } from "./messages.ts";
import type { Charter } from "./messages.ts";

interface OutboxOptions extends ContactsContext {
  readonly to: Card;
  readonly charter: Charter;
  /** Grows with the ledger. */
  readonly events: readonly SignedEvent[];
  /** The index of the last event that must be delivered. */
  readonly lastDue: () => number;
  readonly onSent: () => void;
}

const IDLE_SECONDS = 5;

export class ContactOutbox {
  /** Settles when the current attempt is over. */
  sending: Promise<void> | undefined;
  readonly #options: OutboxOptions;
  readonly #changes = new Notifier();
  #sent = 0;
  #client: Promise<NegotiatedClient> | undefined;
  #cancelTimer: (() => void) | undefined;
  #isHurried = false;
  #isClosed = false;
  #hasReported = false;

  constructor(options: OutboxOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#options.lastDue() < this.#sent;
  }

  flush(): void {
    if (!this.isEmpty && !this.#isClosed) this.sending ??= this.#sendAll();
  }

  /** Tries now, whatever pause a failure has called for: the device is about to close. */
  hurry(): void {
    this.#isHurried = true;
    this.#changes.notify();
    this.flush();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#changes.notify();
    this.#cancelTimer?.();
    return this.#disconnect();
  }

  async #sendAll(): Promise<void> {
    const { time, onSent } = this.#options;
    this.#cancelTimer?.();
    try {
      while (!this.isEmpty && !this.#isClosed) await this.#sendBatch();
    } catch (error) {
      this.#report(error);
    }
    this.sending = undefined;
    if (this.#isClosed) return;
    this.#cancelTimer = this.isEmpty
      ? time.at(time.epoch() + IDLE_SECONDS, () => void this.#disconnect())
      : time.at(time.epoch() + RETRY_SECONDS, () => this.flush());
    onSent();
  }

  async #sendBatch(): Promise<void> {
    const { to, charter, events, device } = this.#options;
    const logs = await this.#connect();
    // The receiver's own events are included: they tell a restored copy that it is behind.
    const batch = firstBatch(events.slice(this.#sent));
    const hasCharter = this.#sent > 0 || events.some(({ author }) => author === to.id);
    const message = await writeMessage(
      charter,
      batch,
      hasCharter ? undefined : to.sealingKey,
      device.random,
    );
    await logs.append(inboxChannel(to.inbox.split("-").at(-2) ?? ""), message, "until-truncated");
    this.#sent += batch.length;
  }

  /** A message is composed only once it can leave, so that a cancellation travels with the order that it cancels. */
  async #connect(): Promise<LogClient> {
    const { to, access } = this.#options;
    const onError = (error: unknown): void => this.#report(error);
    const client = await (this.#client ??= connectClient(to.inbox, { ...access, onError }));
    const watch = (wake: () => void): (() => void) => {
      const stops = [this.#changes.watch, client.logs?.()?.onConnect, client.onFallback].map(
        (subscribe) => subscribe?.(wake),
      );
      return () => stops.forEach((stop) => stop?.());
    };
    const isDown = (): boolean => client.logs?.()?.isConnected() === false;
    await waitUntil(() => !isDown() || this.#isHurried || this.#isClosed, { watch });
    const logs = client.logs?.();
    if (logs === undefined || this.#isClosed) throw new Error("the server has no inboxes");
    if (isDown()) logs.revive();
    return logs;
  }

  async #disconnect(): Promise<void> {
    const client = this.#client;
    this.#client = undefined;
    await client?.then((each) => each.close()).catch((error: unknown) => this.#report(error));
  }

  #report(cause: unknown): void {
    const { to, onError } = this.#options;
    if (this.#isClosed || this.#hasReported) return;
    this.#hasReported = true;
    const isFull = cause instanceof ProtocolError && cause.code === "Storage";
    onError(
      new ProtocolError({
        code: "InvalidState",
        what: `the inbox of ${to.id} at ${new URL(to.inbox).host} is ${isFull ? "full" : "unreachable"}`,
        todo: "This device keeps trying. If the contact's relay or token has changed, start a new session with its new card",
        missing: [to.id],
        cause,
      }),
    );
  }
}
