/** Errors about a relay. They name only its host, because the URL contains the token. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";

/**
 * Explanations of connection failures, keyed by HTTP status, or by OpenSSL's message for a server
 * that answers without TLS.
 */
const CAUSES: Readonly<Record<string, string>> = {
  429: "the account has too many connections",
  503: "it is stopping or its database is unavailable",
  "wrong version": "it has no TLS: use ws://",
};

/**
 * Builds the error for a relay that cannot be reached.
 * @param cause the socket's error message; browsers give none
 */
export function relayUnreachable(url: string, cause: string = ""): ProtocolError {
  const status = /(?<=server response: )\d+|wrong version/.exec(cause)?.[0] ?? "";
  if (status === "401") return relayRefusesToken(url);
  return connectionError("Disconnected", url, CAUSES[status] ?? peerText(cause));
}

export function relayRefusesToken(url: string): ProtocolError {
  return connectionError("WrongToken", url, "its token is wrong or revoked");
}

/** Returns true for the error of a connection that could not be opened, or has ended. */
export function isConnectionError({ reason }: ProtocolError): boolean {
  return reason === "Disconnected" || reason === "WrongToken";
}

function connectionError(
  reason: "Disconnected" | "WrongToken",
  url: string,
  why: string,
): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    reason,
    what: `cannot connect to the relay at ${new URL(url).host}${why && ` (${why})`}`,
    todo: "Check that it is running, and that its URL is complete, including the token. If the URL has changed, pass `relay` to Home.open (aura device open --relay), or join with a new code",
  });
}

/** Builds the error for a relay whose greeting shows that it is older than version 0.5. */
export function relayOutdated(url: string): ProtocolError {
  const { host } = new URL(url);
  return new ProtocolError({
    code: "Outdated",
    what: `the relay at ${host} runs a version before 0.5`,
    todo: "Upgrade aura-choreography there, and start it with the same database. This device keeps its events, and connects again by itself",
  });
}

export function relayCannotStore(url: string, reason: "quota" | "unavailable"): ProtocolError {
  const [why, remedy] =
    reason === "quota"
      ? ["the account is over its quota", "raise the quota"]
      : ["its database is unavailable", "check the database"];
  return new ProtocolError({
    code: "Storage",
    what: `the relay at ${new URL(url).host} stores no messages for offline devices: ${why}`,
    todo: `Ask its operator to ${remedy}. The device keeps its events and sends them again`,
  });
}
