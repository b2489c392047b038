/**
 * Caches the latest `HomeStatus` for synchronous readers such as React, and notifies subscribers of
 * changes.
 *
 * Computing a status is asynchronous and expensive, while React reads it synchronously and needs
 * the same object for as long as nothing has changed. So this store replaces its cached object
 * (*publishes* a status) only if a computation gives different JSON, or a caller has mutated the
 * object. It recomputes in the background only while there are *live readers*: the status has been
 * read, and a listener is subscribed.
 *
 * Listeners receive two sorts of `HomeChange`. Most kinds, such as `members` or `keys`, carry one
 * part of the state, which `#enqueue` reads directly from the device without computing a status.
 * The kind `status` carries the whole status, and is queued only when a different one is published.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { trySync } from "../../../runtime/ledger/try-sync.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { StatusPromise } from "./status-promise.ts";
import { subscribedValues, statusOf } from "./status.ts";
import type { HomeChange, HomeStatus, StatusSources } from "./status.ts";

interface Subscriber {
  readonly listener: (change: HomeChange) => void;
  /**
   * The encoding of the last change of each kind that was queued for this listener, to skip
   * repeats.
   */
  readonly seen: Map<HomeChange["kind"], Uint8Array>;
  /** Changes to pass to the listener, held back until `snapshot` reflects them. */
  readonly queue: HomeChange[];
}

export class StatusStore {
  readonly #open: DeviceContext;
  readonly #sources: StatusSources;
  readonly #subscribers = new Set<Subscriber>();
  /**
   * The cache, in the form of the promise that `Home.status()` returns. Synchronous readers take
   * the cached status from its `value`. Code that awaits it instead gets the result of the
   * computation that is stored in its `latest`.
   */
  #current: StatusPromise;
  /**
   * The current status as JSON, taken when it was published, since a caller may have mutated the
   * object.
   */
  #publishedJson = "";
  /**
   * True if the status may have changed since `#current` was last returned. The next call of
   * `promise()` then returns a new promise object, since React takes the same object to mean the
   * same status.
   */
  #isStale = false;
  /**
   * True once the application has called `snapshot`, from when on every listener receives `status`
   * changes.
   */
  #hasUsedSnapshot = false;
  /**
   * True once the application has read the status. Computing one is expensive, so it is kept
   * current only from then on.
   */
  #hasBeenRead = false;
  /** The end of the chain of status computations. */
  #running: Promise<unknown> = Promise.resolve();
  /** The computation that is queued and has not begun, which all callers of `refresh` share. */
  #next: Promise<HomeStatus> | undefined;
  #cancelTimer: (() => void) | undefined;

