/**
 * The server's connection to one client of a session. It sends and acknowledges only events that
 * are already stored. A session has one client, unless it is a room, which several clients share.
 */
import { WebSocket } from "ws";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { countedBack, stalledTime } from "../../../runtime/wait/stall-periods.ts";
import type { LinkBacklog } from "../../wire/link-backlog.ts";
import { SessionLink } from "../../wire/link.ts";
import { refuse } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { FINISHED, readFrame, writeFrame } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";
import type { Ending, Manifest } from "../state/manifest.ts";
import type { StallStatus } from "../state/stall.ts";

export interface ClientLinkOptions {
  readonly id: string;
  readonly time: TimeSource;
  /** Tracks whether client messages may still be unread. All clients of the session share it. */
  readonly backlog: LinkBacklog;
  /** True if the client is resuming, and may have events from an earlier connection to send. */
  readonly isResumed: boolean;
  readonly maxBytes: number;
  /**
   * True if the session is stored. It may then last for weeks, so pings and reconnections do not
   * count against its byte limit, and each write is acknowledged at once.
   */
  readonly isStored: boolean;
  /** Handles the client's events, and returns false if they are invalid. */
  readonly onFrame: (frame: Frame<"events">) => boolean;
  /**
   * Handles a room client's report of the step and the parties that it is waiting for, which the
   * server cannot know once its own roles have ended. Returns true if the recorded wait changed.
   */
  readonly onWait: (wait: Frame<"events">["waiting"]) => boolean;
  /** Called when the client has left, or must be expelled. */
  readonly onEnd: (ending: Ending) => void;
  readonly onDisconnect: () => void;
}

/** The session state that a client is sent along with the events. */
export interface SessionStatus {
  /**
   * Builds the frame with the parties and params of a room (a session with several clients).
   * Returns `undefined` until all of its clients have joined, and for any other session.
   */
  readonly roster: () => Frame<"roster"> | undefined;
  /** True once the server will write no more events. */
  readonly isDone: boolean;
  /** True once the server and every client of a room have finished. */
  readonly isOver: boolean;
  /**
   * The periods in which a failed step has paused the session, by which the client extends its
   * deadlines.
   */
  readonly stalls: StallStatus;
  /**
   * The latest compaction of the log, with the number of events that have been removed per party.
   */
  readonly dropped: Manifest["dropped"];
}

/**
 * The bytes charged against `limits.sessionBytes` per connection to a session that is not stored.
 */
const CONNECTION_COST = 4096;
/**
 * The bytes charged against `limits.sessionBytes` when a client reports that it is waiting for
 * something else, since the server records each such change.
 */
const WAIT_COST = 256;

export class ClientLink {
  /** The time of the client's latest message. */
  heardAt: number;
  readonly #options: ClientLinkOptions;
  /** Numbers, resends and acknowledges events across this client's connections. */
  readonly #link: SessionLink;
  #socket: WebSocket | undefined;
  #attachedAt = 0;
  /** The number of the session's events that have been processed for this client. */
  #processedEvents = 0;
  /** The version of the last log compaction that this link has seen. */
  #compactedAt: number | undefined;
  /** The bytes charged against the client's limit so far. */
  #chargedBytes = 0;
  /**
   * The size of the client's events in the stored log, including those sent over earlier
   * connections.
   */
  #storedBytes = 0;
  #hasRoster = false;
  #isOver = false;
  #stalls: StallStatus = { isPaused: false, periods: [] };

  constructor(options: ClientLinkOptions) {
    this.#options = options;
    this.#link = new SessionLink(options.backlog, options.isResumed);
    this.heardAt = options.time.epoch();
  }

  get isConnected(): boolean {
    return this.#socket !== undefined;
  }

  get isOpen(): boolean {
    return this.#socket?.readyState === WebSocket.OPEN;
  }

