/**
 * `service.start`: creates a session under an id that the application chooses, unless it already
 * exists. Each named user either answers prompts for a role that the server plays, or connects as a
 * client to the session's *room*, which waits until all such roles are taken.
 * A *single role* has one player, and a *family* has several members. An `owner` is the hash of a
 * user's id.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { fromHex, labelled, toHex } from "../../../runtime/crypto/hash.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import { parsedParams } from "../../../runtime/origin/params.ts";
import { issuesOf } from "../../../runtime/session/actions/check-answer.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import { requireRunnable } from "../../../runtime/session/run/preconditions.ts";
import { canonicalText, sameValue } from "../../../runtime/value/canonical.ts";
import { fromWire } from "../../../runtime/value/wire.ts";
import { castOf, decodeParams, encodeParams, scriptHeaderOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import { secondAfter } from "../../wire/seconds.ts";
import {
  afterWrite,
  requireOptions,
  invalidArgument,
  quoted,
  requireNewOwner,
  requireText,
} from "./arguments.ts";
import { TOO_MANY_SESSIONS } from "../state/refusals.ts";
import type { ServiceContext } from "../options/context.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import type { Assignee, Manifest, Room, Start } from "../state/manifest.ts";
import { storedUser } from "../state/owner.ts";
import { firstOwnerAt } from "../state/reassignments.ts";
import { MAX_PARTIES, sizesOf } from "../state/room-sizes.ts";
import { memberKey } from "../store/server-keys.ts";
import type { ServerKey } from "../store/server-keys.ts";
import { startedId } from "../store/session-row.ts";

/** The arguments of `service.start`, with the params not yet validated or encoded. */
interface Request extends Omit<Start, "params"> {
  readonly params: unknown;
}

/**
 * The default time that a started session's room waits for its clients. It is long, because users
 * may first hear of the session by mail.
 */
const ROOM_SECONDS = 30 * 24 * 60 * 60;

export async function startSession(
  context: ServiceContext,
  sessions: ServedSessions,
  options: unknown,
): Promise<void> {
  const {
    id,
    params = {},
    users = {},
  } = requireOptions("start", options, ["id", "params", "users"]);
  refuseVetoes(context);
  const request = {
    id: requireText("session's id", id),
    params,
    fingerprint: toHex(labelled("aura/web/start/v1", canonicalText(params))),
    users: parseAssignees(context, users),
  };
  if (await tryCreate(context, sessions, request, false)) return;
  try {
    while (!(await tryCreate(context, sessions, request, true)));
  } catch (error) {
    // The first attempt may have written the session, so the error must say that it may exist.
    throw afterWrite("start", error);
  }
}

/**
 * Tries to create the session. Returns true if it is stored, or already exists with the same params
 * and users. Returns false if a concurrent call has taken the id or the room, and the caller then
 * tries again with `isRetry`.
 */
async function tryCreate(
  context: ServiceContext,
  sessions: ServedSessions,
  request: Request,
  isRetry: boolean,
): Promise<boolean> {
  const id = startedId(request.id);
  const earlier = originalStart((await sessions.store.manifest(id))?.manifest);
  if (earlier !== undefined) return requireSame(context, earlier, request).then(() => true);
  if (
    (await sessions.lookUpGenerated(request.id, (rowId) => sessions.store.manifest(rowId))) !==
    undefined
  )
    throw invalidArgument("the server has given this id to another session", "Pass another id");
  if (context.undeclaredUndo !== undefined) throw context.undeclaredUndo;
  requireInvitees(context, request);
  const start = { ...request, params: await encodeStartParams(context, request.params) };
  const room = await newRoom(context, start);
  requireFeasible(context, start, room);
  // After a failed attempt, check whether a client's session holds the room's name, since retrying
  // would then never succeed.
  if (room !== undefined && isRetry && ((await sessions.find("room", room.name)) ?? id) !== id)
    throw roomTaken(room.name);
  const outcome = await sessions.create(id, context.served, {
    manifest: (key) => ({ ...assignServerParties(context, start, key), seats: [], room }),
    // Wrap the promise, so that `create` returns before the write completes. It then releases the
    // session, which can leave memory with that same write.
    store: (session, secret) => ({ stored: session.start(secret) }),
  });
  if (outcome === "full") throw new ProtocolError(TOO_MANY_SESSIONS);
  return outcome?.stored ?? false;
}

