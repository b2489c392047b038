/**
 * The rules by which a room, a named session of several clients, fills until it can begin. Each
 * client takes a *seat*, whose `owner` is the hash of its user's id. A seat `isDurable` if its
 * client stores its session in a folder, and so can return after a reload. The room is *gathering*
 * until it begins or ends. The rules are pure functions on the session's stored state (`Manifest`).
 *
 * A user may come back with another client. Suppose that Ann takes a seat in a browser with a
 * folder, goes offline, and enters again from a page without one. The page *borrows* her seat, and
 * the earlier one is kept in `displaced`. If the browser returns before the session begins, it gets
 * the seat back.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { longestSilence, sessionDuration } from "../../../runtime/session/role/duration.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { encodeParams, sessionOf } from "../../wire/opening.ts";
import type { Roster } from "../../wire/opening.ts";
import * as refusals from "./refusals.ts";
import type { Refusal } from "./refusals.ts";
import { SERVER } from "../../wire/roles.ts";
import { isAway, isGathering, isOpen, ownParties, withEnding } from "./manifest.ts";
import type { Ending, Manifest, Room, Seat } from "./manifest.ts";
import { RESUME_SECONDS } from "../../wire/web-frames.ts";

/** The server's protocol and key, which together with the manifest determine a room's session. */
export interface Venue {
  /**
   * The protocol version that the room runs. Absent if this process lacks it, in which case it can
   * only end the room.
   */
  readonly protocol: AnyProtocol | undefined;
  readonly serverKey: Uint8Array;
}

/**
 * A client that asks to enter a room, with the seat that it would take and the `digest` of its
 * protocol version.
 */
export interface Entrant {
  readonly seat: Seat;
  readonly digest: string;
  /** The encoded params that the client passed, in hex. */
  readonly params: string | undefined;
  /** True if the client's user has reached the limit on open sessions. */
  readonly isAtLimit?: boolean;
}

const MAX_FORMER_TOKENS = 8;
const NO_PARAMS: Ending = {
  code: "InvalidInput",
  reason: "Declined",
  why: "no client of the room passed its params",
  todo: "Pass params to connect in at least one client",
};

/**
 * Seats a client in the room, or returns why it cannot enter. A client that already has a seat
 * keeps it. A new one takes over an offline seat of the same user and roles. An anonymous client
 * does that only if one of its roles is full.
 */
export function withClientSeated(
  manifest: Manifest,
  entrant: Entrant,
  now: number,
): Manifest | Refusal {
  const { seat, digest, params } = entrant;
  const seated = manifest.seats.find(({ token }) => token === seat.token);
  if (seated !== undefined) return seated.owner === seat.owner ? manifest : refusals.OTHER_USER;
  if (!isInvited(manifest, seat)) return refusals.NOT_INVITED;
  if (manifest.room === undefined || !isGathering(manifest)) return refusals.ROOM_BEGUN;
  if (entrant.isAtLimit === true && manifest.seats.every(({ owner }) => owner !== seat.owner))
    return refusals.TOO_MANY_OF_USER;
  const { sizes } = manifest.room;
  const fullRole = (seats: readonly Seat[]): string | undefined =>
    sizes.find(
      ({ role, max }) => seat.roles.includes(role) && seatsWithRole(seats, role).length >= max,
    )?.role;
  // Find an offline seat to replace, since a page without a folder returns from a reload as a new
  // client.
  const earlier = manifest.seats.find((other) => isAway(other, now) && mayReplace(seat, other));
  const mayTakeOver = seat.owner !== undefined || fullRole(manifest.seats) !== undefined;
  const rest = withoutSeats(manifest, (other) => mayTakeOver && other === earlier);
  const taken = fullRole(rest.seats);
  if (taken !== undefined) return refusals.roleTaken(taken);
  const own = rest.seats.filter(({ owner }) => owner !== undefined && owner === seat.owner);
  const duplicateRole = seat.roles.find((role) => seatsWithRole(own, role).length > 0);
  if (duplicateRole !== undefined) return refusals.alreadyMember(duplicateRole);
  if (rest.seats.some(({ key }) => key === seat.key)) return refusals.INVALID_GREETING;
  if (digest !== manifest.digest) return { ...refusals.ROOM_VERSION, digest: manifest.digest };
  // All clients must agree on the params. A client with other params is therefore accepted only if
  // the room's came from just the seat that it replaces, in which case `rest` has none.
  const keepsParams = params === undefined || params === (manifest.room.params ?? params);
  const agreed = (keepsParams ? manifest : rest).room?.params ?? params;
  if (params !== undefined && params !== agreed) return refusals.OTHER_PARAMS;
  const seats = [
    ...rest.seats,
    mayTakeOver && earlier ? replacementSeat(earlier, seat, keepsParams) : seat,
  ];
  return { ...rest, room: { ...manifest.room, params: agreed }, seats };
}

/**
 * Returns true if the client may take its roles. A role for which `service.start` named users is
 * reserved for them.
 */
