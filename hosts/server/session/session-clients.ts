/**
 * Manages the connections of a session's clients to this process. Each client has a *seat* in the
 * stored manifest, where this file records whether it is online, so that every process can tell. A
 * connection that is silent for `RESUME_SECONDS` is closed. A *room* is a session of several
 * clients. An *ending* is the reason why a session or a seat has ended, and a *refusal* is the
 * frame that tells a client so.
 */
import type { WebSocket } from "ws";
import { present } from "../../../dsl/support/defined-fields.ts";
import { fromHex } from "../../../runtime/crypto/hash.ts";
import { RELEASE } from "../../../runtime/format.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";
import { hasCommitPoint } from "../../../runtime/monitor/local-types.ts";
import { LinkBacklog } from "../../wire/link-backlog.ts";
import { SEAT_LOST, ended, refuse } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { partiesOf } from "../state/gathering.ts";
import { ownerTag } from "../state/owner.ts";
import { ENDLESS_SECONDS, RESUME_SECONDS } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { stallStatusOf } from "../state/stall.ts";
import { ClientLink } from "./client-link.ts";
import type { SessionStatus } from "./client-link.ts";
import type { SessionContext } from "../replica/session-context.ts";
import { NEVER, hasFinished, isGathering, withEnding, withSeat } from "../state/manifest.ts";
import type { Ending, Manifest, Seat } from "../state/manifest.ts";
import type { SessionReplica } from "../replica/session-replica.ts";
import type { ClientsReport } from "../state/report.ts";

interface SessionClientsOptions {
  readonly context: SessionContext;
  readonly replica: SessionReplica;
  /**
   * Returns the frame that tells a client why the session has ended, or else why its own seat in it
   * has.
   */
  readonly refusal: (seatEnding?: Ending) => Refusal | undefined;
  readonly onFrame: (seat: string, frame: Frame<"events">) => boolean;
  readonly onEnd: (seat: string, ending: Ending) => void;
  readonly onChange: () => void;
}

/** The length at which the step name in a client's reported wait is cut off. */
const MAX_STEP_LENGTH = 200;
/** How far the deadline of a client's reported wait may move without causing another write. */
const MAX_DRIFT_SECONDS = 5;
const STORE_ROLLED_BACK: Ending = {
  reason: "ServerRestarted",
  why: "its store has lost events, as after a restore from a backup",
};

export class SessionClients {
  /**
   * Tracks unread client messages. All clients share it, so that together they cannot delay the
   * roles longer than one can.
   */
  readonly backlog: LinkBacklog;
  readonly #options: SessionClientsOptions;
  readonly #links = new Map<string, ClientLink>();

