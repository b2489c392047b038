/**
 * Finds the user's session in the folder where the client stores its sessions, or starts a new one,
 * and waits until the server admits the client. Several users can share a folder, so a stored
 * session may turn out to be *foreign*, and the next is then tried. `seat` is the session's mutable
 * state.
 */
import { loadSuite } from "../../../runtime/crypto/hpke-load.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { awaitDownload, downloadError } from "../../../runtime/platform/download.ts";
import { isSuperseded } from "../../../runtime/platform/tab-database.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { applicantFor, isOutdated } from "../applicant.ts";
import type { Applicant } from "../applicant.ts";
import {
  cancelled,
  endedElsewhere,
  otherVersion,
  withResumeAdvice,
  slowHandshake,
} from "../errors.ts";
import { requireNewSession } from "../options.ts";
import { openFolder } from "../folder/open.ts";
import type { StoredSession } from "../folder/session.ts";
import { restoreStoredSession } from "./begin.ts";
import {
  ABORT_SECONDS,
  FAREWELL_SECONDS,
  hangUp,
  leave,
  handleFailure,
  pause,
  supersede,
} from "./closing.ts";
import { dial } from "./dial.ts";
import type { ClientSeat, Superseded } from "./seat.ts";

interface HandshakeState {
  /** The epoch at which the handshake times out. */
  readonly deadline: number;
  /** The handshake timeout in seconds, for the error message. */
  readonly seconds: number;
  /** The keys of the stored sessions that have turned out to belong to other users. */
  readonly foreign: Set<string>;
}

export async function handshake(seat: ClientSeat): Promise<void> {
  const { time, handshakeTimeout = 60 } = seat.options;
  const seconds = epochsOf("handshakeTimeout", handshakeTimeout, time);
  const deadline = secondAfter(time, seconds);
  // Set a dummy timer, so that an invalid clock throws here instead of in a socket's listener.
  time.at(deadline, () => undefined)();
  const attempt: HandshakeState = { deadline, seconds, foreign: new Set() };
  await requestAdmission(seat, attempt);
  while (seat.run === "foreign" && seat.stored !== undefined && !seat.isClosed) {
    attempt.foreign.add(seat.stored.key);
    await seat.stored.close(false);
    seat.stored = undefined;
    await requestAdmission(seat, attempt);
  }
}

/**
 * Opens the next candidate session in the folder, or a new one, and asks the server to admit the
 * client to it.
 */
async function requestAdmission(seat: ClientSeat, attempt: HandshakeState): Promise<void> {
  const { folder, signal } = seat.options;
  if (folder !== undefined) await openNextStored(seat, folder, attempt);
  const applicant = await applicantFor(seat.protocol, seat.options, seat.stored, (secret) =>
    sealingKey(seat, secret, attempt.deadline),
  );
  if (isOutdated(applicant) && !seat.isClosed)
    return abortOutdatedSession(seat, applicant, attempt);
  if (!seat.isUnconfirmed) restoreStoredSession(seat, applicant);
  // Connect even if the run is already cancelled, so that the server learns that the stored session
  // is aborted.
  if (!signal.aborted || seat.welcome !== undefined)
    await connectAndAwaitAnswer(seat, applicant, attempt);
}

/**
 * Connects, and waits until the server admits the client or calls the session foreign. A timeout
 * pauses or fails the run.
 */
async function connectAndAwaitAnswer(
  seat: ClientSeat,
  applicant: Applicant,
  attempt: HandshakeState,
): Promise<void> {
  const { signal, time, credential } = seat.options;
  const isAnswered = (): boolean => seat.isOnline || seat.run === "foreign";
  dial(seat, applicant);
  if (await seat.until(isAnswered, signal, attempt.deadline)) return;
  if (signal.aborted) {
    // The run was cancelled, but only a session's own user may cancel it, so wait briefly for the
    // server to confirm the user. Even without a credential, the server may identify users by a
    // cookie.
    const mayBeForeign = seat.stored?.welcome !== undefined && credential === undefined;
    const wait = seat.isUnconfirmed ? FAREWELL_SECONDS : mayBeForeign ? ABORT_SECONDS : 0;
    const isAnsweredOrLost = (): boolean => isAnswered() || seat.connection.phase === "redialling";
    if (wait > 0) await seat.until(isAnsweredOrLost, undefined, time.epoch() + wait);
    if (seat.run === "unconfirmed") handleFailure(seat, cancelled(signal), true);
    return;
  }
  // The handshake has timed out. For a stored session, prefer the socket's own error if it has one.
  const isUnreachable = seat.welcome !== undefined && seat.socket?.isFailing === true;
  handleFailure(seat, isUnreachable ? seat.socket?.failure : slowHandshake(attempt.seconds), true);
}