/**
 * Returns a session's start arguments, with each `owner` as it was before any reassignment, so that
 * a repeated `start` still matches.
 */
function originalStart(manifest: Manifest | undefined): Start | undefined {
  if (manifest?.start === undefined) return undefined;
  const users = manifest.start.users.map((user) => ({
    ...user,
    owner: firstOwnerAt(manifest, user),
  }));
  return { ...manifest.start, users };
}

/**
 * Throws if a family on the server may veto a wait, and the server plays no single role. A member
 * vetoes by leaving the session. But without such a role, the family's first member acts as the
 * server's own party, which decides the outcome and cannot leave.
 */
function refuseVetoes({ served, roles }: ServiceContext): void {
  if (roles.some((role) => served.roles[role] === "one")) return;
  const vetoers = (script: Script): readonly string[] =>
    scriptFacts(script).nodes.flatMap((node) => {
      if (node.instruction === "RunSubProtocol")
        return vetoers(node.script).flatMap((role) => node.roles[role] ?? []);
      return node.instruction === "WaitEpochs" ? (node.vetoedBy ?? []) : [];
    });
  const role = Object.values(served.scripts)
    .flatMap(vetoers)
    .find((each) => roles.includes(each));
  if (role !== undefined)
    throw invalidArgument(
      `'${role}' may veto a wait, but the server plays no single role beside it`,
      "Let the server play a single role too, or let the members connect",
    );
}

/**
 * Validates the `users` option, and returns one entry for each single role's user and each family
 * member.
 */
function parseAssignees({ served, roles }: ServiceContext, given: unknown): readonly Assignee[] {
  const users = requireOptions("users", given, Object.keys(served.roles));
  return Object.entries(served.roles).flatMap(([role, kind]) => {
    const name = `users.${role}`;
    const named = users[role];
    // Users are optional, except for a family on the server, whose members they define.
    if (!Object.hasOwn(users, role) && (kind === "one" || !roles.includes(role))) return [];
    const list: readonly unknown[] = Array.isArray(named) ? named : [named];
    if (kind === "one" && Array.isArray(named))
      throw invalidArgument(`${name} is a list, but the role is not a family`, "Pass one user");
    if (kind === "many" && (list !== named || list.length === 0 || list.length >= MAX_PARTIES))
      throw invalidArgument(
        `${name} is not a list of 1 to ${MAX_PARTIES - 1} users`,
        "Pass a user for each member of the family",
      );
    const members = Array.from(list, (user) => ({
      role,
      isMember: kind === "many",
      owner: requireNewOwner(name, user),
      user: storedUser(user, name),
    }));
    if (new Set(members.map(({ owner }) => owner)).size === members.length) return members;
    throw invalidArgument(`${name} has a user twice`, "List each member once");
  });
}

/** Under `invitedOnly`, throws unless each role of the clients has a user, since anybody could take it. */
function requireInvitees({ served, roles, settings }: ServiceContext, { users }: Request): void {
  if (settings.invitedOnly !== true) return;
  const open = Object.keys(served.roles).find(
    (role) => !roles.includes(role) && users.every((user) => user.role !== role),
  );
  if (open !== undefined)
    throw invalidArgument(
      `with invitedOnly, the role '${open}' needs a user`,
      `Pass users: { ${open}: ${served.roles[open] === "one" ? "user" : "[user]"} }. To leave a role open, pass serve mayPlay in place of invitedOnly`,
    );
}

/**
 * Assigns a party, an identity on the session's ledger, to each user whose role the server plays.
 * Single roles share the party `"server"`, and each family member gets a party and key of its own.
 * If the server has no single role, the first family member becomes `"server"`.
 */
function assignServerParties(
  { served, roles }: ServiceContext,
  start: Start,
  key: ServerKey,
): Pick<Manifest, "start" | "serverRoles"> {
  const serverRoles = roles.filter((role) => served.roles[role] === "one");
  let members = 0;
  const users = start.users.map((user) => {
    if (!roles.includes(user.role)) return user;
    if (!user.isMember) return { ...user, party: SERVER };
    const party = `${SERVER}-${String((members += 1)).padStart(2, "0")}`;
    if (serverRoles.length > 0)
      return { ...user, party, key: toHex(memberKey(key, party).publicKey) };
    serverRoles.push(user.role);
    return { ...user, party: SERVER };
  });
  return { start: { ...start, users }, serverRoles };
}

