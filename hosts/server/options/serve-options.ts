/**
 * The public types of `serve`: its options, the arguments of its callbacks, and the service that it
 * returns. Throughout, `Who` maps the protocol's roles to their players, `Inputs` is the type of
 * the server's private inputs, and `User` is the type that `authenticate` returns.
 * A *single role* has one player, and a *family* has several members. A *stalled* session has a
 * failed step that waits for `retry`. A *blocked* one is one that the server cannot run for now.
 */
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
   * The session's parameters, from the client or from `service.start`.
   */
  readonly params: Params;
  /** The session's id. */
  readonly session: string;
  /**
   * The party that plays each role: `"server"`, or the id that the server gave this client. Outside
   * a room, the client cannot choose this.
   */
  readonly participants: Participants;
}

/**
 * A {@link ServedClient} with its users and its room, which is a named session that several clients
 * share. In a room, `user` is the user of the client that entered first, or the first user named in
 * `service.start`.
 * @tier everyday
 */
export interface ServedSession<Params, User> extends ServedClient<Params, User> {
  /** The id passed to `service.start`, if that started the session. */
  readonly id?: string;
  readonly room?: string;
  /**
   * In a room, each client's user, keyed by its id in `participants`. The users of `service.start`
   * are included too, keyed by role or by a member's id.
   */
  readonly users?: Readonly<Record<string, User>>;
}

