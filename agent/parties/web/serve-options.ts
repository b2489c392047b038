/** The options of `serve`. */
import type { IncomingMessage, Server } from "node:http";
import type { Awaitable } from "../../../dsl/action.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RolesOf } from "./roles.ts";

/** The client of one session, as passed to `inputs`, `save` and `onReceipt`. */
export interface ServedClient<Params, User> {
  /** The value that `authenticate` returned. */
  readonly user: User;
  /**
   * The session's parameters, chosen by the client. They are validated only if the choreography has a schema for them.
   */
  readonly params: Params;
  /** The session's id. */
  readonly session: string;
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

export interface ServerSettings<Params, Who, Result, User> {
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
  }) => Awaitable<User | false | null | undefined>;
  /** Stores the result before the server records its completion. */
  readonly save?: (result: Result, client: ServedClient<Params, NoInfer<User>>) => unknown;
  /** Receives the signed record of each session that has ended, completed or not. */
  readonly onReceipt?: (receipt: Receipt, client: ServedClient<Params, NoInfer<User>>) => unknown;
  /** Receives failed sessions and errors thrown by these callbacks. By default, all but a client's faults are process warnings. */
  readonly onError?: (error: unknown) => void;
  /** 32 secret bytes that sign the server's events. Defaults to a new key. */
  readonly secretKey?: Uint8Array;
  /** Bounds on handshakes, open sessions and bytes per session. */
  readonly limits?: ServeLimits;
  /** Receives each step of each session, without payloads. */
  readonly observe?: Observer;
  /** Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** Options of `serve`. */
export type ServeOptions<Params, Who, Inputs, Result, User> = ServerSettings<
  Params,
  Who,
  Result,
  User
> & {
  /** The server's private inputs, or a function that returns them for each session. */
  readonly inputs?: Inputs | ((client: ServedClient<Params, NoInfer<User>>) => Awaitable<Inputs>);
} & (unknown extends Inputs ? unknown : { readonly inputs: unknown });

/** A protocol that `serve` is serving. */
export interface Service {
  /** The server's key in receipts, in hex. */
  readonly publicKey: string;
  /** How many sessions are open. */
  readonly sessions: number;
  /** Aborts the open sessions and detaches from the HTTP server, which keeps running. */
  close(): Promise<void>;
}
