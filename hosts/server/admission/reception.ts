/**
 * Routes each client that greets the server to a session: the one that it already has, the room (a
 * named session of several clients) that it asks for, or a new one. There the client gets a *seat*,
 * the stored record of its roles, keys and user, which it finds again by a secret token.
 */
import type { IncomingMessage } from "node:http";
import type { WebSocket } from "ws";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { sha256Hex, toHex } from "../../../runtime/crypto/hash.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { credentialHash } from "../../wire/credential.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { authenticate } from "./authentication.ts";
import type { Admitted } from "./authentication.ts";
import { Logins } from "./logins.ts";
import type { SeatClaim } from "./logins.ts";
import * as refusals from "../state/refusals.ts";
import { refuse } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { seatOf } from "../state/gathering.ts";
import { sizesOf } from "../state/room-sizes.ts";
import { onlyResumes } from "../options/check-access.ts";
import type { ServiceContext } from "../options/context.ts";
import { isOpen } from "../state/manifest.ts";
import type { Room } from "../state/manifest.ts";
import { ownerTag } from "../state/owner.ts";
import { awaitsVersion } from "../state/stall.ts";
import type { ServerSession } from "../session/server-session.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { startedId } from "../store/session-row.ts";
import { KeyedQueue } from "../registry/keyed-queue.ts";
import { RESUME_SECONDS } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";

/**
 * The result of a greeting. `seated` means that a session has taken the socket, or that it has
 * closed.
 */
type Outcome = "seated" | Refusal;

export class Reception {
  /** The sockets that are waiting for the application's `authenticate`, `mayPlay` or `families`. */
  readonly authenticating: WeakSet<WebSocket> = new WeakSet();
  readonly #context: ServiceContext;
  readonly #sessions: ServedSessions;
  readonly #logins: Logins;
  /**
   * Serializes admissions with the same token, user or room, so that concurrent greetings cannot
   * create a session twice or exceed a user's limit.
   */
  readonly #queues = { token: new KeyedQueue(), owner: new KeyedQueue(), room: new KeyedQueue() };
  #isClosing = false;

  constructor(context: ServiceContext, sessions: ServedSessions) {
    this.#context = context;
    this.#sessions = sessions;
    this.#logins = new Logins(context, (error) => sessions.reportSeldom(error));
  }

  /** Stops admitting new clients. A client can still reconnect to a session that is in memory. */
  close(): void {
    this.#isClosing = true;
  }