/** A session that is open, stalled or blocked, or keeps orphans, as `service.list()` shows it. @tier everyday */
export interface OpenSession {
  /**
   * The id to pass to the service's other methods. It is the one given to `service.start`, or one
   * that the server generated.
   */
  readonly id: string;
  /** The session's id in callbacks and receipts. Absent until the session has begun. */
  readonly session?: string;
  readonly room?: string;
  readonly since: Date;
  readonly clients: readonly {
    readonly id: string;
    readonly roles: readonly string[];
    /** The value that `authenticate` returned. */
    readonly user: unknown;
  }[];
  /**
   * The messages, answers and timers that the session is waiting for. Empty while the server is
   * working.
   */
  readonly waiting: readonly {
    /** The awaited step. Absent while a room waits for clients. */
    readonly step?: string;
    readonly roles: readonly string[];
    /** The ids of the awaited parties. */
    readonly from: readonly string[];
    /**
     * The wait's deadline. A wait without one has the latest possible date, `new Date(8.64e15)`.
     * That applies to a step with `interrupts`, a prompt whose `deadline` is `undefined`, and a
     * stream that waits for a client to catch up.
     */
    readonly deadline: Date;
  }[];
  /**
   * The orphans that the store keeps until an `onOrphan` takes them, if any. A user's list omits
   * them.
   */
  readonly orphans?: readonly Pick<Orphan, "role" | "step" | "idempotencyKey" | "status">[];
  /**
   * The server's actions that are running or waiting for their next attempt, if any. The entries
   * from another process can be a few seconds old.
   */
  readonly running?: readonly {
    /** The step's label, or `"save"`. */
    readonly step: string;
    /** The attempt's number, counting from 1. */
    readonly attempt: number;
    /** The time at which the step's next attempt starts. Absent while an attempt is running. */
    readonly retryAt?: Date;
    /** The message of the previous attempt's error. */
    readonly cause?: string;
  }[];
  /**
   * Present if a step has failed, and the session waits for `retry` or `cancel`. Its time stands
   * still meanwhile.
   */
  readonly stalled?: {
    /** The label of the failed step, or `"save"`. */
    readonly step: string;
    readonly cause: string;
    /** The number of failed attempts. */
    readonly attempts: number;
  };
  /**
   * Present, in place of `stalled`, if the server cannot run the session for now. Deadlines keep
   * running. A blocked session may have ended, and have steps left to undo.
   */
  readonly blocked?: {
    readonly cause: string;
    /**
     * The number of consecutive failed attempts. No attempt is made while the server lacks the
     * session's version.
     */
    readonly attempts: number;
    /**
     * The time of the next automatic attempt. Absent during an attempt, and if the server lacks the
     * session's version.
     */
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
  /** The most connections that may be waiting for authentication. Defaults to 256. */
  readonly handshakes?: number;
  /**
   * The most open sessions, including rooms that wait for clients. Defaults to 1,000, or to 100,000
   * with a store.
   */
  readonly sessions?: number;
  /**
   * The most open sessions per user, online or offline, unless the user is `true`. Defaults to no
   * limit, or to 100 with a store. Sessions from `service.start` do not count, nor do rooms that
   * the user has finished or left.
   */
  readonly sessionsPerUser?: number;
  /** The most bytes that a client may send in one session. Defaults to 4 MiB. */
  readonly sessionBytes?: number;
  /**
   * The most stored sessions that one process wakes per second when they are due. Defaults to 50.
   * It loads up to 32 at once, and fewer if they store more than 2 MiB together.
   */
  readonly wakesPerSecond?: number;
  /**
   * The most stored sessions that this service caches in memory for a minute after a call, so that
   * the next call needs no replay. Defaults to 500. Use 0 to disable the cache.
   */
  readonly cachedSessions?: number;
  /**
   * The most heap that cached sessions may take together. Defaults to 32 MiB. The estimate is about
   * 80 kB for a role, 8 kB for a small message and 12 kB for a call. Memory that your own functions
   * hold is extra.
   */
  readonly cachedBytes?: number;
}

/**
 * An error reporter that needs only the error, and may have optional parameters of its own. Its two
 * different signatures keep it from providing a contextual type, so an inline `onError` still gets
 * a typed `client`.
 */
interface ErrorReporter {
  (error: unknown): void;
  <Thrown>(errors: Record<string, Thrown>): void;
}

/** The options of `serve` that are needed only if clients connect. */
interface ClientSettings<Who, User> {
  /** An `http` or `https` server, or a framework's underlying server. Clients need it to connect. */
  readonly server: HttpServer;
  /**
   * Authenticates each connection. Return the user, as a string, a number or an object with an `id`.
   * Any other value refuses the client, except `true`, which admits it anonymously. Required with `server`.
   */
  readonly authenticate: (client: {
    readonly credential: string | undefined;
    readonly request: IncomingMessage;
    /**
     * The party that will play each role, as in `ServedClient`. In a room, it lists only this
     * client and the server.
     */
    readonly participants: Participants;
    readonly room: string | undefined;
  }) => Awaitable<User | false | null | undefined>;
  /**
   * Decides whether a user may play a role. It is asked about each role of a client, also when that client returns,
   * and only `true` admits. Required if clients have several roles to choose from, unless `invitedOnly` is set.
   * Write it after `authenticate`, from which TypeScript infers the type of `user`.
   */
  readonly mayPlay?: (client: {
    readonly user: NoInfer<User>;
    readonly role: keyof Who & string;
    readonly room: string | undefined;
  }) => Awaitable<boolean>;
}

export interface PromptSettings<Actions, User> {
  /**
   * Called for each prompt once it is stored, for example to send a mail. While the prompt is open,
   * the call is repeated after a failure or a crash.
   */
  readonly onPrompt?: (prompt: ServedPromptsIn<Actions, User>) => unknown;
}

/**
 * Makes the client options optional, but requires `authenticate` whenever `server` is passed.
 * `Http` is the inferred type of `server`, or `undefined` without it. A union of the two cases
 * would lengthen every compiler message. `Given` is the union of the option names that the call
 * has.
 */
export type MaybeClients<Who, User, Http, Given = string> = Partial<ClientSettings<Who, User>> & {
  readonly server?: Http | HttpServer;
} & ([Http] extends [undefined]
    ? UserOption<TypeWitness<User> | ("authenticate" extends Given ? OwnSetting : never)>
    : { readonly authenticate: {} } & UserOption<TypeWitness<User> | OwnSetting>);

interface UserOption<Value> {
  /**
   * Declares the type of users, as `type<User>()`, if there is no `authenticate` to infer it from.
   */
  readonly user?: Value;
}

/**
 * An application's own setting named `user`, such as a database's, that is spread into the options.
 * It is allowed only beside `authenticate`, which gives the type of users.
 */
type OwnSetting = string | number | boolean | null | undefined | (object & { witness?: never });

interface ServerSettings<Params, Who, Result, User> {
  /** The role or roles that the server plays, or `[]` for none. A client plays the rest, or shares them in a room. */
  readonly role: RolesOf<Who>;
  /** The URL path at which to accept WebSockets. Defaults to every path. */
  readonly path?: string;
  /** Hides this protocol's WebSockets from the server's other `upgrade` listeners, for plugins that answer every upgrade. */
  readonly exclusive?: boolean;
  /**
   * Keeps clients from starting sessions, so that they can only enter the rooms of `service.start`,
   * which must name a user for each of their roles.
   * With a `store`, a process that only starts and answers sessions then needs no `server`.
   */
  readonly invitedOnly?: boolean | undefined;
  /**
   * Whether a client that returns to its session is authenticated again. Defaults to true. With
   * `false` it is only if its credential has changed, so a revoked user can finish a session, and a
   * page can show its stored session while offline.
   */
  readonly reauthenticate?: boolean | undefined;
  /**
   * The origins of the pages that may connect, such as `"https://shop.example"`, or a test for them. Defaults to the
   * server's own. Files and sandboxed frames are refused unless a list has `"null"`.
   */
  readonly origins?: readonly string[] | ((origin: string) => Awaitable<boolean>) | undefined;
  /**
   * Keeps the sessions across restarts: a folder for SQLite, or a `postgres://` URL that several processes can share.
   * With `false` they are in memory, and each `once` step needs an `undo` unless there is an `onOrphan`.
   * Required with `save`, and if a role of the server has a step with `once`, `undo` or `commits`.
   */
  readonly store?: string | false | undefined;
  /**
   * Keeps this service's sessions apart from those of other services of its protocol in the same
   * `store`. Defaults to `""`. Sessions stay under the name with which they began.
   */
  readonly name?: string | undefined;
  /**
   * The reaction when an action fails permanently or runs out of time, or when `save` throws.
   * `"abort"` ends the session and undoes its steps. `"stall"` needs a `store`, and keeps the
   * session until `retry` or `cancel`. By default, a stored session stalls if `service.start` began
   * it or it has passed a commit point, and any other aborts.
   */
  readonly onFailure?: "abort" | "stall" | undefined;
  /**
   * How long the store keeps a session after its end, for receipts and missed results. Defaults to
   * `"30d"`. If the store used a longer period before, only an explicit value shortens it.
   */
  readonly retention?: Duration;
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
   * Called for each action that no session result accounts for, such as a charge in a session that
   * the client cancelled. Without it, a store keeps the orphans of `once` steps for the next process
   * that has one, and `onError` gets the reason `Orphaned`.
   */
  readonly onOrphan?: (
    orphan: Orphan & { readonly user: NoInfer<User> },
    client: ServedSession<Params, NoInfer<User>>,
  ) => unknown;
  /**
   * Receives the errors of failed sessions and of the other callbacks, with the client if the error
   * belongs to its session. There is no client for `LockLost`, or for a failure of `authenticate`,
   * `families` or the store. By default, errors become process warnings unless a client caused
   * them.
   */
  readonly onError?:
    | ((error: unknown, client?: ServedSession<Params, NoInfer<User>>) => void)
    | ErrorReporter;
  /**
   * How long a client has to send its first message, of at most 160 KiB, and to be authenticated: a
   * duration, or seconds. Defaults to `"10s"`.
   */
  readonly handshakeTimeout?: number | Duration;
  /**
   * How long `close` waits for running actions and `save`, and how long a `save` may outlast
   * its client: a duration, or seconds. Defaults to `"10s"`.
   */
  readonly closeTimeout?: number | Duration;
  /** 32 secret bytes that sign the server's events and encrypt its store. Defaults to the store's key, or a new one. */
  readonly secretKey?: Uint8Array;
  /**
   * Earlier secret keys, for stored sessions that began under them. New sessions use `secretKey`.
   * With this option, even if it is empty, `secretKey` is required and a key kept in the store is
   * not used.
   */
  readonly previousKeys?: readonly Uint8Array[] | undefined;
  /** Bounds on handshakes, open sessions and bytes per session. */
  readonly limits?: ServeLimits;
  /** Called with a notice for each step of each session. Notices contain no payloads. */
  readonly observe?: Observer;
  /** The clock for timeouts. Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** The options of `serve` with their type parameters erased, for internal use. */
export type GivenSettings = ServerSettings<unknown, Participants, unknown, unknown> &
  Partial<ClientSettings<Participants, unknown>> &
  PromptSettings<unknown, unknown> & {
    readonly inputs?: unknown;
    readonly actions?: unknown;
  };

/** The checked options. A server in memory has no `store`. */
export type Settings = GivenSettings & { readonly store?: string | undefined };

/** Options of `serve` for a server with clients. @tier everyday */
export type ServeOptions<
  Params,
  Who,
  Inputs,
  Result,
  User,
  Actions = unknown,
  Listed = Actions,
> = ClientSettings<Who, User> &
  UserOption<TypeWitness<User> | OwnSetting> &
  RoleSettings<Params, Who, Inputs, Result, User, Actions, Listed>;

/**
 * The options of `serve` apart from those for accepting clients. `inputs` and `actions` are
 * required if the protocol needs them. `Listed` is the type of `actions` when it is an object, not
 * a function.
 */
export type RoleSettings<Params, Who, Inputs, Result, User, Actions, Listed> = ServerSettings<
  Params,
  Who,
  Result,
  User
> & {
  /**
   * The server's private inputs, or a function that returns them for each session. Required if the
   * choreography declares `device`.
   */
  readonly inputs?: Inputs | ((client: ServedSession<Params, NoInfer<User>>) => Awaitable<Inputs>);
  /**
   * The functions for the steps whose code the choreography leaves out, by role and label, or a
   * function that returns them for each session. Required if the server's roles have such steps.
   */
  readonly actions?:
    | Listed
    | ((client: ServedSession<Params, NoInfer<User>>) => Awaitable<Actions>);
} & (unknown extends Inputs ? unknown : { readonly inputs: unknown }) &
  (unknown extends Actions ? unknown : object extends Actions ? unknown : { readonly actions: {} });

/**
 * The type of the `actions` option in its object form: `Actions`, or `never` if the option is
 * written as a function. `Written` is the option's type as the application wrote it. The compiler
 * points to a mistake inside a function only if a function is the only type that it expects.
 * `Written & null` admits no value, and only serves to infer `Written`.
 */
export type IfListed<Actions, Written> =
  | ([Written] extends [(client: never) => unknown] ? never : Actions)
  | (Written & null);

/**
 * Keeps `delay: "1s"` in the result of an `actions` function from widening to `string`. `Written`
 * is the inferred type of the `actions` option. The compiler fixes the function's return type
 * before it infers `Written`, and then sees `Durations` here. Afterwards this type is `never`, and
 * so admits nothing.
 */
export type KeepDurations<Written> = [Written] extends [unknown] ? never : Durations;

interface Durations {
  readonly [key: string]: Durations | Duration;
}

/** A protocol that `serve` is serving. @tier advanced */
export interface Service {
  /**
   * The server's public key in the receipts of new sessions, in hex. It signs for the party
   * `server`, which is the first member if the server plays no single role. Derived keys sign for
   * the other members.
   * @throws ProtocolError `InvalidState` before `ready`, if the key is kept in PostgreSQL
   */
  readonly publicKey: string;
  /** The number of open sessions. */
  readonly sessions: number;
  /**
   * Shuts the service down and stops admitting sessions. Stored sessions are left for another
   * process to resume. Others are aborted, or get `closeTimeout` to finish if they have had a side
   * effect. The service then detaches from the HTTP server, which keeps running.
   */
  close(): Promise<void>;
}

/** The part of a service that does not depend on its protocol. @tier advanced */
export interface SessionService extends Service {
  /**
   * Resolves when the store is open. If it rejects, `onError` also gets the error, and the service
   * keeps trying. It also rejects if `actions` allow no new session, and no stored one is left.
   */
  readonly ready: Promise<void>;
  /** Lists the sessions of all processes on the store that are open, stalled or blocked, or keep orphans, oldest first. */
  list(): Promise<readonly OpenSession[]>;
  /**
   * Aborts a session. Its clients can read the reason.
   *
   * A blocked session gets one last attempt to run its `undo` functions, after which its steps go
   * to `onOrphan`. That attempt is skipped if an action is missing, a `save` was interrupted, or
   * undoing keeps crashing the process.
   * @param id the session's `id` or `session`, as in `list`
   * @returns false if the session has ended or its `save` has begun, unless it is stalled or
   * blocked
   */
  cancel(id: string, reason?: string): Promise<boolean>;
  /**
   * Starts the next attempt at a stalled or blocked session now, without waiting for its outcome.
   * @param id the session's `id` or `session`, as in `list`
   * @returns false if the session is neither stalled nor blocked, or is blocked only because the
   * server lacks its version
   */
  retry(id: string): Promise<boolean>;
  /** Returns the signed record of a session that is open, or that the store still keeps. */
  receipt(id: string): Promise<Receipt | undefined>;
  /**
   * Deletes an ended session before its retention has passed. It waits a few seconds for the
   * session's last callbacks.
   * @param id the session's `id` or `session`, as in `list`
   * @throws ProtocolError `InvalidState` if the session is open, stalled or blocked, keeps
   * orphans, or an action, `undo` or report is still due
   * @returns false if there is no such session
   */
  forget(id: string): Promise<boolean>;
  /**
   * Deletes all sessions of a key that is lost, including open ones. Their steps are neither undone
   * nor reported.
   * @param publicKey the lost key's public key, as `aura sessions --keys` prints it
   * @returns the number of deleted sessions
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

/**
 * The service that `serve` returns. `Asked` is the union of its prompts, `Given` the params that
 * `start` accepts, `Entry` the type of a history entry, and `Invitees` the roles whose users `start`
 * needs.
 * @tier everyday
 */
export interface WorkflowService<
  Params = unknown,
  Who = Participants,
  Result = unknown,
  Asked = Prompt,
  User = unknown,
  Given = Params,
  Entry = HistoryEntry,
  Invitees = never,
>
  extends SessionService, Workflows<Given, Who, Result, Asked, User, Invitees> {
  /**
   * Returns the session's messages so far, including those of its calls. Each entry's `user` is its
   * sender.
   * With `user` or `role`, it returns only the messages that those roles have sent, or have
   * received and continued with. Passing either as `undefined` is an error, so a request without a
   * login sees nothing.
   * @throws ProtocolError `InvalidInput` with the reason `UnknownSession` if there is no such session
   */
  history(
    id: string,
    filter?: { readonly user?: unknown; readonly role?: keyof Who & string },
  ): Promise<readonly (Entry & { readonly user?: User })[]>;
  /**
   * Lists the open sessions, oldest first, or with `ended` the ended ones. With `id`, it lists that
   * session in either state.
   */
  list(filter: SessionFilter): Promise<readonly ListedSession<Params, Who, Result, User>[]>;
  /** Lists the sessions of all processes on the store that are open, stalled or blocked, or keep orphans, oldest first. */
  list(): Promise<readonly OpenSession[]>;
}
