/** One client session: the handshake, the run, and the exchange of the last events. */
import type { Duration } from "../../../dsl/duration.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { SessionRunner } from "../../../runtime/session/open/session-runner.ts";
import type { Notice, Observer } from "../../../runtime/session/observe/notices.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { withSealingSecret } from "../../../runtime/parties/sealing.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { PartyLedger } from "../ledger.ts";
import { inSeconds, secondAfter } from "../seconds.ts";
import {
  cancelled,
  finalError,
  invalid,
  refused,
  slowHandshake,
  unfinished,
} from "./client-errors.ts";
import { ClientSocket } from "./client-socket.ts";
import { FINISHED, subprotocolOf } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { Link } from "./link.ts";
import { LinkBacklog } from "./link-backlog.ts";
import { SERVER, hasOnceStep, participantsOf } from "./roles.ts";
import { completedStep } from "../../../runtime/event/record.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { bindRoles } from "../../../runtime/session/open/passed-actions.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";

export interface ClientSessionOptions {
  readonly url: string;
  readonly role: string | readonly string[];
  readonly credential?: string | undefined;
  readonly params?: unknown;
  readonly actions?: unknown;
  readonly signal: AbortSignal;
  readonly handshakeTimeout?: number | Duration;
  readonly observe?: Observer;
  readonly time?: TimeSource;
}

interface Joined {
  /** The id that the server gave this client. */
  readonly id: string;
  readonly link: Link;
  readonly party: PartyLedger;
  readonly runner: SessionRunner;
}

/** How long a client whose session has failed keeps reconnecting, to tell the server. */
const FAREWELL_SECONDS = 10;

export class ClientSession {
  readonly #protocol: AnyProtocol;
  readonly #options: ClientSessionOptions;
  readonly #time: TimeSource;
  readonly #signing = signatures.keyPair(random(32));
  readonly #sealingSecret = random(32);
  readonly #changes = new Notifier();
  #socket: ClientSocket | undefined;
  #joined: Joined | undefined;
  #failure: unknown;
  #isClosed = false;
  /** Whether the server's session can have a side effect, or has had one. A server of version 0.2 does not say. */
  #hasEffects: boolean | undefined;

