/**
 * A client's WebSocket connection to the server. It reconnects for as long as the server may still
 * have the session. The server's refusal is *temporary* if it leaves the session unharmed, so that
 * a later connection may succeed. A temporary refusal is also a *denial* (`isDenied`) if only
 * another login can succeed.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { printable } from "../../runtime/event/show.ts";
import { RELEASE } from "../../runtime/format.ts";
import type { AfterWriting } from "../../runtime/platform/files.ts";
import { backoff } from "../../runtime/time/backoff.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { ReconnectingSocket } from "../wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../wire/reconnecting-socket.ts";
import { OLDER_SERVER, finalError, refused } from "./errors.ts";
import { freshCredential } from "./options.ts";
import type { ClientOptions } from "./options.ts";
import {
  MAX_FRAME_BYTES,
  RESUME_SECONDS,
  isFromOutdatedPeer,
  readFrame,
  writeFrame,
} from "../wire/web-frames.ts";
import type { Frame } from "../wire/web-frames.ts";

interface ClientSocketOptions {
  readonly url: string;
  readonly subprotocol: string;
  readonly time: TimeSource;
  readonly credential: ClientOptions["credential"];
  /**
   * Returns the first frame for a new connection. If it returns `undefined`, the connection waits
   * until `greet` is called.
   */
  readonly greeting: (credential: string | undefined) => Frame<"hello" | "resume"> | undefined;
  /**
   * Holds back a greeting, which displaces any other connection to the session, until the client's
   * folder shows that no other page has taken the session over.
   */
  readonly afterWriting: AfterWriting;
  /**
   * Called when the server denies the login. Returns true if it has handled that. Otherwise the
   * socket retries for a while, so that the login can be renewed.
   */
  readonly onDenied: (refusal: Frame<"refusal">) => boolean;
  /** Called for each frame from the server. `send` replies on the same connection. */
  readonly onFrame: (frame: Frame, send: (frame: Frame) => void) => void;
  /** Sends a frame to which the server replies, to test an idle connection. */
  readonly ping: () => void;
  /** Called when a connection is lost and the socket will try again. */
  readonly onLoss: () => void;
  /**
   * Returns true to keep reconnecting beyond the usual time limit.
   * @param wasAdmitted true if the server has ever answered this socket
   */
  readonly isPatient: (wasAdmitted: boolean) => boolean;
  /**
   * Returns true to keep retrying after the server has temporarily refused to resume the session
   * for this many seconds.
   */
  readonly retriesAfterRefusal: (refusal: Frame<"refusal">, seconds: number) => boolean;
  /**
   * Called when the socket stops reconnecting. If the failure is temporary, the server may still
   * have the session.
   */
  readonly onFailure: (error: unknown, isTemporary: boolean) => void;
}

interface Connection {
  readonly reply: (bytes: Uint8Array) => void;
  /** The connection's credential. Absent until the `credential` function has returned. */
  login?: { readonly credential: string | undefined };
}

/**
 * The ping interval. With `MAX_SILENT_INTERVALS` missed pings allowed, a 35 kbit/s link stays
 * connected while it carries the largest event, which takes 15 seconds.
 */
const PING_SECONDS = 5;
/** For this long after the last frame, the client retries every second instead of backing off. */
const EAGER_SECONDS = 15;
/** The minimum time for which a `hello` is retried after temporary refusals. */
const REFUSED_SECONDS = 4;
/** The minimum time for which a `resume` is retried after temporary refusals. */
const REFUSED_RESUME_SECONDS = 15;
/** The number of ping intervals without a message after which a connection counts as lost. */
const MAX_SILENT_INTERVALS = 4;
/**
 * The client stops reconnecting only after at least this many consecutive connections have failed.
 */
const MIN_ATTEMPTS = 3;
const MAX_RETRY_SECONDS = 2;
const WEBSOCKET_SETTINGS = {
  maxPayload: MAX_FRAME_BYTES,
  perMessageDeflate: false,
  closeTimeout: 1000,
};

export class ClientSocket {
  /** The latest greeting that was sent. */
  greeting: Frame<"hello" | "resume"> | undefined;
  readonly #options: ClientSocketOptions;
  readonly #socket: ReconnectingSocket;
  #connection: Connection | undefined;
  #credentialError: ProtocolError | undefined;
  /** The time of the last frame from the server, other than a temporary refusal. */
  #heardAt = -Infinity;
  /** The time at which the current series of consecutive temporary refusals began. */
  #refusedAt: number | undefined;
  /** The reason why the latest connection failed. */
  #cause = "";
  /** The server's latest temporary refusal. */
  #refusal: Frame<"refusal"> | undefined;