function isInvited({ start, room }: Manifest, { roles, owner }: Seat): boolean {
  if (start === undefined) return true;
  return roles.every((role) => {
    const named = start.users.filter((user) => user.role === role);
    const mayTakeRole = named.length === 0 || named.some((user) => user.owner === owner);
    return mayTakeRole && room?.sizes.some((size) => size.role === role) === true;
  });
}

/**
 * Returns the seat of a client that replaces the same user's earlier one. If the earlier client can
 * resume and the new one cannot, the seat is only borrowed: the earlier seat is kept in
 * `displaced`, and its client may reclaim it. The earlier seat is not kept if the new client has
 * changed the room's params.
 */
function replacementSeat(earlier: Seat, seat: Seat, keepsParams: boolean): Seat {
  const { token, isDurable, formerTokens = [] } = earlier;
  const lender = isDurable ? earlier : earlier.displaced;
  return {
    ...seat,
    hasParams: seat.hasParams ?? earlier.hasParams,
    displaced: keepsParams && !seat.isDurable ? lender : undefined,
    formerTokens: [...formerTokens, ...(isDurable ? [token] : [])].slice(-MAX_FORMER_TOKENS),
  };
}

/**
 * Finds the seat that has this resumption token. If another client of the same user has taken the
 * seat over, it returns the earlier seat if that was only borrowed, and otherwise a copy of the new
 * seat with this token and no credential.
 */
export function seatOf(seats: readonly Seat[], token: string): Seat | undefined {
  const own = seats.find((seat) => seat.token === token);
  const successor = seats.find(({ formerTokens }) => formerTokens?.includes(token) === true);
  if (own !== undefined || successor === undefined) return own;
  return successor.displaced?.token === token
    ? successor.displaced
    : { ...successor, token, credential: undefined };
}

/**
 * Gives a seat in a room back to the displaced client with this token, unless the session has
 * begun.
 */
export function withSeatReclaimed(manifest: Manifest, token: string): Manifest {
  const isLent = ({ displaced }: Seat): boolean => displaced?.token === token;
  if (!isGathering(manifest)) return manifest;
  return withSeats(
    manifest,
    manifest.seats.map((seat) => (isLent(seat) ? (seat.displaced ?? seat) : seat)),
  );
}

/** Applies the rules of a room that is filling, or in which only the clients have steps left. */
export function advanceRoom(manifest: Manifest, venue: Venue, now: number): Manifest {
  return withSilence(advanceGathering(manifest, venue, now), venue);
}

/**
 * Stores how long the clients may be silent, once no timer of the server's roles can end the room.
 * It also adds that to a room from an earlier release, whose write then corrects its due time.
 */
function withSilence(manifest: Manifest, { protocol, serverKey }: Venue): Manifest {
  const { room, session: id, isDone } = manifest;
  if (!room || room.silence || !protocol || id === undefined || !isDone || !isOpen(manifest))
    return manifest;
  const parties = partiesOf(manifest, serverKey);
  const roster = { parties, params: paramsOf(room, protocol) };
  const session = sessionOf(protocol, new PartyLedger(parties, SERVER).ledger, roster, true);
  const silence = longestSilence({ scripts: protocol.scripts, session });
  return { ...manifest, room: { ...room, silence } };
}

/**
 * Frees the seats of clients that will not return, and begins the session once every role has its
 * `max` of clients. At the room's deadline `min` is enough, and otherwise the room ends. A room
 * that everyone has left ends too, unless `service.start` created it.
 */
export function advanceGathering(given: Manifest, venue: Venue, now: number): Manifest {
  if (given.room === undefined || !isGathering(given)) return given;
  const manifest = withSeatsVacated(
    given,
    (seat) => seat.ending !== undefined || seatExpiryTime(seat) <= now,
  );
  const { sizes, deadline } = given.room;
  if (manifest.seats.length === 0 && manifest.start === undefined)
    return withEnding({ reason: "Disconnected", why: "everyone left the room" })(manifest);
  // Do not begin with an offline client that does not store its session, since it may be gone for
  // good.
  const ready = withSeatsVacated(manifest, (seat) => !seat.isDurable && isAway(seat, now));
  const rolesBelow = (bound: "min" | "max"): readonly string[] =>
    sizes.filter((size) => seatsWithRole(ready.seats, size.role).length < size[bound]).map(roleOf);
  const { protocol, serverKey } = venue;
  const missing = rolesBelow(now < deadline ? "max" : "min");
  if (missing.length === 0 && protocol !== undefined)
    return withSessionBegun(ready, protocol, serverKey, now);
  if (now < deadline) return manifest;
  return withEnding({
    code: "Aborted",
    reason: "Timeout",
    why: `its room still lacked ${missing.join(", ") || "a server with its version"} at the server's roomTimeout`,
  })(manifest);
}

/**
 * Returns the next time at which a room that is still filling, or one of its seats, expires, so
 * that `advanceGathering` may change the manifest.
 */
