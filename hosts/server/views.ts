/**
 * Converts a session's manifest to the objects that the application sees in callbacks and lists.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { fromHex } from "../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import { isInTime } from "../../runtime/interpreter/dates.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { joinedParams, parsedParams, withParsedParams } from "../../runtime/origin/params.ts";
import { versionFor } from "../../runtime/session/open/versions.ts";
import { loggable } from "../../runtime/value/loggable.ts";
import { restore } from "../../runtime/value/snapshot.ts";
import { fromWire } from "../../runtime/value/wire.ts";
import { branchesOf, openAt } from "./state/choices.ts";
import { vacancies } from "./state/gathering.ts";
import { decodeParams, scriptHeaderOf } from "../wire/opening.ts";
import type { OpenSession, ServedSession } from "./options/serve-options.ts";
import type { ServiceContext } from "./options/context.ts";
import type { SessionContext } from "./replica/session-context.ts";
import {
  assigneeAt,
  hasFinished,
  isGathering,
  isOpen,
  isWorkflow,
  NEVER,
  ownParties,
} from "./state/manifest.ts";
import type { Manifest, Seat, Stall, StoredPrompt, Wait } from "./state/manifest.ts";
import { labelOf, openPrompts, promptIdOf } from "./state/inbox.ts";
import { failureCause, outcomeOf } from "./state/outcome.ts";
import type { ServedPrompt, SessionDetails } from "./options/workflow-types.ts";

export type Client = ServedSession<unknown, unknown>;

type Users = ReadonlyMap<string, unknown>;

/**
 * Builds the `client` argument of the application's callbacks, or returns `undefined` if the ledger
 * lacks the session's opening.
 */
export function clientOf(
  { served, protocol, users: known }: SessionContext,
  { session: id = "", seats, room, wasJoined, start }: Manifest,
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
    wasJoined === true || (room ?? start) !== undefined ? joinedParams : undefined,
  );
  const versions = protocol === undefined || digest === served.digest ? undefined : served.versions;
  const params = versions === undefined ? own : versions.paramsFor(own, record.session.params);
  const named = (start?.users ?? []).flatMap(({ role, isMember, party, user }) => {
    const name = isMember ? party : role;
    return name === undefined ? [] : [[name, restore(user)] as const];
  });
  const users = [...named, ...seats.map((seat) => [seat.id, userOf(seat, known)] as const)];
  const all = (room ?? start) && Object.fromEntries(users);
  const inRoom = present({ id: start?.id, room: room?.name, users: all });
  return loggable({ user: users[0]?.[1], params, session: id, participants, ...inRoom });
}

/**
 * Builds a session's entry for `service.list`.
 * @param now prompts whose dates have passed by this time are omitted
 */
export function toListEntry(
  id: string,
  manifest: Manifest,
  known: Users,
  now = -Infinity,
): OpenSession {
  const { room, session, seats, since, stall, running = [], waits = [] } = manifest;
  const prompts = openPrompts(manifest).filter(({ until }) => isInTime(now, until));
  const rolesOf = (party: string): readonly string[] =>
    [...ownParties(manifest), ...seats].find((each) => each.id === party)?.roles ?? [];
  const shown = ({ step, from, deadline }: Wait): OpenSession["waiting"][number] => ({
    step,
    roles: [...new Set(from.flatMap(rolesOf))],
    from,
    deadline: dateOf(deadline),
  });
  return {
    id: manifest.start?.id ?? id,
    ...present({ session, room: room?.name, stalled: stall && shownStall(stall) }),
    ...(running.length > 0 && {
      running: running.map(({ step, attempt, retryAt, cause }) => ({
        step,
        attempt,
        ...present({ cause }),
        ...shownRetry(retryAt),
      })),
    }),
    since: dateOf(since),
    clients: seats.map((seat) => ({ id: seat.id, roles: seat.roles, user: userOf(seat, known) })),
    waiting:
      room !== undefined && isGathering(manifest)
        ? [{ roles: vacancies(manifest), from: [], deadline: dateOf(room.deadline) }]
        : [
            ...prompts.map(({ step, role, party, deadline = NEVER }) => ({
              step,
              roles: [role],
              from: [party],
              deadline: dateOf(deadline),
            })),
            ...(!isOpen(manifest)
              ? []
              : manifest.isDone
                ? clientWaits(seats)
                : waitsToList(manifest, waits)
            ).map(shown),
          ],
  };
}

