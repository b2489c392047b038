/** A client's connection to the server. It gives up once the server no longer keeps the session. */
import { ProtocolError } from "../../dsl/errors.ts";
import { printable } from "../../runtime/event/show.ts";
import { backoff } from "../../runtime/time/backoff.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { ReconnectingSocket } from "../wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../wire/reconnecting-socket.ts";
import { refused } from "./errors.ts";
import { MAX_FRAME_BYTES, RESUME_SECONDS, readFrame, writeFrame } from "../wire/web-frames.ts";
import type { Frame } from "../wire/web-frames.ts";

interface ClientSocketOptions {
  readonly url: string;
  readonly subprotocol: string;
  readonly time: TimeSource;
  readonly greeting: () => Frame;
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

const PING_SECONDS = 5;
/** For so long after the last frame, the client dials every second. */
const EAGER_SECONDS = 15;
/** How long temporary refusals may last in any case, before admission and afterwards. */
const [REFUSED_SECONDS, REFUSED_RESUME_SECONDS] = [4, 15];
const [PATIENCE, FIRST_ATTEMPTS, MAX_RETRY_SECONDS] = [4, 3, 2];
const OPTIONS = { maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class ClientSocket {
  readonly #options: ClientSocketOptions;
  readonly #socket: ReconnectingSocket;
  #heardAt = -Infinity;
  /** When the latest unbroken series of temporary refusals began. */
  #refusedAt: number | undefined;
  /** Why the latest connection failed. */
  #cause = "";
  #refusal: Frame<"refusal"> | undefined;

  constructor(options: ClientSocketOptions) {
    const { url, subprotocol, time, greeting, ping } = options;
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
      greeting: () => writeFrame(greeting()),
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
    const cause = this.#cause && ` (${printable(this.#cause)})`;
    return new ProtocolError({
      code: "InvalidState",
      reason: "Disconnected",
      what: `cannot connect to the server at ${new URL(this.#options.url).host}${cause}`,
      todo: "Check that it is running, serves this protocol at that URL (ws or wss), and is below its limits.handshakes",
    });
  }

  close(code?: number): void {
    this.#socket.close(code);
  }

  #receive(bytes: Uint8Array, reply: (bytes: Uint8Array) => void): boolean {
    const { time, onFrame, onFailure } = this.#options;
    try {
      const frame = readFrame(bytes);
      if (frame === undefined) return false;
      if (frame.type === "refusal" && frame.isTemporary === true) {
        this.#retry(frame);
        return true;
      }
      this.#heardAt = time.epoch();
      if (frame.type === "events") [this.#socket.failures, this.#refusedAt] = [0, undefined];
      onFrame(frame, (answer) => reply(writeFrame(answer)));
    } catch (error) {
      onFailure(error, false);
    }
    return true;
  }

  /** The next connection may reach another process. */
  #retry(refusal: Frame<"refusal">): void {
    const { time, greeting, outwaits, onLoss } = this.#options;
    const seconds = time.epoch() - (this.#refusedAt ??= time.epoch());
    const isEarly =
      greeting().type === "hello"
        ? seconds < REFUSED_SECONDS
        : seconds < REFUSED_RESUME_SECONDS || outwaits(refusal, seconds);
    this.#refusal = refusal;
    this.#socket.reconnect();
    if (isEarly) onLoss();
    else this.#giveUp(refused(refusal));
  }

  #lost({ cause = "" }: ConnectionLoss): void {
    const { time, isPatient, onLoss } = this.#options;
    [this.#cause, this.#refusedAt] = [cause, undefined];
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
