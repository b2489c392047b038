/** A client's connection to the server. It gives up once the server no longer keeps the session. */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { printable } from "../../runtime/event/show.ts";
import { backoff } from "../../runtime/time/backoff.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { ReconnectingSocket } from "../wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../wire/reconnecting-socket.ts";
import { finalError, refused } from "./errors.ts";
import { freshCredential } from "./options.ts";
import type { ClientOptions } from "./options.ts";
import { MAX_FRAME_BYTES, RESUME_SECONDS, readFrame, writeFrame } from "../wire/web-frames.ts";
import type { Frame } from "../wire/web-frames.ts";

interface ClientSocketOptions {
  readonly url: string;
  readonly subprotocol: string;
  readonly time: TimeSource;
  readonly credential: ClientOptions["credential"];
  /** Without one, the connection waits for `greet`. */
  readonly greeting: (credential: string | undefined) => Frame<"hello" | "resume"> | undefined;
  /** The server has refused this login. Returns whether that is dealt with. Otherwise the login gets a while to be renewed. */
  readonly onDenied: (refusal: Frame<"refusal">) => boolean;
  /** `send` writes to the connection that the frame came on. */
  readonly onFrame: (frame: Frame, send: (frame: Frame) => void) => void;
  readonly ping: () => void;
  /** A connection was lost. Another may follow. */
  readonly onLoss: () => void;
  /**
   * Whether to keep dialling beyond the usual limit.
   *
   * @param wasAdmitted whether the server has ever answered this socket
   */
  readonly isPatient: (wasAdmitted: boolean) => boolean;
  /** Whether to keep dialling a server that has the session, and has refused it for this many seconds. */
  readonly outwaits: (refusal: Frame<"refusal">, seconds: number) => boolean;
  /** No connection follows. If the failure is temporary, the server may still have the session. */
  readonly onFailure: (error: unknown, isTemporary: boolean) => void;
}

interface Connection {
  readonly reply: (bytes: Uint8Array) => void;
  /** Absent until the credential function has answered. */
  login?: { readonly credential: string | undefined };
}

/** With `PATIENCE`, this keeps a link of 35 kbit/s connected, on which the longest event takes 15 seconds. */
const PING_SECONDS = 5;
/** For so long after the last frame, the client dials every second. */
const EAGER_SECONDS = 15;
/** How long temporary refusals may last in any case, before admission and afterwards. */
const REFUSED_SECONDS = 4;
const REFUSED_RESUME_SECONDS = 15;
const PATIENCE = 4;
const FIRST_ATTEMPTS = 3;
const MAX_RETRY_SECONDS = 2;
const OPTIONS = { maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class ClientSocket {
  /** The latest greeting that was sent. */
  greeting: Frame<"hello" | "resume"> | undefined;
  readonly #options: ClientSocketOptions;
  readonly #socket: ReconnectingSocket;
  #connection: Connection | undefined;
  #credentialError: ProtocolError | undefined;
  #heardAt = -Infinity;
  /** When the latest unbroken series of temporary refusals began. */
  #refusedAt: number | undefined;
  /** Why the latest connection failed. */
  #cause = "";
  #refusal: Frame<"refusal"> | undefined;

  constructor(options: ClientSocketOptions) {
    const { url, subprotocol, time, ping } = options;
    this.#options = options;
    this.#socket = new ReconnectingSocket({
      url,
      subprotocols: [subprotocol],
      settings: OPTIONS,
      time,
      pingInterval: PING_SECONDS,
      // The server is silent while it authenticates. The handshake has a time limit of its own.
      patience: () => (this.#heardAt === -Infinity && this.isOpen ? Infinity : PATIENCE),
      // The server acts without a lost client after a few seconds, and the client may have cancelled meanwhile.
      backoff: (failures) => {
        const max = time.epoch() < this.#heardAt + EAGER_SECONDS ? 1 : MAX_RETRY_SECONDS;
        return failures === 0 ? 0 : backoff(failures - 1, { first: 1, max });
      },
      greeting: (reply) => void this.#opened({ reply }),
      ping,
      onMessage: (bytes, reply) => this.#receive(bytes, reply),
      onLoss: (loss) => this.#lost(loss),
    });
  }

  get isOpen(): boolean {
    return this.#socket.isOpen;
  }

  /** Whether the server cannot be reached, or has refused the latest connection for now. */
  get isFailing(): boolean {
    return !this.isOpen || this.#refusedAt !== undefined;
  }

  /** The error for that. */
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

  /** Greets on the current connection, if it has its credential. */
  greet(): void {
    if (this.#connection?.login === undefined) return;
    const { login, reply } = this.#connection;
    const greeting = this.#options.greeting(login.credential);
    if (greeting !== undefined)
      reply(writeFrame((this.greeting = { ...greeting, ...present(login) })));
  }

  close(code?: number): void {
    this.#connection = undefined;
    this.#socket.close(code);
  }

  async #opened(connection: Connection): Promise<void> {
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
      this.#lost({ cause: undefined }, finalError(error, false));
    }
  }

  #receive(bytes: Uint8Array, reply: (bytes: Uint8Array) => void): boolean {
    const { time, onFrame, onDenied, onFailure } = this.#options;
    try {
      const frame = readFrame(bytes);
      if (frame === undefined) return false;
      if (frame.type === "refusal" && frame.isTemporary === true) {
        if (frame.isDenied !== true || !onDenied(frame)) this.#retry(frame);
        return true;
      }
      this.#heardAt = time.epoch();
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

  /** The next connection may reach another process. */
  #retry(refusal: Frame<"refusal">): void {
    const { time, outwaits, onLoss } = this.#options;
    // A login that has expired during an outage gets its own time.
    if (refusal.isDenied === true && this.#refusal?.isDenied !== true) this.#refusedAt = undefined;
    const seconds = time.epoch() - (this.#refusedAt ??= time.epoch());
    const isEarly =
      this.greeting?.type === "hello"
        ? seconds < REFUSED_SECONDS
        : seconds < REFUSED_RESUME_SECONDS || outwaits(refusal, seconds);
    this.#refusal = refusal;
    this.#socket.reconnect();
    if (isEarly) onLoss();
    else this.#giveUp(refused(refusal));
  }

  #lost({ cause = "" }: ConnectionLoss, credentialError?: ProtocolError): void {
    const { time, isPatient, onLoss } = this.#options;
    const isUnanswered = this.#connection !== undefined && this.#connection.login === undefined;
    this.#cause = isUnanswered ? "the credential function did not answer in time" : cause;
    this.#credentialError = credentialError;
    this.#refusedAt = undefined;
    this.#connection = undefined;
    const isEarly =
      this.#socket.failures < FIRST_ATTEMPTS || time.epoch() < this.#heardAt + RESUME_SECONDS;
    if (isEarly || isPatient(this.#heardAt > -Infinity)) onLoss();
    else this.#giveUp(this.failure);
  }

  #giveUp(error: ProtocolError): void {
    this.close();
    this.#options.onFailure(error, true);
  }
}
