/**
 * Decides whether a device has read all that one relay holds for it, and bounds the wait for that.
 * Until it has, its sessions start no action and let no wait time out, since the unread messages
 * may hold an abort or the awaited reply. A device must also work offline, so it stops waiting for
 * a relay that stays silent.
 *
 * An open socket proves nothing: it may be dead, or the process may have been suspended. So the
 * relay is asked again whenever the device wants to act and its last answer is more than a second
 * old. An idle device asks nothing.
 */
import type { TimeSource } from "../../../runtime/time/time-source.ts";

/**
 * The relay connection whose stored messages (its *backlog*) the device reads. A long backlog
 * arrives in several pages, called *pieces*.
 */
export interface BacklogSource {
  readonly isConnected: () => boolean;
  /** Returns true if a read is unanswered, or received messages have not been applied. */
  readonly isBehind: () => boolean;
  /** Returns true if the answer to a read may be queued behind other data on a slow link. */
  readonly isCongested?: () => boolean;
  /**
   * Reads from the relay again at the current position. `isBehind` is true until the answer is
   * applied.
   */
  readonly check: () => void;
  /** Replaces the connection if it is down or silent. */
  readonly revive: () => void;
}

/**
 * How long an answer from the relay counts as current. All times in this file are in milliseconds.
 */
export const FRESH_MS = 1000;
/**
 * The timer interval during a wait, and (below) after the device has stopped waiting, when the
 * timer only detects a suspension.
 */
const TICK_MS = 250;
const OFFLINE_TICK_MS = 5000;
/** A timer that fires this many milliseconds late shows that the process was suspended. */
const SUSPENDED_IF_LATE_MS = 2000;
/**
 * After this many milliseconds of silence the relay counts as stalled, and directly connected peers
 * can answer in its place.
 */
const STALLED_AFTER_MS = 500;
/** The silence after which the connection is replaced. */
const REVIVE_AFTER_MS = 3000;
/**
 * Milliseconds of silence after which the device stops waiting: without a connection, with one,
 * after a piece of a longer backlog, and after a connection was replaced at one of those limits.
 */
const MAX_SILENCE_MS = { unreachable: 5000, silent: 10_000, piece: 20_000, replaced: 3000 };
/** The longest total wait for the relay's backlog, in milliseconds, in case it never ends. */
const MAX_WAIT_MS = 600_000;

/**
 * The state of a wait for the relay: when it began, its `total` duration, and the length of the
 * current `silence`.
 */
interface Waiting {
  readonly kind: "waiting";
  readonly since: number;
  total: number;
  silence: number;
  /**
   * True once a page of the relay's backlog has arrived during this wait, which extends the
   * permitted silence.
   */
  hasPieces: boolean;
  isStalled: boolean;
  /**
   * True if a read was sent to the relay for this wait, so that the read's end shows the relay's
   * current contents.
   */
  isChecked: boolean;
  /**
   * When a silent connection is replaced, which happens once:
   * - `soon`: after `REVIVE_AFTER_MS`, which leads to `done`.
   * - `late`: at the limit of its silence, which leads to `doneLate`. A connection that has just
   *   opened or delivered a piece is more likely slow than dead, and replacing it loses its read.
   */
  revival: "soon" | "done" | "late" | "doneLate";
  /** Whether the wait may restart after a suspension. That is allowed once, so that the wait ends. */
  mayRestart: boolean;
}

/**
 * The state of the wait for a relay's backlog. `read` means that the device has applied the relay's
 * last answer and is not waiting.
 */
type State =
  | Waiting
  | { readonly kind: "read" | "closed" }
  /**
   * The device has stopped waiting and acts without the relay, until the relay responds again.
   * `isEndless` means that the wait reached `MAX_WAIT_MS`.
   */
  | { readonly kind: "gave-up"; readonly wasConnected: boolean; readonly isEndless: boolean };

export class RelayBacklog {
  readonly #source: BacklogSource;
  readonly #clock: TimeSource;
  readonly #onRead: () => void;
  readonly #group: Set<RelayBacklog>;
  #state: State = { kind: "read" };
  /** The time at which the device last knew that it had read everything at the relay. */
  #answeredAt = -Infinity;
  #timer = { setAt: 0, dueAt: 0, cancel: (): void => undefined };

  /**
   * Starts by waiting for the first read of the relay's stored messages.
   * @param source the relay connection, whose first read counts as a check
   * @param onRead called when `isUnread` may have become false, and repeatedly while the relay is
   * stalled
   * @param group the backlogs that the device waits for together
   */
  constructor(
    source: BacklogSource,
    clock: TimeSource,
    onRead: () => void,
    group: Set<RelayBacklog> = new Set(),
  ) {
    this.#group = group.add(this);
    this.#source = source;
    this.#clock = clock;
    this.#onRead = onRead;
    this.#wait({ isChecked: true, revival: "late" });
  }