  /**
   * Handles a client's greeting: `hello` from a new client, or `resume`. Resolves with true if the
   * client may send another on the same connection. It may if the session was another user's, since
   * it then tries the next session that it has stored.
   */
  async greet(
    socket: WebSocket,
    request: IncomingMessage,
    frame: Frame<"hello" | "resume">,
  ): Promise<boolean> {
    const outcome = await this.#seat(socket, request, frame).catch((error: unknown) =>
      this.#refusalForError(error),
    );
    if (outcome !== "seated") refuse(socket, outcome);
    return outcome === refusals.OTHER_USER;
  }

  get #shutdownRefusal(): Refusal {
    return this.#context.settings.store === undefined ? refusals.CLOSING : refusals.HANDING_OVER;
  }

  /** Converts a store's failure into a temporary refusal, and rethrows any other error. */
  #refusalForError(error: unknown): Refusal {
    if (!(error instanceof ProtocolError) || this.#context.settings.store === undefined)
      throw error;
    if (this.#isClosing) return this.#shutdownRefusal;
    this.#sessions.reportSeldom(error);
    return refusals.STORE_FAILED;
  }

  /**
   * Reattaches the client if its token has a seat. Otherwise refuses a `resume`, or authenticates
   * and admits a `hello`.
   */
  async #seat(
    socket: WebSocket,
    request: IncomingMessage,
    frame: Frame<"hello" | "resume">,
  ): Promise<Outcome> {
    const token = sha256Hex(frame.token);
    const fault = await this.#originRefusal(request, frame.type === "resume");
    if (fault !== undefined) return fault;
    const check = (claim: SeatClaim): Promise<Refusal | undefined> =>
      this.#awaitApplication(socket, this.#logins.reauthenticate(request, frame, claim));
    let reattached = await this.#reattach(socket, token, frame, false);
    if (typeof reattached === "object" && "tag" in reattached)
      reattached = (await check(reattached)) ?? (await this.#reattach(socket, token, frame, true));
    if (reattached === "seated" || (reattached !== undefined && "code" in reattached))
      return reattached;
    if (frame.type === "resume") {
      const claim = this.#claimToGoneSession(token, frame);
      return (
        (claim && (await check(claim))) ??
        this.#sessions.store.refusalFor(token) ??
        refusals.UNKNOWN_SESSION
      );
    }
    if (this.#isClosing) return this.#shutdownRefusal;
    const admitted = await this.#awaitApplication(
      socket,
      authenticate(this.#context, this.#logins, request, frame),
    );
    if ("code" in admitted) return admitted;
    const { token: tokens, owner: owners, room: rooms } = this.#queues;
    const isLimited = this.#context.limits.sessionsPerUser < Infinity;
    return tokens.take(token, () =>
      owners.take(isLimited ? admitted.seat.owner : undefined, () =>
        rooms.take(admitted.room, () => this.#admit(socket, admitted)),
      ),
    );
  }

  /**
   * Checks the page's origin. For a returning client the refusal is temporary, so that it keeps its
   * session and can retry.
   */
  async #originRefusal(
    request: IncomingMessage,
    isReturning: boolean,
  ): Promise<Refusal | undefined> {
    try {
      const { origins, reporter } = this.#context;
      if (await origins.allows(request, (error) => reporter.error(error))) return undefined;
      return isReturning ? refusals.denied(refusals.OTHER_ORIGIN) : refusals.OTHER_ORIGIN;
    } catch (error) {
      this.#sessions.reportSeldom(error);
      return { ...refusals.ORIGINS_THREW, ...(isReturning && { isTemporary: true }) };
    }
  }

  /** Marks the socket as waiting for the application's code until `answer` settles. */
  #awaitApplication<Answer>(socket: WebSocket, answer: Promise<Answer>): Promise<Answer> {
    this.authenticating.add(socket);
    return answer.finally(() => this.authenticating.delete(socket));
  }

  /**
   * Returns the claim to verify before a client is told that its session is gone, or `undefined` if
   * no check is needed. On that news a client deletes its stored copy of the session. So if two
   * users share a client's folder, only the seat's own user may be told.
   */
  #claimToGoneSession(token: string, frame: Frame<"resume">): SeatClaim | undefined {
    if (frame.login.user === undefined) return undefined;
    const { user: tag, room, roles } = frame.login;
    const claim = { protocol: this.#context.served, room, roles, token, tag };
    return this.#logins.mustReauthenticate(frame, claim) ? claim : undefined;
  }

  /**
   * Reattaches a returning client to its seat. Returns `undefined` if the token has no seat. If the
   * user must be authenticated first, it returns the claim to verify, and is then called again with
   * `isAuthenticated`.
   */
  async #reattach(
    socket: WebSocket,
    token: string,
    frame: Frame<"hello" | "resume">,
    isAuthenticated: boolean,
  ): Promise<Outcome | SeatClaim | undefined> {
    const id = await this.#sessions.find("token", token);
    if (id === undefined) return undefined;
    const outcome = await this.#sessions.use<Outcome | SeatClaim | "ended">(id, async (session) => {
      const { protocol, store, served, time } = session.context;
      const { ending, seats, room } = session.manifest;
      // Without a store, an ended session counts as gone, even if it is still in memory.
      if (!store.isDurable && ending !== undefined) return "ended";
      const seat = seatOf(seats, token);
      if (seat === undefined) return "ended";
      const tag = ownerTag(token, seat.owner);
      const claim = { ...seat, protocol: protocol ?? served, room: room?.name, tag };
      if (!isAuthenticated && this.#logins.mustReauthenticate(frame, claim)) return claim;
      // Until a room's session begins, another client of the same user may displace this one from
      // its seat, so take the seat back. `undefined` means that the write was not stored, and makes
      // `use` try again.
      const isSeated = seats.includes(seat) || (await session.reclaim(token));
      if (isSeated !== true) return isSeated === false ? refusals.SEAT_TAKEN_OVER : undefined;
      // Record the accepted credential, against which later greetings are compared.
      if (isAuthenticated && !(await session.keepCredential(seat, credentialHash(frame))))
        return undefined;
      // This process lacks the session's protocol version, so tell the client to try again after
      // the next deployment.
      if (protocol === undefined && awaitsVersion(session.manifest, frame, time.epoch()))
        return refusals.versionGone(served.name);
      session.attach(socket, token, frame.type === "resume" ? frame.have : 0, true);
      return "seated";
    });
    return outcome === "ended" ? undefined : outcome;
  }

  /** Seats an authenticated new client in its room, or creates a session for it. */
  async #admit(socket: WebSocket, admitted: Admitted): Promise<Outcome> {
    const { room, seat } = admitted;
    const { sessionsPerUser } = this.#context.limits;
    // Refuse a client that presents the server's own key, since a roster cannot list a key twice.
    if (this.#sessions.isOwnKey(seat.key)) socket.terminate();
    const hasUserLimit = seat.owner !== undefined && sessionsPerUser < Infinity;
    const isAtLimit = hasUserLimit && (await this.#sessions.countOf(seat.owner)) >= sessionsPerUser;
    // Retry until seated, since another process may be creating or closing the room.
    while (socket.readyState === socket.OPEN) {
      if (this.#isClosing) return this.#shutdownRefusal;
      const id = room === undefined ? undefined : await this.#sessions.find("room", room);
      // An existing room checks the limit itself, since it exempts a user who already has a seat
      // there.
      if (isAtLimit && id === undefined) return refusals.TOO_MANY_OF_USER;
      const outcome = await (id === undefined
        ? this.#create(socket, admitted)
        : this.#enter(id, socket, { ...admitted, isAtLimit }));
      if (outcome !== undefined) return outcome;
      // Without a room, the session's id is the token's hash, so a retry would meet the same
      // conflict.
      if (room === undefined) socket.terminate();
    }
    return "seated";
  }

  /**
   * Seats a client in an existing room. Returns `undefined` if the room has ended or gone, so that
   * the caller tries again.
   */
  async #enter(id: string, socket: WebSocket, admitted: Admitted): Promise<Outcome | undefined> {
    const outcome = await this.#sessions.use(id, async (session) => {
      const entry = await session.enter({ ...admitted, seat: this.#onlineSeat(admitted) });
      if (entry === "seated") return this.#attach(session, socket, admitted);
      return entry !== undefined && !isOpen(session.manifest) ? "over" : entry;
    });
    return outcome === "over" ? undefined : outcome;
  }

  /**
   * Creates a session with the client as its first seat. Returns `undefined` if another call has
   * created it first, or the socket has closed.
   */
  async #create(socket: WebSocket, admitted: Admitted): Promise<Outcome | undefined> {
    const { protocol, seat } = admitted;
    if (await this.#isReserved(admitted)) return refusals.NOT_INVITED;
    if (onlyResumes(this.#context, protocol)) return refusals.ONLY_RESUMES;
    const room = await this.#awaitApplication(socket, this.#newRoom(admitted));
    if (room !== undefined && "code" in room) return room;
    const id = room === undefined ? seat.token : toHex(random(16));
    const outcome = await this.#sessions.create(id, protocol, {
      manifest: () => {
        const seats = [room === undefined ? seat : this.#onlineSeat(admitted)];
        const isStillConnected = socket.readyState === socket.OPEN;
        return isStillConnected ? { serverRoles: this.#context.roles, seats, room } : undefined;
      },
      store: async (session, secret) =>
        (await session.create(secret)) ? this.#attach(session, socket, admitted) : undefined,
    });
    return outcome === "full" ? refusals.TOO_MANY_SESSIONS : outcome;
  }

  /**
   * Returns true if the client may not create this room. A room named by `service.start` stays
   * reserved, so that a page reloaded after its end cannot start it again with its own params.
   */
  async #isReserved({ room }: Admitted): Promise<boolean> {
    if (this.#context.settings.invitedOnly === true) return true;
    return (
      room !== undefined && (await this.#sessions.store.manifest(startedId(room))) !== undefined
    );
  }

  /** Connects a newly seated client, which has no events yet and is not resuming. */
  #attach(session: ServerSession, socket: WebSocket, { seat, user }: Admitted): "seated" {
    // Keep the original user object only in memory. A stored session uses its serialized copy, as
    // any other process would.
    if (seat.user === undefined) session.context.users.set(seat.id, user);
    session.attach(socket, seat.token, 0, false);
    return "seated";
  }

  /** Returns the client's seat, marked as online for the next `RESUME_SECONDS`. */
  #onlineSeat({ seat }: Admitted): Admitted["seat"] {
    return { ...seat, awayAt: this.#context.time.epoch() + RESUME_SECONDS };
  }

  /**
   * Builds the room that a client asks for, with sizes from the `families` option. Returns
   * `undefined` if the client names no room.
   */
  async #newRoom(admitted: Admitted): Promise<Room | Refusal | undefined> {
    const { settings, time, seconds, reporter } = this.#context;
    const { room: name, protocol, clientRoles, params } = admitted;
    if (name === undefined) return undefined;
    try {
      const { families } = settings;
      const given = typeof families === "function" ? await families(name) : families;
      const sizes = sizesOf(protocol, clientRoles, given);
      return { name, sizes, params, deadline: secondAfter(time, seconds.room) };
    } catch (error) {
      reporter.error(error);
      return refusals.NO_SIZES;
    }
  }
}
