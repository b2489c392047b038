/** Plays a role for clients that call `connect`, each in a private ledger of its own. */
import { ProtocolError } from "../../dsl/errors.ts";
import type { OfRoles } from "../../dsl/passing.ts";
import type { OnlyFor, Protocol } from "../../dsl/protocol.ts";
import type { Participants } from "../../dsl/role.ts";
import { systemEntropy as random } from "../../runtime/crypto/system-entropy.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import type { Receipt } from "../../runtime/receipt/receipt.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import { Shutdown } from "../../runtime/wait/callbacks.ts";
import type { Callbacks } from "../../runtime/wait/callbacks.ts";
import { secondAfter } from "../wire/seconds.ts";
import { Handshakes } from "./handshakes.ts";
import { Reception } from "./reception.ts";
import { CLOSING, HANDING_OVER } from "./refusals.ts";
import type { Playing } from "../wire/roles.ts";
import type { IfListed, KeepDurations, OpenSession, ServeOptions } from "./serve-options.ts";
import type { SessionService, Settings } from "./serve-options.ts";
import { contextOf } from "./serve-settings.ts";
import type { ServiceContext } from "./session/context.ts";
import type { ServerSession } from "./session/server-session.ts";
import { ServedSessions } from "./sessions.ts";
import { serverKey } from "./store/server-keys.ts";
import { ServerStore } from "./store/server-store.ts";
import { route } from "./upgrades.ts";
import { subprotocolOf } from "../wire/web-frames.ts";

export type {
  FamilySizes,
  OpenSession,
  ServeLimits,
  ServeOptions,
  ServedClient,
  ServedSession,
  Service,
  SessionService,
} from "./serve-options.ts";

/** How long `close` waits, after its deadline, for the callbacks and the messages that report what was cut off. */
const REPORT_SECONDS = 2;
const MAX_REASON_LENGTH = 1000;

/**
 * Serves the protocol over WebSockets on an existing HTTP server.
 *
 * @throws ProtocolError `InvalidInput` for an invalid option, or a protocol that needs an account; `Storage` for a
 *   folder that cannot be used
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
>(
  protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions> & OnlyFor<Own>,
  options: ServeOptions<
    NoInfer<Params>,
    NoInfer<Who>,
    NoInfer<Inputs>,
    NoInfer<Result>,
    User,
    NoInfer<OfRoles<Actions, Role>> | KeepDurations<Written>,
    IfListed<OfRoles<NoInfer<Actions>, NoInfer<Role>>, Written>
  > &
    Playing<Role>,
): SessionService;
export function serve(protocol: AnyProtocol, settings: Settings): SessionService {
  return new ProtocolService(contextOf(protocol, settings));
}

class ProtocolService implements SessionService {
  readonly ready: Promise<void>;
  readonly #context: ServiceContext;
  readonly #store: ServerStore | undefined;
  readonly #sessions: ServedSessions;
  readonly #reception: Reception;
  readonly #handshakes: Handshakes;
  readonly #detach: () => void;
  #closing: Shutdown | undefined;

  constructor(context: ServiceContext) {
    const { served, settings, time, limits, seconds, reporter } = (this.#context = context);
    const { server, path, store, secretKey } = settings;
    const key = secretKey ? serverKey(secretKey) : undefined;
    if (store !== undefined)
      this.#store = new ServerStore(store, JSON.stringify([served.name, path ?? ""]), key);
    this.#handshakes = new Handshakes({
      limit: limits.handshakes,
      seconds: seconds.handshake,
      time,
      greet: (socket, request, frame) => this.#reception.greet(socket, request, frame),
      isAuthenticating: (socket) => this.#reception.authenticating.has(socket),
      onError: (error) => reporter.error(error),
    });
    this.#detach = route(server, subprotocolOf(served), path, {
      upgrade: (request, stream, head) => this.#handshakes.upgrade(request, stream, head),
      isExclusive: settings.exclusive === true,
      isClosing: () => this.#closing !== undefined,
    });
    this.#sessions = new ServedSessions(context, this.#store ?? key ?? serverKey(random(32)));
    this.#reception = new Reception(context, this.#sessions);
    this.ready = Promise.resolve(this.#sessions.tables()).then(() => undefined);
    this.ready.catch((error: unknown) => this.#closing ?? this.#sessions.reportSeldom(error));
  }

  get publicKey(): string {
    const { key } = this.#sessions;
    if (key !== undefined) return key.publicKey;
    throw new ProtocolError({
      code: "InvalidState",
      what: "the server's key is in its database, which is not open yet",
      todo: "Await service.ready first, or pass secretKey",
    });
  }

  get sessions(): number {
    return this.#sessions.count;
  }

  list(): Promise<readonly OpenSession[]> {
    return this.#sessions.list();
  }

  async cancel(id: string, reason: unknown = "it was cancelled"): Promise<boolean> {
    const why = String(reason)
      .slice(0, MAX_REASON_LENGTH)
      .replace(/\p{Cs}/gu, "\uFFFD");
    return (await this.#use(id, (session) => session.cancel(why))) ?? false;
  }

  async retry(id: string): Promise<boolean> {
    return (await this.#use(id, (session) => session.retry())) ?? false;
  }

  async receipt(id: string): Promise<Receipt | undefined> {
    return (await this.#use(id, (session) => ({ receipt: session.receipt() })))?.receipt;
  }

  close(): Promise<void> {
    const { time, seconds } = this.#context;
    this.#closing ??= new Shutdown(this.#close(), {
      hosts: () => this.#callbacks(),
      time,
      timeoutMs: seconds.close * 1000,
      onChange: () => this.#sessions.changes.notify(),
    });
    return this.#closing.wait();
  }

  async #use<Result>(
    id: string,
    work: (session: ServerSession) => Result | Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    if (typeof id !== "string")
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the session's id is not a string",
        todo: "Pass the id of an entry of service.list(), or a session's id from a callback",
      });
    if (!/^[\da-f]{32,64}$/.test(id)) return undefined;
    return this.#sessions.use((await this.#sessions.find("session", id)) ?? id, work);
  }

  /** The route stays while sessions drain, so that their clients can reconnect. */
  async #close(): Promise<void> {
    const { resident } = this.#sessions;
    const { time, seconds } = this.#context;
    this.#reception.close();
    this.#sessions.stop();
    this.#handshakes.refuseWaiting(this.#store === undefined ? CLOSING : HANDING_OVER);
    for (const session of resident.values()) session.close();
    await this.#settle(secondAfter(time, seconds.close));
    this.#detach();
    for (const session of resident.values()) session.abandon();
    const reportBy = secondAfter(time, REPORT_SECONDS);
    const disconnected = this.#handshakes.close(REPORT_SECONDS);
    if (this.#store === undefined) return disconnected.then(() => this.#settle(reportBy));
    await this.#settle(reportBy);
    for (const session of resident.values()) session.drop();
    await disconnected;
    await this.#store.close();
  }

  /** Waits until no session, action or callback runs, except those that await `close`. */
  async #settle(epoch: number): Promise<void> {
    const { resident, changes } = this.#sessions;
    const isSettled = (): boolean =>
      [...resident.values()].every(({ callbacks }) => callbacks?.awaitsClose() === true);
    await waitUntil(isSettled, {
      watch: changes.watch,
      deadline: { time: this.#context.time, epoch },
    });
  }

  #callbacks(): readonly Callbacks[] {
    return [...this.#sessions.resident.values()].flatMap(({ callbacks }) => callbacks ?? []);
  }
}
