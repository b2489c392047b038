/** The server's side of one authenticated client's session. It outlives a dropped connection. */
import type { WebSocket } from "ws";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import type { Participants } from "../../../dsl/role.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";
import { DeviceAgent } from "../../../runtime/session/open/agent.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { FINISHED, RESUME_SECONDS, readFrame, writeFrame } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { Link } from "./link.ts";
import { participantsOf } from "./roles.ts";
import type { ServedClient, ServerSettings } from "./serve-options.ts";

export type Settings = ServerSettings<unknown, Participants, unknown, unknown> & {
  readonly inputs?: unknown;
};

interface ServerSessionOptions {
  readonly settings: Settings;
  readonly protocol: AnyProtocol;
  readonly hello: Frame<"hello">;
  readonly user: unknown;
  readonly device: Device;
  readonly sealingKey: Uint8Array | undefined;
  readonly time: TimeSource;
  readonly maxBytes: number;
  readonly onError: (error: unknown) => void;
  readonly onEnd: () => void;
}

/** Each reconnection counts against the session's bytes. */
const CONNECTION_COST = 4096;
/** How long a client may take to open its session, and to finish after the server has. */
const [OPEN_SECONDS, FINISH_SECONDS] = [30, 3600];

type Refusal = Omit<Frame<"refusal">, "type"> & { readonly reason: ProtocolErrorReason };

export function refuse(socket: WebSocket, refusal: Refusal): void {
  socket.send(writeFrame({ type: "refusal", ...refusal }));
  socket.close();
}

export class ServerSession {
  readonly #options: ServerSessionOptions;
  readonly #clientId: string;
  readonly #link: Link;
  readonly #agent: DeviceAgent;
  #socket: WebSocket | undefined;
  #client: ServedClient<unknown, unknown> | undefined;
  #bytes = 0;
  #doneAt = Infinity;
  #heardAt: number;
  #cancelTimer: () => void;
  #isStarted = false;
  #isEnded = false;

  constructor(options: ServerSessionOptions) {
    const { device, sealingKey, hello, time, settings } = options;
    this.#options = options;
    // A fresh name makes a fresh ledger id, so that no earlier session's events can be replayed.
    this.#clientId = `client-${toHex(device.random(12))}`;
    this.#link = new Link(
      { id: device.id, key: device.signing.publicKey, sealingKey },
      { ...hello, id: this.#clientId },
    );
    this.#agent = new DeviceAgent({
      device,
      ledger: this.#link.party.ledger,
      time,
      ...present({ observe: settings.observe }),
    });
    this.#heardAt = time.epoch();
    this.#cancelTimer = time.at(this.#heardAt + OPEN_SECONDS, () => this.#watch());
  }

  attach(socket: WebSocket, have: number): void {
    const { device, sealingKey } = this.#options;
    const send = (frame: Frame): void => socket.send(writeFrame(frame));
    this.#socket?.terminate();
    this.#socket = socket;
    if (!this.#charge(CONNECTION_COST)) return;
    socket.on("message", (bytes: Buffer) => this.#socket === socket && this.#receive(bytes));
    socket.on(
      "close",
      (code) => code === FINISHED && void this.end("Disconnected", "the client left"),
    );
    send({
      type: "welcome",
      client: this.#clientId,
      have: this.#link.received,
      key: device.signing.publicKey,
      ...present({ sealingKey }),
    });
    this.#link.attach(send, have);
  }

  async end(reason: ProtocolErrorReason, why: string): Promise<void> {
    const { settings, onEnd, onError } = this.#options;
    const [socket, client, [run]] = [this.#socket, this.#client, this.#agent.playing];
    if (this.#isEnded) return;
    [this.#isEnded, this.#socket] = [true, undefined];
    this.#cancelTimer();
    onEnd();
    if (socket !== undefined && socket.readyState === socket.OPEN)
      refuse(socket, {
        code: "Aborted",
        reason,
        what: `the server ended the session: ${why}`,
        todo: "Call connect again to start a new one",
      });
    if (run !== undefined) cancelRun(run, reason, why);
    await run?.result.catch(() => undefined);
    try {
      if (client !== undefined)
        await settings.onReceipt?.(makeReceipt(this.#agent.ledger, client.session), client);
    } catch (error) {
      onError(error);
    }
  }

  #watch(): void {
    const { time } = this.#options;
    const deadline = Math.min(this.#heardAt + RESUME_SECONDS, this.#doneAt + FINISH_SECONDS);
    if (!this.#isStarted || time.epoch() >= deadline)
      void this.end("Disconnected", "the client was silent for too long");
    else this.#cancelTimer = time.at(deadline, () => this.#watch());
  }

  #charge(bytes: number): boolean {
    const { maxBytes } = this.#options;
    if ((this.#bytes += bytes) > maxBytes)
      void this.end("LimitExceeded", `the client sent more than limits.sessionBytes (${maxBytes})`);
    return !this.#isEnded;
  }

  #receive(bytes: Uint8Array): void {
    const [{ time, onError }, link] = [this.#options, this.#link];
    if (!this.#charge(bytes.length)) return;
    try {
      const frame = readFrame(new Uint8Array(bytes));
      if (frame?.type !== "events" || !link.receive(frame))
        return void this.end("Rejected", "the client sent an invalid message");
      this.#heardAt = time.epoch();
      if (frame.isDone || frame.events.length === 0) link.flush();
    } catch {
      return void this.end("Rejected", "the client sent an unreadable message");
    }
    if (this.#isStarted || link.party.session === undefined) return;
    this.#isStarted = true;
    void this.#play()
      .catch(onError)
      .finally(() => {
        this.#doneAt = time.epoch();
        link.finish();
      });
  }

  async #play(): Promise<void> {
    const { protocol, settings, hello, user } = this.#options;
    const [invitation] = this.#agent.invitations(protocol).now();
    if (invitation === undefined)
      return this.end("Declined", "its params are invalid, or it was cancelled");
    const { id, params, participants, pace, digest } = invitation.session;
    const isAgreed = sameValue(
      { ...participants },
      participantsOf(protocol, hello.roles, this.#clientId),
    );
    if (!isAgreed || pace !== undefined || digest !== protocol.digest)
      return this.end("Rejected", "it does not match the client's greeting");
    const client = (this.#client = { user, params, session: id });
    let result: Promise<unknown> | undefined;
    try {
      const inputs: unknown =
        typeof settings.inputs === "function"
          ? await Reflect.apply(settings.inputs, undefined, [client])
          : settings.inputs;
      const joining: object = { inputs, save: (made: unknown) => settings.save?.(made, client) };
      if (!this.#isEnded) result = this.#agent.join(invitation, joining).result;
    } finally {
      if (result === undefined) await this.end("ActionFailed", "it could not start its role");
    }
    await result;
  }
}
