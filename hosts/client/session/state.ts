/**
 * A client's two state machines, for its connection and for its run. They are separate because
 * either can end first: an ended run stays connected to deliver its abort, and a run that has all
 * events finishes without a connection.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";

/**
 * The latest stage that the server's replies have reached, over all of a run's connections. `end`
 * means that every party in the room has ended.
 */
type Heard = "nothing" | "welcome" | "events" | "end";

export type CloseCause =
  /** The client needs nothing more from the server. */
  | "finished"
  /** The session stays in its folder for a later run. */
  | "paused"
  /** The server is unreachable, has refused the client, or has sent an invalid frame. */
  | "failed"
  /** The server has reported that its own roles failed. */
  | "serverFailed"
  /** The login has failed, while the server may still run the session. */
  | "lockedOut";

interface Closing {
  readonly cause: CloseCause;
  /** The error that fails the run. Present only if the run still needed the connection. */
  readonly failure?: ProtocolError | undefined;
}

export type ConnectionState = { readonly heard: Heard } &
  /** The first connection has been neither answered nor lost yet. */
  (
    | { readonly phase: "dialling" }
    /** The server has accepted the user on the current connection. */
    | { readonly phase: "online" }
    /** A connection was lost, and the client may reconnect. */
    | { readonly phase: "redialling" }
    /** The client will not connect again. */
    | ({ readonly phase: "closed" } & Closing)
  );

export type ConnectionEvent =
  | { readonly type: "welcomed" }
  /**
   * The server has accepted a client that lacks the session's version and connects only to abort
   * it.
   */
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
  /**
   * The stored session may be another user's. It is not run, shown or removed until the server has
   * confirmed the user.
   */
  | "unconfirmed"
  /** The stored session is another user's, so the client looks for the next one in its folder. */
  | "foreign"
  /** The client lacks the stored session's version, and is aborting it. */
  | "declining"
  /** The run's result or error is decided. */
  | "ended";

export type RunEvent =
  /** The client has opened a new session, or one that was stored under the current login. */
  | "openedOwn"
  /** The client has opened a stored session whose user the server must check. */
  | "openedUnchecked"
  | "userConfirmed"
  | "loginDenied"
  | "otherUserFound"
  | "versionMissing"
  | "settled";

/**
 * The run's transition table. An event that is not listed for a state leaves the state unchanged.
 */
const RUN_TRANSITIONS: Readonly<Record<RunState, Partial<Record<RunEvent, RunState>>>> = {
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
  return RUN_TRANSITIONS[state][event] ?? state;
}
