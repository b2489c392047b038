/**
 * `serve`, which plays roles on a server, both for clients that call `connect` and for the
 * application's own routes. Each session has a private ledger.
 */
import type { Complete, Generated, RequiredIn } from "../../dsl/application/arguments-type.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { OfRoles } from "../../dsl/model/actions-option.ts";
import type { HistoryEntry, HistoryIn } from "../../dsl/application/history.ts";
import type { PromptsIn } from "../../dsl/application/prompt.ts";
import type {
  GivenParams,
  OnlyFor,
  Protocol,
  ResultFor,
  WithResults,
} from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { systemEntropy as random } from "../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import type { Receipt } from "../../runtime/receipt/receipt.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import { Shutdown } from "../../runtime/wait/callbacks.ts";
import type { Callbacks } from "../../runtime/wait/callbacks.ts";
import { secondAfter } from "../wire/seconds.ts";
import { answerPrompt } from "./api/answer.ts";
import { reasonText, unconfirmed } from "./api/arguments.ts";
import type { WritingMethod } from "./api/arguments.ts";
import { Handshakes } from "./admission/handshakes.ts";
import { forgetLostKey, forgetSession } from "./api/forget.ts";
import { historyOf, unreadHistory } from "./api/history.ts";
import { leaveSession } from "./api/leave.ts";
import { listActive, listPrompts, listSessions } from "./api/list.ts";
import { reassignRoles } from "./api/reassign.ts";
import { resultOf } from "./api/result.ts";
import { startSession } from "./api/start.ts";
import type { ServedPrompt } from "./options/workflow-types.ts";
import { Reception } from "./admission/reception.ts";
import { CLOSING, HANDING_OVER } from "./state/refusals.ts";
import type { Playing } from "../wire/roles.ts";
import type { Demanding, MissingFor, WithScripts } from "../wire/storage-choice-type.ts";
import type {
  IfListed,
  KeepDurations,
  ListedSession,
  MaybeClients,
  OpenSession,
} from "./options/serve-options.ts";
import type {
  PromptSettings,
  RoleSettings,
  SessionService,
  GivenSettings,
  WorkflowService,
} from "./options/serve-options.ts";
import type { AccessNeeds, ClientRoles, UserCheck } from "./options/access-type.ts";
import { contextOf } from "./options/check-options.ts";
import type { ServiceContext } from "./options/context.ts";
import type { ServerSession } from "./session/server-session.ts";
import { ServedSessions } from "./registry/served-sessions.ts";
import { serverKey } from "./store/server-keys.ts";
import { DatabaseLocation } from "./store/database-location.ts";
import { route } from "./http/upgrades.ts";
import { subprotocolOf } from "../wire/web-frames.ts";

export { ProtocolError } from "../../dsl/errors/errors.ts";
export type { RoleActions } from "../../dsl/model/actions-option.ts";
export { ask } from "../../runtime/session/actions/ask.ts";
export { doubtOf } from "../../runtime/session/journal/doubt.ts";
export type { Orphan } from "../../runtime/session/journal/orphan.ts";
export { withVersions } from "../../runtime/session/open/versions.ts";
export { virtualClock } from "../../runtime/time/virtual-clock.ts";
export type { VirtualClock } from "../../runtime/time/virtual-clock.ts";
export type { ServedPrompt } from "./options/workflow-types.ts";
export type {
  FamilySizes,
  ListedSession,
  OpenSession,
  ServeLimits,
  ServeOptions,
  ServedClient,
  ServedSession,
  Service,
  SessionService,
  WorkflowService,
} from "./options/serve-options.ts";

/**
 * The extra time that `close` allows after its deadline, for the callbacks and messages that report
 * interrupted sessions.
 */
const REPORT_SECONDS = 2;
/**
 * How long `start`, `answer`, `leave`, `reassign`, `forget` and `history` wait for a failing store.
 */
const STORE_SECONDS = 20;

