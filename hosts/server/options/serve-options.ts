/** The options of `serve`. */
import type { IncomingMessage } from "node:http";
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { TypeWitness } from "../../../dsl/model/global-type.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RolesOf } from "../../wire/roles.ts";
import type { HttpServer } from "../http/upgrades.ts";
import type {
  ServedPromptsIn,
  SessionDetails,
  SessionFilter,
  Workflows,
} from "./workflow-types.ts";

/**
 * The client of one session, as passed to `actions`, `inputs`, `save` and the callbacks. It is logged without `user` and `params`.
 * @tier everyday
 */
export interface ServedClient<Params, User> {
  /** The value that `authenticate` returned. */
  readonly user: User;
  /**
   * The session's parameters, chosen by the client. They are validated only if the choreography has a schema for them.
   */
  readonly params: Params;
  /** The session's id. */
  readonly session: string;
  /** Who plays each role: `"server"`, or the id that the server gave this client. Outside a room, it cannot choose. */
  readonly participants: Participants;
}

/**
 * A {@link ServedClient} with its room. There, `user` is that of the client that entered first, or the first of `service.start`.
 * @tier everyday
 */
export interface ServedSession<Params, User> extends ServedClient<Params, User> {
  /** That of `service.start`. */
  readonly id?: string;
  readonly room?: string;
  /** In a room, each client's user, by its id in `participants`. Also those of `service.start`: by role, or by a member's id. */
  readonly users?: Readonly<Record<string, User>>;
}

/** A session that has not ended or is stalled, as `service.list()` shows it. @tier everyday */
export interface OpenSession {
  /** For the service's other methods: the id of `service.start`, or one that the server has made. */
  readonly id: string;
  /** The id that callbacks and receipts have. Absent until the session has begun. */
  readonly session?: string;
  readonly room?: string;
  readonly since: Date;
  readonly clients: readonly {
    readonly id: string;
    readonly roles: readonly string[];
    /** The value that `authenticate` returned. */
    readonly user: unknown;
  }[];
  /** Empty while the server works. */
  readonly waiting: readonly {
    /** Absent while a room waits for clients. */
    readonly step?: string;
    readonly roles: readonly string[];
    /** The ids of the awaited parties. */
    readonly from: readonly string[];
    /**
     * A wait without a deadline has the latest possible date, `new Date(8.64e15)`: a step with `interrupts`, a prompt whose
     * `deadline` is `undefined`, or a stream that waits for a client to catch up.
     */
    readonly deadline: Date;
  }[];
  /** The server's actions that run or wait for their next attempt, if any. Those of another process can be seconds old. */
  readonly running?: readonly {
    /** The step's label, or `"save"`. */
    readonly step: string;
    /** It counts from 1. */
    readonly attempt: number;
    /** When the attempt starts. Absent while it runs. */
    readonly retryAt?: Date;
    /** The message of the previous attempt's error. */
    readonly cause?: string;
  }[];
  /** The server cannot run the session for now. It may have ended, and have steps left to undo. */
  readonly stalled?: {
    /** With `onFailure: "stall"`, the label of the step that has failed, or `"save"`. It waits for `retry` or `cancel`. */
    readonly step?: string;
    readonly cause: string;
    /** How many attempts in a row have failed. None is made without the session's version. */
    readonly attempts: number;
    /** Absent during an attempt, with `step`, and without the session's version. */
    readonly retryAt?: Date;
  };
}

/** How many clients each family of a room takes. With `min`, the session also begins with fewer, at `roomTimeout`. @tier advanced */
export type FamilySizes<Who> = {
  readonly [Role in keyof Who]?: number | { readonly min: number; readonly max: number };
};

/**
 * Bounds on the resources that clients can use. Processes that admit clients at the same moment can slightly exceed
 * the limits on sessions.
 * @tier everyday
 */
