/** A client's connection to the server. It gives up once the server no longer keeps the session. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { ReconnectingSocket } from "../../network/reconnecting-socket.ts";
import type { ConnectionLoss } from "../../network/reconnecting-socket.ts";
import { MAX_FRAME_BYTES, RESUME_SECONDS, readFrame, writeFrame } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";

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
  readonly onFailure: (error: unknown) => void;
}

const PING_SECONDS = 5;
/** For so long after the last frame, the client dials every second. */
const EAGER_SECONDS = 15;
const [PATIENCE, FIRST_ATTEMPTS, MAX_RETRY_SECONDS] = [4, 3, 2];
const OPTIONS = { maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class ClientSocket {
  readonly #options: ClientSocketOptions;
  readonly #socket: ReconnectingSocket;
  #heardAt = -Infinity;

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
      backoff: (failures) =>
        Math.min(failures, time.epoch() < this.#heardAt + EAGER_SECONDS ? 1 : MAX_RETRY_SECONDS),
      greeting: () => writeFrame(greeting()),
      ping,
      onMessage: (bytes, reply) => this.#receive(bytes, reply),
      onLoss: (loss) => this.#lost(loss),
    });
  }

  get isOpen(): boolean {
    return this.#socket.isOpen;
  }

  close(code?: number): void {
    this.#socket.close(code);
  }

  #receive(bytes: Uint8Array, reply: (bytes: Uint8Array) => void): boolean {
    const { time, onFrame, onFailure } = this.#options;
    try {
      const frame = readFrame(bytes);
      if (frame === undefined) return false;
      this.#heardAt = time.epoch();
      if (frame.type === "events") this.#socket.failures = 0;
      onFrame(frame, (answer) => reply(writeFrame(answer)));
    } catch (error) {
      onFailure(error);
    }
    return true;
  }

  #lost({ cause = "" }: ConnectionLoss): void {
    const { url, time, onLoss, onFailure } = this.#options;
    if (this.#socket.failures < FIRST_ATTEMPTS || time.epoch() < this.#heardAt + RESUME_SECONDS)
      return onLoss();
    this.close();
    onFailure(
      new ProtocolError({
        code: "InvalidState",
        reason: "Disconnected",
        what: `cannot connect to the server at ${new URL(url).host}${cause && ` (${printable(cause)})`}`,
        todo: "Check that it is running, serves this protocol at that URL (ws or wss), and is below its limits.handshakes",
      }),
    );
  }
}