  constructor(options: SessionClientsOptions) {
    this.#options = options;
    this.backlog = new LinkBacklog(options.context.time, () => this.#all().some(isOpen));
  }

  /**
   * The connections' state, as input for the session's state machine. `heardAt` is the time of the
   * latest message, or else of the session's creation. `silenceTime` is when the next silent
   * connection is closed, or `Infinity` without one.
   */
  get report(): ClientsReport {
    const links = this.#all();
    return {
      isConnected: links.some(({ isConnected }) => isConnected),
      backlog: this.backlog.status,
      heardAt: Math.max(
        this.#options.replica.manifest.since,
        ...links.map(({ heardAt }) => heardAt),
      ),
      silenceTime: Math.min(...links.map(({ silentSince }) => silentSince)) + RESUME_SECONDS,
    };
  }

  /**
   * Connects a socket to the seat with this token and sends the events after the first `have`, or
   * else refuses the client.
   */
  attach(socket: WebSocket, token: string, have: number, isResumed: boolean): void {
    const { context, replica } = this.#options;
    const { manifest } = replica;
    const seat = manifest.seats.find((each) => each.token === token);
    if (seat === undefined) return refuse(socket, this.#options.refusal() ?? SEAT_LOST);
    // If a stored session has ended, its client first gets the events. `update` then sends the
    // refusal.
    const refusal = context.store.isDurable ? undefined : this.#options.refusal();
    if (refusal !== undefined) return refuse(socket, refusal);
    if (socket.readyState !== socket.OPEN) return this.#markAway(seat.id);
    const link = this.#links.get(seat.id) ?? this.#add(seat, isResumed);
    link.update(replica.events, this.#statusForClients(manifest));
    // The client has more events than the store, which must have been rolled back. Continuing would
    // equivocate by signing other events for the same steps.
    const isRolledBack = context.store.isDurable && have > link.offered;
    if (isRolledBack && manifest.room === undefined) replica.update(withEnding(STORE_ROLLED_BACK));
    else if (isRolledBack) replica.update(withSeat(seat.id, { ending: STORE_ROLLED_BACK }));
    if (isRolledBack) return refuse(socket, ended(STORE_ROLLED_BACK, true));
    link.attach(socket, have, this.#welcome(manifest, seat));
    link.update(replica.events, this.#statusForClients(manifest));
  }

  /**
   * Sends each client the newly stored events, and records which clients are online. Disconnects
   * clients that are silent, or whose session or seat has ended. If clients need the server's abort
   * record, they stay connected until it is written.
   */
  update(): void {
    const { context, replica } = this.#options;
    const { manifest } = replica;
    const now = context.time.epoch();
    const status = this.#statusForClients(manifest);
    const needsAbort = needsAbortRecord(manifest, context);
    const awaitsAbortRecord = needsAbort && !manifest.isDone && manifest.stall === undefined;
    // Before it is refused, a client gets the outstanding events if the session is stored, or if
    // they contain the abort record that it needs.
    const sendsEventsBeforeRefusal = needsAbort || context.store.isDurable;
    // If one client's online record is about to expire, renew all of them in the same write.
    const isRenewalDue = replica.draft.seats.some(
      ({ id, awayAt = Infinity }) =>
        awayAt < now + RESUME_SECONDS / 2 && this.#links.get(id)?.isConnected === true,
    );
    for (const [id, link] of this.#links) {
      const seat = manifest.seats.find((each) => each.id === id);
      const refusal =
        awaitsAbortRecord && seat !== undefined && seat.ending === undefined
          ? undefined
          : (this.#options.refusal(seat?.ending) ?? (seat ? undefined : SEAT_LOST));
      if (seat !== undefined && (sendsEventsBeforeRefusal || refusal === undefined))
        link.update(replica.events, status);
      if (refusal !== undefined)
        link.refuse(refusal, sendsEventsBeforeRefusal && manifest.isOpened === true);
      else if (link.silentSince + RESUME_SECONDS <= now) this.#disconnect(id, link);
      else if (link.isConnected) this.#markPresent(id, now, isRenewalDue);
      if (seat === undefined) this.#links.delete(id);
    }
    // The session has ended, so stop holding the roles back for unread messages.
    if (manifest.ending !== undefined && this.backlog.isUnread()) this.backlog.clear();
  }

  /**
   * Records that the connected clients will count as offline after `RESUME_SECONDS`, unless they
   * reconnect to another process. Call this before this copy's last write.
   */
  handOver(): void {
    const { context, replica } = this.#options;
    for (const { id, awayAt } of replica.draft.seats)
      if (awayAt === undefined && this.#links.get(id)?.isConnected === true)
        this.#markAway(id, context.time.epoch() + RESUME_SECONDS);
  }

  /** Closes all connections. The clients may reconnect to any process. */
  disconnect(): void {
    for (const [id, link] of this.#links) if (link.isConnected) this.#disconnect(id, link);
    this.backlog.clear();
  }

  #all(): readonly ClientLink[] {
    return [...this.#links.values()];
  }

  #add({ id }: Seat, isResumed: boolean): ClientLink {
    const { context, onFrame, onEnd, onChange } = this.#options;
    const link = new ClientLink({
      id,
      time: context.time,
      backlog: this.backlog,
      isResumed,
      maxBytes: context.limits.sessionBytes,
      isStored: context.store.isDurable,
      onFrame: (frame) => onFrame(id, frame),
      onWait: (wait) => this.#noteWait(id, wait),
      onEnd: (ending) => onEnd(id, ending),
      onDisconnect: () => (this.#markAway(id), onChange()),
    });
    this.#links.set(id, link);
    return link;
  }

  #disconnect(id: string, link: ClientLink): void {
    link.disconnect();
    this.#markAway(id);
  }

  /**
   * Records that a client is offline, from now or from `awayAt`. Does nothing once the client has
   * finished, or the session's last callback has returned (`reportedAt`).
   */
  #markAway(id: string, awayAt = this.#options.context.time.epoch()): void {
    const { replica } = this.#options;
    const seat = replica.draft.seats.find((each) => each.id === id);
    const tracksPresence =
      seat !== undefined && !hasFinished(seat) && replica.draft.reportedAt === undefined;
    if (tracksPresence) replica.update(withSeat(id, { awayAt }));
  }

  /**
   * Records that a client is online. While a room fills or a stream runs, that record expires
   * unless it is renewed, in case this process dies.
   */
  #markPresent(id: string, now: number, isRenewalDue: boolean): void {
    const { replica } = this.#options;
    const seat = replica.draft.seats.find((each) => each.id === id);
    if (seat === undefined || replica.draft.reportedAt !== undefined) return;
    if (isGathering(replica.draft) || replica.draft.stream !== undefined) {
      if (isRenewalDue || seat.awayAt === undefined)
        replica.update(withSeat(id, { awayAt: now + RESUME_SECONDS }));
    } else if (seat.awayAt !== undefined) replica.update(withSeat(id, { awayAt: undefined }));
  }

  /**
   * Records the wait that a client reports, and returns true if it has changed. Once the server's
   * roles have ended, only the clients know what their session is waiting for.
   */
  #noteWait(id: string, waiting: Frame<"events">["waiting"]): boolean {
    const { context, replica } = this.#options;
    const { room, isDone, overAt, seats } = replica.draft;
    if (room === undefined || !isDone || overAt !== undefined) return false;
    const known = seats.find((seat) => seat.id === id)?.wait;
    const wait = waiting && {
      step: peerText(waiting.step.slice(0, MAX_STEP_LENGTH)),
      from: seats.map((seat) => seat.id).filter((party) => waiting.from.includes(party)),
      deadline: waiting.seconds < ENDLESS_SECONDS ? context.time.epoch() + waiting.seconds : NEVER,
    };
    const drift = Math.abs((wait?.deadline ?? 0) - (known?.deadline ?? 0));
    const isSameWait = wait?.step === known?.step && wait?.from.join() === known?.from.join();
    if (isSameWait && drift <= MAX_DRIFT_SECONDS) return false;
    replica.update(withSeat(id, { wait }));
    return true;
  }

  #statusForClients(manifest: Manifest): SessionStatus {
    const { room, session, seats } = manifest;
    const params = session === undefined ? undefined : room?.params;
    const { publicKey } = this.#options.context.key.signing;
    // A server without roles is done from the start, so do not announce that while its room fills.
    // A session with an ending announces that by a refusal instead.
    const isDone = manifest.isDone && !isGathering(manifest) && manifest.ending === undefined;
    return {
      roster: () =>
        params === undefined
          ? undefined
          : { type: "roster", parties: partiesOf(manifest, publicKey), params: fromHex(params) },
      isDone,
      stalls: stallStatusOf(manifest, this.#options.context.settings.onFailure),
      dropped: manifest.dropped,
      isOver: isDone && room !== undefined && seats.every(hasFinished),
    };
  }

  #welcome(
    { sealingKey, room }: Manifest,
    { id, token, owner }: Seat,
  ): Omit<Frame<"welcome">, "have"> {
    const { key, store, mayHaveEffects, settings } = this.#options.context;
    return {
      type: "welcome",
      release: RELEASE,
      client: id,
      user: ownerTag(token, owner),
      key: key.signing.publicKey,
      hasEffects: mayHaveEffects,
      ...present({
        owner: owner === undefined ? undefined : ownerTag("", owner),
        sealingKey: sealingKey === undefined ? undefined : fromHex(sealingKey),
        isDurable: store.isDurable || undefined,
        reauthenticates: settings.reauthenticate !== false || undefined,
        isRoom: room !== undefined || undefined,
      }),
    };
  }
}

/**
 * Returns true if clients need the server's abort record after a cancellation. With commit points,
 * only that record shows which of their steps to undo.
 */
function needsAbortRecord({ ending, isOpened }: Manifest, { protocol }: SessionContext): boolean {
  return (
    ending?.reason === "Cancelled" &&
    isOpened === true &&
    Object.values(protocol?.scripts ?? {}).some(hasCommitPoint)
  );
}

function isOpen(link: ClientLink): boolean {
  return link.isOpen;
}
