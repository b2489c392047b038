/** Keeps the latest status for readers that cannot await it, and tells subscribers of changes. */
import { present } from "../../dsl/present.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { encode } from "../../runtime/value/cbor.ts";
import type { OpenDevice } from "./lifecycle.ts";
import type { Losses } from "./lost.ts";
import { StatusPromise } from "./status-promise.ts";
import { changesOf, statusOf } from "./status.ts";
import type { HomeChange, HomeStatus } from "./status.ts";

interface Subscriber {
  readonly listener: (change: HomeChange) => void;
  readonly seen: Map<HomeChange["kind"], Uint8Array>;
  /** Changes that wait for the snapshot to show them. */
  readonly queue: HomeChange[];
}

export class StatusStore {
  readonly #open: OpenDevice;
  readonly #losses: Losses;
  readonly #subscribers = new Set<Subscriber>();
  #current: StatusPromise;
  /** A status costs more than a change does, so it is kept current only for an application that reads it. */
  #isRead = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<HomeStatus> | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(open: OpenDevice, losses: Losses) {
    this.#open = open;
    this.#losses = losses;
    const unknown = { keys: [], recoverable: false, guardians: [], recoveries: [], pending: [] };
    this.#current = new StatusPromise(statusOf(open, losses, unknown));
    open.watch(() => this.#noteChanges());
    open.activity.watch(() => this.#follow());
    // The steps of a session can only change whom an entry of `pending` waits for.
    open.steps.watch(() => this.#isWaiting() && this.#follow());
  }

  snapshot(): HomeStatus {
    if (!this.#isFollowed()) void this.refresh();
    this.#isRead = true;
    return this.#current.value;
  }

  promise(): Promise<HomeStatus> {
    this.#isRead = true;
    this.#current.latest = this.refresh();
    return this.#current;
  }

  subscribe(listener: (change: HomeChange) => void): () => void {
    const subscriber: Subscriber = { listener, seen: new Map(), queue: [] };
    this.#enqueue(subscriber);
    subscriber.queue.length = 0;
    this.#subscribers.add(subscriber);
    this.#follow();
    return () => {
      subscriber.queue.length = 0;
      this.#subscribers.delete(subscriber);
      this.#setTimer();
    };
  }

  /** The status from a computation that begins after this call. They run one at a time, so the snapshot never goes back. */
  refresh(): Promise<HomeStatus> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#running.then(() => this.#compute());
    // A caller of `status` gets the error, and the reconciler reports the same one.
    this.#running = next.catch(() => undefined);
    return (this.#next = next);
  }

  async #compute(): Promise<HomeStatus> {
    const open = this.#open;
    this.#next = undefined;
    try {
      const status = statusOf(open, this.#losses, await open.account.status());
      if (JSON.stringify(status) === JSON.stringify(this.#current.value))
        return this.#current.value;
      if (!open.isClosed) this.#publish(status);
      return status;
    } finally {
      this.#setTimer();
      this.#deliver();
    }
  }

  #publish(status: HomeStatus): void {
    this.#current = new StatusPromise(status);
    for (const subscriber of this.#subscribers) {
      this.#enqueue(subscriber);
      subscriber.queue.push({ kind: "status", status });
    }
  }

  #noteChanges(): void {
    if (this.#open.isClosed) return this.#setTimer();
    for (const subscriber of this.#subscribers) this.#enqueue(subscriber);
    if (this.#isRead) this.#follow();
    else this.#deliver();
  }

  #enqueue({ seen, queue }: Subscriber): void {
    for (const change of changesOf(this.#open, this.#losses)) {
      const [before, now] = [seen.get(change.kind), encode(present(change))];
      if (before === undefined || !equalBytes(before, now)) queue.push(change);
      seen.set(change.kind, now);
    }
  }

  #deliver(): void {
    const open = this.#open;
    for (const { listener, queue } of this.#subscribers)
      for (let change = queue.shift(); change && !open.isClosed; change = queue.shift())
        open.reporting(listener.bind(undefined, change));
  }

  #isFollowed(): boolean {
    return this.#isRead && this.#subscribers.size > 0 && !this.#open.isClosed;
  }

  #isWaiting(): boolean {
    return this.#current.value.pending.length > 0;
  }

  #follow(): void {
    if (this.#isFollowed()) void this.refresh();
  }

  /** No event marks the expiry of pending work, or the loss of the relay. */
  #setTimer(): void {
    const { time, relay } = this.#open;
    this.#cancelTimer?.();
    if (!this.#isFollowed() || (relay === undefined && !this.#isWaiting())) return;
    this.#cancelTimer = time.at(time.epoch() + 1, () => {
      const wasConnected = this.#current.value.relay === "connected";
      if (this.#isWaiting() || relay?.isConnected() !== wasConnected) this.#follow();
      else this.#setTimer();
    });
  }
}