  /** @param watchSteps calls back after each ledger event, and each step of a session on this device */
  constructor(sources: StatusSources, watchSteps: (listener: () => void) => void) {
    const { open, documents } = sources;
    this.#open = open;
    this.#sources = sources;
    const emptyStatus = {
      standing: open.standing().name,
      keys: [],
      recoverable: false,
      guardians: [],
      kits: [],
      recoveries: [],
      pending: [],
    };
    this.#current = new StatusPromise(statusOf(sources, emptyStatus));
    open.watch(() => this.#noteChanges());
    open.reconciler.watch(() => this.#invalidate());
    documents.watch(() => this.#invalidate());
    // Session steps can change only the `waitingFor` of pending entries, so refresh only if there
    // are any.
    watchSteps(() => this.#hasPendingWork() && this.#invalidate());
  }

  /**
   * Returns the last computed status at once. It may be out of date, so a refresh is started unless
   * subscribers already keep it current.
   */
  snapshot(): HomeStatus {
    if (!this.#hasLiveReaders()) void this.refresh();
    this.#hasBeenRead = this.#hasUsedSnapshot = true;
    return this.#current.value;
  }

  /**
   * Returns a promise of an up-to-date status. The promise object stays the same while the status
   * does not change.
   */
  promise(): Promise<HomeStatus> {
    if (this.#isStale) this.#current = new StatusPromise(this.#current.value);
    this.#hasBeenRead = true;
    this.#isStale = false;
    this.#current.latest = this.refresh();
    return this.#current;
  }

  /** Adds a listener for later changes, and returns a function that removes it. */
  subscribe(listener: (change: HomeChange) => void): () => void {
    const subscriber: Subscriber = { listener, seen: new Map(), queue: [] };
    this.#enqueue(subscriber);
    subscriber.queue.length = 0;
    this.#subscribers.add(subscriber);
    if (this.#hasBeenRead) void this.refresh();
    return () => {
      subscriber.queue.length = 0;
      this.#subscribers.delete(subscriber);
      this.#setTimer();
    };
  }

  /**
   * Returns the status from a computation that begins after this call. Computations run one at a
   * time, so the snapshot never goes back in time.
   */
  refresh(): Promise<HomeStatus> {
    if (this.#next !== undefined) return this.#next;
    const next = this.#running.then(() => this.#compute());
    // A failed computation must not block later ones, so the chain ignores its error. Code that
    // awaits `Home.status()` still gets the error, and the account's loop for background work
    // (`Reconciler`) reports the same one.
    this.#running = next.catch(() => undefined);
    return (this.#next = next);
  }

  /** Publishes the status of a closed device at once, since listeners get nothing after `close`. */
  close(): void {
    const { pending, relay, ...rest } = this.#current.value;
    const status: HomeStatus = {
      ...rest,
      standing: "closed",
      pending: pending.filter(({ kind }) => kind !== "call"),
      relay: relay === "none" ? relay : "disconnected",
    };
    this.#publish(status, "");
    this.#deliver();
  }

  async #compute(): Promise<HomeStatus> {
    const open = this.#open;
    this.#next = undefined;
    try {
      const account = await open.account.status();
      const pending = [...account.pending, ...(await open.reconciler.pending("device"))];
      const status = statusOf(this.#sources, { ...account, pending });
      const text = JSON.stringify(status);
      this.#isStale &&= !this.#isUpToDate();
      if (text === this.#publishedJson && isUnmodified(this.#current.value, text))
        return this.#current.value;
      // While the disk fails, the last status stands. The first has none to fall back on.
      if (this.#publishedJson === "") open.ledger.syncDeferred?.();
      else if (!trySync(open.ledger)) return this.#lastWithOutage();
      if (!open.isClosed) this.#publish(status, text);
      return status;
    } finally {
      this.#setTimer();
      this.#deliver();
    }
  }

  /** Returns the last status, with the disk's refusals in it, which do not depend on unsynced events. */
  #lastWithOutage(): HomeStatus {
    const last = this.#current.value;
    const status = { ...last, pending: this.#sources.refusedEvents.explain(last.pending) };
    const text = JSON.stringify(status);
    if (text !== this.#publishedJson && !this.#open.isClosed) this.#publish(status, text);
    return this.#current.value;
  }

  #publish(status: HomeStatus, text: string): void {
    const isNew = text !== this.#publishedJson;
    this.#current = new StatusPromise(status);
    this.#publishedJson = text;
    for (const subscriber of isNew ? this.#subscribers : []) {
      this.#enqueue(subscriber);
      // Send the `status` kind only to applications that use snapshots, since other listeners may
      // reject an unknown kind. React's listener takes no argument.
      if (this.#hasUsedSnapshot || subscriber.listener.length === 0)
        subscriber.queue.push({ kind: "status", status });
    }
  }

  #noteChanges(): void {
    if (this.#open.isClosed) return this.#setTimer();
    for (const subscriber of this.#subscribers) this.#enqueue(subscriber);
    this.#invalidate();
    // Nobody reads the status, so it will not be recomputed. Deliver the changes now instead.
    if (!this.#hasBeenRead) this.#deliver();
  }

  /**
   * Queues a change for each part of the state that differs from what the subscriber was last sent.
   */
  #enqueue({ seen, queue }: Subscriber): void {
    for (const change of subscribedValues(this.#sources)) {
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

  /**
   * Returns true if the status must be recomputed after every change: it has been read, there are
   * subscribers, and the device is open.
   */
  #hasLiveReaders(): boolean {
    return this.#hasBeenRead && this.#subscribers.size > 0 && !this.#open.isClosed;
  }

  /**
   * Returns true if the computation that is finishing has missed no change. With live readers,
   * every change queues another computation, so it is enough that none is queued. Without them, a
   * change queues nothing and may have been missed.
   */
  #isUpToDate(): boolean {
    return this.#hasLiveReaders() && this.#next === undefined;
  }

  #hasPendingWork(): boolean {
    return this.#current.value.pending.length > 0;
  }

  #invalidate(): void {
    this.#isStale = true;
    if (this.#hasLiveReaders()) void this.refresh();
  }

  /**
   * Polls once per epoch, since no event signals that pending work has expired or the relay
   * connection was lost.
   */
  #setTimer(): void {
    const { time, relay } = this.#open;
    this.#cancelTimer?.();
    if (!this.#hasLiveReaders() || (relay === undefined && !this.#hasPendingWork())) return;
    this.#cancelTimer = time.at(time.epoch() + 1, () => {
      const wasConnected = this.#current.value.relay === "connected";
      if (this.#hasPendingWork() || relay?.isConnected() !== wasConnected) this.#invalidate();
      else this.#setTimer();
    });
  }
}

/**
 * Returns true if no caller has mutated the status since it was serialized as `text`. A mutation
 * can also make serializing throw.
 */
function isUnmodified(status: HomeStatus, text: string): boolean {
  try {
    return JSON.stringify(status) === text;
  } catch {
    return false;
  }
}
