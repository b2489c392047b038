/** `connect`, the client side of a session with a server. It needs no account, relay or storage. */
import type {
  Complete,
  Generated,
  Inferring,
  RequiredIn,
} from "../../dsl/application/arguments-type.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { OfRoles, Passing } from "../../dsl/model/actions-option.ts";
import type { HistoryEntry, HistoryIn } from "../../dsl/application/history.ts";
import type { Prompt, PromptsIn, Values, ValuesIn } from "../../dsl/application/prompt.ts";
import type {
  GivenParams,
  OnlyFor,
  Protocol,
  ResultFor,
  WithResults,
} from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Receipt } from "../../runtime/receipt/receipt.ts";
import type { Orphan } from "../../runtime/session/journal/orphan.ts";
import type { Observer } from "../../runtime/session/observe/notices.ts";
import { Progress } from "../../runtime/session/observe/progress.ts";
import type { RunConnection, FollowedRun } from "../../runtime/session/observe/progress.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { redacted } from "../../runtime/value/loggable.ts";
import { finalError } from "./errors.ts";
import { checked } from "./options.ts";
import type { GivenOptions } from "./options.ts";
import { ClientSession } from "./session/session.ts";
import type { ClientRoster } from "./session/session.ts";
import type { Playing, RolesOf } from "../wire/roles.ts";
import type { Demanding, MissingFor, WithScripts } from "../wire/storage-choice-type.ts";

export type { HistoryEntry, HistoryEntryOf } from "../../dsl/application/history.ts";
export type { Prompt, PromptOf } from "../../dsl/application/prompt.ts";
export { ProtocolError } from "../../dsl/errors/errors.ts";
export type { RoleActions } from "../../dsl/model/actions-option.ts";
export { ask } from "../../runtime/session/actions/ask.ts";
export { doubtOf } from "../../runtime/session/journal/doubt.ts";
export type { Orphan } from "../../runtime/session/journal/orphan.ts";
export { withVersions } from "../../runtime/session/open/versions.ts";
export type { ClientRoster } from "./session/session.ts";

interface ClientSettings<Who> {
  /** The server's URL: `wss://` or `https://`. `ws://` and `http://` are not encrypted. */
  readonly url: string | URL;
  /** The role or roles that the client plays. Without a `room`, the server plays the rest. */
  readonly role: RolesOf<Who>;
  /**
   * The credential to pass to the server's `authenticate`. It is not stored. A function is called
   * for each connection. If the function throws, the client retries as after a lost connection, and
   * then fails with `InvalidInput`.
   */
  readonly credential?: string | (() => Awaitable<string | null | undefined>) | undefined;
  /** Clients that pass the same room share one session. At most 256 characters. */
  readonly room?: string | undefined;
  /**
   * Stores the session, so that a later call with the same protocol, room, roles and params resumes
   * it. In a browser, the session is stored in the IndexedDB database `aura-client/FOLDER`, which
   * needs https or localhost.
   *
   * Required if a role of the client has a step with `once`, `undo` or `commits`. With `false` the
   * session is in memory, and each such step needs an `undo` unless there is an `onOrphan`.
   *
   * A stored session is not shown, run or cancelled until the server has admitted the user, unless
   * the server has `reauthenticate: false` and the credential is the same string. If the client
   * answers while offline, the deadline of the reply counts from the delivery.
   */
  readonly folder?: string | false | undefined;
  /** Cancels the session. */
  readonly signal?: AbortSignal;
  /** How long the server has to admit this client: a duration, or seconds. Defaults to `"60s"`. */
  readonly handshakeTimeout?: number | Duration;
  /**
   * Called for each orphan: an action of this client whose side effect may have happened, but which
   * no session result accounts for. Without it, a `folder` keeps the orphans of `once` steps for
   * the next run of the protocol that has one, and `onError` gets the reason `Orphaned`.
   */
  readonly onOrphan?: (orphan: Orphan) => Awaitable<void>;
  /**
   * Called for errors that `result` cannot report: an `undo` failed, or a step was kept although
   * this run failed. By default they are logged.
   */
  readonly onError?: (error: ProtocolError) => void;
  /** Called with a notice for each step of the session. Notices contain no payloads. */
  readonly observe?: Observer;
  /** The clock for timeouts. Defaults to the wall clock. */
  readonly time?: TimeSource;
}

/** Options of `connect`. `params` is optional if `Params` admits `undefined`, as in a room. @tier everyday */
export type ConnectOptions<Params, Who, Inputs, Actions = unknown> = ClientSettings<Who> &
  Passing<Actions> &
  (object extends (undefined extends Params ? object : Params)
    ? {
        /**
         * The session's public parameters. In a room, the first client that passes params sets
         * them, and a client that passes different ones is refused.
         */
        readonly params?: Params;
      }
    : {
        /** The session's public parameters. Required unless their type admits `undefined`. */
        readonly params: Params;
      }) &
  (unknown extends Inputs
    ? { readonly inputs?: undefined }
    : {
        /** The client's private inputs, which its actions read as `device`. Required if the choreography declares that. */
        readonly inputs: Inputs;
      });

