/** Plays a role for clients that call `connect`, each in a private ledger of its own. */
import type { IncomingMessage } from "node:http";
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import { sha256Hex, toHex } from "../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import type { SignatureKeyPair } from "../../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { requirePositive } from "../../relay/options.ts";
import { withSealingSecret } from "../../../runtime/parties/sealing.ts";
import { requireAccountless } from "../../../runtime/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { inSeconds } from "../seconds.ts";
import { MAX_FRAME_BYTES, readFrame, subprotocolOf } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { SERVER, otherRoles } from "./roles.ts";
import type { ServeLimits, ServeOptions, Service } from "./serve-options.ts";
import { ServerSession, refuse } from "./server-session.ts";
import type { Settings } from "./server-session.ts";
import { refuseUpgrade, route } from "./upgrades.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";

export type { ServeLimits, ServeOptions, ServedClient, Service } from "./serve-options.ts";

const HANDSHAKE_SECONDS = 10;
const SOCKETS = {
  noServer: true,
  maxPayload: MAX_FRAME_BYTES,
  closeTimeout: 2000,
  autoPong: false,
};
const CLIENT_FAULTS: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);

/**
 * Serves the protocol over WebSockets on an existing HTTP server.
 *
 * @throws ProtocolError `InvalidInput` for an invalid option, or a protocol that needs an account
 */
export function serve<Params, Who extends Participants, Inputs, Result, User>(
  protocol: Protocol<Params, Who, Inputs, Result>,
  options: ServeOptions<NoInfer<Params>, NoInfer<Who>, NoInfer<Inputs>, NoInfer<Result>, User>,
): Service;
export function serve(protocol: AnyProtocol, settings: Settings): Service {
  for (const version of versionsOf(protocol)) {
    requireAccountless(version);
    otherRoles(version, settings.role);
  }
  if (typeof settings.authenticate !== "function")
    throw invalid(
      "authenticate",
      "a function that returns the user, or () => true to admit everyone",
    );
  if (typeof settings.server !== "object")
    throw invalid("server", "the result of http.createServer() or app.listen()");
  if (settings.path?.startsWith("/") === false) throw invalid("path", "a path that starts with /");
  return new ProtocolService(protocol, settings);
}

class ProtocolService implements Service {
  readonly publicKey: string;
  readonly #protocol: AnyProtocol;
  readonly #settings: Settings;
  readonly #limits: Required<ServeLimits>;
  readonly #time: TimeSource;
  readonly #signing: SignatureKeyPair;
  readonly #sockets = new WebSocketServer(SOCKETS);
  /** By the hash of the client's resumption token. */
  readonly #sessions = new Map<string, ServerSession>();
  readonly #handshakes = new Set<WebSocket>();
  readonly #detach: () => void;

