/**
 * Assigns roles to the terminals of `aura run`. Terminals announce themselves in an append-only
 * log, the *lobby*, each identified by the contact *card* that addresses its device. All read the
 * same log, so all reach the same assignment.
 */
import { isDeepStrictEqual } from "node:util";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Participants } from "../../dsl/model/role.ts";

/**
 * A terminal's announcement: its contact card, its protocol's digest, the roles that it plays, and
 * the number of terminals to wait for.
 */
export interface Seat {
  readonly card: string;
  readonly digest: string;
  readonly roles: string[];
  readonly params?: unknown;
  readonly terminals: number;
}

/**
 * An entry in the lobby log: a `Seat` when a terminal arrives, or its contact card alone when it
 * leaves.
 */
export type Entry = Seat | string;

interface Cast {
  /**
   * The contact card of the terminal that starts the session: the earliest one still in the lobby.
   */
  readonly starter: string;
  readonly participants: Participants;
  readonly params: unknown;
}

/**
 * Returns the session's participants, params and starter, or `undefined` while more terminals are
 * needed. It replays the log, ignoring any terminal that conflicts with an earlier one, up to the
 * first entry at which every role has a player and enough terminals are present. Later entries
 * cannot change the result. `own` is this terminal's announcement.
 * @throws ProtocolError `InvalidInput` if `own` conflicts with another terminal, or the session is
 * already full
 */
export function castOf(
  protocol: AnyProtocol,
  entries: readonly Entry[],
  own: Seat,
): Cast | undefined {
  let seats: readonly Seat[] = [];
  const players = (role: string): string[] =>
    seats.filter(({ roles }) => roles.includes(role)).map(({ card }) => card);
  for (const entry of entries) {
    if (typeof entry === "string") {
      seats = seats.filter(({ card }) => card !== entry);
      continue;
    }
    const conflict = describeConflict(protocol, seats, entry);
    if (conflict !== undefined && entry.card === own.card)
      throw invalid(conflict, "Match the other terminals, or use another --port");
    if (conflict === undefined) seats = [...seats, entry];
    const roles = Object.entries(protocol.roles);
    if (
      roles.some(([role]) => players(role).length === 0) ||
      seats.length < Math.max(...seats.map(({ terminals }) => terminals))
    )
      continue;
    if (seats.every(({ card }) => card !== own.card))
      throw invalid(
        "a session is already running at this port",
        "Wait for its end, or use another --port",
      );
    return {
      starter: seats[0]?.card ?? own.card,
      participants: Object.fromEntries(
        roles.map(([role, kind]) => [role, kind === "one" ? players(role).join() : players(role)]),
      ),
      params: seats.find(({ params }) => params !== undefined)?.params ?? {},
    };
  }
  return undefined;
}

function describeConflict(
  protocol: AnyProtocol,
  seats: readonly Seat[],
  { digest, roles, params }: Seat,
): string | undefined {
  if (seats.some((seat) => seat.digest !== digest))
    return "another terminal runs a different protocol or version";
  const taken = seats
    .flatMap((seat) => seat.roles)
    .find((role) => protocol.roles[role] === "one" && roles.includes(role));
  if (taken !== undefined) return `another terminal already plays '${taken}'`;
  const differs =
    params !== undefined && seats.some((seat) => !isDeepStrictEqual(seat.params ?? params, params));
  return differs ? "another terminal has different --params" : undefined;
}

export function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
