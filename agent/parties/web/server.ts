/** Plays a role for clients that call `connect`, each in a private ledger of its own. */
import type { IncomingMessage } from "node:http";
import type { WebSocket } from "ws";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { OfRoles } from "../../../dsl/passing.ts";
import type { OnlyFor, Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import { sha256Hex, toHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import type { SignatureKeyPair } from "../../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { requirePositive } from "../../relay/options.ts";
import { withSealingSecret } from "../../../runtime/parties/sealing.ts";
import { requireAccountless } from "../../../runtime/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { inSeconds, secondAfter } from "../seconds.ts";
import { Handshakes } from "./handshakes.ts";
import * as refusals from "./refusals.ts";
import { refuse } from "./refusals.ts";
import type { Refusal } from "./refusals.ts";
import { Reporter } from "./reporter.ts";
import { subprotocolOf } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { SERVER, otherRoles, participantsOf } from "./roles.ts";
import type { Playing } from "./roles.ts";
import { requireCode } from "../../../runtime/session/open/passed-actions.ts";
import type { IfListed, ServeLimits, ServeOptions, Service, Settings } from "./serve-options.ts";
import { servedScripts } from "./served-scripts.ts";
import { ServerSession } from "./server-session.ts";
import type { Admitted } from "./server-session.ts";
import { route } from "./upgrades.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";

export type { ServeLimits, ServeOptions, ServedClient, Service } from "./serve-options.ts";

/** How long `close` waits, after its deadline, for the callbacks and the messages that report what was cut off. */
const REPORT_SECONDS = 2;
const MAX_ENDINGS = 1000;

/**
 * Serves the protocol over WebSockets on an existing HTTP server.
 *
 * @throws ProtocolError `InvalidInput` for an invalid option, or a protocol that needs an account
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
    NoInfer<OfRoles<Actions, Role>>,
    IfListed<OfRoles<NoInfer<Actions>, NoInfer<Role>>, Written>
  > &
    Playing<Role>,
): Service;
export function serve(protocol: AnyProtocol, settings: Settings): Service {
  for (const version of versionsOf(protocol)) {
    requireAccountless(version);
    otherRoles(version, settings.role);
    servedScripts({ ...protocol, scripts: version.scripts }, settings).forEach(requireCode);
  }
  if (typeof settings.authenticate !== "function")
    throw invalid(
      "authenticate",
      "a function that returns the user, or () => true to admit everyone",
    );
  if (typeof settings.server !== "object")
    throw invalid("server", "the result of http.createServer() or app.listen()");
  const path: unknown = settings.path ?? "/";
  if (typeof path !== "string" || !path.startsWith("/"))
    throw invalid("path", "a path that starts with /");
  return new ProtocolService(protocol, settings);
}

class ProtocolService implements Service {
  readonly publicKey: string;
  readonly #protocol: AnyProtocol;
  readonly #settings: Settings;
  readonly #limits: Required<ServeLimits>;
  readonly #time: TimeSource;
  readonly #closeSeconds: number;
  readonly #signing: SignatureKeyPair;
  readonly #reporter: Reporter;
  readonly #handshakes: Handshakes;
  /** The open sessions, by the hash of the client's resumption token. */
  readonly #sessions = new Map<string, ServerSession>();
  /** Why the latest sessions were ended, for clients that were offline then. */
  readonly #endings = new Map<string, Refusal>();
  /** The open sessions, and the ended ones whose actions or callbacks still run. */
  readonly #unsettled = new Set<ServerSession>();
  readonly #changes = new Notifier();
  readonly #detach: () => void;
  #closing: Promise<void> | undefined;

  constructor(protocol: AnyProtocol, settings: Settings) {
    const { handshakeTimeout = 10, closeTimeout = 10 } = settings;
    const {
      handshakes = 256,
      sessions = 1000,
      sessionBytes = 4 * 1024 * 1024,
    } = settings.limits ?? {};
    [this.#protocol, this.#settings] = [protocol, settings];
    this.#limits = { handshakes, sessions, sessionBytes };
    for (const [name, limit] of Object.entries(this.#limits))
      requirePositive(`limits.${name}`, limit);
    const time = (this.#time = inSeconds(settings.time ?? wallClock({ epochMs: 1000 })));
    this.#closeSeconds =
      closeTimeout === 0 || closeTimeout === "0s"
        ? 0
        : epochsOf("closeTimeout", closeTimeout, time);
    this.#signing = signatures.keyPair(settings.secretKey ?? random(32));
    this.publicKey = toHex(this.#signing.publicKey);
    this.#reporter = new Reporter(settings);
    this.#handshakes = new Handshakes({
      limit: handshakes,
      seconds: epochsOf("handshakeTimeout", handshakeTimeout, time),
      time,
      greet: (socket, request, frame) => this.#greet(socket, request, frame),
      onError: (error) => this.#reporter.error(error),
    });
    this.#detach = route(settings.server, subprotocolOf(protocol), settings.path, {
      upgrade: (request, stream, head) => this.#handshakes.upgrade(request, stream, head),
      isClosing: () => this.#closing !== undefined,
    });
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  /** The route stays while sessions drain, so that their clients can reconnect. */
  async #close(): Promise<void> {
    this.#handshakes.refuseWaiting();
    for (const session of this.#sessions.values()) session.endUnlessActed();
    await this.#settle(this.#closeSeconds);
    this.#detach();
    for (const session of this.#unsettled) session.abandon();
    await Promise.all([this.#settle(REPORT_SECONDS), this.#handshakes.close(REPORT_SECONDS)]);
  }

  /** Waits until no session, action or callback runs, for at most so many seconds. */
  async #settle(seconds: number): Promise<void> {
    const deadline = { time: this.#time, epoch: secondAfter(this.#time, seconds) };
    await waitUntil(() => this.#unsettled.size === 0, { watch: this.#changes.watch, deadline });
  }

  async #greet(
    socket: WebSocket,
    request: IncomingMessage,
    frame: Frame<"hello" | "resume">,
  ): Promise<void> {
    const token = sha256Hex(frame.token);
    const known = this.#sessions.get(token);
    if (known !== undefined) return known.attach(socket, frame.type === "resume" ? frame.have : 0);
    if (frame.type === "resume")
      return refuse(socket, this.#endings.get(token) ?? refusals.UNKNOWN_SESSION);
    if (this.#closing !== undefined) return refuse(socket, refusals.CLOSING);
    const admitted = await this.#authenticate(request, frame);
    if ("code" in admitted) refuse(socket, admitted);
    else await this.#open(socket, token, admitted);
  }

  /** Until it is authenticated, a client causes no public-key operation and learns nothing of the protocol. */
  async #authenticate(
    request: IncomingMessage,
    hello: Frame<"hello">,
  ): Promise<Admitted | Refusal> {
    const protocol = versionsOf(this.#protocol).find(({ digest }) => digest === hello.digest);
    const roles = otherRoles(protocol ?? this.#protocol, this.#settings.role);
    // A fresh name makes a fresh ledger id, so that no earlier session's events can be replayed.
    const id = `client-${toHex(random(12))}`;
    const participants = participantsOf(protocol ?? this.#protocol, roles, id);
    let user: unknown;
    try {
      const { credential } = hello;
      user = await this.#settings.authenticate({ credential, request, participants });
    } catch (error) {
      this.#reporter.error(error);
      return refusals.AUTHENTICATE_THREW;
    }
    const isKnown = Boolean(user);
    if (!isKnown) return refusals.UNKNOWN_USER;
    if (protocol === undefined) return refusals.otherVersion(this.#protocol.name);
    if (!sameValue(hello.roles.toSorted(), roles.toSorted())) return refusals.wrongRoles(roles);
    return { protocol, served: this.#protocol, hello, id, user };
  }

  async #open(socket: WebSocket, token: string, admitted: Admitted): Promise<void> {
    const secret = random(32);
    const sealingKey = isSealed(Object.values(admitted.protocol.scripts))
      ? await sealingKeyOf(secret)
      : undefined;
    if (socket.readyState !== socket.OPEN) return;
    if (this.#sessions.has(token)) return socket.terminate();
    if (this.sessions >= this.#limits.sessions) return refuse(socket, refusals.TOO_MANY_SESSIONS);
    const session = new ServerSession({
      ...admitted,
      settings: this.#settings,
      sealingKey,
      device: withSealingSecret(
        { id: SERVER, signing: this.#signing, random, erasable: memorySecrets() },
        secret,
      ),
      time: this.#time,
      maxBytes: this.#limits.sessionBytes,
      saveSeconds: this.#closeSeconds,
      onEnd: (refusal) => this.#forget(token, refusal),
      onSettled: () => {
        this.#unsettled.delete(session);
        this.#changes.notify();
      },
    });
    this.#sessions.set(token, session);
    this.#unsettled.add(session);
    session.attach(socket, 0);
  }

  #forget(token: string, refusal: Refusal): void {
    this.#sessions.delete(token);
    // Such a client has left, or gets the same answer as after a restart.
    if (refusal.reason === "Disconnected") return;
    const [oldest = token] = this.#endings.set(token, refusal).keys();
    if (this.#endings.size > Math.min(this.#limits.sessions, MAX_ENDINGS))
      this.#endings.delete(oldest);
  }
}

function invalid(option: string, expected: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `the option ${option} is missing or invalid`,
    todo: `Pass ${expected}`,
  });
}
