/** How a room fills, from its first client until its session begins. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { sessionDuration } from "../../../runtime/session/role/duration.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { encodeParams, sessionOf } from "../../wire/opening.ts";
import type { Roster } from "../../wire/opening.ts";
import * as refusals from "./refusals.ts";
import type { Refusal } from "./refusals.ts";
import { SERVER } from "../../wire/roles.ts";
import { isAway, isGathering, ownParties, withEnding } from "./head.ts";
import type { Ending, Head, Room, Seat } from "./head.ts";
import { RESUME_SECONDS } from "../../wire/web-frames.ts";

/** What a room's session follows from, beside its head. */
export interface Venue {
  /** Absent if this process lacks the room's version. It can then only end the room. */
  readonly protocol: AnyProtocol | undefined;
  readonly serverKey: Uint8Array;
}

export interface Entrant {
  readonly seat: Seat;
  readonly digest: string;
  /** In hex. */
  readonly params: string | undefined;
  /** Its user may enter no further session. */
  readonly isAtLimit?: boolean;
}

const MAX_FORMER_TOKENS = 8;
const NO_PARAMS: Ending = {
  code: "InvalidInput",
  reason: "Declined",
  why: "no client of the room passed its params",
  todo: "Pass params to connect in at least one client",
};

/** The room with the entrant, or why it cannot enter. */
export function entered(head: Head, entrant: Entrant, now: number): Head | Refusal {
  const { seat, digest, params } = entrant;
  const seated = head.seats.find(({ token }) => token === seat.token);
  if (seated !== undefined) return seated.owner === seat.owner ? head : refusals.OTHER_USER;
  if (!isInvited(head, seat)) return refusals.NOT_INVITED;
  if (head.room === undefined || !isGathering(head)) return refusals.ROOM_BEGUN;
  if (entrant.isAtLimit === true && head.seats.every(({ owner }) => owner !== seat.owner))
    return refusals.TOO_MANY_OF_USER;
  const { sizes } = head.room;
  const fullRole = (seats: readonly Seat[]): string | undefined =>
    sizes.find(({ role, max }) => seat.roles.includes(role) && players(seats, role).length >= max)
      ?.role;
  // A page without a folder comes back from a reload as a new client.
  const earlier = head.seats.find((other) => isAway(other, now) && mayReplace(seat, other));
  const isReplaced = seat.owner !== undefined || fullRole(head.seats) !== undefined;
  const rest = without(head, (other) => isReplaced && other === earlier);
  const taken = fullRole(rest.seats);
  if (taken !== undefined) return refusals.roleTaken(taken);
  const own = rest.seats.filter(({ owner }) => owner !== undefined && owner === seat.owner);
  const twice = seat.roles.find((role) => players(own, role).length > 0);
  if (twice !== undefined) return refusals.alreadyMember(twice);
  if (rest.seats.some(({ key }) => key === seat.key)) return refusals.INVALID_GREETING;
  if (digest !== head.digest) return { ...refusals.ROOM_VERSION, digest: head.digest };
  const keepsParams = params === undefined || params === (head.room.params ?? params);
  const agreed = (keepsParams ? head : rest).room?.params ?? params;
  if (params !== undefined && params !== agreed) return refusals.OTHER_PARAMS;
  const seats = [...rest.seats, isReplaced && earlier ? heirOf(earlier, seat, keepsParams) : seat];
  return { ...rest, room: { ...head.room, params: agreed }, seats };
}

/** A role for which `service.start` has named users is theirs alone. */
function isInvited({ start, room }: Head, { roles, owner }: Seat): boolean {
  if (start === undefined) return true;
  return roles.every((role) => {
    const named = start.users.filter((user) => user.role === role);
    const isFree = named.length === 0 || named.some((user) => user.owner === owner);
    return isFree && room?.sizes.some((size) => size.role === role) === true;
  });
}

/** A user who comes back keeps the params, unless they pass others. A client without a folder then only borrows the seat of one with a folder. */
function heirOf(earlier: Seat, seat: Seat, keepsParams: boolean): Seat {
  const { token, isDurable, formerTokens = [] } = earlier;
  const lender = isDurable ? earlier : earlier.displaced;
  return {
    ...seat,
    hasParams: seat.hasParams ?? earlier.hasParams,
    displaced: keepsParams && !seat.isDurable ? lender : undefined,
    formerTokens: [...formerTokens, ...(isDurable ? [token] : [])].slice(-MAX_FORMER_TOKENS),
  };
}

/** The seat that has this token, or had it before another client of its user came. */
export function seatOf(seats: readonly Seat[], token: string): Seat | undefined {
  const own = seats.find((seat) => seat.token === token);
  const heir = seats.find(({ formerTokens }) => formerTokens?.includes(token) === true);
  if (own !== undefined || heir === undefined) return own;
  return heir.displaced?.token === token
    ? heir.displaced
    : { ...heir, token, credential: undefined };
}