  constructor(protocol: AnyProtocol, options: ClientSessionOptions) {
    [this.#protocol, this.#options] = [protocol, options];
    this.#time = inSeconds(options.time ?? wallClock({ epochMs: 1000 }));
  }

  async run(): Promise<unknown> {
    try {
      return await this.#play(await this.#handshake());
    } catch (thrown) {
      const joined = this.#joined;
      const mayHaveActed =
        joined?.party.session !== undefined &&
        (this.#hasEffects !== false || joined.runner.effects.hasBegun);
      const error = finalError(this.#failure ?? thrown, mayHaveActed);
      void this.#leave();
      throw error;
    }
  }

  /** Call once `run` has ended. Returns nothing if no session was opened. */
  async receipt(): Promise<Receipt | undefined> {
    const party = this.#joined?.party;
    if (party?.session === undefined) return undefined;
    await this.#until(() => false);
    const { makeReceipt } = await import("./client-receipt.ts");
    return makeReceipt(party.ledger, party.session.id);
  }

  async #handshake(): Promise<Joined> {
    const [{ signal, handshakeTimeout = 60 }, time] = [this.#options, this.#time];
    const seconds = epochsOf("handshakeTimeout", handshakeTimeout, time);
    const deadline = secondAfter(time, seconds);
    // An invalid clock must throw here, and not in a socket's listener.
    time.at(deadline, () => undefined)();
    const sealingKey = isSealed(Object.values(this.#protocol.scripts))
      ? await sealingKeyOf(this.#sealingSecret)
      : undefined;
    try {
      if (!signal.aborted) this.#connect(sealingKey);
    } catch (error) {
      throw invalid(
        "cannot open a WebSocket",
        "Check that this platform has WebSockets, and that an https page uses a wss URL",
        error,
      );
    }
    await this.#until(() => this.#joined !== undefined, signal, deadline);
    if (signal.aborted) throw cancelled(signal);
    if (this.#joined === undefined || this.#isClosed) throw slowHandshake(seconds);
    return this.#joined;
  }

  async #play({ id, link, party, runner }: Joined): Promise<unknown> {
    const [{ role, signal }, protocol] = [this.#options, this.#protocol];
    const roles = [role].flat();
    const requireCompleted = (): void => {
      if (this.#hasServerCompleted()) return;
      const written = party.ledger.events({ session: run.session.id, authors: [SERVER] });
      throw link.isPeerDone ? unfinished(written) : cancelled(signal);
    };
    // The answers of this side's `once` actions are orphans unless the server completes too.
    const save = (): Promise<void> =>
      this.#until(() => link.isPeerDone, signal).then(requireCompleted);
    const starting: object = {
      ...this.#options,
      ...(hasOnceStep(bindRoles(protocol.scripts, roles, this.#options.actions)) && { save }),
    };
    const participants = participantsOf(protocol, roles, id);
    const run = runner.start(protocol, { ...starting, participants });
    const result = await run.result.finally(() => link.finish());
    await this.#until(() => false, signal);
    // This side has completed, so it can write no abort. Only leaving stops the server.
    this.#close();
    requireCompleted();
    return result;
  }

  /** The connection stays until the server has the abort. A lost one is restored only if that can prevent a side effect. */
  async #leave(): Promise<void> {
    const link = this.#joined?.link;
    if (link?.isDone === true && (this.#socket?.isOpen === true || this.#hasEffects === true)) {
      const deadline = this.#time.epoch() + FAREWELL_SECONDS;
      if (await this.#until(() => link.isDelivered, undefined, deadline)) return;
    }
    this.#close();
  }

  #connect(sealingKey: Uint8Array | undefined): void {
    const { url, role, credential } = this.#options;
    const { digest } = this.#protocol;
    const [token, key] = [random(32), this.#signing.publicKey];
    const hello: Frame = {
      type: "hello",
      token,
      digest,
      roles: [role].flat(),
      key,
      ...present({ credential, sealingKey }),
    };
    this.#socket = new ClientSocket({
      url,
      subprotocol: subprotocolOf(this.#protocol),
      time: this.#time,
      greeting: () =>
        this.#joined === undefined
          ? hello
          : { type: "resume", token, have: this.#joined.link.received },
      ping: () => this.#joined?.link.flush(),
      onLoss: () => this.#joined?.link.detach(),
      onFailure: (error) => this.#close(error),
      onFrame: (frame, send) => {
        if (frame.type === "refusal") {
          this.#hasEffects = frame.hasActed ?? this.#hasEffects;
          throw refused(frame);
        }
        if (frame.type === "welcome") {
          this.#hasEffects = frame.hasEffects;
          (this.#joined ??= this.#join(frame, sealingKey)).link.attach(send, frame.have);
        }
        if (frame.type === "events" && this.#joined !== undefined)
          this.#receive(this.#joined, frame);
        this.#changes.notify();
      },
    });
  }

  #join(welcome: Frame<"welcome">, sealingKey: Uint8Array | undefined): Joined {
    const [id, signing] = [welcome.client, this.#signing];
    const backlog = new LinkBacklog(this.#time, () => this.#socket?.isOpen === true);
    const self = { id, key: signing.publicKey, sealingKey };
    const link = new Link(backlog);
    const party = new PartyLedger([self, { ...welcome, id: SERVER }], id, (events) =>
      link.offer(events.filter(({ author }) => author === id)),
    );
    const device = withSealingSecret(
      { id, signing, random, erasable: memorySecrets() },
      this.#sealingSecret,
    );
    return {
      id,
      link,
      party,
      runner: new SessionRunner({
        device,
        ledger: party.ledger,
        time: this.#time,
        backlog,
        isVolatile: true,
        observe: (notice) => this.#observe(notice),
      }),
    };
  }

  #observe(notice: Notice): void {
    const { observe, signal } = this.#options;
    try {
      observe?.(notice);
    } catch (error) {
      // A cancellation runs in an event listener, where nothing would catch it.
      if (!signal.aborted && !this.#isClosed) throw error;
    }
  }

  #receive({ link, party }: Joined, frame: Frame<"events">): void {
    link.receive(frame);
    link.received += frame.events.length;
    if (!party.receiveBytes(frame.events))
      throw new ProtocolError({
        code: "NotAdmitted",
        what: "the server sent an invalid event",
        todo: "Check the URL, and connect with TLS",
      });
    if (link.isDone && link.isPeerDone && link.isDelivered) this.#close();
  }

  #hasServerCompleted(): boolean {
    const { session, ledger } = this.#joined?.party ?? {};
    return (
      session !== undefined &&
      rolesPlayedBy(session.participants, SERVER).every((role) => {
        const slot = { session: session.id, step: completedStep(role), authors: [SERVER] };
        return ledger?.events(slot)[0] !== undefined;
      })
    );
  }

  #close(failure?: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket?.close(FINISHED);
    // Once the server has completed, this side has every event and finishes alone.
    if (!this.#hasServerCompleted()) {
      this.#failure = failure;
      for (const run of this.#joined?.runner.playing.values() ?? [])
        cancelRun(run, "Disconnected", "the connection was lost");
    }
    this.#joined?.link.backlog.clear();
    this.#changes.notify();
  }

  /** Also returns true when the session is closed. */
  #until(condition: () => boolean, signal?: AbortSignal, epoch = Infinity): Promise<boolean> {
    const [{ watch }, deadline] = [this.#changes, { time: this.#time, epoch }];
    return waitUntil(() => condition() || this.#isClosed, { watch, signal, deadline });
  }
}