export interface ServeLimits {
  /** Connections that are not authenticated yet. Defaults to 256. */
  readonly handshakes?: number;
  /** Open sessions. Defaults to 1,000, or to 100,000 with a store. */
  readonly sessions?: number;
  /**
   * Open sessions of one user other than `true`. Defaults to no limit, or to 100 with a store. Those of
   * `service.start` do not count, nor do rooms that the user has finished or left.
   */
  readonly sessionsPerUser?: number;
  /** Bytes that a client may send in one session. Defaults to 4 MiB. */
  readonly sessionBytes?: number;
  /** Stored sessions that one process wakes in a second because they are due. Defaults to 50. */
  readonly wakesPerSecond?: number;
  /** Stored sessions that stay in memory for a minute after a call, so that the next needs no replay. Defaults to 500. 0 keeps none. */
  readonly cachedSessions?: number;
  /** The heap that those sessions may take together, as estimated from their roles and data. Defaults to 32 MiB. */
  readonly cachedBytes?: number;
}

/**
 * A function that needs only the error, and may have optional parameters of its own. With two unlike signatures it gives no
 * contextual type, so an inline `onError` still gets that of its client.
 */
interface ErrorReporter {
  (error: unknown): void;
  <Thrown>(errors: Record<string, Thrown>): void;
}

/** These are needed only if clients connect. */
interface ClientSettings<Who, User> {
  /** An `http` or `https` server, or that of a framework. */
  readonly server: HttpServer;
  /** Returns the user, as a string or with an `id`, or a falsy value to refuse the client. `() => true` admits everyone. */
  readonly authenticate: (client: {
    readonly credential: string | undefined;
    readonly request: IncomingMessage;
    /** Who will play each role, as in `ServedClient`. In a room, it has only this client and the server. */
    readonly participants: Participants;
    /** In a room, the function is called for each role that the client asks for. Otherwise this is the client's first. */
    readonly role: keyof Who & string;
    readonly room: string | undefined;
  }) => Awaitable<User | false | null | undefined>;
}

export interface PromptSettings<Actions, User> {
  /** Called for each prompt once it is stored, as to send a mail. While the prompt is open, a failure or a crash repeats the call. */
  readonly onPrompt?: (prompt: ServedPromptsIn<Actions, User>) => unknown;
}

/** `server` needs `authenticate`. `Http` is inferred from `server`, since a union would lengthen every message. */
export type MaybeClients<Who, User, Http> = Partial<ClientSettings<Who, User>> & {
  readonly server?: Http | HttpServer;
} & ([Http] extends [undefined] ? unknown : { readonly authenticate: {} });