/**
 * Selects the waits to list. In a workflow, waits among the server's own parties are omitted,
 * because the prompts represent them. If that leaves nothing, the first to time out is shown.
 */
function waitsToList(manifest: Manifest, waits: readonly Wait[]): readonly Wait[] {
  if (!isWorkflow(manifest)) return waits;
  const own = new Set(ownParties(manifest).map(({ id }) => id));
  const asked = new Set(openPrompts(manifest).map(labelOf));
  const outer = waits.filter(({ step, from }) =>
    from.length === 0 ? !asked.has(step) : from.some((party) => !own.has(party)),
  );
  if (
    outer.length + asked.size + (manifest.running?.length ?? 0) === 0 &&
    manifest.wake !== 0 &&
    !manifest.failures
  )
    return waits.toSorted((one, other) => one.deadline - other.deadline).slice(0, 1);
  return [...new Map(outer.map((wait) => [wait.step, wait])).values()];
}

/**
 * Converts a stored prompt to the form that `service.prompts` and `onPrompt` give the application.
 */
export function shownPrompt(
  { served, time }: ServiceContext,
  id: string,
  manifest: Manifest,
  prompt: StoredPrompt,
): ServedPrompt {
  const { role, step, deadline } = prompt;
  const valueAt = (at: number): unknown => restore(manifest.inbox?.values[at] ?? "null");
  const assignee = assigneeAt(manifest, prompt);
  const context = Object.fromEntries(prompt.context.map(([name, at]) => [name, valueAt(at)]));
  const { params } = context;
  // Apply the current version's defaults to an older prompt's params, except inside a call, which
  // has its own params.
  const versions =
    manifest.digest !== served.digest && !step.includes(".") ? served.versions : undefined;
  return {
    id: manifest.start?.id ?? id,
    promptId: promptIdOf(prompt),
    role,
    step,
    context: versions ? { ...context, params: versions.paramsFor(params, params) } : context,
    ...present({ branches: branchesOf(openAt(prompt, time.epoch())) }),
    deadline: deadline === undefined ? undefined : Math.round(deadline * 1000),
    ...(assignee && { user: restore(assignee.user) }),
  };
}

/**
 * Builds the details that `service.list` adds when it is given a filter.
 * @param events loads the log, which holds the params of a client's session without a room
 */
export async function detailsOf(
  { served }: ServiceContext,
  manifest: Manifest,
  events: () => Promise<readonly SignedEvent[]>,
): Promise<SessionDetails<unknown, Participants, unknown, unknown>> {
  const { start, room, digest, overAt } = manifest;
  const hex = (start ?? room)?.params;
  const sent = hex === undefined ? paramsIn(await events()) : fromWire(decodeParams(fromHex(hex)));
  const version = sent === undefined ? undefined : versionFor(served, digest);
  const own =
    version === undefined ? sent : parsedParams(scriptHeaderOf(version), sent, joinedParams);
  const versions = version === undefined || version === served ? undefined : served.versions;
  const named = start?.users ?? [];
  const users = [...new Map(named.map((each) => [each.role, each]))].map(([role, { isMember }]) => {
    const all = named.filter((each) => each.role === role).map(({ user }) => restore(user));
    return [role, isMember ? all : all[0]] as const;
  });
  return {
    params: versions === undefined ? own : versions.paramsFor(own, sent),
    users: Object.fromEntries(users),
    ...(overAt !== undefined && {
      endedAt: dateOf(overAt),
      ...outcomeOf(manifest, served.name, served.scripts),
      ...present({ cause: failureCause(manifest) }),
    }),
  };
}

function paramsIn([first]: readonly SignedEvent[]): unknown {
  const record = first && readRecord(first);
  return record?.kind === "opened" ? record.session.params : undefined;
}

function shownStall({ step, cause, attempts, retryAt }: Stall): OpenSession["stalled"] {
  return { ...present({ step }), cause, attempts, ...shownRetry(retryAt) };
}

function shownRetry(retryAt: number | undefined): { readonly retryAt?: Date } {
  return retryAt === undefined ? {} : { retryAt: dateOf(retryAt) };
}

/** Returns the waits that a room's clients have reported, one per step. */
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
