/** One client session: the handshake, the run, and the exchange of the last events. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import { sealingKeyOf } from "../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { systemEntropy as random } from "../../../runtime/crypto/system-entropy.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { printable } from "../../../runtime/event/show.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import { SessionRunner } from "../../../runtime/session/open/session-runner.ts";
import type { Observer } from "../../../runtime/session/observe/notices.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { withSealingSecret } from "../../../runtime/parties/sealing.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { inSeconds } from "../seconds.ts";
import { ClientSocket } from "./client-socket.ts";
import { FINISHED, subprotocolOf } from "./web-frames.ts";
import type { Frame } from "./web-frames.ts";
import { Link } from "./link.ts";
import { SERVER, participantsOf } from "./roles.ts";
import { completedStep } from "../../../runtime/event/record.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { reasonNamed } from "../../../dsl/reasons.ts";
import { translateRefusal } from "../../../runtime/compat/abort-reasons.ts";
import { abortCauseOf } from "../../../runtime/session/finish/abort-record.ts";
import { cancelRun } from "../../../runtime/session/run/cancel.ts";

export interface ClientSessionOptions {
  readonly url: string;
  readonly role: string | readonly string[];
  readonly credential?: string | undefined;
  readonly params?: unknown;
  readonly signal?: AbortSignal;
  readonly observe?: Observer;
  readonly time?: TimeSource;
}

interface Joined {
  /** The id that the server gave this client. */
  readonly id: string;
  readonly link: Link;
  readonly runner: SessionRunner;
}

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

  constructor(protocol: AnyProtocol, options: ClientSessionOptions) {
    [this.#protocol, this.#options] = [protocol, options];
    this.#time = inSeconds(options.time ?? wallClock({ epochMs: 1000 }));
  }

  async run(): Promise<unknown> {
    const { role, signal } = this.#options;
    try {
      await this.#connect();
      await this.#until(() => this.#joined !== undefined, signal);
      if (this.#joined === undefined) throw cancelled(signal);
      const { id, link, runner } = this.#joined;
      const participants = participantsOf(this.#protocol, [role].flat(), id);
      const run = runner.start(this.#protocol, { ...this.#options, participants });
      const result = await run.result.finally(() => link.finish());
      await this.#until(() => false, signal);
      if (isCompleted(link.party.ledger, run.session)) return result;
      throw link.isPeerDone ? unfinished(link.party.ledger, run.session) : cancelled(signal);
    } catch (error) {
      // An open connection stays until the server has the abort.
      if (this.#joined?.link.isDone !== true || this.#socket?.isOpen !== true) this.#close(error);
      throw this.#failure ?? error;
    }
  }

  async receipt(): Promise<Receipt> {
    await this.#until(() => false);
    const party = this.#joined?.link.party;
    if (party?.session === undefined) throw this.#failure;
    const { makeReceipt } = await import("../../../runtime/receipt/make.ts");
    return makeReceipt(party.ledger, party.session.id);
  }

  async #connect(): Promise<void> {
    const { url, role, credential } = this.#options;
    const { scripts, digest } = this.#protocol;
    const sealingKey = isSealed(Object.values(scripts))
      ? await sealingKeyOf(this.#sealingSecret)
      : undefined;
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
      onFailure: (error) => this.#close(error),
      onFrame: (frame, send) => {
        if (frame.type === "refusal")
          throw new ProtocolError({
            code: frame.code,
            reason: reasonNamed(frame.reason ?? translateRefusal(frame.what)) ?? "Failed",
            what: printable(frame.what),
            todo: printable(frame.todo),
          });
        if (frame.type === "welcome")
          (this.#joined ??= this.#join(frame, sealingKey)).link.attach(send, frame.have);
        if (frame.type === "events" && this.#joined !== undefined)
          this.#receive(this.#joined.link, frame);
        this.#changes.notify();
      },
    });
  }

  #join(welcome: Frame<"welcome">, sealingKey: Uint8Array | undefined): Joined {
    const [id, signing] = [welcome.client, this.#signing];
    const link = new Link({ id, key: signing.publicKey, sealingKey }, { ...welcome, id: SERVER });
    const device = withSealingSecret(
      { id, signing, random, erasable: memorySecrets() },
      this.#sealingSecret,
    );
    const { observe } = this.#options;
    return {
      id,
      link,
      runner: new SessionRunner({
        device,
        ledger: link.party.ledger,
        time: this.#time,
        ...present({ observe }),
      }),
    };
  }

  #receive(link: Link, frame: Frame<"events">): void {
    if (!link.receive(frame))
      throw new ProtocolError({
        code: "NotAdmitted",
        what: "the server sent an invalid event",
        todo: "Check the URL, and connect with TLS",
      });
    if (link.isDone && link.isPeerDone && link.isDelivered) this.#close();
  }

  #close(failure?: unknown): void {
    if (this.#isClosed) return;
    [this.#isClosed, this.#failure] = [true, failure];
    this.#socket?.close(FINISHED);
    for (const run of this.#joined?.runner.playing.values() ?? [])
      cancelRun(run, "Disconnected", "the connection was lost");
    this.#changes.notify();
  }

  /** Also returns when the session is closed. */
  #until(condition: () => boolean, signal?: AbortSignal): Promise<boolean> {
    return waitUntil(() => condition() || this.#isClosed, { watch: this.#changes.watch, signal });
  }
}

function isCompleted(ledger: Ledger, { id, participants }: Session): boolean {
  return rolesPlayedBy(participants, SERVER).every(
    (role) =>
      ledger.events({ session: id, step: completedStep(role), authors: [SERVER] }).length > 0,
  );
}

/** A server whose `save` throws writes neither a completion nor an abort. */
function unfinished(ledger: Ledger, { id }: Session): ProtocolError {
  const [cause] = ledger
    .events({ session: id, authors: [SERVER] })
    .flatMap((event) => abortCauseOf(event) ?? []);
  return new ProtocolError({
    code: "Aborted",
    reason: cause?.reason ?? "SaveFailed",
    detail: cause?.detail,
    what: "the server did not complete its role",
    todo: "See the server's onError for the cause",
  });
}

function cancelled(signal: AbortSignal | undefined): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Cancelled",
    detail: typeof signal?.reason === "string" ? signal.reason : undefined,
    what: "the session was cancelled before the server answered",
    todo: "Call connect again to start a new one",
  });
}