/** Returns the room for the clients' roles, or `undefined` if the server plays every role. */
async function newRoom(
  { served, roles, settings, time, seconds }: ServiceContext,
  { id: name, params, users }: Start,
): Promise<Room | undefined> {
  const { families, roomTimeout } = settings;
  const clientRoles = Object.keys(served.roles).filter((role) => !roles.includes(role));
  const given =
    typeof families === "function" && clientRoles.length > 0 ? await families(name) : families;
  // If `users` names a role's clients, their number replaces the size from `families`. Only a
  // smaller `min` still applies.
  const sizeOf = (role: string): unknown => {
    const max = users.filter((user) => user.role === role).length;
    const size = fieldOf(given, role);
    const min = fieldOf(size, "min");
    return max === 0 ? size : typeof min === "number" && min < max ? { min, max } : max;
  };
  const sizes = sizesOf(
    served,
    clientRoles,
    Object.fromEntries(clientRoles.map((role) => [role, sizeOf(role)])),
  );
  const members = users.filter(({ role, isMember }) => isMember && roles.includes(role)).length;
  if (members > 0 && sizes.reduce((sum, { max }) => sum + max, members) >= MAX_PARTIES)
    throw invalidArgument(
      `a session has at most ${MAX_PARTIES - 1} members and clients`,
      "Pass fewer users",
    );
  const deadline = secondAfter(time, roomTimeout === undefined ? ROOM_SECONDS : seconds.room);
  return clientRoles.length === 0 ? undefined : { name, sizes, params, deadline };
}

/**
 * Checks that the session can run with these users and params. For example, a quorum must not
 * exceed its family, which cannot grow later.
 */
function requireFeasible({ served }: ServiceContext, start: Start, room: Room | undefined): void {
  const { name: protocol, digest, roles, scripts } = served;
  const parties = Object.keys(roles).flatMap((role) => {
    const named = start.users.filter((user) => user.role === role).length;
    const length = room?.sizes.find((size) => size.role === role)?.max ?? Math.max(named, 1);
    return Array.from({ length }, (_, at) => ({ id: `${role}-${at}`, roles: [role] }));
  });
  const params = parsedParams(
    scriptHeaderOf(served),
    fromWire(decodeParams(fromHex(start.params))),
  );
  const participants = castOf(served, parties);
  try {
    requireRunnable(Object.values(scripts), { protocol, digest, params, participants });
  } catch (cause) {
    if (!(cause instanceof ProtocolError)) throw cause;
    const { what, where } = cause;
    throw new ProtocolError({
      code: "InvalidInput",
      what,
      todo: "Pass more users, or other params",
      where,
      cause,
    });
  }
}

/**
 * Encodes the params as hex. Throws `InvalidInput` with the schema's issues if they are invalid.
 */
async function encodeStartParams({ served }: ServiceContext, params: unknown): Promise<string> {
  try {
    return toHex(encodeParams(served, params));
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    const { what, todo, where, cause } = error;
    const found = await issuesOf(served.params, params);
    const issues = found.length > 0 ? found : [{ path: [], message: what }];
    throw new ProtocolError({ code: "InvalidInput", what, todo, where, cause, issues });
  }
}

/**
 * Checks that a repeated `start` has the same params and users. The params are first compared as
 * passed, since a default can be random or change with a deployment.
 */
async function requireSame(context: ServiceContext, start: Start, request: Request): Promise<void> {
  const assignments = ({ users }: Request): readonly string[] =>
    users.map(({ role, owner }) => `${role} ${owner}`).toSorted();
  const hasSameParams =
    start.fingerprint === request.fingerprint ||
    start.params === (await encodeStartParams(context, request.params));
  if (hasSameParams && sameValue(assignments(start), assignments(request))) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `session ${quoted(start.id)} was started with other ${hasSameParams ? "users" : "params"}`,
    todo: "Pass another id for a new session",
  });
}

function roomTaken(id: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `a client has already opened a room named ${quoted(id)}`,
    todo: "Cancel that session or pass another id. With invitedOnly: true, clients cannot open rooms",
  });
}