/** Gives a borrowed seat back to the client with this token, unless the session has begun. */
export function reclaimed(head: Head, token: string): Head {
  const isLent = ({ displaced }: Seat): boolean => displaced?.token === token;
  if (!isGathering(head)) return head;
  return withSeats(
    head,
    head.seats.map((seat) => (isLent(seat) ? (seat.displaced ?? seat) : seat)),
  );
}

/** Frees the seats of clients that will not come back, and begins or ends the session if it is time. */
export function gathered(given: Head, venue: Venue, now: number): Head {
  if (given.room === undefined || !isGathering(given)) return given;
  const head = vacated(given, (seat) => seat.ending !== undefined || lapseTime(seat) <= now);
  const { sizes, deadline } = given.room;
  if (head.seats.length === 0 && head.start === undefined)
    return withEnding({ reason: "Disconnected", why: "everyone left the room" })(head);
  // A client without a folder may be gone for good.
  const ready = vacated(head, (seat) => !seat.isDurable && isAway(seat, now));
  const lacking = (bound: "min" | "max"): readonly string[] =>
    sizes.filter((size) => players(ready.seats, size.role).length < size[bound]).map(roleOf);
  const { protocol, serverKey } = venue;
  const missing = lacking(now < deadline ? "max" : "min");
  if (missing.length === 0 && protocol !== undefined) return begun(ready, protocol, serverKey, now);
  if (now < deadline) return head;
  return withEnding({
    code: "Aborted",
    reason: "Timeout",
    why: `its room still lacked ${missing.join(", ") || "a server with its version"} at the server's roomTimeout`,
  })(head);
}

/** When `gathered` may next change the head. */
export function gatheringTime({ room, seats }: Head): number {
  return Math.min(room?.deadline ?? Infinity, ...seats.map(lapseTime));
}

/** The roles that can take more clients. */
export function vacancies({ room, seats }: Head): readonly string[] {
  const sizes = room?.sizes ?? [];
  return sizes.filter(({ role, max }) => players(seats, role).length < max).map(roleOf);
}

export function partiesOf(head: Head, serverKey: Uint8Array): Roster["parties"] {
  const keys = { key: toHex(serverKey), sealingKey: head.sealingKey };
  return [...ownParties(head).map((party) => ({ ...keys, ...party })), ...head.seats]
    .filter(({ roles }) => roles.length > 0)
    .map(({ id, roles, key, sealingKey }) => ({
      id,
      roles: [...roles],
      key: fromHex(key),
      ...present({ sealingKey: sealingKey === undefined ? undefined : fromHex(sealingKey) }),
    }));
}

function begun(head: Head, protocol: AnyProtocol, serverKey: Uint8Array, now: number): Head {
  if (head.room === undefined) return head;
  try {
    const params = paramsOf(head.room, protocol);
    const parties = partiesOf(head, serverKey);
    const session = sessionOf(protocol, new PartyLedger(parties, SERVER).ledger, {
      parties,
      params,
    });
    const seats = head.seats.map((seat) =>
      isAway(seat, now) ? seat : { ...seat, awayAt: undefined },
    );
    const room = { ...head.room, params: toHex(params), duration: durationOf(protocol, session) };
    return { ...head, room, seats, session: session.id, activeAt: now };
  } catch (error) {
    // Each client's keys and params were checked when it entered.
    if (!(error instanceof ProtocolError)) throw error;
    return withEnding(NO_PARAMS)(head);
  }
}

/** Nothing if the params make a duration impossible, which the roles then report. */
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

function vacated(head: Head, isGone: (seat: Seat) => boolean): Head {
  const seats = head.seats.map((seat) => (isGone(seat) ? (seat.displaced ?? seat) : seat));
  return without(withSeats(head, seats), isGone);
}

function without(head: Head, isGone: (seat: Seat) => boolean): Head {
  return withSeats(
    head,
    head.seats.filter((seat) => !isGone(seat)),
  );
}

/** The params go with the last client that passed them. */
function withSeats(head: Head, seats: readonly Seat[]): Head {
  if (head.room === undefined || head.seats.every((seat, at) => seat === seats[at])) return head;
  const params = seats.some(({ hasParams }) => hasParams === true)
    ? head.room.params
    : head.start?.params;
  return { ...head, seats, room: { ...head.room, params } };
}

function mayReplace(seat: Seat, other: Seat): boolean {
  const isSame = seat.owner === other.owner && seat.roles.join() === other.roles.join();
  return isSame && (seat.owner !== undefined || !other.isDurable);
}

function lapseTime({ isDurable, awayAt = Infinity }: Seat): number {
  return isDurable ? Infinity : awayAt + RESUME_SECONDS;
}

function players(seats: readonly Seat[], role: string): readonly Seat[] {
  return seats.filter(({ roles }) => roles.includes(role));
}

function roleOf({ role }: { readonly role: string }): string {
  return role;
}
