/**
 * Manages the WebSocket connections that have no session yet, and limits the time for their
 * greetings.
 */
import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { NEWER_CLIENT, OLDER_CLIENT, refuse, slowAuthentication } from "../state/refusals.ts";
import type { Refusal } from "../state/refusals.ts";
import { refuseUpgrade } from "../http/upgrades.ts";
import { MAX_FRAME_BYTES, isFromOutdatedPeer, readFrame } from "../../wire/web-frames.ts";
import type { Frame } from "../../wire/web-frames.ts";

interface HandshakesOptions {
  /** The most handshakes that may be pending at once. */
  readonly limit: number;
  /** The time that a handshake may take. */
  readonly seconds: number;
  readonly time: TimeSource;
  /**
   * Hands the socket to a session, or refuses it. The socket may close meanwhile. Resolves with
   * true if the client may send another greeting.
   */
  readonly greet: (
    socket: WebSocket,
    request: IncomingMessage,
    frame: Frame<"hello" | "resume">,
  ) => Promise<boolean>;
  /**
   * Returns true if the socket is waiting for the application's code. A handshake that times out
   * for any other reason, such as a slow store, is dropped so that the client retries.
   */
  readonly isAuthenticating: (socket: WebSocket) => boolean;
  readonly onError: (error: unknown) => void;
}

const SOCKETS = {
  noServer: true,
  maxPayload: MAX_FRAME_BYTES,
  closeTimeout: 2000,
  autoPong: false,
};

export class Handshakes {
  readonly #options: HandshakesOptions;
  readonly #sockets = new WebSocketServer(SOCKETS);
  readonly #pending = new Set<WebSocket>();
  /** The sockets whose latest greeting is a new client's `hello`, as opposed to a `resume`. */
  readonly #newClients = new WeakSet<WebSocket>();
  #hasReportedListener = false;

  constructor(options: HandshakesOptions) {
    this.#options = options;
  }

  /**
   * Accepts a WebSocket upgrade, unless too many handshakes are pending. A client that sends more
   * than one frame's worth of bytes during its handshake is disconnected.
   */
  upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    if (this.#pending.size >= this.#options.limit)
      return refuseUpgrade(stream, "503 Service Unavailable");
    this.#sockets.handleUpgrade(request, stream, head, (socket) => {
      let bytes = 0;
      const count = ({ length }: Buffer): void =>
        void ((bytes += length) > MAX_FRAME_BYTES && socket.terminate());
      const closed = new Promise<void>((resolve) => socket.once("close", () => resolve()));
      socket.on("error", () => socket.terminate());
      stream.on("data", count);
      // Detect other code ending the stream. The `ws` library always leaves the state OPEN before
      // it ends a stream itself.
      stream.once(
        "finish",
        () => socket.readyState === socket.OPEN && this.#reportInterferingListener(),
      );
      void this.#runHandshake(socket, request, closed).then(() => stream.off("data", count));
    });
  }

  /**
   * Refuses the new clients that are waiting for `authenticate`. Other connections stay, since they
   * may yet resume a session.
   */
  refuseWaiting(refusal: Refusal): void {
    for (const socket of this.#pending) if (this.#newClients.has(socket)) refuse(socket, refusal);
  }

  /**
   * Resolves once every connection has closed, including those of sessions. Connections still open
   * after `seconds` are terminated.
   */
  async close(seconds: number): Promise<void> {
    const { time } = this.#options;
    const cancelTimer = time.at(secondAfter(time, seconds), () => {
      for (const socket of this.#sockets.clients) socket.terminate();
    });
    for (const socket of this.#pending) socket.close();
    await new Promise((resolve) => this.#sockets.close(resolve));
    cancelTimer();
  }

  /** Reads greetings until the socket has a session, is refused, closes or times out. */
  async #runHandshake(
    socket: WebSocket,
    request: IncomingMessage,
    closed: Promise<void>,
  ): Promise<void> {
    const { time, seconds } = this.#options;
    const cancelTimer = time.at(secondAfter(time, seconds), () => this.#expire(socket));
    this.#pending.add(socket);
    socket.on("ping", (data) => socket.bufferedAmount === 0 && socket.pong(data));
    for (let expectsGreeting: unknown = true; expectsGreeting === true;) {
      const greeting = new Promise<Buffer>((resolve) => socket.once("message", resolve));
      expectsGreeting = await Promise.race([
        closed,
        greeting.then((bytes) => this.#readGreeting(socket, request, bytes)),
      ]);
    }
    if (socket.readyState !== socket.OPEN) await closed;
    cancelTimer();
    this.#pending.delete(socket);
  }

  /**
   * Parses one greeting and passes it to `greet`. Resolves with true if the client may send
   * another.
   */
  async #readGreeting(
    socket: WebSocket,
    request: IncomingMessage,
    bytes: Buffer,
  ): Promise<boolean | void> {
    try {
      const message = new Uint8Array(bytes);
      const frame = readFrame(message);
      if (frame === undefined && isFromOutdatedPeer(message)) return refuse(socket, OLDER_CLIENT);
      if (frame?.type !== "hello" && frame?.type !== "resume") return socket.terminate();
      // Track only new clients. A resuming client must not get a final refusal because of a delay,
      // so that it retries.
      if (frame.type === "hello") this.#newClients.add(socket);
      else this.#newClients.delete(socket);
      return await this.#options.greet(socket, request, frame);
    } catch (error) {
      if (error instanceof ProtocolError && error.code === "Outdated") refuse(socket, NEWER_CLIENT);
      else socket.terminate();
    }
  }

  #reportInterferingListener(): void {
    if (this.#hasReportedListener) return;
    this.#hasReportedListener = true;
    this.#options.onError(
      new ProtocolError({
        code: "InvalidState",
        what: "other code on the HTTP server has ended a client's WebSocket, as Next.js does at the path of a page",
        todo: "Unless that is intended, pass exclusive: true to serve, which hides its WebSockets from other upgrade listeners",
      }),
    );
  }

  /**
   * Ends a handshake that has timed out. A client that waits for the application's code gets a
   * refusal, and any other is disconnected.
   */
  #expire(socket: WebSocket): void {
    const { seconds, isAuthenticating, onError } = this.#options;
    if (!isAuthenticating(socket) || socket.readyState !== socket.OPEN) return socket.terminate();
    const refusal = slowAuthentication(seconds);
    refuse(socket, this.#newClients.has(socket) ? refusal : { ...refusal, isTemporary: true });
    onError(new ProtocolError(refusal));
  }
}
