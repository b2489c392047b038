/**
 * The two state machines of a client. They are separate because either can end first: a run that has ended stays connected to
 * deliver its abort, and a run that has all events finishes without a connection.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";

/** How much the server has told this run, over all its connections. `end` means that every party of the room has ended. */
type Heard = "nothing" | "welcome" | "events" | "end";

export type CloseCause =
  /** The client needs nothing more from the server. */
  | "finished"
  /** The session stays in its folder for a later run. */
  | "paused"
  /** The server is unreachable, has refused the client, or has sent an invalid frame. */
  | "failed"
  /** The server has said that its own roles failed. */
  | "serverFailed"
  /** The login has failed, while the server may still run the session. */
  | "lockedOut";

interface Closing {
  readonly cause: CloseCause;
  /** Present if the run still needed the connection, and so fails. */
  readonly failure?: ProtocolError | undefined;
}

export type ConnectionState = { readonly heard: Heard } &
  /** No connection has been answered or lost yet. */
  (
    | { readonly phase: "dialling" }
    /** The server has accepted the user on the current connection. */
    | { readonly phase: "online" }
    /** A connection has ended, and another may follow. */
    | { readonly phase: "redialling" }
    /** No connection follows. */
    | ({ readonly phase: "closed" } & Closing)
  );

export type ConnectionEvent =
  | { readonly type: "welcomed" }
  /** The server has answered a connection that only asks whether an outdated session may be ended. */
  | { readonly type: "recognised" }
  | { readonly type: "received"; readonly heard: "events" | "end" }
  | { readonly type: "dropped" }
  | ({ readonly type: "closed" } & Closing);

export const DIALLING: ConnectionState = { phase: "dialling", heard: "nothing" };

export function nextConnection(state: ConnectionState, event: ConnectionEvent): ConnectionState {
  const { phase, heard } = state;
  if (event.type === "received") return { ...state, heard: event.heard };
  if (phase === "closed") return state;
  switch (event.type) {
    case "welcomed":
      return { phase: "online", heard: heard === "nothing" ? "welcome" : heard };
    case "recognised":
      return { phase: "online", heard };
    case "dropped":
      return { phase: "redialling", heard };
    case "closed":
      return { phase: "closed", heard, cause: event.cause, failure: event.failure };
  }
}

export type RunState =
  /** The session is new, or is this user's. Its roles may run. */
  | "active"
  /** The stored session may be another user's. It is not run, shown or removed until the server has agreed. */
  | "unconfirmed"
  /** The stored session is another user's, so the client looks for the next one in its folder. */
  | "foreign"
  /** The client lacks the stored session's version, and is aborting it. */
  | "declining"
  /** The result or the error is decided. */
  | "ended";

export type RunEvent =
  /** The folder has given a new session, or one that was stored under the current login. */
  | "openedOwn"
  /** The folder has given a session whose user the server must check. */
  | "openedUnchecked"
  | "userConfirmed"
  | "loginDenied"
  | "otherUserFound"
  | "versionMissing"
  | "settled";

/** An event that a state does not list leaves it as it is. */
const RUN: Readonly<Record<RunState, Partial<Record<RunEvent, RunState>>>> = {
  active: {
    openedUnchecked: "unconfirmed",
    loginDenied: "unconfirmed",
    otherUserFound: "foreign",
    versionMissing: "declining",
    settled: "ended",
  },
  unconfirmed: { userConfirmed: "active", otherUserFound: "foreign", settled: "ended" },
  foreign: { openedOwn: "active", openedUnchecked: "unconfirmed", settled: "ended" },
  declining: { settled: "ended" },
  ended: {},
};

export function nextRun(state: RunState, event: RunEvent): RunState {
  return RUN[state][event] ?? state;
}
