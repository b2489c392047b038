/** What a server tells a client that it refuses. None of it quotes the application or the client. */
import type { WebSocket } from "ws";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";
import { CHECK_FIRST, CONNECT_AGAIN } from "./advice.ts";
import { writeFrame } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";

export type Refusal = Omit<Frame<"refusal">, "type"> & { readonly reason: ProtocolErrorReason };

export function refuse(socket: WebSocket, refusal: Refusal): void {
  socket.send(writeFrame({ type: "refusal", ...refusal }));
  socket.close();
}

export const NEWER_CLIENT: Refusal = {
  code: "Outdated",
  reason: "Declined",
  what: "the server has an older version of aura-choreography",
  todo: "Upgrade the server",
};

export const UNKNOWN_SESSION: Refusal = {
  code: "Aborted",
  reason: "ServerRestarted",
  what: "the server no longer has the session: it restarted, or the connection was down too long",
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

export function wrongRoles(roles: readonly string[]): Refusal {
  return {
    code: "InvalidInput",
    reason: "Declined",
    what: "the client must play exactly the roles that the server does not",
    todo: `Pass role: ${JSON.stringify(roles)}`,
  };
}

/** @param hasActed whether a `once` action or `save` has begun on the server */
export function ended(reason: ProtocolErrorReason, why: string, hasActed: boolean): Refusal {
  return {
    code: "Aborted",
    reason,
    what: `the server ended the session: ${why}`,
    todo: hasActed ? CHECK_FIRST : CONNECT_AGAIN,
    hasActed,
  };
}
