/** A session as the application sees it. */
import { present } from "../../../dsl/present.ts";
import { openedStep, readRecord } from "../../../runtime/event/record.ts";
import { readOrigin } from "../../../runtime/event/session.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { joinedParams, withParsedParams } from "../../../runtime/origin/params.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { vacancies } from "../state/gathering.ts";
import { SERVER } from "../../wire/roles.ts";
import type { OpenSession, ServedSession } from "../serve-options.ts";
import type { SessionContext } from "./context.ts";
import { hasFinished, isGathering, isOpen, NEVER } from "../state/head.ts";
import type { Head, Seat, Stall, Wait } from "../state/head.ts";

export type Client = ServedSession<unknown, unknown>;

type Users = ReadonlyMap<string, unknown>;

/** The argument of the application's callbacks. Nothing, unless the ledger has the session's opening. */
export function clientOf(
  { served, protocol, users: known }: SessionContext,
  { session: id = "", seats, room, wasJoined }: Head,
  ledger: Ledger,
): Client | undefined {
  const [record] = ledger.events({ session: id, step: openedStep }).map(readRecord);
  if (record?.kind !== "opened") return undefined;
  const { origin } = record;
  const [script] = Object.values(protocol?.scripts ?? {});
  const {
    params: own,
    participants,
    digest,
  } = withParsedParams(
    { ...record.session, origin },
    script,
    wasJoined === true || room !== undefined ? joinedParams : undefined,
  );
  const versions = protocol === undefined || digest === served.digest ? undefined : served.versions;
  const params = versions === undefined ? own : versions.paramsFor(own, readOrigin(origin)?.params);
  const users = seats.map((seat) => [seat.id, userOf(seat, known)] as const);
  const inRoom = room && { room: room.name, users: Object.fromEntries(users) };
  return loggable({ user: users[0]?.[1], params, session: id, participants, ...inRoom });
}

/** @param waits those of the server's role */
export function listed(id: string, head: Head, waits: readonly Wait[], known: Users): OpenSession {
  const { room, session, seats, serverRoles, since, stall, running = [] } = head;
  const rolesOf = (party: string): readonly string[] =>
    party === SERVER ? serverRoles : (seats.find((seat) => seat.id === party)?.roles ?? []);
  const shown = ({ step, from, deadline }: Wait): OpenSession["waiting"][number] => ({
    step,
    roles: [...new Set(from.flatMap(rolesOf))],
    from,
    deadline: dateOf(deadline),
  });
  return {
    id,
    ...present({ session, room: room?.name, stalled: stall && shownStall(stall) }),
    ...(running.length > 0 && {
      running: running.map(({ step, attempt, retryAt }) => ({
        step,
        attempt,
        ...shownRetry(retryAt),
      })),
    }),
    since: dateOf(since),
    clients: seats.map((seat) => ({ id: seat.id, roles: seat.roles, user: userOf(seat, known) })),
    waiting:
      room !== undefined && isGathering(head)
        ? [{ roles: vacancies(head), from: [], deadline: dateOf(room.deadline) }]
        : (!isOpen(head) ? [] : head.isDone ? clientWaits(seats) : waits).map(shown),
  };
}

function shownStall({ cause, attempts, retryAt }: Stall): OpenSession["stalled"] {
  return { cause, attempts, ...shownRetry(retryAt) };
}

function shownRetry(retryAt: number | undefined): { readonly retryAt?: Date } {
  return retryAt === undefined ? {} : { retryAt: dateOf(retryAt) };
}

/** Clients that wait for the same step count once. */
function clientWaits(seats: readonly Seat[]): readonly Wait[] {
  const waits = seats.flatMap((seat) => (hasFinished(seat) ? [] : (seat.wait ?? [])));
  return [...new Map(waits.map((wait) => [wait.step, wait])).values()];
}

function userOf({ id, user }: Seat, known: Users): unknown {
  return known.has(id) || user === undefined ? known.get(id) : restore(user);
}

function dateOf(seconds: number): Date {
  return new Date(Math.min(seconds, NEVER) * 1000);
}
