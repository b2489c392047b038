/**
 * Opens a client's socket, and decides how it greets the server and how long it keeps trying.
 * `seat` is the session's mutable state, and `applicant` has the client's keys and `hello` frame.
 *
 * A run is one call of `connect`. A session can outlast it if the client stores the session in its
 * folder (`seat.stored`), and can outlast a server process if the server has a store
 * (`welcome.isDurable`). A room is a session that several clients share.
 */
import { isError } from "../../../dsl/support/built-ins.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { applicantFor, isOutdated } from "../applicant.ts";
import type { Applicant } from "../applicant.ts";
import { invalid } from "../errors.ts";
import { ClientSocket } from "../socket.ts";
import { RESUME_SECONDS, subprotocolOf } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { close, hangUp, handleFailure } from "./closing.ts";
import { onDenied, receive } from "./frames.ts";
import type { ClientSeat } from "./seat.ts";

/**
 * Connects to the server, or sends a new greeting if a socket already exists. Does nothing once the
 * connection is closed for good.
 */
export function dial(seat: ClientSeat, applicant: Applicant): void {
  if (seat.isClosed) return;
  seat.applicant = applicant;
  // Reuse the open connection, because the server has already authenticated it and its credential
  // may be single-use.
  if (seat.socket !== undefined) return seat.socket.greet();
  const { url, time, credential } = seat.options;
  const link = seat.link;
  try {
    seat.socket = new ClientSocket({
      url,
      subprotocol: subprotocolOf(seat.protocol),
      time,
      credential,
      greeting: (current) => seat.applicant && greeting(seat, seat.applicant, current),
      afterWriting: (send) => seat.afterWriting(send),
      onDenied: (refusal) => onDenied(seat, refusal),
      // An events frame, even an empty one, serves as the ping.
      ping: () => link.flush(),
      // Keep reconnecting past the usual limit if a server with a store keeps the session for roles
      // that still run, or if this run has yet to reach the server about a stored, unfinished
      // session.
      isPatient: (wasAdmitted) =>
        wasAdmitted
          ? seat.welcome?.isDurable === true && areRolesRunning(seat)
          : seat.welcome !== undefined && !seat.hasAllEvents(),
      // Retry a refused `resume` only if the same login may yet succeed (it is not `isDenied`) and
      // the client still needs events. After `RESUME_SECONDS`, stop once a role's deadline has
      // passed.
      retriesAfterRefusal: ({ code, isDenied }, seconds) =>
        isDenied !== true &&
        // On a first connection, fail at once for `Outdated`, which needs a deployment, and for
        // `NotAdmitted`, which may be a bad credential.
        ((code !== "Outdated" && code !== "NotAdmitted") || seat.wasAdmitted) &&
        !seat.hasAllEvents() &&
        (seconds < RESUME_SECONDS || seat.roles?.isOverdue !== true),
      onLoss: () => {
        seat.moveConnection({ type: "dropped" });
        link.detach();
        seat.changes.notify();
      },
      onFailure: (error, isTemporary) => handleFailure(seat, error, isTemporary),
      onFrame: (frame, send) => {
        if (!seat.isClosed && seat.applicant)
          receive(seat, seat.applicant, frame, {
            send,
            applyAgain: (version) => applyAgain(seat, version),
          });
        seat.changes.notify();
      },
    });
  } catch (error) {
    throw invalid(
      "cannot open a WebSocket",
      isError(error) && error.name === "SecurityError"
        ? "Use a wss URL on an https page"
        : "See this error's cause",
      error,
    );
  }
}

/**
 * Returns the first frame for a connection: `hello` until the server has welcomed the client, and
 * `resume` afterwards. In a `resume`, `isOutdated` says that the client lacks the session's
 * version, and `isLeaving` that it only reports that its run is over. A server that lacks the
 * version uses both to decide whether the client should keep the session and retry.
 */
function greeting(
  seat: ClientSeat,
  applicant: Applicant,
  credential: string | undefined,
): Frame<"hello" | "resume"> {
  if (seat.welcome === undefined) return applicant.hello;
  const { token, room, roles } = applicant.hello;
  // Tell the server whether this is still the login that it admitted to the session.
  const isKnown = seat.wasAdmitted || !seat.isOtherLogin(credential);
  return {
    type: "resume",
    token,
    have: seat.link.received,
    login: { isKnown, roles, ...present({ room, user: seat.welcome.user }) },
    ...present({
      isOutdated: isOutdated(applicant) || undefined,
      isLeaving: seat.isEnded || seat.options.signal.aborted || undefined,
    }),
  };
}

/** Reconnects with another protocol version, to join a room that was opened under that version. */
function applyAgain(seat: ClientSeat, { digest }: AnyProtocol): void {
  hangUp(seat);
  applicantFor(seat.protocol, seat.options, seat.stored, sealingKeyOf, digest)
    .then((applicant) => dial(seat, applicant))
    .catch((error: unknown) => close(seat, "failed", error));
}

/**
 * Returns true while the roles are still running. A session in a folder stops counting as running
 * once a deadline has passed, since a later run can resume it.
 */
function areRolesRunning(seat: ClientSeat): boolean {
  const isOverdueInFolder = seat.stored !== undefined && seat.roles?.isOverdue === true;
  return (
    seat.roles !== undefined && !seat.link.isDone && !seat.roles.haveReturned && !isOverdueInFolder
  );
}