/**
 * Aborts a stored session whose version this client lacks, and notifies the server. Otherwise a
 * server with a store would keep waiting for the client. It throws `Outdated`, but returns without
 * aborting if the server has not confirmed that the session is this user's.
 */
async function abortOutdatedSession(
  seat: ClientSeat,
  applicant: Applicant,
  attempt: HandshakeState,
): Promise<void> {
  const stored = seat.stored;
  // An abort cannot be taken back, so first ask the server if the session may be another user's or
  // may still be in its store. The abort then goes over a second connection.
  if (seat.isUnconfirmed || (seat.welcome?.isDurable === true && stored?.refusal === undefined)) {
    await connectAndAwaitAnswer(seat, applicant, attempt);
    seat.pausing.signal.throwIfAborted();
    if (seat.isUnconfirmed) return;
    hangUp(seat);
    seat.moveConnection({ type: "dropped" });
  }
  seat.moveRun("versionMissing");
  const dropped = stored?.dropped?.counts[seat.welcome?.client ?? ""] ?? 0;
  seat.link.rebase(dropped, (await stored?.decline(applicant, seat.options)) ?? []);
  dial(seat, applicant);
  await leave(seat);
  throw otherVersion(seat.protocol.name, stored?.roster !== undefined);
}

/**
 * Derives the client's public encryption key, after a browser has downloaded the encryption code.
 * Returns `undefined` for a cancelled run, which needs no key to abort.
 */
async function sealingKey(
  seat: ClientSeat,
  secret: Uint8Array,
  epoch: number,
): Promise<Uint8Array | undefined> {
  const { signal, time } = seat.options;
  try {
    const stop = anySignal([signal, seat.pausing.signal]);
    const suite = await awaitDownload(loadSuite(), { signal: stop, deadline: { time, epoch } });
    if (suite === undefined) throw downloadError("encryption");
  } catch (error) {
    if (signal.aborted) return undefined;
    handleFailure(seat, error, true);
    throw error;
  }
  return sealingKeyOf(secret);
}

/**
 * Opens the best stored session that is not known to belong to another user, and notes whether the
 * server must confirm its user first.
 */
async function openNextStored(
  seat: ClientSeat,
  folder: string,
  { deadline, foreign }: HandshakeState,
): Promise<void> {
  const { room, roles, params, credential, time, signal } = seat.options;
  const { predecessor } = seat;
  const stored = await openFolder({
    folder,
    protocol: seat.protocol.name,
    room,
    roles,
    params,
    credential,
    foreign,
    key: predecessor?.key,
    time,
    deadline,
    signal: anySignal([signal, seat.pausing.signal]),
    isLeaving: () => signal.aborted || seat.isClosed || seat.isEnded,
    onError: (error) => pause(seat, withResumeAdvice(error)),
    onLoss: (error) => (isSuperseded(error) ? supersede : pause)(seat, error),
  });
  // A run never moves on to a second session, in which its `once` actions would run again.
  if (predecessor !== undefined && !isSameSession(stored, predecessor)) {
    await stored.close(stored.identity === undefined);
    throw endedElsewhere();
  }
  seat.stored = stored;
  seat.welcome = seat.stored.welcome;
  seat.link.received = seat.stored.received;
  seat.hasEffects = seat.welcome?.hasEffects ?? false;
  const needsCheck =
    seat.welcome !== undefined &&
    (seat.welcome.reauthenticates === true || seat.isOtherLogin(credential));
  seat.moveRun(needsCheck ? "openedUnchecked" : "openedOwn");
  if (seat.stored.roster === undefined) requireNewSession(seat.protocol, seat.options);
}

function isSameSession({ identity }: StoredSession, { token }: Superseded): boolean {
  return identity !== undefined && (token === undefined || sameValue(identity.token, token));
}
