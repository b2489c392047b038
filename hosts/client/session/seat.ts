/**
 * The mutable state of one client's part in a session, called its seat: the state machines of its
 * connection and of its run (one call of `connect`), and the objects that the other files in this
 * folder share.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { Applicant } from "../applicant.ts";
import type { ClientOptions } from "../options.ts";
import type { ClientRoles } from "../roles.ts";
import type { ClientSocket } from "../socket.ts";
import type { StoredSession } from "../folder/session.ts";
import { SessionLink } from "../../wire/link.ts";
import { LinkBacklog } from "../../wire/link-backlog.ts";
import type { Welcome } from "../../wire/web-frames.ts";
import { DIALLING, nextConnection, nextRun } from "./state.ts";
import type { CloseCause, ConnectionEvent, ConnectionState, RunEvent, RunState } from "./state.ts";

/** Identifies the stored session of a superseded seat, as far as that seat had got. */
export interface Superseded {
  readonly key: string | undefined;
  readonly token: Uint8Array | undefined;
}

export class ClientSeat {
  readonly protocol: AnyProtocol;
  readonly options: ClientOptions;
  /** Set if this seat continues the session of one that another page has superseded. */
  readonly predecessor: Superseded | undefined;
  /** Set once another page has opened the stored session, so that this seat's state is stale. */
  superseded: Superseded | undefined;
  /** The acknowledged exchange of events with the server, which outlasts single connections. */
  readonly link: SessionLink;
  /**
   * Wakes the watchers of the client's session state. Notify only after a complete change, such as
   * a whole frame, because the application sees the state immediately.
   */
  readonly changes = new Notifier();
  /**
   * Aborted to pause the roles, so that a later run can resume them. The abort reason becomes the
   * run's error.
   */
  readonly pausing = new AbortController();
  /** The session's copy in the client's folder, if the `folder` option is set. */
  stored: StoredSession | undefined;
  /**
   * The identity with which each connection greets the server. Absent while the folder is being
   * searched.
   */
  applicant: Applicant | undefined;
  socket: ClientSocket | undefined;
  /**
   * The server's welcome frame. Until the server answers, this is the copy stored in the folder.
   */
  welcome: Welcome | undefined;
  /** The client's roles. Absent until the session's parties are known. */
  roles: ClientRoles | undefined;
  /** True if the server's session can have a side effect, or has had one. */
  hasEffects = false;
  /**
   * Cancels the grace period in which, after a connection failure, the roles may fail with a
   * recorded abort. Present only during that period.
   */
  cancelAbortGrace: (() => void) | undefined;
  #connection: ConnectionState = DIALLING;
  #run: RunState = "active";

  constructor(protocol: AnyProtocol, options: ClientOptions, predecessor?: Superseded) {
    this.predecessor = predecessor;
    this.protocol = protocol;
    this.options = options;
    const backlog = new LinkBacklog(options.time, () => this.socket?.isOpen === true);
    this.link = new SessionLink(
      backlog,
      options.folder !== undefined || options.room !== undefined,
    );
  }

  get connection(): ConnectionState {
    return this.#connection;
  }

  get run(): RunState {
    return this.#run;
  }

  moveConnection(event: ConnectionEvent): void {
    this.#connection = nextConnection(this.#connection, event);
  }

  moveRun(event: RunEvent): void {
    this.#run = nextRun(this.#run, event);
  }

  get isOnline(): boolean {
    return this.#connection.phase === "online";
  }

  get isClosed(): boolean {
    return this.#connection.phase === "closed";
  }

  get closeCause(): CloseCause | undefined {
    return this.#connection.phase === "closed" ? this.#connection.cause : undefined;
  }

  /** The connection's error, if it closed while the run still needed it. */
  get failure(): ProtocolError | undefined {
    return this.#connection.phase === "closed" ? this.#connection.failure : undefined;
  }

  /** True once the server has welcomed this run on any connection. */
  get wasAdmitted(): boolean {
    return this.#connection.heard !== "nothing";
  }

  /** True once the server has sent an events frame, which gives the session's current state. */
  get hasHeard(): boolean {
    return this.#connection.heard === "events" || this.#connection.heard === "end";
  }

  /** True if the stored session is, or may be, another user's. */
  get isUnconfirmed(): boolean {
    return this.#run === "unconfirmed" || this.#run === "foreign";
  }

  /** True once the run's outcome is decided. */
  get isEnded(): boolean {
    return this.#run === "declining" || this.#run === "ended";
  }

  /**
   * Returns true if the client has all the other parties' events, and can finish without the
   * server.
   */
  hasAllEvents(): boolean {
    return (
      this.#connection.heard === "end" ||
      this.roles?.haveCompleted((id) => id !== this.welcome?.client) === true
    );
  }

  /**
   * Returns true if the credential differs from the one that the server last accepted for the
   * stored session. It is false for a call without the `credential` option, which relies on the
   * session's token.
   */
  isOtherLogin(credential: ClientOptions["credential"]): boolean {
    return this.options.credential !== undefined && this.stored?.hasCredential(credential) !== true;
  }

  /** Calls `send` once everything so far is stored in the folder, or at once if there is none. */
  afterWriting(send: () => void): void {
    if (this.stored === undefined) send();
    else this.stored.afterWriting(send);
  }

  /**
   * Waits until the condition holds or the connection is closed, and returns true. Returns false if
   * the signal or the deadline comes first.
   */
  until(condition: () => boolean, signal?: AbortSignal, epoch = Infinity): Promise<boolean> {
    const { watch } = this.changes;
    const deadline = { time: this.options.time, epoch };
    return waitUntil(() => condition() || this.isClosed, { watch, signal, deadline });
  }
}
