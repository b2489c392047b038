/** The server's side of one authenticated client's session. It outlives a dropped connection. */
import { WebSocket } from "ws";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { hasEnded } from "../../../runtime/session/journal/secret.ts";
import { PartyLedger } from "../ledger.ts";
import { secondAfter } from "../seconds.ts";
import { FINISHED, RESUME_SECONDS, readFrame, writeFrame } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { Link } from "./link.ts";
import { LinkBacklog } from "./link-backlog.ts";
import { ended, refuse } from "./refusals.ts";
import type { Refusal } from "./refusals.ts";
import { participantsOf } from "./roles.ts";
import { mayHaveEffects } from "./served-scripts.ts";
import { ServerRole } from "./server-role.ts";
import type { ServerRoleOptions } from "./server-role.ts";

/** A client that may open a session. */
export interface Admitted {
  readonly protocol: AnyProtocol;
  /** With all versions. */
  readonly served: AnyProtocol;
  readonly hello: Frame<"hello">;
  /** The name that the server gave it. */
  readonly id: string;
  readonly user: unknown;
}

interface ServerSessionOptions extends Admitted, ServerRoleOptions {
  readonly sealingKey: Uint8Array | undefined;
  readonly maxBytes: number;
  /** How long a running `save` may outlast the session. */
  readonly saveSeconds: number;
  readonly onEnd: (refusal: Refusal) => void;
  /** The session has ended, and none of its actions and callbacks runs. */
  readonly onSettled: () => void;
}

/** Each reconnection counts against the session's bytes. */
const CONNECTION_COST = 4096;
/** How long a client may take to open its session, and to finish after the server has. */
const [OPEN_SECONDS, FINISH_SECONDS] = [30, 3600];

export class ServerSession {
  readonly #options: ServerSessionOptions;
  readonly #link: Link;
  readonly #party: PartyLedger;
  readonly #role: ServerRole;
  #socket: WebSocket | undefined;
  #bytes = 0;
  #doneAt = Infinity;
  #heardAt: number;
  #cancelTimer: () => void;
  #playing: Promise<void> | undefined;
  #isEnded = false;

  constructor(options: ServerSessionOptions) {
    const { device, sealingKey, hello, id, time } = options;
    this.#options = options;
    const self = { id: device.id, key: device.signing.publicKey, sealingKey };
    this.#party = new PartyLedger([self, { ...hello, id }], self.id, (events) =>
      this.#link.offer(events.filter(({ author }) => author === self.id)),
    );
    this.#link = new Link(new LinkBacklog(time, () => this.#socket?.readyState === WebSocket.OPEN));
    this.#role = new ServerRole(options, this.#link, this.#party);
    this.#heardAt = time.epoch();
    this.#cancelTimer = time.at(this.#heardAt + OPEN_SECONDS, () => this.#watch());
  }

  attach(socket: WebSocket, have: number): void {
    const { device, sealingKey, id, protocol, served, settings } = this.#options;
    const send = (frame: Frame): void => socket.send(writeFrame(frame));
    this.#socket?.terminate();
    this.#socket = socket;
    if (!this.#charge(CONNECTION_COST)) return;
    socket.on("message", (bytes: Buffer) => this.#socket === socket && this.#receive(bytes));
    socket.on("close", (code) => {
      if (code === FINISHED) this.#end("Disconnected", "the client left");
      else if (this.#socket === socket) this.#link.detach();
    });
    send({
      type: "welcome",
      client: id,
      have: this.#link.received,
      key: device.signing.publicKey,
      hasEffects: mayHaveEffects({ ...served, scripts: protocol.scripts }, settings),
      ...present({ sealingKey }),
    });
    this.#link.attach(send, have);
  }

  /** For a shutdown. A session with a side effect continues, so that the client learns of it. */
  endUnlessActed(): void {
    if (!this.#role.hasActed) this.#end("ServerClosing", "it is shutting down");
  }

  /** For a shutdown that has reached its deadline. */
  abandon(): void {
    const why = "it shut down before the session had finished";
    this.#end("OutcomeUnknown", why);
    this.#role.abandon(why);
  }

  #end(reason: ProtocolErrorReason, why: string): void {
    const { time, saveSeconds, onEnd } = this.#options;
    const [socket, role] = [this.#socket, this.#role];
    if (this.#isEnded) return;
    [this.#isEnded, this.#socket] = [true, undefined];
    this.#cancelTimer();
    const refusal = ended(reason, why, role.hasActed);
    onEnd(refusal);
    if (socket !== undefined) refuse(socket, refusal);
    // A session whose result is about to be stored should count as completed.
    if (role.isSaving)
      this.#cancelTimer = time.at(secondAfter(time, saveSeconds), () =>
        role.abandon(`${why}, and save has not returned`),
      );
    else role.cancel(reason, why);
    this.#link.backlog.clear();
    void this.#conclude();
  }

  async #conclude(): Promise<void> {
    await this.#playing;
    await this.#role.conclude();
    this.#cancelTimer();
    this.#options.onSettled();
  }

  #watch(): void {
    const { time } = this.#options;
    const deadline = Math.min(this.#heardAt + RESUME_SECONDS, this.#doneAt + FINISH_SECONDS);
    if (this.#playing === undefined || time.epoch() >= deadline)
      this.#end("Disconnected", "the client was silent for too long");
    else this.#cancelTimer = time.at(deadline, () => this.#watch());
  }

  #charge(bytes: number): boolean {
    const { maxBytes } = this.#options;
    if ((this.#bytes += bytes) > maxBytes)
      this.#end("LimitExceeded", `the client sent more than limits.sessionBytes (${maxBytes})`);
    return !this.#isEnded;
  }

  #receive(bytes: Uint8Array): void {
    const [{ time, hello, id }, link] = [this.#options, this.#link];
    if (!this.#charge(bytes.length)) return;
    try {
      const frame = readFrame(new Uint8Array(bytes));
      if (frame?.type !== "events" || !this.#admit(frame))
        return this.#end("Rejected", "the client sent an invalid message");
      // During a long upload, the client's pings wait behind its events.
      if (frame.isDone || frame.events.length === 0 || time.epoch() > this.#heardAt) link.flush();
      this.#heardAt = time.epoch();
    } catch {
      return this.#end("Rejected", "the client sent an unreadable message");
    }
    const { session, ledger } = this.#party;
    if (session === undefined) return;
    const isOver = (role: string): boolean => hasEnded({ device: id, ledger }, session.id, role);
    if (link.isPeerDone && !hello.roles.some(isOver))
      return this.#end("Failed", "the client's role failed");
    this.#playing ??= this.#play();
  }

  #admit(frame: Frame<"events">): boolean {
    this.#link.receive(frame);
    this.#link.received += frame.events.length;
    return this.#party.receiveBytes(frame.events);
  }

  async #play(): Promise<void> {
    const { protocol, hello, id, time } = this.#options;
    const unrecorded = await this.#role.play(participantsOf(protocol, hello.roles, id));
    this.#doneAt = time.epoch();
    if (unrecorded === undefined) this.#link.finish();
    else this.#end(unrecorded.reason, unrecorded.why);
  }
}