  /**
   * Returns true if the device should wait for messages that the relay may still hold for it. It
   * asks the relay again if its last answer is too old.
   */
  isUnread(): boolean {
    if (this.#state.kind === "gave-up") this.#retryIfRelayIsBack(this.#state.wasConnected);
    if (this.#state.kind !== "read") return this.#state.kind === "waiting";
    const isStale = this.#now() - this.#answeredAt >= FRESH_MS;
    if (isStale) this.#source.check();
    if (!this.#source.isBehind()) return false;
    const isConnected = this.#source.isConnected();
    this.#wait({ isChecked: isStale, revival: isConnected ? "soon" : "late" }, !isConnected);
    return true;
  }

  /** True while the device waits for a relay that is disconnected or silent. */
  get isStalled(): boolean {
    return this.#state.kind === "waiting" && this.#state.isStalled;
  }

  /**
   * Ends the wait for the relay's stored messages if they have all been read. Call it whenever that
   * may have happened.
   */
  update(): void {
    const state = this.#state;
    if (state.kind !== "waiting") return;
    this.#restartIfSuspended(state);
    if (this.#source.isBehind()) return;
    // A device may wait for several relays. Renew the other relays' recent answers too, or each of
    // two slow relays would go out of date while the device waits for the other.
    for (const each of state.isChecked ? this.#group : [])
      if (each === this || each.#answeredAt > state.since - FRESH_MS)
        each.#answeredAt = this.#now();
    this.#enter({ kind: "read" });
  }

  /**
   * Restarts the timer that measures the relay's silence. Call it for each piece of the relay's
   * backlog that has more to come.
   */
  notePiece(): void {
    if (this.#state.kind === "gave-up" && this.#state.isEndless) return;
    if (this.#state.kind === "gave-up") this.#wait({ isChecked: false, revival: "late" });
    if (this.#state.kind === "waiting")
      Object.assign(this.#state, {
        silence: 0,
        hasPieces: true,
        isStalled: false,
        revival: "late",
      });
  }

  /**
   * Discards the relay's earlier answers on whether this device has read everything. Call it for
   * each new connection.
   */
  noteConnection(): void {
    this.#answeredAt = -Infinity;
    if (this.#state.kind === "gave-up") this.#enter({ kind: "read" });
  }

  close(): void {
    this.#group.delete(this);
    this.#enter({ kind: "closed" });
  }

  #now(): number {
    return this.#clock.epoch() * (this.#clock.epochMs ?? 1000);
  }

  #enter(state: State): void {
    this.#timer.cancel();
    this.#state = state;
    if (state.kind === "gave-up") this.#watchForSuspension();
    if (state.kind !== "waiting") this.#onRead();
  }

  #wait(how: Pick<Waiting, "isChecked" | "revival">, isStalled = false): void {
    const counts = { total: 0, silence: 0, hasPieces: false, isStalled, mayRestart: true };
    const state: Waiting = { kind: "waiting", since: this.#now(), ...counts, ...how };
    this.#enter(state);
    this.#setTimer(TICK_MS, () => this.#tick(state));
  }

  /**
   * Advances a wait by one timer tick. As the silence grows, it marks the relay as stalled,
   * replaces the connection once, and finally stops waiting.
   */
  #tick(state: Waiting): void {
    this.update();
    if (this.#state !== state) return;
    const elapsed = this.#now() - this.#timer.setAt;
    // Only a connected relay can be silent this long, so keep its limit while it reconnects.
    const wasReachable = state.silence >= MAX_SILENCE_MS.unreachable;
    state.total += elapsed;
    state.silence = this.#source.isCongested?.() === true ? 0 : state.silence + elapsed;
    state.isStalled ||= state.silence >= STALLED_AFTER_MS;
    if (state.revival === "soon" && state.silence >= REVIVE_AFTER_MS) {
      state.revival = "done";
      state.silence = 0;
      this.#source.revive();
    }
    const wasConnected = this.#source.isConnected();
    const link = wasConnected || wasReachable ? "silent" : "unreachable";
    const maxSilence = MAX_SILENCE_MS[state.hasPieces ? "piece" : link];
    if (state.revival === "late" && wasConnected && state.silence >= maxSilence) {
      state.revival = "doneLate";
      state.silence = 0;
      this.#source.revive();
    }
    const limit = state.revival === "doneLate" ? MAX_SILENCE_MS.replaced : maxSilence;
    const isEndless = state.total >= MAX_WAIT_MS;
    if (isEndless || state.silence >= limit)
      return this.#enter({ kind: "gave-up", wasConnected, isEndless });
    this.#setTimer(TICK_MS, () => this.#tick(state));
    if (state.isStalled) this.#onRead();
  }

  /**
   * Restarts the wait after the process was suspended. That time is not the relay's silence, and
   * any answer from before it is out of date.
   */
  #restartIfSuspended(state: Waiting): void {
    if (!state.mayRestart || !this.#wasSuspended()) return;
    Object.assign(state, { mayRestart: false, revival: "soon", isChecked: true, silence: 0 });
    this.#source.check();
    this.#setTimer(TICK_MS, () => this.#tick(state));
  }

  /**
   * Resumes waiting for a relay that the device gave up on, if the relay has answered or
   * reconnected since, or the process was suspended.
   */
  #retryIfRelayIsBack(wasConnected: boolean): void {
    const isBack = !this.#source.isBehind() || (!wasConnected && this.#source.isConnected());
    if (isBack || this.#wasSuspended()) this.noteConnection();
  }

  /**
   * Tries the relay again after a suspension, since a device that wakes up may be on another
   * network.
   */
  #watchForSuspension(): void {
    const look = (): void =>
      this.#wasSuspended() ? this.noteConnection() : this.#watchForSuspension();
    this.#setTimer(OFFLINE_TICK_MS, look);
  }

  #wasSuspended(): boolean {
    return this.#now() > this.#timer.dueAt + SUSPENDED_IF_LATE_MS;
  }

  #setTimer(delay: number, callback: () => void): void {
    const clock = this.#clock;
    const { epochMs = 1000 } = clock;
    const due = clock.epoch() + Math.ceil(delay / epochMs);
    this.#timer.cancel();
    const cancel = clock.at(due, callback, this.#state.kind === "waiting" ? "deadline" : "work");
    this.#timer = { setAt: this.#now(), dueAt: due * epochMs, cancel };
  }
}
