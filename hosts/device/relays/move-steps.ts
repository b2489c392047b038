/** How the steps of `moveRelay` wait, and what `status().pending` shows meanwhile. */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import type { PendingWork } from "../account/follow-up.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { until } from "../context/waits.ts";

/** The timeout of each step, in epochs. */
const STEP_WAIT = 60;

type Side = "current" | "new";

/** The members that a step waits for, or else the relay, in words. */
type Awaited = Pick<PendingWork, "waitingFor" | "error">;

/** Two connections of a step's own, and the errors that they have had. */
export interface Connections {
  readonly clients: readonly [NegotiatedClient, NegotiatedClient];
  readonly errors: unknown[];
}

export function relayAwaited(side: Side): Awaited {
  return { waitingFor: [], error: `Waiting for the ${side} relay` };
}

export class MoveSteps {
  readonly signal: AbortSignal;
  readonly #open: DeviceContext;
  #describe = (): Awaited => relayAwaited("current");

  constructor(open: DeviceContext, signal: AbortSignal) {
    this.#open = open;
    this.signal = signal;
  }

  get awaited(): Awaited {
    return this.#describe();
  }

  /** Sets what the move waits for from now on. */
  show(describe: () => Awaited): void {
    this.#describe = describe;
  }

  /**
   * Waits for the condition. Throws `Timeout`, with `what` and `todo` as its message, after
   * `STEP_WAIT`. Also throws if the call is cancelled or the device closes.
   */
  async until(condition: () => boolean, what: string, todo: string): Promise<void> {
    const open = this.#open;
    const deadline = open.time.epoch() + STEP_WAIT;
    while (open.time.epoch() < deadline) {
      const holds = await until(open, condition, 1, this.signal);
      open.requireOpen();
      if (this.signal.aborted)
        throw open.aborted(
          "Cancelled",
          "moveRelay was cancelled",
          "A move that was already announced still takes effect; call moveRelay again to change it",
        );
      if (holds) return;
    }
    throw open.error("Timeout", what, todo);
  }

  /**
   * Appends a message to a log, and confirms it by reading it back on a second connection, because
   * an Automerge sync server acknowledges nothing. Returns the log's messages.
   */
  post(side: Side, url: string, log: string, message: Uint8Array): Promise<readonly Uint8Array[]> {
    this.show(() => relayAwaited(side));
    return this.connected([url, url], async ({ clients: [writer, reader], errors }) => {
      const seen: Uint8Array[] = [];
      const isStored = (): boolean => seen.some((each) => equalBytes(each, message));
      reader.log(log).read((messages) => seen.push(...messages));
      writer.log(log).append(message);
      await this.until(
        () => isStored() || errors.length > 0,
        `the ${side} relay did not confirm the move`,
        "Check that it is running, and call moveRelay again",
      );
      if (!isStored()) throw errors[0];
      return seen;
    });
  }

  /** Runs `work` with a new connection to each of the two URLs. */
  async connected<Result>(
    [one, other]: readonly [string, string],
    work: (connections: Connections) => Promise<Result>,
  ): Promise<Result> {
    const errors: unknown[] = [];
    const connect = (url: string): Promise<NegotiatedClient> =>
      this.#open.connectTo(url, (error) => void errors.push(error));
    const clients = [await connect(one), await connect(other)] as const;
    try {
      return await work({ clients, errors });
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  }
}
