/**
 * Converts a session's manifest (its stored state) to the objects that the application sees in
 * callbacks and lists. A *seat* is a client's place in a session, and a *room* is a session of
 * several clients. A *workflow* is a session that the application drives, by starting it
 * (`manifest.start`) or by answering its prompts. A *prompt* is a step that waits for a person's
 * answer, and a *wait* is a step that waits for the messages of the parties in its `from`, or for
 * none if that is empty, as with a timer.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { fromHex } from "../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import { isInTime } from "../../runtime/interpreter/dates.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { joinedParams, parsedParams, withParsedParams } from "../../runtime/origin/params.ts";
import { summaryOf } from "../../runtime/session/journal/kept-orphan.ts";
import { versionFor } from "../../runtime/session/open/versions.ts";
import { loggable } from "../../runtime/value/loggable.ts";
import { restore } from "../../runtime/value/snapshot.ts";
import { fromWire } from "../../runtime/value/wire.ts";
import { branchesOf, withoutExpiredRoutes } from "./state/choices.ts";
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

/**
 * The description of a session that the application's callbacks receive: its id, params,
 * participants and users.
 */
export type Client = ServedSession<unknown, unknown>;

/** The values that `authenticate` returned, by the client's id, where they are still in memory. */
type Users = ReadonlyMap<string, unknown>;

/**
 * Builds the `client` argument of the application's callbacks, or returns `undefined` if the ledger
 * lacks the session's opening. Its `user` is the first of the session's users. A room or a session
 * from `service.start` also has `users`, by role or party id.
 * Params that the server has already accepted (it has joined the session, or formed it as a room or
 * by `service.start`) are parsed with `joinedParams`, which never refuses them.
 */
export function clientOf(
  context: SessionContext,
  manifest: Manifest,
  ledger: Ledger,
): Client | undefined {
  const { served, protocol } = context;
  const { session: id = "", room, wasJoined, start } = manifest;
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
  // The params of a session that began under an older protocol version get the current version's
  // defaults.
  const versions = protocol === undefined || digest === served.digest ? undefined : served.versions;
  const params = versions === undefined ? own : versions.paramsFor(own, record.session.params);
  return withUsers({ params, session: id, participants }, manifest, context.users);
}

/**
 * Builds the `client` argument for a session that never began. It has no participants, and its id
 * in the store stands in for that on the ledger.
 */
export function unopenedClient({ served, id, users }: SessionContext, manifest: Manifest): Client {
  const params = shownParams(served, manifest, storedParams(manifest));
  return withUsers({ params, session: id, participants: {} }, manifest, users);
}

function withUsers(
  fields: Pick<Client, "params" | "session" | "participants">,
  { seats, room, start }: Manifest,
  liveUsers: Users,
): Client {
  const namedUsers = (start?.users ?? []).flatMap(({ role, isMember, party, user }) => {
    const name = isMember ? party : role;
    return name === undefined ? [] : [[name, restore(user)] as const];
  });
  const users = [
    ...namedUsers,
    ...seats.map((seat) => [seat.id, userOf(seat, liveUsers)] as const),
  ];
  const all = (room ?? start) && Object.fromEntries(users);
  const groupFields = present({ id: start?.id, room: room?.name, users: all });
  return loggable({ user: users[0]?.[1], ...fields, ...groupFields });
}

/**
 * Builds a session's entry for `service.list`. Its `waiting` lists the vacant roles of a room that
 * is still filling, and otherwise the open prompts and the awaited messages.
 * @param now a prompt that can no longer be answered at this time is omitted
 */
export function toListEntry(
  id: string,
  manifest: Manifest,
  liveUsers: Users = new Map(),
  now = -Infinity,
): OpenSession {
  const { room, session, seats, since, stall, running = [], waits = [] } = manifest;
  const prompts = openPrompts(manifest).filter(({ until }) => isInTime(now, until));
  const rolesOf = (party: string): readonly string[] =>
    [...ownParties(manifest), ...seats].find((each) => each.id === party)?.roles ?? [];
  const toWaitingEntry = ({ step, from, deadline }: Wait): OpenSession["waiting"][number] => ({
    step,
    roles: [...new Set(from.flatMap(rolesOf))],
    from,
    deadline: dateOf(deadline),
  });
  return {
    id: manifest.start?.id ?? id,
    ...present({ session, room: room?.name }),
    ...(stall && stalledOrBlocked(stall)),
    ...(running.length > 0 && {
      running: running.map(({ step, attempt, retryAt, cause }) => ({
        step,
        attempt,
        ...present({ cause }),
        ...retryAtField(retryAt),
      })),
    }),
    ...present({ orphans: manifest.orphans?.map(summaryOf) }),
    since: dateOf(since),
    clients: seats.map((seat) => ({
      id: seat.id,
      roles: seat.roles,
      user: userOf(seat, liveUsers),
    })),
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
            ).map(toWaitingEntry),
          ],
  };
}

/**
 * Selects the waits that a session's list entry shows: all of them, except in a workflow. There it
 * shows one wait per step, and omits those that would only repeat the entry's prompts and running
 * actions.
 */