  constructor(protocol: AnyProtocol, settings: Settings) {
    const {
      handshakes = 256,
      sessions = 1000,
      sessionBytes = 4 * 1024 * 1024,
    } = settings.limits ?? {};
    [this.#protocol, this.#settings] = [protocol, settings];
    this.#limits = { handshakes, sessions, sessionBytes };
    for (const [name, limit] of Object.entries(this.#limits))
      requirePositive(`limits.${name}`, limit);
    this.#time = inSeconds(settings.time ?? wallClock({ epochMs: 1000 }));
    this.#signing = signatures.keyPair(settings.secretKey ?? random(32));
    this.publicKey = toHex(this.#signing.publicKey);
    this.#detach = route(
      settings.server,
      subprotocolOf(protocol),
      settings.path,
      (request, stream, head) => {
        if (this.#handshakes.size >= handshakes) refuseUpgrade(stream, "503 Service Unavailable");
        else
          this.#sockets.handleUpgrade(
            request,
            stream,
            head,
            (socket) => void this.#handshake(socket, request),
          );
      },
    );
  }

  get sessions(): number {
    return this.#sessions.size;
  }

  async close(): Promise<void> {
    this.#detach();
    for (const socket of this.#handshakes) socket.terminate();
    await Promise.all(
      [...this.#sessions.values()].map((session) =>
        session.end("ServerClosing", "it is shutting down"),
      ),
    );
    await new Promise((resolve) => this.#sockets.close(resolve));
  }

  /** Until it is authenticated, a client gets one message and ten seconds, and no public-key operation. */
  async #handshake(socket: WebSocket, request: IncomingMessage): Promise<void> {
    let bytes = 0;
    const count = ({ length }: Buffer): void =>
      void ((bytes += length) > MAX_FRAME_BYTES && socket.terminate());
    const release = (): void => {
      cancelTimer();
      request.socket.off("data", count);
      this.#handshakes.delete(socket);
    };
    const cancelTimer = this.#time.at(this.#time.epoch() + HANDSHAKE_SECONDS, () => {
      socket.terminate();
      release();
    });
    this.#handshakes.add(socket);
    request.socket.on("data", count);
    socket.on("error", () => socket.terminate());
    socket.on("ping", (data) => socket.bufferedAmount === 0 && socket.pong(data));
    const closed = new Promise<undefined>((resolve) =>
      socket.once("close", () => resolve(undefined)),
    );
    const greeting = await Promise.race([
      closed,
      new Promise<Buffer>((resolve) => socket.once("message", resolve)),
    ]);
    try {
      if (greeting !== undefined)
        await this.#greet(socket, request, readFrame(new Uint8Array(greeting)));
    } catch (error) {
      if (error instanceof ProtocolError && error.code === "Outdated")
        refuse(socket, {
          code: "Outdated",
          reason: "Declined",
          what: "the server has an older version of aura-choreography",
          todo: "Upgrade the server",
        });
      else socket.terminate();
    }
    if (socket.readyState !== socket.OPEN) await closed;
    release();
  }

  async #greet(
    socket: WebSocket,
    request: IncomingMessage,
    frame: Frame | undefined,
  ): Promise<void> {
    if (frame?.type !== "hello" && frame?.type !== "resume") return socket.terminate();
    const known = this.#sessions.get(sha256Hex(frame.token));
    if (known !== undefined) return known.attach(socket, frame.type === "resume" ? frame.have : 0);
    if (frame.type === "resume")
      return refuse(socket, {
        code: "Aborted",
        reason: "ServerRestarted",
        what: "the server no longer has the session: it restarted, or the connection was down too long",
        todo: "Call connect again to start a new one",
      });
    let user: unknown;
    try {
      user = await this.#settings.authenticate({ credential: frame.credential, request });
    } catch (error) {
      this.#report(error);
    }
    const isAdmitted = Boolean(user);
    if (isAdmitted) await this.#admit(socket, frame, user);
    else
      refuse(socket, {
        code: "NotAdmitted",
        reason: "Declined",
        what: "the server did not authenticate this client",
        todo: "Pass a credential that it accepts",
      });
  }

  async #admit(socket: WebSocket, hello: Frame<"hello">, user: unknown): Promise<void> {
    const [settings, token] = [this.#settings, sha256Hex(hello.token)];
    const protocol = versionsOf(this.#protocol).find(({ digest }) => digest === hello.digest);
    if (protocol === undefined)
      return refuse(socket, {
        code: "Outdated",
        reason: "Declined",
        what: `the server runs another version of ${this.#protocol.name}`,
        todo: "Update the older side, or serve both versions with withVersions",
      });
    const roles = otherRoles(protocol, settings.role);
    if (!sameValue(hello.roles.toSorted(), roles.toSorted()))
      return refuse(socket, {
        code: "InvalidInput",
        reason: "Declined",
        what: "the client must play exactly the roles that the server does not",
        todo: `Pass role: ${JSON.stringify(roles)}`,
      });
    const secret = random(32);
    const sealingKey = isSealed(Object.values(protocol.scripts))
      ? await sealingKeyOf(secret)
      : undefined;
    if (socket.readyState !== socket.OPEN || this.#sessions.has(token)) return socket.terminate();
    if (this.sessions >= this.#limits.sessions)
      return refuse(socket, {
        code: "Aborted",
        reason: "ServerFull",
        what: "the server has too many open sessions",
        todo: "Try again later, or raise its limits.sessions",
      });
    const session = new ServerSession({
      settings,
      protocol,
      hello,
      user,
      sealingKey,
      device: withSealingSecret(
        { id: SERVER, signing: this.#signing, random, erasable: memorySecrets() },
        secret,
      ),
      time: this.#time,
      maxBytes: this.#limits.sessionBytes,
      onError: (error) => this.#report(error),
      onEnd: () => this.#sessions.delete(token),
    });
    this.#sessions.set(token, session);
    session.attach(socket, 0);
  }

  #report(error: unknown): void {
    const { onError } = this.#settings;
    if (onError !== undefined) onError(error);
    else if (!(error instanceof ProtocolError && CLIENT_FAULTS.has(error.code)))
      process.emitWarning(error instanceof Error ? error : String(error));
  }
}

function invalid(option: string, expected: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `the option ${option} is missing or invalid`,
    todo: `Pass ${expected}`,
  });
}