interface ServerSettings<Params, Who, Result, User> {
  /** The role or roles that the server plays, or `[]` for none. A client plays the rest, or shares them in a room. */
  readonly role: RolesOf<Who>;
  /** The URL path at which to accept WebSockets. Defaults to every path. */
  readonly path?: string;
  /** Hides this protocol's WebSockets from the server's other `upgrade` listeners, for plugins that answer every upgrade. */
  readonly exclusive?: boolean;
  /**
   * Clients begin no session. They only enter the rooms of `service.start`. With a `store`, a process that only starts
   * and answers sessions then needs no `server`.
   */
  readonly invitedOnly?: boolean | undefined;
  /** The type of users, as `type<User>()`, where there is no `authenticate` to infer it from. */
  readonly user?: TypeWitness<User>;
  /**
   * Calls `authenticate` for every connection, as cookies and revoked users need. By default, a client that returns to its
   * session is authenticated only if its credential has changed.
   */
  readonly reauthenticate?: boolean | undefined;
  /**
   * The origins of the pages that may connect, such as `"https://shop.example"`, or a test for them. Defaults to all.
   * A list also refuses files and sandboxed frames.
   */
  readonly origins?: readonly string[] | ((origin: string) => Awaitable<boolean>) | undefined;
  /**
   * Keeps the sessions across restarts: a folder for SQLite, or a `postgres://` URL that several processes can share.
   * By default they are in memory.
   */
  readonly store?: string | undefined;
  /**
   * What happens when an action fails for good or uses up its step's time, or when `save` throws. `"abort"`, the default,
   * ends the session and undoes its steps. `"stall"` needs a `store`, and keeps the session until `retry` or `cancel`.
   */
  readonly onFailure?: "abort" | "stall" | undefined;
  /** How long the store keeps a session after its end, for receipts and missed results. Defaults to `"30d"`, but only an explicit value shortens what a store has had. */
  readonly retention?: number | Duration;
  /** How long a process may be silent before another takes its stored sessions over. Defaults to `"10s"`. */
  readonly lease?: number | Duration;
  /** The sizes of a room's families, or a function that returns them for each room. With this or `roomTimeout`, clients must pass `room`. */
  readonly families?: FamilySizes<Who> | ((room: string) => Awaitable<FamilySizes<Who>>);
  /** How long a room waits for its clients, from when the first one enters. Defaults to `"1h"`, or to `"30d"` from `service.start`. */
  readonly roomTimeout?: number | Duration;
  /** Stores the result before the server records its completion. */
  readonly save?: (result: Result, client: ServedSession<Params, NoInfer<User>>) => unknown;
  /** Receives the signed record of each session that has ended, completed or not. */
  readonly onReceipt?: (receipt: Receipt, client: ServedSession<Params, NoInfer<User>>) => unknown;
  /**
   * Receives each action whose answer is in no result, such as a charge in a session that the client cancelled. Without
   * it, `onError` gets those of `once` steps, with the reason `Orphaned`.
   */
  readonly onOrphan?: (
    orphan: Orphan & { readonly user: NoInfer<User> },
    client: ServedSession<Params, NoInfer<User>>,
  ) => unknown;
  /**
   * Receives failed sessions and errors thrown by these callbacks, with the client if the error is its session's. By
   * default, all but a client's faults are process warnings. There is no client for `LockLost`, or for a failure of
   * `authenticate`, `families` or the store.
   */
  readonly onError?:
    | ((error: unknown, client?: ServedSession<Params, NoInfer<User>>) => void)
    | ErrorReporter;
  /** How long a client has to greet and be authenticated: a duration, or seconds. Defaults to `"10s"`. */
  readonly handshakeTimeout?: number | Duration;
  /**
   * How long `close` waits for sessions in which a `once` action or `save` has begun, and how long a `save` may outlast
   * its client: a duration, or seconds. Defaults to `"10s"`.
   */
  readonly closeTimeout?: number | Duration;
  /** 32 secret bytes that sign the server's events and encrypt its store. Defaults to the store's key, or a new one. */
  readonly secretKey?: Uint8Array;
  /**
   * Further keys of stored sessions. A session keeps the key that began it, and new ones take `secretKey`. With this
   * option, even empty, `secretKey` is required, and a key that lies in the store is not used.
   */
  readonly previousKeys?: readonly Uint8Array[] | undefined;
  /** Bounds on handshakes, open sessions and bytes per session. */
  readonly limits?: ServeLimits;
  /** Receives each step of each session, without payloads. */
  readonly observe?: Observer;
  /** Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** The options without their types. */
export type Settings = ServerSettings<unknown, Participants, unknown, unknown> &
  Partial<ClientSettings<Participants, unknown>> &
  PromptSettings<unknown, unknown> & {
    readonly inputs?: unknown;
    readonly actions?: unknown;
  };

/** Options of `serve` for a server with clients. @tier everyday */
export type ServeOptions<
  Params,
  Who,
  Inputs,
  Result,
  User,
  Actions = unknown,
  Listed = Actions,
> = ClientSettings<Who, User> & RoleSettings<Params, Who, Inputs, Result, User, Actions, Listed>;

export type RoleSettings<Params, Who, Inputs, Result, User, Actions, Listed> = ServerSettings<
  Params,
  Who,
  Result,
  User
> & {
  /** The server's private inputs, or a function that returns them for each session. */
  readonly inputs?: Inputs | ((client: ServedSession<Params, NoInfer<User>>) => Awaitable<Inputs>);
  /** By role and by label, the functions that a contract leaves out; or a function that returns them for each session. */
  readonly actions?:
    | Listed
    | ((client: ServedSession<Params, NoInfer<User>>) => Awaitable<Actions>);
} & (unknown extends Inputs ? unknown : { readonly inputs: unknown }) &
  (unknown extends Actions ? unknown : object extends Actions ? unknown : { readonly actions: {} });

/**
 * `Actions`, unless the option is written as a function: the compiler points to a mistake inside a function only if it
 * expects nothing else. `Written & null` admits no value, and serves to infer what is written.
 */
export type IfListed<Actions, Written> =
  | ([Written] extends [(client: never) => unknown] ? never : Actions)
  | (Written & null);

/**
 * `never`, once `Written` is inferred. The compiler fixes the return type of an `actions` function before that, and
 * without this context would widen `delay: "1s"` to `string`.
 */
export type KeepDurations<Written> = [Written] extends [unknown] ? never : Durations;

interface Durations {
  readonly [key: string]: Durations | Duration;
}

/** A protocol that `serve` is serving. @tier advanced */
export interface Service {
  /**
   * The server's key in the receipts of new sessions, in hex. It signs for the party `server`, which is the first member if the server
   * plays no single role. Derived keys sign for the other members.
   *
   * @throws ProtocolError `InvalidState` before `ready`, if the key is kept in PostgreSQL
   */
  readonly publicKey: string;
  /** How many sessions are open. */
  readonly sessions: number;
  /**
   * Takes no new session. Stored sessions are handed over. Others are aborted, or get `closeTimeout` to finish if they
   * have had a side effect. Then it detaches from the HTTP server, which keeps running.
   */
  close(): Promise<void>;
}

/** The part of a service that does not depend on its protocol. @tier advanced */
export interface SessionService extends Service {
  /** Resolves when the store is open. If it rejects, `onError` is told too, and the service keeps trying. */
  readonly ready: Promise<void>;
  /** The open and the stalled sessions, of all processes on the store, the oldest first. */
  list(): Promise<readonly OpenSession[]>;
  /**
   * Aborts a session. Its clients can read the reason. One that cannot resume gets a last attempt at its `undo` functions, and
   * otherwise its steps go to `onOrphan`. That attempt is skipped if an action is missing, a `save` was cut off, or
   * the undoing keeps crashing the process.
   *
   * @param id its `id` or its `session`
   * @returns false if it has ended or its `save` has begun, unless it is stalled
   */
  cancel(id: string, reason?: string): Promise<boolean>;
  /**
   * Starts the next attempt at a stalled session now. It does not wait for the outcome.
   *
   * @param id its `id` or its `session`
   * @returns false if it is not stalled, or only lacks its version
   */
  retry(id: string): Promise<boolean>;
  /** The signed record of a session that is open, or that the store still keeps. */
  receipt(id: string): Promise<Receipt | undefined>;
  /**
   * Deletes an ended session before its retention has passed. It waits a few seconds for the session's last callbacks.
   *
   * @param id its `id` or its `session`
   * @returns false if there is no such session
   * @throws ProtocolError `InvalidState` if it is open or stalled, or an action, `undo` or report is still due
   */
  forget(id: string): Promise<boolean>;
  /**
   * Deletes all sessions of a key that is lost, including open ones. Their steps are neither undone nor reported.
   *
   * @param publicKey as `aura sessions --keys` prints it
   * @returns how many it has deleted
   * @throws ProtocolError `InvalidState` if this process or the store has the key
   */
  forgetLostKey(publicKey: string): Promise<number>;
}

/** A session as `service.list` shows it with a filter. @tier everyday */
export interface ListedSession<
  Params = unknown,
  Who = Participants,
  Result = unknown,
  User = unknown,
>
  extends OpenSession, SessionDetails<Params, Who, Result, User> {}

/** What `serve` returns. @tier everyday */
export interface WorkflowService<
  Params = unknown,
  Who = Participants,
  Result = unknown,
  Asked = Prompt,
  User = unknown,
  Given = Params,
  Entry = HistoryEntry,
>
  extends SessionService, Workflows<Given, Who, Result, Asked, User> {
  /**
   * The session's messages so far, with those of its calls. With `user` or `role`, only those that their roles have sent or
   * counted. Either one as `undefined` is refused, so a request without a login sees nothing. An entry's `user` has sent it.
   *
   * @throws ProtocolError `InvalidInput` with the reason `UnknownSession` if there is no such session
   */
  history(
    id: string,
    filter?: { readonly user?: unknown; readonly role?: keyof Who & string },
  ): Promise<readonly (Entry & { readonly user?: User })[]>;
  /** The open sessions, the oldest first, or the ended ones. With `id`, that session in either state. */
  list(filter: SessionFilter): Promise<readonly ListedSession<Params, Who, Result, User>[]>;
  /** The open and the stalled sessions, of all processes on the store, the oldest first. */
  list(): Promise<readonly OpenSession[]>;
}