/**
 * Plays some or all roles of the protocol. Clients play the others, over WebSockets on an existing HTTP server.
 *
 * @throws ProtocolError `InvalidInput` for an invalid option, or a protocol that needs an account; `Storage` for a
 *   folder that cannot be used
 * @tier everyday
 * @example
 * ```ts
 * import { createServer } from "node:http";
 * import { serve } from "aura-choreography/server";
 * import { checkout } from "./generated/checkout.protocol.js";
 *
 * serve(checkout, {
 *   server: createServer().listen(8080),
 *   role: "shop",
 *   authenticate: ({ credential }) => credential === "token-of-ann" && { id: "ann" },
 *   actions: { shop: { Confirm: ({ Order }) => `${Order.item} is on its way` } },
 * });
 * ```
 */
export function serve<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  User,
  Actions = unknown,
  Own extends string = string,
  Role extends Own = Own,
  Written = unknown,
  Input = unknown,
  Http = undefined,
  Digest = string,
  Given extends PropertyKey = string,
  Invited extends boolean | undefined = undefined,
  Unchecked = boolean,
  Needed =
    | AccessNeeds<[Http] extends [undefined] ? never : ClientRoles<Who, Role>, Invited, Unchecked>
    | RequiredIn<
        RoleSettings<Params, Who, Inputs, Result, unknown, OfRoles<Actions, Role>, unknown> &
          MaybeClients<Who, unknown, Http>
      >,
  ByRole = unknown,
  Scripts = unknown,
  Place = unknown,
  Missing = MissingFor<"store", Scripts, Role, Given, Written, Place>,
>(
  protocol: Generated<
    Protocol<Params, Who, Inputs, Result, Input, Actions> &
      OnlyFor<Own> &
      WithResults<ByRole> &
      WithScripts<Scripts> & { readonly uncheckedParams?: Unchecked },
    Digest
  >,
  options: Complete<Needed, Given> &
    Demanding<"store", Missing, Place> &
    RoleSettings<
      NoInfer<Params>,
      NoInfer<Who>,
      NoInfer<Inputs>,
      NoInfer<ResultFor<Result, ByRole, Role>>,
      User,
      NoInfer<OfRoles<Actions, Role>> | KeepDurations<Written>,
      IfListed<OfRoles<NoInfer<Actions>, NoInfer<Role>>, Written>
    > &
    MaybeClients<NoInfer<Who>, User, Http, Given> &
    PromptSettings<OfRoles<NoInfer<Actions>, NoInfer<Role>>, NoInfer<User>> &
    Playing<Role, Own> &
    UserCheck<User, [Http] extends [undefined] ? "user" : "authenticate"> & {
      readonly invitedOnly?: Invited;
    },
): WorkflowService<
  Params,
  Who,
  ResultFor<Result, ByRole, Role>,
  PromptsIn<OfRoles<Actions, Role>>,
  User,
  GivenParams<Params, Input>,
  HistoryIn<Actions>,
  [Invited] extends [true] ? ClientRoles<Who, Role> : never
>;
/**
 * Implements the signature above, whose type parameters are all inferred:
 * - From the protocol: `Params`, `Input` (the params before parsing), `Who` (the participants),
 *   `Inputs` (private inputs), `Result`, `ByRole` (each role's private result), `Actions`,
 *   `Own` (the roles that it was generated for) and `Unchecked` (whether its params lack a schema).
 * - From the options: `Role` (the server's roles), `User` (the result of `authenticate`), `Written`
 *   (the type of `actions`), `Http` (the type of `server`) and `Invited` (that of `invitedOnly`).
 * - For compiler messages: `Given` and `Needed` are the names of the passed and the required
 *   options, and `Digest` detects a choreography passed instead of its protocol.
 * - For side effects: `Scripts` carries the steps, `Place` is the type of `store`, and `Missing` the
 *   option that the call must add for them.
 */
export function serve(protocol: AnyProtocol, settings: GivenSettings): SessionService {
  return new ProtocolService(contextOf(protocol, settings));
}

/**
 * The service that `serve` returns. It wires the HTTP route, client admission and the session
 * registry together, and passes each method on to them.
 */