/** The type of `params`, which is optional in a room because another client may pass them. */
type ParamsIn<Room, Params, Input> =
  | GivenParams<Params, Input>
  | ([Room] extends [string] ? undefined : never);

/** Captures the type of the `room` option, to infer whether the client is in a room. */
interface InRoom<Room> {
  readonly room?: Room;
}

/** A session that `connect` has started. @tier advanced */
export interface ClientRun<Result> {
  /** The session's result. It resolves once the server has completed its role too. */
  readonly result: Promise<Result>;
  /** Aborts the session. The server can read the reason. */
  readonly cancel: (reason?: string) => void;
  /**
   * Returns the signed record of the session, once both sides have ended. It waits ten seconds for
   * another client that is offline, after which the receipt's outcome is `open`.
   */
  readonly receipt: () => Promise<Receipt>;
}

/**
 * The run that `connect` returns: a {@link ClientRun} with notices, prompts and a roster.
 * @tier everyday
 */
export interface ConnectedRun<
  Result,
  Params = unknown,
  Who = Participants,
  Asked = Prompt,
  Known = Values,
  Entry = HistoryEntry,
>
  extends ClientRun<Result>, FollowedRun<Asked, Known, Entry>, RunConnection {
  /**
   * Resolves once the server has stored everything that the client has sent (`isStored`). Rejects
   * if the run fails first, or with `InvalidState` if the server has no store.
   */
  readonly stored: () => Promise<void>;
  /**
   * Stops the run as a page reload would, leaving the session resumable: `result` rejects with the
   * reason `Paused`. Without a `folder`, it cancels the session.
   */
  readonly close: () => Promise<void>;
  /**
   * Resolves with the session's participants and params when it begins. In a room, that is once
   * every role is taken.
   */
  readonly roster: () => Promise<ClientRoster<Params, Who>>;
}

/**
 * Runs one session against a server that calls `serve`. It never throws: for an invalid option, or a protocol that needs
 * an account, `result` rejects with `InvalidInput`.
 * @tier everyday
 * @example
 * ```ts
 * import { connect } from "aura-choreography/client";
 * import { checkout } from "./generated/checkout.protocol.js";
 *
 * const run = connect(checkout, {
 *   url: "ws://localhost:8080",
 *   role: "customer",
 *   credential: "token-of-ann",
 *   actions: { customer: { Order: () => ({ item: "tea" }) } },
 * });
 * console.log(await run.result);
 * ```
 */
export function connect<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  Input = unknown,
  Actions = unknown,
  Own extends string = string,
  Role extends Own = Own,
  Room extends string | undefined = string | undefined,
  Digest = string,
  Given extends PropertyKey = string,
  Needed = RequiredIn<
    ConnectOptions<ParamsIn<Room, Params, Input>, Who, Inputs, OfRoles<Actions, Role>>
  >,
  ByRole = unknown,
  Scripts = unknown,
  Written = unknown,
  Place = unknown,
  Missing = MissingFor<"folder", Scripts, Role, Given, Written, Place>,
>(
  protocol: Generated<
    Protocol<Params, Who, Inputs, Result, Input, Actions> &
      OnlyFor<Own> &
      WithResults<ByRole> &
      WithScripts<Scripts>,
    Digest
  >,
  options: Complete<Needed, Given> &
    Demanding<"folder", Missing, Place> &
    Inferring<Written, { readonly actions?: Written }> &
    NoInfer<ConnectOptions<ParamsIn<Room, Params, Input>, Who, Inputs, OfRoles<Actions, Role>>> &
    Playing<Role, Own> &
    InRoom<Room>,
): ConnectedRun<
  ResultFor<Result, ByRole, Role>,
  Params,
  Who,
  PromptsIn<OfRoles<Actions, Role>>,
  ValuesIn<OfRoles<Actions, Role>>,
  HistoryIn<OfRoles<Actions, Role>>
>;
export function connect(protocol: AnyProtocol, options: GivenOptions): ConnectedRun<unknown> {
  const cancelling = new AbortController();
  const progress = new Progress();
  let session: ClientSession | undefined;
  let result: Promise<unknown>;
  try {
    session = new ClientSession(protocol, {
      ...checked(protocol, options, cancelling.signal),
      progress,
    });
    result = session.run();
  } catch (error) {
    result = Promise.reject(finalError(error, false));
  }
  const failure = result.catch((error: unknown) => error).finally(progress.end);
  const orFailure = async <Value>(value: Value | undefined): Promise<Value> =>
    value ?? Promise.reject(await failure);
  return redacted<ConnectedRun<unknown>>({
    ...progress.followed,
    result,
    get isStored() {
      return progress.connection.isStored;
    },
    get isReconnecting() {
      return progress.connection.isReconnecting;
    },
    stored: async () => {
      if ((await session?.stored()) !== true) await result;
    },
    cancel: (reason) => cancelling.abort(reason),
    close: async () => {
      if (session?.pause() === false) cancelling.abort();
      await failure;
      session?.reportUnanswered();
    },
    roster: async () => orFailure(await session?.roster()),
    receipt: async () => {
      await failure;
      return orFailure(await session?.receipt());
    },
  });
}
