/**
 * Sets up a client's roles once the session's roster (its parties and params) is known, from the
 * server or from the folder in which the client stores its sessions. `seat` is the session's
 * mutable state, and an `Applicant` holds the client's keys, protocol version and `hello` frame.
 */
import type { Notice } from "../../../runtime/session/observe/notices.ts";
import { longestAbsence, UNKNOWN_DATE } from "../../../runtime/session/role/duration.ts";
import { isOutdated } from "../applicant.ts";
import type { Applicant } from "../applicant.ts";
import { ClientRoles } from "../roles.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { closeRefused } from "./closing.ts";
import { serverState } from "./outcome.ts";
import type { ClientSeat } from "./seat.ts";

/**
 * Resumes the session that an earlier run stored: recreates its roles, and closes it again if the
 * server had refused it. It also records that the session belongs to the current user, so callers
 * must have established that.
 */
export function restoreStoredSession(seat: ClientSeat, applicant: Applicant): void {
  const { roster, refusal } = seat.stored ?? {};
  seat.moveRun("userConfirmed");
  // Without the protocol version that the stored session runs, the client cannot create its roles.
  if (isOutdated(applicant)) return;
  if (roster !== undefined) beginRoles(seat, applicant, roster);
  if (refusal !== undefined) closeRefused(seat, refusal);
}

/**
 * Creates the client's roles for the session's roster (its parties and params), and stores the
 * roster in the client's folder. It does not start the roles.
 */
export function beginRoles(
  seat: ClientSeat,
  { version, device }: Applicant,
  roster: Frame<"roster">,
): void {
  const { stored, link } = seat;
  seat.roles = new ClientRoles({
    protocol: seat.protocol,
    version,
    options: seat.options,
    roster,
    device: { ...device, id: seat.welcome?.client ?? "" },
    link,
    stored,
    off: seat.pausing.signal,
    isOffline: () => !seat.isOnline && !seat.isClosed,
    serverState: () => serverState(seat),
    observe: (notice) => notifyObserver(seat, notice),
  });
  if (stored?.roster === undefined) stored?.keepFrame(roster);
}

/**
 * Keeps the stored session of a room that has not begun. The server does not tell the room's
 * deadline, and can begin the session at any time until then, also while the client is offline.
 */
export function keepUntilRoomEnds(seat: ClientSeat, { version }: Applicant): void {
  const {
    stored,
    options: { roles, time },
  } = seat;
  if (stored === undefined) return;
  const session = { params: undefined, participants: {} };
  const { date, span } = longestAbsence({ scripts: version.scripts, session }, roles);
  stored.keepUntil(Math.max(time.epoch() + UNKNOWN_DATE, date) + span);
}

function notifyObserver(seat: ClientSeat, notice: Notice): void {
  const { observe, signal } = seat.options;
  try {
    observe?.(notice);
  } catch (error) {
    // Swallow an observer's error during a cancellation, which runs in an event listener where
    // nothing could catch it.
    if (!signal.aborted && !seat.isClosed) throw error;
  }
}
