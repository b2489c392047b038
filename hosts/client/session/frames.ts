/**
 * Handles the frames that a client receives from the server: its `welcome` or `refusal`, the
 * `roster` of a room's parties, and `events`. `seat` is the session's mutable state, and
 * `applicant` has the client's keys and `hello` frame. A room is a session that several clients
 * share, and a run is one call of `connect`. `seat.stored` is the session's copy in the client's
 * local storage. Several users can share that storage, so the session is "unconfirmed" while it may
 * be another user's.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { isOutdated, versionOf } from "../applicant.ts";
import type { Applicant } from "../applicant.ts";
import { invalidMessage, refused } from "../errors.ts";
import { isValidRoster, pairRoster } from "../roster.ts";
import { encodeParams } from "../../wire/opening.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { beginRoles, keepUntilRoomEnds, restoreStoredSession } from "./begin.ts";
import { close, closeRefused, handleFailure } from "./closing.ts";
import type { ClientSeat } from "./seat.ts";

interface Replies {
  /** Sends a frame on the connection that the handled frame arrived on. */
  readonly send: (frame: Frame) => void;
  /** Reconnects with another protocol version. */
  readonly applyAgain: (version: AnyProtocol) => void;
}

/**
 * Handles one frame from the server.
 * @throws ProtocolError if the frame is invalid, which ends the connection
 */
export function receive(
  seat: ClientSeat,
  applicant: Applicant,
  frame: Frame,
  { send, applyAgain }: Replies,
): void {
  // The server checks the user before it sends anything about the session, so any frame here
  // confirms the user.
  if (seat.isUnconfirmed) restoreStoredSession(seat, applicant);
  if (seat.isClosed) return;
  const { version, hello } = applicant;
  const { welcome, roles } = seat;
  if (frame.type === "refusal") {
    const wanted = versionOf(seat.protocol, frame.digest);
    if (wanted !== undefined && wanted !== version) return applyAgain(wanted);
    // Store the refusal only if no abort is recorded, because a recorded abort explains the failure
    // better.
    if (frame.hasFailed === true && roles?.aborted.length === 0) seat.stored?.keepFrame(frame);
    return closeRefused(seat, frame);
  }
  // A client without the session's version connects only to check that it may abort the session.
  if (isOutdated(applicant) && !seat.isEnded) return seat.moveConnection({ type: "recognised" });
  if (frame.type === "welcome") onWelcome(seat, applicant, frame, send);
  // Ignore frames before the welcome, and after a run has ended without a session and is only
  // notifying the server.
  else if (welcome === undefined || (seat.isEnded && roles === undefined)) return;
  if (frame.type === "events") onEvents(seat, frame);
  if (frame.type === "roster" && welcome !== undefined) {
    const isValid =
      roles === undefined
        ? isValidRoster(version, hello, welcome, frame)
        : sameValue([frame.parties, frame.params], [roles.roster.parties, roles.roster.params]);
    if (!isValid) throw invalidMessage("roster");
    if (roles === undefined) beginRoles(seat, applicant, frame);
  }
}

/**
 * Handles a login that the server denies before a stored session's roles have started. The stored
 * session stays untouched. If it is another user's, the handshake tries the next one, and otherwise
 * the run pauses. Returns false, and does nothing, if there is no stored session or the run was
 * already admitted, started or ended.
 */
export function onDenied(seat: ClientSeat, refusal: Frame<"refusal">): boolean {
  if (!seat.stored || seat.wasAdmitted || seat.roles?.run || seat.isEnded) return false;
  seat.moveRun(refusal.isOtherUser === true ? "otherUserFound" : "loginDenied");
  // Forget the identity, roles and outgoing events that were restored from the stored session.
  seat.applicant = undefined;
  seat.roles = undefined;
  seat.link.rebase(0, []);
  if (refusal.isOtherUser !== true) handleFailure(seat, refused(refusal), true);
  seat.changes.notify();
  return true;
}

/**
 * Stores the server's welcome, and resumes the exchange of events. Without a room, the parties are
 * now known, so it also sets up the roles.
 */
function onWelcome(
  seat: ClientSeat,
  applicant: Applicant,
  frame: Frame<"welcome">,
  send: (frame: Frame) => void,
): void {
  const { version, hello } = applicant;
  const { room, params } = seat.options;
  const { user, owner, reauthenticates = false } = frame;
  // Keep the session's first welcome, and update only its fields about the login.
  const welcome = { ...(seat.welcome ?? frame), user, reauthenticates, ...present({ owner }) };
  if (seat.socket?.greeting) seat.stored?.keepCredential(seat.socket.greeting);
  seat.stored?.keepFrame(welcome);
  seat.welcome = welcome;
  seat.hasEffects = frame.hasEffects;
  seat.moveConnection({ type: "welcomed" });
  seat.roles?.reconnected(frame.have);
  if (room !== undefined && seat.roles === undefined) keepUntilRoomEnds(seat, applicant);
  if (room === undefined && seat.roles === undefined && !seat.isEnded)
    beginRoles(
      seat,
      applicant,
      pairRoster(version, hello, welcome, encodeParams(version, params ?? {})),
    );
  // Send events and acknowledgements only after they are stored, so that a restart cannot lose
  // anything the server has seen.
  seat.link.attach((events) => {
    const waiting = room === undefined ? undefined : seat.roles?.waiting;
    seat.afterWriting(() => send({ ...events, ...present({ waiting }) }));
  }, frame.have);
}

/** Admits the other parties' events, and closes the connection once both sides have everything. */
function onEvents(seat: ClientSeat, frame: Frame<"events">): void {
  const { link, roles } = seat;
  // Write the session's opening event locally before admitting any event, so that no peer can open
  // a different session.
  if (roles?.party.session === undefined) roles?.start();
  link.receive(frame);
  roles?.noteStalls(frame);
  link.received = (frame.from ?? link.received) + frame.events.length;
  if (frame.events.length > 0 && roles?.party.receiveBytes(frame.events) !== true)
    throw invalidMessage("event");
  roles?.dropPassed();
  // Believe that every party has ended (`isOver`) only after the frame's events have been
  // validated.
  const isOver = frame.isOver === true && frame.hasMore !== true;
  seat.moveConnection({ type: "received", heard: isOver ? "end" : "events" });
  // A resumed session starts only here, after catching up, so that it does not act on stale state.
  roles?.start();
  roles?.reportWait?.();
  const haveOthersFinished = seat.options.room === undefined ? link.isPeerDone : isOver;
  if (link.isDone && link.isDelivered && haveOthersFinished) close(seat, "finished");
}
