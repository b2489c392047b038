/** The options of `serve`. */
import type { IncomingMessage, Server } from "node:http";
import type { Awaitable } from "../../../dsl/action.ts";
import type { Duration } from "../../../dsl/duration.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RolesOf } from "./roles.ts";

/** The client of one session, as passed to `actions`, `inputs`, `save` and the callbacks. */
export interface ServedClient<Params, User> {
  /** The value that `authenticate` returned. */
  readonly user: User;
  /**
   * The session's parameters, chosen by the client. They are validated only if the choreography has a schema for them.
   */
  readonly params: Params;
  /** The session's id. */
  readonly session: string;
  /** Who plays each role: `"server"`, or the id that the server gave this client. The client cannot choose. */
  readonly participants: Participants;
}

/** Bounds on the resources that clients can use. */
export interface ServeLimits {
  /** Connections that are not authenticated yet. Defaults to 256. */
  readonly handshakes?: number;
  /** Open sessions. Defaults to 1,000. */
  readonly sessions?: number;
  /** Bytes that a client may send in one session. Defaults to 4 MiB. */
  readonly sessionBytes?: number;
}

interface ServerSettings<Params, Who, Result, User> {
  /** An `http` or `https` server. */
  readonly server: Server;
  /** The role or roles that the server plays. Each client plays the rest. */
  readonly role: RolesOf<Who>;
  /** The URL path at which to accept WebSockets. Defaults to every path. */
  readonly path?: string;
  /** Returns the user, or a falsy value to refuse the client. `() => true` admits everyone. */
  readonly authenticate: (client: {
    readonly credential: string | undefined;
    readonly request: IncomingMessage;
    /** Who will play each role, as in `ServedClient`. */
    readonly participants: Participants;
  }) => Awaitable<User | false | null | undefined>;
  /** Stores the result before the server records its completion. */
  readonly save?: (result: Result, client: ServedClient<Params, NoInfer<User>>) => unknown;
  /** Receives the signed record of each session that has ended, completed or not. */
  readonly onReceipt?: (receipt: Receipt, client: ServedClient<Params, NoInfer<User>>) => unknown;
  /**
   * Receives each action whose answer is in no result, such as a charge in a session that the client cancelled. Without
   * it, `onError` gets those of `once` steps, with the reason `Orphaned`.
   */
  readonly onOrphan?: (
    orphan: Orphan & { readonly user: NoInfer<User> },
    client: ServedClient<Params, NoInfer<User>>,
  ) => unknown;
  /**
   * Receives failed sessions and errors thrown by these callbacks, with the client unless `authenticate` failed. By
   * default, all but a client's faults are process warnings.
   */
  readonly onError?: (error: unknown, client?: ServedClient<Params, NoInfer<User>>) => void;
  /** How long a client has to greet and be authenticated: a duration, or seconds. Defaults to `"10s"`. */
  readonly handshakeTimeout?: number | Duration;
  /**
   * How long `close` waits for sessions in which a `once` action or `save` has begun, and how long a `save` may outlast
   * its client: a duration, or seconds. Defaults to `"10s"`.
   */
  readonly closeTimeout?: number | Duration;
  /** 32 secret bytes that sign the server's events. Defaults to a new key. */
  readonly secretKey?: Uint8Array;
  /** Bounds on handshakes, open sessions and bytes per session. */
  readonly limits?: ServeLimits;
  /** Receives each step of each session, without payloads. */
  readonly observe?: Observer;
  /** Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** The options without their types. */
export type Settings = ServerSettings<unknown, Participants, unknown, unknown> & {
  readonly inputs?: unknown;
  readonly actions?: unknown;
};

/** Options of `serve`. */
export type ServeOptions<
  Params,
  Who,
  Inputs,
  Result,
  User,
  Actions = unknown,
  Listed = Actions,
> = ServerSettings<Params, Who, Result, User> & {
  /** The server's private inputs, or a function that returns them for each session. */
  readonly inputs?: Inputs | ((client: ServedClient<Params, NoInfer<User>>) => Awaitable<Inputs>);
  /** By role and by label, the functions that a contract leaves out; or a function that returns them for each session. */
  readonly actions?: Listed | ((client: ServedClient<Params, NoInfer<User>>) => Awaitable<Actions>);
} & (unknown extends Inputs ? unknown : { readonly inputs: unknown }) &
  (unknown extends Actions ? unknown : object extends Actions ? unknown : { readonly actions: {} });

/**
 * `Actions`, unless the option is written as a function: the compiler points to a mistake inside a function only if it
 * expects nothing else. `Written & null` admits no value, and serves to infer what is written.
 */
export type IfListed<Actions, Written> =
  | ([Written] extends [(client: never) => unknown] ? never : Actions)
  | (Written & null);

/** A protocol that `serve` is serving. */
export interface Service {
  /** The server's key in receipts, in hex. */
  readonly publicKey: string;
  /** How many sessions are open. */
  readonly sessions: number;
  /**
   * Takes no new session, and aborts those without a side effect so far. The others get `closeTimeout` to finish. Then it
   * detaches from the HTTP server, which keeps running.
   */
  close(): Promise<void>;
}
