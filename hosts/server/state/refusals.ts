/**
 * The refusals that a server sends to clients when it does not admit them or ends their session.
 * None of them quotes text from the application or the client. A *room* is a session of several
 * clients, each of which has a *seat* in it.
 */
import type { WebSocket } from "ws";
import type { ProtocolErrorReason } from "../../../dsl/errors/errors.ts";
import { CHECK_FIRST, CONNECT_AGAIN } from "../../wire/advice.ts";
import { writeFrame } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";

export type Refusal = Omit<Frame<"refusal">, "type"> & { readonly reason: ProtocolErrorReason };

/**
 * The reason why a session, or a client's part in it, ended in a way that the ledger may not
 * record.
 */
export interface Ending extends Partial<Pick<Refusal, "code" | "todo">> {
  readonly reason: ProtocolErrorReason;
  readonly why: string;
}

/**
 * Sends a refusal, and closes the socket. If the session belongs to another user, the socket stays
 * open for another greeting.
 */
export function refuse(socket: WebSocket, refusal: Refusal): void {
  socket.send(writeFrame({ type: "refusal", ...refusal }));
  if (refusal.isOtherUser !== true) socket.close();
}

export const NEWER_CLIENT: Refusal = {
  code: "Outdated",
  reason: "Declined",
  what: "the server has an older version of aura-choreography",
  todo: "Upgrade the server",
};

/** It is temporary, so that a client keeps its stored session, and resumes it once it is upgraded. */
export const OLDER_CLIENT: Refusal = {
  code: "Outdated",
  reason: "Outdated",
  what: "this client has a version of aura-choreography before 0.5",
  todo: "Upgrade the client. In a browser, reload the page",
  isTemporary: true,
};

export const UNKNOWN_SESSION: Refusal = {
  code: "Aborted",
  reason: "ServerRestarted",
  what: "the server no longer has the session: it restarted or deleted the session, or the connection was down too long",
  todo: "Call connect again only if the session's actions are safe to repeat",
};

export const UNKNOWN_USER: Refusal = {
  code: "NotAdmitted",
  reason: "Declined",
  what: "the server did not authenticate this client",
  todo: "Pass a credential that it accepts",
};

export const AUTHENTICATE_THREW: Refusal = {
  ...UNKNOWN_USER,
  what: "the server did not authenticate this client: its authenticate threw",
  todo: "Check the credential, and see the server's onError for the cause",
};

export const USER_WITHOUT_ID: Refusal = {
  ...UNKNOWN_USER,
  what: "the server cannot identify the user that its authenticate returned",
  todo: "See the server's onError for the cause",
};

/**
 * Marks a refusal as a denied login. The client keeps its stored session for a later connection
 * that the server accepts.
 */
export function denied(refusal: Refusal): Refusal {
  return { ...refusal, isTemporary: true, isDenied: true };
}

export const LOGIN_ENDED: Refusal = denied({
  ...UNKNOWN_USER,
  what: "the server did not authenticate this client when it returned to its session",
  todo: "Log in again. If a credential expires or works only once, pass a function that returns a fresh one",
});

export const OTHER_USER: Refusal = denied({
  ...UNKNOWN_USER,
  what: "the session belongs to another user",
  todo: "Log in as the user who began it",
  isOtherUser: true,
});

export const MAY_PLAY_THREW: Refusal = {
  ...UNKNOWN_USER,
  what: "the server could not check this client's roles",
  todo: "See the server's onError for what its mayPlay threw",
};

export function roleDenied(role: string): Refusal {
  return {
    ...UNKNOWN_USER,
    what: `the server's mayPlay does not let this user play '${role}'`,
    todo: "Log in as a user who may, or pass another role or room",
  };
}

export const OTHER_ORIGIN: Refusal = {
  ...UNKNOWN_USER,
  what: "the server takes no connections from this page's origin",
  todo: 'List the page\'s location.origin in the options of serve, as in origins: ["http://localhost:5173"]',
};

export const ORIGINS_THREW: Refusal = {
  ...UNKNOWN_USER,
  what: "the server could not check this page's origin",
  todo: "See the server's onError for what its origins function threw",
};

export const TOO_MANY_SESSIONS: Refusal = {
  code: "Aborted",
  reason: "ServerFull",
  what: "the server has too many open sessions",
  todo: "Try again later, or raise its limits.sessions",
};

export const CLOSING: Refusal = {
  code: "Aborted",
  reason: "ServerClosing",
  what: "the server takes no new session: it is shutting down",
  todo: CONNECT_AGAIN,
};

export function slowAuthentication(seconds: number): Refusal {
  return {
    code: "Aborted",
    reason: "HandshakeTimeout",
    what: `the handshake timed out: the server's authenticate did not answer within ${seconds} s`,
    todo: "Try again later, or raise the server's handshakeTimeout",
  };
}

export function otherVersion(protocol: string): Refusal {
  return {
    code: "Outdated",
    reason: "Declined",
    what: `the server runs another version of ${protocol}`,
    todo: "Update the older side, or serve both versions with withVersions",
  };
}