class ProtocolService implements WorkflowService {
  readonly ready: Promise<void>;
  readonly #context: ServiceContext;
  readonly #sessions: ServedSessions;
  /** Authenticates clients and admits them to sessions. */
  readonly #reception: Reception;
  readonly #handshakes: Handshakes;
  /** Removes this service's WebSocket route from the HTTP server. */
  readonly #detach: (() => void) | undefined;
  #closing: Shutdown | undefined;

  constructor(context: ServiceContext) {
    const { served, settings, time, limits, seconds, reporter } = (this.#context = context);
    const { server, path, store, secretKey } = settings;
    const location = store === undefined ? undefined : new DatabaseLocation(context);
    this.#handshakes = new Handshakes({
      limit: limits.handshakes,
      seconds: seconds.handshake,
      time,
      greet: (socket, request, frame) => this.#reception.greet(socket, request, frame),
      isAuthenticating: (socket) => this.#reception.authenticating.has(socket),
      onError: (error) => reporter.error(error),
    });
    this.#detach =
      server &&
      route(server, subprotocolOf(served), path, {
        upgrade: (request, stream, head) => this.#handshakes.upgrade(request, stream, head),
        isExclusive: settings.exclusive === true,
        isClosing: () => this.#closing !== undefined,
      });
    this.#sessions = new ServedSessions(context, location ?? serverKey(secretKey ?? random(32)));
    this.#reception = new Reception(context, this.#sessions);
    this.ready = this.#sessions.store.open().then(() => this.#requireWork());
    this.ready.catch((error: unknown) => this.#closing ?? this.#sessions.reportSeldom(error));
  }