function waitsToList(manifest: Manifest, waits: readonly Wait[]): readonly Wait[] {
  if (!isWorkflow(manifest)) return waits;
  const own = new Set(ownParties(manifest).map(({ id }) => id));
  const promptedSteps = new Set(openPrompts(manifest).map(labelOf));
  // A wait for only the server's own parties is held up by a prompt or action that is listed
  // already. A wait for no party is listed unless its step is listed as a prompt.
  const externalWaits = waits.filter(({ step, from }) =>
    from.length === 0 ? !promptedSteps.has(step) : from.some((party) => !own.has(party)),
  );
  // If nothing would explain why the workflow is idle, show the wait that expires first. No
  // explanation is needed if its roles are ready to run (`wake` is 0), or a failed step awaits a
  // retry.
  if (
    externalWaits.length + promptedSteps.size + (manifest.running?.length ?? 0) === 0 &&
    manifest.wake !== 0 &&
    !manifest.failures
  )
    return waits.toSorted((one, other) => one.deadline - other.deadline).slice(0, 1);
  return [...new Map(externalWaits.map((wait) => [wait.step, wait])).values()];
}

/**
 * Converts a stored prompt to the form that `service.prompts` and `onPrompt` give the application.
 */
export function toServedPrompt(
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
  // If the session began under an older protocol version, fill in the current version's defaults
  // for its params. A step with a dot is inside a call, which has its own params.
  const versions =
    manifest.digest !== served.digest && !step.includes(".") ? served.versions : undefined;
  return {
    id: manifest.start?.id ?? id,
    promptId: promptIdOf(prompt),
    role,
    step,
    context: versions ? { ...context, params: versions.paramsFor(params, params) } : context,
    ...present({ branches: branchesOf(withoutExpiredRoutes(prompt, time.epoch())) }),
    deadline: deadline === undefined ? undefined : Math.round(deadline * 1000),
    ...(assignee && { user: restore(assignee.user) }),
  };
}

/**
 * Builds the details that `service.list` adds when it is given a filter: params, users and, for an
 * ended session, its outcome.
 * @param events loads the session's events. It is called only if the manifest lacks the params, as
 * in a session with a single client
 */
export async function detailsOf(
  { served }: ServiceContext,
  manifest: Manifest,
  events: () => Promise<readonly SignedEvent[]>,
): Promise<SessionDetails<unknown, Participants, unknown, unknown>> {
  const { start, room, overAt, reports = [] } = manifest;
  const hasParams = (start ?? room)?.params !== undefined;
  const sent = hasParams ? storedParams(manifest) : paramsIn(await events());
  const namedUsers = start?.users ?? [];
  const users = [...new Map(namedUsers.map((each) => [each.role, each]))].map(
    ([role, { isMember }]) => {
      const all = namedUsers.filter((each) => each.role === role).map(({ user }) => restore(user));
      return [role, isMember ? all : all[0]] as const;
    },
  );
  const outcome = overAt === undefined ? {} : outcomeOf(manifest, served.name, served.scripts);
  return {
    params: shownParams(served, manifest, sent),
    users: Object.fromEntries(users),
    ...(reports.length > 0 && {
      reports: reports.map(({ notice: _pending, at, ...report }) => ({
        ...structuredClone(report),
        at: dateOf(at),
      })),
    }),
    ...(overAt !== undefined && {
      endedAt: dateOf(overAt),
      ...outcome,
      ...present({ cause: failureCause(manifest), ran: outcome.error?.ran }),
    }),
  };
}

/** Returns the params, as sent, of a room or a session from `service.start`. */
function storedParams({ start, room }: Manifest): unknown {
  const hex = (start ?? room)?.params;
  return hex === undefined ? undefined : fromWire(decodeParams(fromHex(hex)));
}

/** Parses sent params. Those of an older protocol version get the current version's defaults. */
function shownParams(
  served: ServiceContext["served"],
  { digest }: Manifest,
  sent: unknown,
): unknown {
  const version = sent === undefined ? undefined : versionFor(served, digest);
  if (version === undefined) return sent;
  const own = parsedParams(scriptHeaderOf(version), sent, joinedParams);
  const versions = version === served ? undefined : served.versions;
  return versions === undefined ? own : versions.paramsFor(own, sent);
}

/** Returns the params, as sent, from a session's opening event. */
function paramsIn([first]: readonly SignedEvent[]): unknown {
  const record = first && readRecord(first);
  return record?.kind === "opened" ? record.session.params : undefined;
}

function stalledOrBlocked(stall: Stall): Pick<OpenSession, "stalled" | "blocked"> {
  const { step, cause, attempts, retryAt } = stall;
  return step === undefined
    ? { blocked: { cause, attempts, ...retryAtField(retryAt) } }
    : { stalled: { step, cause, attempts } };
}

function retryAtField(retryAt: number | undefined): { readonly retryAt?: Date } {
  return retryAt === undefined ? {} : { retryAt: dateOf(retryAt) };
}

/**
 * Returns the waits that a room's clients have reported, one per step. A list shows them once the
 * server's roles have ended (`isDone`). It omits sleeps, since clients report only long ones.
 */
function clientWaits(seats: readonly Seat[]): readonly Wait[] {
  const waits = seats.flatMap((seat) => (hasFinished(seat) ? [] : (seat.wait ?? [])));
  const awaited = waits.filter(({ from }) => from.length > 0);
  return [...new Map(awaited.map((wait) => [wait.step, wait])).values()];
}

/**
 * Returns a client's user: the original object if it is still in memory, and otherwise the stored
 * copy.
 */
function userOf({ id, user }: Seat, liveUsers: Users): unknown {
  return liveUsers.has(id) || user === undefined ? liveUsers.get(id) : restore(user);
}

/**
 * Converts Unix seconds to a `Date`. "No deadline" becomes `NEVER`, the latest time that a `Date`
 * can hold.
 */
function dateOf(seconds: number): Date {
  return new Date(Math.min(seconds, NEVER) * 1000);
}