export const ONLY_RESUMES: Refusal = {
  code: "Outdated",
  reason: "Declined",
  what: "the server begins no session of this client's version, which lacks a schema for outside input, or a once for an undo in a stream",
  todo: "Update this client. In a browser, reload the page",
};

export function wrongRoles(roles: readonly string[]): Refusal {
  const inRoom = roles.length > 1 ? ". To share them with other clients, pass room" : "";
  return {
    code: "InvalidInput",
    reason: "Declined",
    what: "the client must play exactly the roles that the server does not",
    todo: `Pass role: ${JSON.stringify(roles)}${inRoom}`,
  };
}

export const TOO_MANY_OF_USER: Refusal = {
  code: "Aborted",
  reason: "LimitExceeded",
  what: "this user has too many open sessions on the server",
  todo: "Finish or cancel one, wait for its deadline, or raise the server's limits.sessionsPerUser",
};

export const UNSTORABLE_USER: Refusal = {
  ...AUTHENTICATE_THREW,
  what: "the server cannot store the user that its authenticate returned",
  todo: "See the server's onError for the cause",
};

export const INVALID_GREETING: Refusal = {
  code: "InvalidInput",
  reason: "Declined",
  what: "the server refused this client's room, roles, params or keys as invalid",
  todo: "Use the same choreography and schemas on both sides",
};

export const NEEDS_ROOM: Refusal = {
  ...INVALID_GREETING,
  what: "this server's clients meet in rooms",
  todo: "Pass room",
};

export const NO_CLIENTS: Refusal = {
  ...INVALID_GREETING,
  what: "the server plays every role",
  todo: "Remove this client's role from the role of serve",
};

export const NOT_INVITED: Refusal = {
  ...UNKNOWN_USER,
  what: "this room has no seat for this user and role",
  todo: "Pass as room the id of a session that the server has started with this user, that has not ended, and in which the server does not play this role",
};

export const NO_SIZES: Refusal = {
  ...INVALID_GREETING,
  what: "the server does not know how many clients this room takes",
  todo: "Pass serve a size for each family in families. Its onError has the cause",
};

export const OTHER_PARAMS: Refusal = {
  ...INVALID_GREETING,
  what: "this room has other params",
  todo: "Pass the same params, leave them out to accept the room's, or use another room",
};

export const ROOM_VERSION: Refusal = {
  code: "Outdated",
  reason: "Declined",
  what: "the clients in this room have another version of the protocol",
  todo: "Update this client, pass the room's version with withVersions, or use another room",
};

export const ROOM_BEGUN: Refusal = {
  code: "NotAdmitted",
  reason: "Declined",
  what: "all roles in this room are taken: its session has begun",
  todo: "Use another room. To come back to a session, pass folder from the start, and use the browser that took the seat",
};

export const SEAT_LOST: Refusal = {
  ...ROOM_BEGUN,
  what: "this client lost its place in the room: it was offline, or its user's client with a folder came back",
  todo: CONNECT_AGAIN,
  hasActed: false,
};

export const SEAT_TAKEN_OVER: Refusal = {
  ...SEAT_LOST,
  what: "another client of this user took its seat in the room while it was offline",
  todo: "Continue in that client. Once its session has ended, connecting again begins another",
};

export function roleTaken(role: string): Refusal {
  return {
    ...ROOM_BEGUN,
    what: `the role '${role}' is taken in this room`,
    todo: "Pass another role or another room",
  };
}

export function alreadyMember(role: string): Refusal {
  return {
    ...ROOM_BEGUN,
    what: `this user already plays '${role}' in this room`,
    todo: "Use the client that entered first, or close it",
  };
}

/**
 * The refusal of a server with a store that is shutting down. Its sessions survive, so the client
 * should reconnect.
 */
export const HANDING_OVER: Refusal = {
  ...CLOSING,
  what: "the server is shutting down",
  todo: "Connect again when it has restarted",
  isTemporary: true,
};

export const STORE_FAILED: Refusal = {
  code: "Aborted",
  reason: "Disconnected",
  what: "the server cannot read the session from its store",
  todo: "Try again later, and see the server's onError for the cause",
  isTemporary: true,
};

export function versionGone(protocol: string): Refusal {
  return {
    code: "Outdated",
    reason: "Declined",
    what: `the server has a session of a version of ${protocol} that it does not serve`,
    todo: "Serve that version too with withVersions, or end the session with service.cancel, which then reports its side effects and undoes none",
    isTemporary: true,
  };
}

/**
 * Returns the refusal that tells a client why the server ended its session.
 * @param hasActed true if a `once` action or `save` has begun on the server
 */
export function ended({ code = "Aborted", reason, why, todo }: Ending, hasActed: boolean): Refusal {
  return {
    code,
    reason,
    what: `the server ended the session: ${why}`,
    todo: todo ?? (hasActed ? CHECK_FIRST : CONNECT_AGAIN),
    hasActed,
  };
}
