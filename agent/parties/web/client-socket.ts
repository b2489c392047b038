/** A client's WebSocket. It reconnects, and detects half-open connections. */
import WebSocket from "isomorphic-ws";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { MAX_FRAME_BYTES, RESUME_SECONDS, readFrame, writeFrame } from "./frames.ts";
import type { Frame } from "./frames.ts";

interface ClientSocketOptions {
  readonly url: string;
  readonly subprotocol: string;
  readonly time: TimeSource;
  readonly greeting: () => Frame;
  /** `send` writes to the connection that the frame came on. */
  readonly onFrame: (frame: Frame, send: (frame: Frame) => void) => void;
  readonly ping: () => void;
  readonly onFailure: (error: unknown) => void;
}

const PING_SECONDS = 5;
const [MAX_UNANSWERED, FIRST_ATTEMPTS] = [3, 3];
const OPTIONS = { maxPayload: MAX_FRAME_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class ClientSocket {
  readonly #options: ClientSocketOptions;
  #socket: WebSocket | undefined;
  #cancelTimer: (() => void) | undefined;
  #heardAt: number | undefined;
  #unanswered = 0;
  #failures = 0;

  constructor(options: ClientSocketOptions) {
    this.#options = options;
    this.#connect();
  }

  get isOpen(): boolean {
    return this.#socket?.readyState === WebSocket.OPEN;
  }

  close(code?: number): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#cancelTimer?.();
    socket?.close(code);
  }

  #connect(): void {
    const { url, subprotocol, time, greeting, onFrame, onFailure } = this.#options;
    const socket = new WebSocket(url, [subprotocol], OPTIONS);
    const send = (frame: Frame): void =>
      void (this.#socket === socket && socket.send(writeFrame(frame)));
    let cause: string | undefined;
    [this.#socket, this.#unanswered] = [socket, 0];
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => send(greeting()));
    socket.addEventListener("error", ({ message }) => (cause = message));
    socket.addEventListener("close", () => this.#socket === socket && this.#retry(cause));
    socket.addEventListener("message", ({ data }) => {
      try {
        const frame = data instanceof ArrayBuffer ? readFrame(new Uint8Array(data)) : undefined;
        if (frame === undefined || this.#socket !== socket) return;
        [this.#heardAt, this.#unanswered] = [time.epoch(), 0];
        if (frame.type === "events") this.#failures = 0;
        onFrame(frame, send);
      } catch (error) {
        onFailure(error);
      }
    });
    this.#watch();
  }

  #watch(): void {
    const { time, ping } = this.#options;
    this.#cancelTimer = time.at(time.epoch() + PING_SECONDS, () => {
      if ((this.#unanswered += 1) > MAX_UNANSWERED) return this.#retry("it does not answer");
      this.#watch();
      ping();
    });
  }

  #retry(cause: string = ""): void {
    const { url, time, onFailure } = this.#options;
    const delay = Math.min(this.#failures, 2);
    this.close();
    this.#failures += 1;
    if (
      this.#failures < FIRST_ATTEMPTS ||
      time.epoch() < (this.#heardAt ?? -Infinity) + RESUME_SECONDS
    ) {
      this.#cancelTimer = time.at(time.epoch() + delay, () => this.#connect());
      return;
    }
    onFailure(
      new ProtocolError({
        code: "InvalidState",
        what: `cannot connect to the server at ${new URL(url).host}${cause && ` (${cause})`}`,
        todo: "Check that it is running and serves this protocol at that URL",
      }),
    );
  }
}