  /**
   * The time since which the connected client has sent nothing, or `Infinity` without a connection.
   */
  get silentSince(): number {
    return this.isConnected ? Math.max(this.heardAt, this.#attachedAt) : Infinity;
  }

  /**
   * The number of events ever queued for the client, whether or not they have been sent. A client
   * that has received more than this shows that the store was rolled back.
   */
  get offered(): number {
    return this.#link.offered;
  }

  /**
   * Starts using a new socket, and sends the welcome. Call `update` first.
   * @param have the number of events that the client has already received
   */
  attach(socket: WebSocket, have: number, welcome: Omit<Frame<"welcome">, "have">): void {
    const { time, isStored, onEnd, onDisconnect } = this.#options;
    this.#socket?.terminate();
    this.#socket = socket;
    this.#attachedAt = time.epoch();
    this.#hasRoster = false;
    if (!this.#charge(isStored ? 0 : CONNECTION_COST)) return;
    socket.on("message", (bytes: Buffer) => this.#socket === socket && this.#receive(bytes));
    socket.on("close", (code) => {
      // With this close code, the client says that it has received all events.
      if (code === FINISHED) onEnd({ reason: "Disconnected", why: "the client left" });
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      if (code !== FINISHED) this.#link.detach();
      onDisconnect();
    });
    this.#send({ ...welcome, have: this.#link.received });
    this.#link.attach((frame) => this.#send({ ...frame, ...this.#status() }), have);
  }

  /**
   * Sends the client the other parties' new events and any change of status, and acknowledges its
   * own events.
   * @param events the session's whole stored log
   */
  update(
    events: readonly SignedEvent[],
    { roster, isDone, isOver, dropped, stalls }: SessionStatus,
  ): void {
    const { id } = this.#options;
    const link = this.#link;
    const frame = this.#hasRoster || !this.isConnected ? undefined : roster();
    if (frame !== undefined) this.#send(frame);
    this.#hasRoster ||= frame !== undefined;
    if (dropped !== undefined && dropped.version !== this.#compactedAt) {
      const { [id]: own = 0, ...others } = dropped.counts;
      link.rebase(
        Object.values(others).reduce((sum, count) => sum + count, 0),
        [],
      );
      // The client's removed events still count as received. Reset the other counts, since the log
      // is read from its start again and the byte limit applies only to the events that are kept.
      link.received = own;
      this.#processedEvents = 0;
      this.#chargedBytes = 0;
      this.#storedBytes = 0;
      this.#compactedAt = dropped.version;
    }
    const added = events.slice(this.#processedEvents);
    const own = added.filter(({ author }) => author === id);
    this.#processedEvents = events.length;
    link.received += own.length;
    for (const { bytes } of own) this.#storedBytes += bytes.length;
    this.#chargedBytes = Math.max(this.#chargedBytes, this.#storedBytes);
    link.offer(added.filter(({ author }) => author !== id));
    if (isDone && !link.isDone) link.finish();
    const acknowledgesAtOnce = link.isPeerDone || this.#options.isStored;
    const hasStatusChanged =
      isOver !== this.#isOver ||
      stalls.last !== this.#stalls.last ||
      stalls.isPaused !== this.#stalls.isPaused ||
      stalledTime(stalls.periods) !== stalledTime(this.#stalls.periods);
    if ((own.length > 0 && acknowledgesAtOnce) || hasStatusChanged) link.flush();
    this.#isOver = isOver;
    this.#stalls = stalls;
  }

  /**
   * Sends a refusal, and closes the connection.
   * @param sendsEventsFirst true to send the outstanding events before the refusal
   */
  refuse(refusal: Refusal, sendsEventsFirst: boolean): void {
    const socket = this.#socket;
    if (sendsEventsFirst) this.#link.sendNow();
    this.#socket = undefined;
    if (socket !== undefined) refuse(socket, refusal);
  }

  /** Sends the outstanding events, and closes the connection. The client may connect again. */
  disconnect(): void {
    const socket = this.#socket;
    this.#link.sendNow();
    this.#socket = undefined;
    socket?.close();
  }

  /**
   * Returns the status fields of an events frame. Two describe stalls (pauses after a failed step),
   * in seconds before now, since the client's clock may differ:
   * - `stall` is the time since the last stall ended, or `"now"` while a step is stalled or may be
   * about to stall.
   * - `stallAges` has three times for each recorded stall: the step's first attempt, the start of
   * the stall and its end. The client extends its deadlines by these periods.
   */
  #status(): Pick<Frame<"events">, "isOver" | "stall" | "isPaused" | "stallAges"> {
    const { last, isPaused, periods } = this.#stalls;
    const now = this.#options.time.epoch();
    const stallAges = periods.length === 0 ? undefined : countedBack(periods, now);
    const stall = typeof last === "number" ? Math.max(0, Math.floor(now - last)) : last;
    return present({
      isOver: this.#isOver || undefined,
      stall,
      isPaused: isPaused || undefined,
      stallAges,
    });
  }

  #send(frame: Frame): void {
    this.#socket?.send(writeFrame(frame));
  }

  /**
   * Counts bytes against the client's limit. If that is exceeded, it expels the client and returns
   * false.
   */
  #charge(bytes: number): boolean {
    const { maxBytes, onEnd } = this.#options;
    if ((this.#chargedBytes += bytes) <= maxBytes) return true;
    const why = `the client sent more than limits.sessionBytes (${maxBytes})`;
    onEnd({ reason: "LimitExceeded", why });
    return false;
  }

  #receive(bytes: Uint8Array): void {
    const { time, isStored, onFrame, onWait, onEnd } = this.#options;
    const link = this.#link;
    const reject = (why: string): void => onEnd({ reason: "Rejected", why });
    if (!isStored && !this.#charge(bytes.length)) return;
    try {
      const frame = readFrame(new Uint8Array(bytes));
      if (frame?.type !== "events") return reject("the client sent an invalid message");
      const waitCost = onWait(frame.waiting) ? WAIT_COST : 0;
      const eventCost = isStored && frame.events.length > 0 ? bytes.length : 0;
      if (!this.#charge(eventCost + waitCost)) return;
      link.receive(frame);
      if (!onFrame(frame)) return reject("the client sent an invalid message");
      // Also reply at least once a second, because during a long upload the client's pings are
      // queued behind its events.
      if (frame.isDone || frame.events.length === 0 || time.epoch() > this.heardAt) link.flush();
      this.heardAt = time.epoch();
    } catch {
      reject("the client sent an unreadable message");
    }
  }
}
