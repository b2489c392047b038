/**
 * Validates and authenticates a new client's greeting (its `hello` frame), and builds its seat: the
 * stored record of the client's roles, keys and user. A client either plays all the roles that the
 * server does not, or joins a *room*, a named session of several clients. Until it is
 * authenticated, a client triggers no public-key operation and learns nothing about the protocol.
 */
import type { IncomingMessage } from "node:http";
import { present } from "../../../dsl/support/defined-fields.ts";
import { isPublicKey } from "../../../runtime/account/constitution.ts";
import { sha256Hex, toHex } from "../../../runtime/crypto/hash.ts";
import { parsedParams } from "../../../runtime/origin/params.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { nodesWithin } from "../../../runtime/monitor/local-types.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { fromWire } from "../../../runtime/value/wire.ts";
import { credentialHash } from "../../wire/credential.ts";
import { decodeParams, scriptHeaderOf } from "../../wire/opening.ts";
import * as refusals from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import type { Logins } from "./logins.ts";
import type { Entrant } from "../state/gathering.ts";
import { storableUser, storedUser } from "../state/owner.ts";
import type { ServiceContext } from "../options/context.ts";
import { MAX_ROOM_NAME } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";

/** A client that has been authenticated and may join a session. */
export interface Admitted extends Entrant {
  readonly protocol: AnyProtocol;
  readonly room: string | undefined;
  /** The roles that the server leaves to clients. */
  readonly clientRoles: readonly string[];
  /** The value that the application's `authenticate` returned. */
  readonly user: unknown;
}

/**
 * Checks a greeting, and calls the application's `authenticate` and `mayPlay`. Returns the client with its new
 * seat, or the refusal to send it.
 */
export async function authenticate(
  context: ServiceContext,
  logins: Logins,
  request: IncomingMessage,
  hello: Frame<"hello">,
): Promise<Admitted | Refusal> {
  const { served, roles: serverRoles } = context;
  const { room } = hello;
  const protocol = versionsOf(served).find(({ digest }) => digest === hello.digest);
  const clientRoles = Object.keys((protocol ?? served).roles).filter(
    (role) => !serverRoles.includes(role),
  );
  const roles = clientRoles.filter((role) => room === undefined || hello.roles.includes(role));
  if (room !== undefined && (room === "" || room.length > MAX_ROOM_NAME))
    return refusals.INVALID_GREETING;
  if (clientRoles.length === 0) return refusals.NO_CLIENTS;
  const login = await logins.authenticateNew(request, hello, {
    protocol: protocol ?? served,
    room,
    roles,
  });
  if ("code" in login) return login;
  if (protocol === undefined) return refusals.otherVersion(served.name);
  const refusal =
    room === undefined
      ? soleClientRefusal(hello, context, clientRoles)
      : roomClientRefusal(hello, protocol, serverRoles, roles);
  if (refusal !== undefined) return refusal;
  if (!isPublicKey(hello.key)) return refusals.INVALID_GREETING;
  const denial = await logins.checkRoles(login.user, { room, roles });
  if (denial !== undefined) return denial;
  const { id, owner } = login;
  // With a store, convert the user to its stored form now, so that callbacks get the same value
  // before and after a restart.
  const user = context.settings.store === undefined ? login.user : storableUser(login.user);
  const userField = storedUserField(user, context);
  if ("code" in userField) return userField;
  const key = toHex(hello.key);
  const sealingKey = hello.sealingKey && toHex(hello.sealingKey);
  const params = room === undefined ? undefined : hello.params && toHex(hello.params);
  const token = sha256Hex(hello.token);
  const isDurable = hello.isDurable === true;
  const hasParams = params === undefined ? undefined : true;
  const needsMayPlay = context.settings.mayPlay === undefined ? undefined : true;
  const seat = {
    id,
    token,
    roles,
    key,
    isDurable,
    credential: credentialHash(hello),
    passedUndos: knownUndoLabels(hello, protocol),
    ...present({ sealingKey, hasParams, owner, needsMayPlay }),
    ...userField,
  };
  return { protocol, room, clientRoles, user, seat, digest: protocol.digest, params };
}

/**
 * Returns the labels of the steps for which the client says that it has an `undo`. Labels that the
 * protocol lacks are dropped, so that a greeting cannot inflate the session's stored state.
 */
function knownUndoLabels(
  { passedUndos }: Frame<"hello">,
  { scripts }: AnyProtocol,
): readonly string[] {
  if (passedUndos.length === 0) return passedUndos;
  const labels = new Set(nodesWithin(Object.values(scripts)).map(({ label }) => label));
  return [...new Set(passedUndos)].filter((label) => labels.has(label));
}

/**
 * Refuses a client that names no room (a session shared by several clients), unless it may play all
 * the roles that the server does not.
 */
function soleClientRefusal(
  { roles }: Frame<"hello">,
  { roles: serverRoles, settings }: ServiceContext,
  rest: readonly string[],
): Refusal | undefined {
  // Require a room if the server is set up for rooms. Otherwise one client could play all the roles
  // that are meant for several.
  if (
    serverRoles.length === 0 ||
    settings.invitedOnly === true ||
    (settings.families ?? settings.roomTimeout) !== undefined
  )
    return refusals.NEEDS_ROOM;
  return sameValue(roles.toSorted(), rest.toSorted()) ? undefined : refusals.wrongRoles(rest);
}

/**
 * Validates a room client's roles, key and params up front, so that one faulty greeting cannot end
 * the room for the others.
 */
function roomClientRefusal(
  hello: Frame<"hello">,
  protocol: AnyProtocol,
  serverRoles: readonly string[],
  roles: readonly string[],
): Refusal | undefined {
  const taken = serverRoles.find((role) => hello.roles.includes(role));
  if (taken !== undefined) return refusals.roleTaken(taken);
  const lacksKey = hello.sealingKey === undefined && isSealed(Object.values(protocol.scripts));
  if (lacksKey || roles.length === 0 || roles.length !== hello.roles.length)
    return refusals.INVALID_GREETING;
  try {
    if (hello.params) parsedParams(scriptHeaderOf(protocol), fromWire(decodeParams(hello.params)));
    return undefined;
  } catch {
    return refusals.INVALID_GREETING;
  }
}

/**
 * Serializes the user for its seat if the server has a store, or refuses a user that cannot be
 * stored.
 */
function storedUserField(
  user: unknown,
  { settings, reporter }: ServiceContext,
): { readonly user?: string } | Refusal {
  if (settings.store === undefined) return {};
  try {
    return { user: storedUser(user, "the user that authenticate returned") };
  } catch (error) {
    reporter.error(error);
    return refusals.UNSTORABLE_USER;
  }
}
