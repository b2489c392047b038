/** A client's place in one session: its two states, and the objects that the other files of this folder share. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { Applicant } from "../applicant.ts";
import type { ClientOptions } from "../options.ts";
import type { ClientRoles } from "../roles.ts";
import type { ClientSocket } from "../socket.ts";
import type { StoredSession } from "../folder/session.ts";
import { Link } from "../../wire/link.ts";
import { LinkBacklog } from "../../wire/link-backlog.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { DIALLING, nextConnection, nextRun } from "./state.ts";
import type { CloseCause, ConnectionEvent, ConnectionState, RunEvent, RunState } from "./state.ts";

export class ClientSeat {
  readonly protocol: AnyProtocol;
  readonly options: ClientOptions;
  readonly link: Link;
  /** Notify it after a complete change, such as a whole frame, because the application sees the state at once. */
  readonly changes = new Notifier();
  /** Stops the roles so that a later run can resume them. Its reason is the run's error. */
  readonly pausing = new AbortController();
  stored: StoredSession | undefined;
  /** The identity with which connections greet the server. Absent while the folder is searched. */
  applicant: Applicant | undefined;
  socket: ClientSocket | undefined;
  /** From the server, or from the folder until the server has answered. */
  welcome: Frame<"welcome"> | undefined;
  roles: ClientRoles | undefined;
  /** Whether the server's session can have a side effect, or has had one. A server of version 0.2 does not say. */
  hasEffects: boolean | undefined;
  /** Present while the roles have time to fail with a recorded abort, after the connection has failed. */
  cancelAbortGrace: (() => void) | undefined;
  #connection: ConnectionState = DIALLING;
  #run: RunState = "active";

  constructor(protocol: AnyProtocol, options: ClientOptions) {
    this.protocol = protocol;
    this.options = options;
    const backlog = new LinkBacklog(options.time, () => this.socket?.isOpen === true);
    this.link = new Link(backlog, options.folder !== undefined || options.room !== undefined);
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

  get failure(): ProtocolError | undefined {
    return this.#connection.phase === "closed" ? this.#connection.failure : undefined;
  }

  get wasAdmitted(): boolean {
    return this.#connection.heard !== "nothing";
  }

  /** Whether the server has said how the session stands. */
  get hasHeard(): boolean {
    return this.#connection.heard === "events" || this.#connection.heard === "end";
  }

  /** Whether the stored session is, or may be, another user's. */
  get isUnconfirmed(): boolean {
    return this.#run === "unconfirmed" || this.#run === "foreign";
  }

  /** Whether the run's outcome is decided. */
  get isEnded(): boolean {
    return this.#run === "declining" || this.#run === "ended";
  }

  /** Whether this side can finish alone. */
  hasAllEvents(): boolean {
    return (
      this.#connection.heard === "end" ||
      this.roles?.haveCompleted((id) => id !== this.welcome?.client) === true
    );
  }

  /** A call without the option `credential` relies on the session's token. */
  isOtherLogin(credential: ClientOptions["credential"]): boolean {
    return this.options.credential !== undefined && this.stored?.hasCredential(credential) !== true;
  }

  afterWriting(send: () => void): void {
    if (this.stored === undefined) send();
    else this.stored.afterWriting(send);
  }

  /** Also returns true when the connection is closed. */
  until(condition: () => boolean, signal?: AbortSignal, epoch = Infinity): Promise<boolean> {
    const { watch } = this.changes;
    const deadline = { time: this.options.time, epoch };
    return waitUntil(() => condition() || this.isClosed, { watch, signal, deadline });
  }
}