  constructor(options: ClientSocketOptions) {
    const { url, subprotocol, time, ping } = options;
    this.#options = options;
    this.#socket = new ReconnectingSocket({
      url,
      subprotocols: [subprotocol],
      settings: WEBSOCKET_SETTINGS,
      time,
      pingInterval: PING_SECONDS,
      // Tolerate any silence before the first frame, since the server sends nothing while it
      // authenticates. The handshake has its own timeout.
      patience: () =>
        this.#heardAt === -Infinity && this.isOpen ? Infinity : MAX_SILENT_INTERVALS,
      // Retry at once after a working connection, and quickly at first. The server continues
      // without a lost client after a few seconds, and the client may have a cancellation to
      // deliver.
      backoff: (failures) => {
        const max = time.epoch() < this.#heardAt + EAGER_SECONDS ? 1 : MAX_RETRY_SECONDS;
        return failures === 0 ? 0 : backoff(failures - 1, { first: 1, max });
      },
      greeting: (reply) => void this.#onOpen({ reply }),
      ping,
      onMessage: (bytes, reply) => this.#receive(bytes, reply),
      onLoss: (loss) => this.#onConnectionLost(loss),
    });
  }

  get isOpen(): boolean {
    return this.#socket.isOpen;
  }

  /** True if the server is unreachable, or has temporarily refused the latest connection. */
  get isFailing(): boolean {
    return !this.isOpen || this.#refusedAt !== undefined;
  }

  /** The error that describes why the socket cannot connect. */
  get failure(): ProtocolError {
    if (this.#refusedAt !== undefined && this.#refusal !== undefined) return refused(this.#refusal);
    if (this.#credentialError !== undefined) return this.#credentialError;
    const cause = this.#cause && ` (${printable(this.#cause)})`;
    return new ProtocolError({
      code: "InvalidState",
      reason: "Disconnected",
      what: `cannot connect to the server at ${new URL(this.#options.url).host}${cause}`,
      todo: "Check that it is running, serves this protocol at that URL (ws or wss), and is below its limits.handshakes. Beside Next.js or a WebSocket plugin, serve needs exclusive: true",
    });
  }

  /** Sends the greeting on the current connection, if its credential is ready. */
  greet(): void {
    if (this.#connection?.login === undefined) return;
    const { login, reply } = this.#connection;
    const greeting = this.#options.greeting(login.credential);
    if (greeting === undefined) return;
    const frame = writeFrame(
      (this.greeting = { ...greeting, ...present(login), release: RELEASE }),
    );
    this.#options.afterWriting(() => reply(frame));
  }

  close(code?: number): void {
    this.#connection = undefined;
    this.#socket.close(code);
  }

  /**
   * Gets the credential for a new connection, and sends the greeting. If the `credential` function
   * throws, the connection counts as lost.
   */
  async #onOpen(connection: Connection): Promise<void> {
    const { credential: given } = this.#options;
    this.#connection = connection;
    try {
      connection.login = {
        credential: typeof given === "function" ? await freshCredential(given) : given,
      };
      if (this.#connection === connection) this.greet();
    } catch (error) {
      if (this.#connection !== connection) return;
      this.#socket.reconnect();
      this.#onConnectionLost({ cause: undefined }, finalError(error, false));
    }
  }

  /** Handles a message from the server. Returns false if it is not a valid frame. */
  #receive(bytes: Uint8Array, reply: (bytes: Uint8Array) => void): boolean {
    const { time, onFrame, onDenied, onFailure } = this.#options;
    try {
      const frame = readFrame(bytes) ?? (isFromOutdatedPeer(bytes) ? OLDER_SERVER : undefined);
      if (frame === undefined) return false;
      if (frame.type === "refusal" && frame.isTemporary === true) {
        if (frame.isDenied !== true || !onDenied(frame)) this.#retry(frame);
        return true;
      }
      this.#heardAt = time.epoch();
      // Only events, not a mere welcome, count as a working connection and reset the retry limits.
      if (frame.type === "events") {
        this.#socket.failures = 0;
        this.#refusedAt = undefined;
      }
      onFrame(frame, (answer) => reply(writeFrame(answer)));
    } catch (error) {
      onFailure(error, false);
    }
    return true;
  }

  /**
   * Reconnects after a temporary refusal, since the next connection may reach another server
   * process.
   */
  #retry(refusal: Frame<"refusal">): void {
    const { time, retriesAfterRefusal, onLoss } = this.#options;
    // Restart the retry period if a login is denied after an outage, so that it has time to be
    // renewed.
    if (refusal.isDenied === true && this.#refusal?.isDenied !== true) this.#refusedAt = undefined;
    const seconds = time.epoch() - (this.#refusedAt ??= time.epoch());
    const keepsTrying =
      this.greeting?.type === "hello"
        ? seconds < REFUSED_SECONDS
        : seconds < REFUSED_RESUME_SECONDS || retriesAfterRefusal(refusal, seconds);
    this.#refusal = refusal;
    this.#socket.reconnect();
    if (keepsTrying) onLoss();
    else this.#fail(refused(refusal));
  }

  /**
   * Records why a connection was lost, and stops reconnecting if the server cannot be expected to
   * have the session any more.
   */
  #onConnectionLost({ cause = "" }: ConnectionLoss, credentialError?: ProtocolError): void {
    const { time, isPatient, onLoss } = this.#options;
    const isCredentialPending =
      this.#connection !== undefined && this.#connection.login === undefined;
    this.#cause = isCredentialPending ? "the credential function did not answer in time" : cause;
    this.#credentialError = credentialError;
    this.#refusedAt = undefined;
    this.#connection = undefined;
    const keepsTrying =
      this.#socket.failures < MIN_ATTEMPTS || time.epoch() < this.#heardAt + RESUME_SECONDS;
    if (keepsTrying || isPatient(this.#heardAt > -Infinity)) onLoss();
    else this.#fail(this.failure);
  }

  #fail(error: ProtocolError): void {
    this.close();
    this.#options.onFailure(error, true);
  }
}