  /** A service that can begin no session is only of use while stored ones have to finish. */
  async #requireWork(): Promise<void> {
    const { undeclaredUndo, reporter } = this.#context;
    if (undeclaredUndo === undefined) return;
    if ((await listActive(this.#sessions)).length === 0) throw undeclaredUndo;
    reporter.error(undeclaredUndo);
  }

  get publicKey(): string {
    const [key] = this.#sessions.store.keys;
    if (key !== undefined) return key.publicKey;
    throw new ProtocolError({
      code: "InvalidState",
      what: "the server's key is in its database, which is not open yet",
      todo: "Await service.ready first, or pass secretKey",
    });
  }

  get sessions(): number {
    return this.#sessions.store.count;
  }

  start(options: unknown): Promise<void> {
    return this.#withStoreTimeout("start", startSession(this.#context, this.#sessions, options));
  }

  prompts(filter: unknown = {}): Promise<readonly ServedPrompt[]> {
    return listPrompts(this.#context, this.#sessions, filter);
  }

  answer(id: unknown, step: unknown, value?: unknown, options: unknown = {}): Promise<void> {
    return this.#withStoreTimeout(
      "answer",
      answerPrompt(this.#sessions, { id, step, value }, options),
    );
  }

  leave(id: unknown, options: unknown = {}): Promise<void> {
    return this.#withStoreTimeout("leave", leaveSession(this.#sessions, id, options));
  }

  reassign(id: unknown, options: unknown): Promise<void> {
    return this.#withStoreTimeout(
      "reassignment",
      reassignRoles(this.#context, this.#sessions, id, options),
    );
  }

  result(id: unknown, options: unknown = {}): Promise<unknown> {
    return resultOf(this.#context, this.#sessions, id, options);
  }

  history(id: unknown, filter: unknown = {}): Promise<readonly HistoryEntry[]> {
    return this.#withStoreTimeout("history", historyOf(this.#context, this.#sessions, id, filter));
  }

  list(filter: unknown): Promise<readonly ListedSession[]>;
  list(): Promise<readonly OpenSession[]>;
  list(filter?: unknown): Promise<readonly OpenSession[]> {
    if (filter === undefined) return listActive(this.#sessions);
    return listSessions(this.#context, this.#sessions, filter);
  }

  async cancel(id: string, reason: unknown = "it was cancelled"): Promise<boolean> {
    const why = reasonText(reason);
    return (await this.#withSession(id, (session) => session.cancel(why))) ?? false;
  }

  async retry(id: string): Promise<boolean> {
    return (await this.#withSession(id, (session) => session.retry())) ?? false;
  }

  async receipt(id: string): Promise<Receipt | undefined> {
    return (await this.#withSession(id, (session) => ({ receipt: session.receipt() })))?.receipt;
  }

  forget(id: unknown): Promise<boolean> {
    return this.#withStoreTimeout("deletion", forgetSession(this.#sessions, id));
  }

  forgetLostKey(publicKey: unknown): Promise<number> {
    return forgetLostKey(this.#sessions, publicKey);
  }

  close(): Promise<void> {
    const { time, seconds } = this.#context;
    this.#closing ??= new Shutdown(
      this.#close().finally(() => this.#sessions.watchers.close()),
      {
        hosts: () => this.#callbacks(),
        time,
        timeoutMs: seconds.close * 1000,
        onChange: () => this.#sessions.changes.notify(),
      },
    );
    return this.#closing.wait();
  }

  /**
   * Loads the session with this public id, and runs `work` on it. Resolves with `undefined` if
   * there is no such session.
   */
  async #withSession<Result>(
    id: string,
    work: (session: ServerSession) => Result | Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    if (typeof id !== "string")
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the session's id is not a string",
        todo: "Pass the id of an entry of service.list(), or a session's id from a callback",
      });
    return this.#sessions.lookUp(id, (rowId) => this.#sessions.use(rowId, work));
  }

  /**
   * Rejects if the store does not respond in time. The session keeps trying to write, but the
   * caller's request must get a response.
   */
  #withStoreTimeout<Result>(
    method: WritingMethod | "history",
    work: Promise<Result>,
  ): Promise<Result> {
    const { time } = this.#context;
    return new Promise((resolve, reject) => {
      const when = `within ${STORE_SECONDS} s`;
      const cancel = time.at(secondAfter(time, STORE_SECONDS), () =>
        reject(method === "history" ? unreadHistory(when) : unconfirmed(method, when)),
      );
      work.finally(cancel).then(resolve, reject);
    });
  }

  /**
   * Shuts the service down in three phases. Sessions first get `closeTimeout` to finish or be
   * handed over, and the HTTP route stays so that their clients can reconnect. The service then
   * stops waiting for their actions (`abandon`), and allows `REPORT_SECONDS` to report that.
   * Finally it unloads the remaining stored sessions without another write (`drop`).
   */
  async #close(): Promise<void> {
    const { resident, store } = this.#sessions;
    const { time, seconds } = this.#context;
    this.#reception.close();
    this.#sessions.stop();
    this.#handshakes.refuseWaiting(store.isDurable ? HANDING_OVER : CLOSING);
    for (const session of resident.values()) session.close();
    await this.#waitUntilIdle(secondAfter(time, seconds.close));
    this.#detach?.();
    for (const session of resident.values()) session.abandon();
    const reportBy = secondAfter(time, REPORT_SECONDS);
    const disconnected = this.#handshakes.close(REPORT_SECONDS);
    if (!store.isDurable) return disconnected.then(() => this.#waitUntilIdle(reportBy));
    await this.#waitUntilIdle(reportBy);
    for (const session of resident.values()) session.drop();
    await disconnected;
    await store.close();
  }

  /**
   * Waits until no session, action or callback runs, or at most until the time `epoch`. A callback
   * that is itself awaiting `close` is ignored, since waiting for it would deadlock.
   */
  async #waitUntilIdle(epoch: number): Promise<void> {
    const { resident, changes } = this.#sessions;
    const isIdle = (): boolean =>
      [...resident.values()].every(({ callbacks }) => {
        const busy = callbacks.filter(({ running }) => running.size > 0);
        return busy.length > 0 && busy.every((each) => each.awaitsClose());
      });
    await waitUntil(isIdle, {
      watch: changes.watch,
      deadline: { time: this.#context.time, epoch },
    });
  }

  #callbacks(): readonly Callbacks[] {
    return [...this.#sessions.resident.values()].flatMap(({ callbacks }) => callbacks);
  }
}
