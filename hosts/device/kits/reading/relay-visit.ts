/** A short connection on which a recovery kit reads whole logs, without a device of its own. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { sha256Hex } from "../../../../runtime/crypto/hash.ts";
import type { SignedEvent, TimeSource } from "../../../../runtime/index.ts";
import { Notifier } from "../../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../../runtime/time/wait-until.ts";
import type { LogClient, NegotiatedClient } from "../../../wire/log-client.ts";
import { eventsIn } from "../stored/succession.ts";
import { readBatch } from "../../network/channel/event-batch.ts";
import { throwIfCancelled } from "../../folder/folder-mutex.ts";
import { PermanentLog } from "../stored/permanent-log.ts";
import { isConnectionError } from "../../transport/relay-errors.ts";

export interface VisitOptions {
  readonly connect: (url: string, onError: (error: unknown) => void) => Promise<NegotiatedClient>;
  readonly time: TimeSource;
  readonly signal: AbortSignal | undefined;
}

/** Epochs for which the relay may stay silent. */
const SILENCE = 30;

export class RelayVisit {
  readonly url: string;
  readonly #options: VisitOptions;
  readonly #changes = new Notifier();
  /** The length and last message of each log that was read since `takeDigest`. */
  readonly #ends: string[] = [];
  #client: NegotiatedClient | undefined;
  #failure: unknown;
  /** Counts the pages and acknowledgements that have arrived. */
  #progress = 0;

  private constructor(url: string, options: VisitOptions) {
    this.url = url;
    this.#options = options;
  }

  static async open(url: string, options: VisitOptions): Promise<RelayVisit> {
    const visit = new RelayVisit(url, options);
    visit.#client = await options.connect(url, (error) => visit.#fail(error));
    visit.#client.onFallback?.(() => visit.#fail(noLogsError()));
    return visit;
  }

  /** Returns a log's messages, decrypted: by default, the distinct ones. */
  async read(
    key: Uint8Array,
    name: string,
    which: "messages" | "repeated" = "messages",
  ): Promise<readonly Uint8Array[]> {
    const log = this.#log(key, name);
    await this.#until(() => log.state !== "reading").finally(log.close);
    const { length } = log.repeated;
    this.#ends.push(`${name} ${length} ${sha256Hex(log.repeated.at(-1) ?? new Uint8Array())}`);
    return log[which];
  }

  /** Identifies all that was read since the previous call. */
  takeDigest(): string {
    return this.#ends.splice(0).toSorted().join();
  }

  async readEvents(key: Uint8Array, name: string): Promise<readonly SignedEvent[]> {
    return eventsIn((await this.read(key, name)).flatMap((batch) => readBatch(batch) ?? []));
  }

  async append(key: Uint8Array, name: string, message: Uint8Array): Promise<void> {
    const log = this.#log(key, name);
    log.append(message).catch((error: unknown) => this.#fail(error));
    await this.#until(() => log.has(message)).finally(log.close);
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }

  #log(key: Uint8Array, name: string): PermanentLog {
    const logs: LogClient | undefined = this.#client?.logs?.();
    if (logs === undefined) throw noLogsError();
    return new PermanentLog(logs, key, name, () => {
      this.#progress += 1;
      this.#changes.notify();
    });
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#changes.notify();
  }

  async #until(isDone: () => boolean): Promise<void> {
    const { time, signal } = this.#options;
    while (!isDone()) {
      const before = this.#progress;
      const hasChanged = await waitUntil(
        () => this.#progress > before || this.#failure !== undefined,
        { watch: this.#changes.watch, deadline: { time, epoch: time.epoch() + SILENCE }, signal },
      );
      throwIfCancelled(signal);
      if (this.#failure !== undefined || !hasChanged) throw this.#error();
    }
  }

  /** Replaces the advice of a failed connection, which is meant for a device. */
  #error(): unknown {
    const failure = this.#failure;
    const isUnreachable = failure instanceof ProtocolError && isConnectionError(failure);
    if (failure !== undefined && !isUnreachable) return failure;
    return new ProtocolError({
      code: "InvalidState",
      reason: isUnreachable ? failure.reason : "Disconnected",
      what: isUnreachable ? failure.what : `the relay at ${new URL(this.url).host} does not answer`,
      todo: "Check the connection, and that the URL is complete, including the token. If the account has moved, pass the new URL",
    });
  }
}

export function noLogsError(): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: "a recovery kit needs a relay that `aura relay` runs, not an Automerge sync server or a `relayAdapter`",
    todo: "Use the URL of such a relay. An account gets one through `relay` of Home.open, or moveRelay",
  });
}