export function gatheringTime({ room, seats }: Manifest): number {
  return Math.min(room?.deadline ?? Infinity, ...seats.map(seatExpiryTime));
}

/** Returns the roles that can take more clients. */
export function vacancies({ room, seats }: Manifest): readonly string[] {
  const sizes = room?.sizes ?? [];
  return sizes.filter(({ role, max }) => seatsWithRole(seats, role).length < max).map(roleOf);
}

/**
 * Lists the session's parties that have a role, the server's and the clients', with their public
 * keys.
 */
export function partiesOf(manifest: Manifest, serverKey: Uint8Array): Roster["parties"] {
  const keys = { key: toHex(serverKey), sealingKey: manifest.sealingKey };
  return [...ownParties(manifest).map((party) => ({ ...keys, ...party })), ...manifest.seats]
    .filter(({ roles }) => roles.length > 0)
    .map(({ id, roles, key, sealingKey }) => ({
      id,
      roles: [...roles],
      key: fromHex(key),
      ...present({ sealingKey: sealingKey === undefined ? undefined : fromHex(sealingKey) }),
    }));
}

/**
 * Begins a full room's session by fixing its parties and params, which determine its id. Ends the
 * room if nobody has passed the params that it needs.
 */
function withSessionBegun(
  manifest: Manifest,
  protocol: AnyProtocol,
  serverKey: Uint8Array,
  now: number,
): Manifest {
  if (manifest.room === undefined) return manifest;
  try {
    const params = paramsOf(manifest.room, protocol);
    const parties = partiesOf(manifest, serverKey);
    const session = sessionOf(protocol, new PartyLedger(parties, SERVER).ledger, {
      parties,
      params,
    });
    const seats = manifest.seats.map((seat) =>
      isAway(seat, now) ? seat : { ...seat, awayAt: undefined },
    );
    const room = {
      ...manifest.room,
      params: toHex(params),
      duration: durationOf(protocol, session),
    };
    return { ...manifest, room, seats, session: session.id, activeAt: now };
  } catch (error) {
    // Each client's keys and params were validated when it entered, so this error can only mean
    // that nobody passed the params.
    if (!(error instanceof ProtocolError)) throw error;
    return withEnding(NO_PARAMS)(manifest);
  }
}

/**
 * Returns the session's maximum duration, or `undefined` if it is unbounded or the params make it
 * invalid, which the roles then report.
 */
function durationOf({ scripts }: AnyProtocol, session: Session): number | undefined {
  try {
    const seconds = sessionDuration({ scripts, session });
    return Number.isFinite(seconds) ? Math.ceil(seconds) : undefined;
  } catch {
    return undefined;
  }
}

function paramsOf({ params }: Room, protocol: AnyProtocol): Uint8Array {
  return params === undefined ? encodeParams(protocol, {}) : fromHex(params);
}

/**
 * Removes the matching seats from a room. A seat that one of a user's clients has borrowed from
 * another goes back to that client instead, unless that matches too.
 */
function withSeatsVacated(manifest: Manifest, isGone: (seat: Seat) => boolean): Manifest {
  const seats = manifest.seats.map((seat) => (isGone(seat) ? (seat.displaced ?? seat) : seat));
  return withoutSeats(withSeats(manifest, seats), isGone);
}

function withoutSeats(manifest: Manifest, isGone: (seat: Seat) => boolean): Manifest {
  return withSeats(
    manifest,
    manifest.seats.filter((seat) => !isGone(seat)),
  );
}

/**
 * Replaces a room's seats. The room's params are cleared when the last client that passed them
 * leaves.
 */
function withSeats(manifest: Manifest, seats: readonly Seat[]): Manifest {
  if (manifest.room === undefined || manifest.seats.every((seat, at) => seat === seats[at]))
    return manifest;
  const params = seats.some(({ hasParams }) => hasParams === true)
    ? manifest.room.params
    : manifest.start?.params;
  return { ...manifest, seats, room: { ...manifest.room, params } };
}

/**
 * Returns true if a new client may take over another's offline seat. Both must have the same user
 * and roles. Anonymous clients cannot be told apart, so an anonymous seat is taken only if its
 * client cannot resume.
 */
function mayReplace(seat: Seat, other: Seat): boolean {
  const isSameUserAndRoles = seat.owner === other.owner && seat.roles.join() === other.roles.join();
  return isSameUserAndRoles && (seat.owner !== undefined || !other.isDurable);
}

/** Returns when an offline client loses its seat, which is never if it can resume. */
function seatExpiryTime({ isDurable, awayAt = Infinity }: Seat): number {
  return isDurable ? Infinity : awayAt + RESUME_SECONDS;
}

function seatsWithRole(seats: readonly Seat[], role: string): readonly Seat[] {
  return seats.filter(({ roles }) => roles.includes(role));
}

function roleOf({ role }: { readonly role: string }): string {
  return role;
}
