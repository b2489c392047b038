/** Keeps the latest status for readers that cannot await it, and tells subscribers of changes. */
import { present } from "../../../dsl/support/defined-fields.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { encode } from "../../../runtime/value/cbor.ts";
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
  /** The current status as it was published. A caller may have changed the object since. */
  #text = "";
  /** Whether the status may have changed since the current promise was handed out. */
  #isStale = false;
  #wantsSnapshots = false;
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
    this.#isRead = this.#wantsSnapshots = true;
    return this.#current.value;
  }

  promise(): Promise<HomeStatus> {
    if (this.#isStale) this.#current = new StatusPromise(this.#current.value);
    this.#isRead = true;
    this.#isStale = false;
    this.#current.latest = this.refresh();
    return this.#current;
  }

  subscribe(listener: (change: HomeChange) => void): () => void {
    const subscriber: Subscriber = { listener, seen: new Map(), queue: [] };
    this.#enqueue(subscriber);
    subscriber.queue.length = 0;
    this.#subscribers.add(subscriber);
    if (this.#isRead) void this.refresh();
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
      const text = JSON.stringify(status);
      this.#isStale &&= !this.#isUpToDate();
      if (text === this.#text && isIntact(this.#current.value, text)) return this.#current.value;
      if (!open.isClosed) this.#publish(status, text);
      return status;
    } finally {
      this.#setTimer();
      this.#deliver();
    }
  }

  #publish(status: HomeStatus, text: string): void {
    const isNew = text !== this.#text;
    this.#current = new StatusPromise(status);
    this.#text = text;
    for (const subscriber of isNew ? this.#subscribers : []) {
      this.#enqueue(subscriber);
      // A listener from an earlier release may refuse a kind that it does not know. React's takes no argument.
      if (this.#wantsSnapshots || subscriber.listener.length === 0)
        subscriber.queue.push({ kind: "status", status });
    }
  }

  #noteChanges(): void {
    if (this.#open.isClosed) return this.#setTimer();
    for (const subscriber of this.#subscribers) this.#enqueue(subscriber);
    this.#follow();
    if (!this.#isRead) this.#deliver();
  }

  #enqueue({ seen, queue }: Subscriber): void {
    for (const change of changesOf(this.#open, this.#losses)) {
      const before = seen.get(change.kind);
      const now = encode(present(change));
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

  #isUpToDate(): boolean {
    return this.#isFollowed() && this.#next === undefined;
  }

  #isWaiting(): boolean {
    return this.#current.value.pending.length > 0;
  }

  #follow(): void {
    this.#isStale = true;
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

function isIntact(status: HomeStatus, text: string): boolean {
  try {
    return JSON.stringify(status) === text;
  } catch {
    return false;
  }
}
