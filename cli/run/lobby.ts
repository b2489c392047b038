/**
 * The lobby in which the terminals of `aura run` find each other, by exchanging the contact cards
 * that address their devices. It is an append-only channel on a temporary relay, which the first
 * terminal hosts.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { WebSocketLogClient } from "../../hosts/device/transport/log-connection.ts";
import { startRelayFor } from "../../hosts/relay/server.ts";
import type { RelayServer } from "../../hosts/relay/index.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";
import { wallClock } from "../../runtime/index.ts";
import { Notifier } from "../../runtime/time/notifier.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import { invalid } from "./seats.ts";
import type { Entry, Seat } from "./seats.ts";

/**
 * The relay's access token. It is fixed and not secret, so that a terminal needs only the port to
 * join.
 */
const TOKEN = "aura-run";
const CHANNEL = "lobby";
/**
 * The longest time that the hosting terminal keeps the relay running for other terminals to finish.
 */
const LINGER_MS = 60_000;
/**
 * The schema of a lobby message: a terminal's card alone when it leaves, or its *seat* (card,
 * protocol digest and roles) when it arrives.
 */
const entry = v.union([
  v.string(),
  v.object({
    card: v.string(),
    digest: v.string(),
    roles: v.array(v.string()),
    params: v.optional(v.unknown()),
    terminals: v.number(),
  }),
]);

export class Lobby {
  readonly url: string;
  readonly entries: Entry[] = [];
  readonly changes = new Notifier();
  /** The relay, if this terminal hosts it. */
  readonly #relay: RelayServer | undefined;
  readonly #client: WebSocketLogClient;
  readonly #clock = wallClock({ epochMs: 1 });
  /** This terminal's card, once it has been announced. */
  #card: string | undefined;
  #failure: ProtocolError | undefined;

  private constructor(port: number, relay: RelayServer | undefined, signal: AbortSignal) {
    const onError = (): void =>
      this.#fail(
        invalid(
          `no aura run answers at port ${port}`,
          "Keep the first terminal running, or use another --port",
        ),
      );
    this.url = `ws://127.0.0.1:${port}/${TOKEN}`;
    this.#relay = relay;
    this.#client = new WebSocketLogClient({
      url: this.url,
      clock: this.#clock,
      random: systemEntropy,
      onError,
      // A server that speaks only Automerge's sync protocol is not a lobby either.
      onAutomerge: onError,
    });
    this.#client.read(CHANNEL, "", ({ messages }) => {
      this.entries.push(
        ...messages.map((bytes) => v.parse(entry, JSON.parse(Buffer.from(bytes).toString()))),
      );
      this.changes.notify();
    });
    signal.addEventListener("abort", () =>
      this.#fail(invalid("interrupted before the session started", "Run the command again")),
    );
  }

  /** Connects to the lobby at this port, first starting its relay if no other terminal has. */
  static async enter(port: number, folder: string, signal: AbortSignal): Promise<Lobby> {
    writeFileSync(join(folder, "token"), TOKEN);
    const relay = await startRelayFor("programs", { port, folder }).catch((error: unknown) => {
      // The port is in use, presumably by the first terminal's relay.
      if (error instanceof ProtocolError && error.code === "InvalidInput") return undefined;
      throw error;
    });
    return new Lobby(port, relay, signal);
  }

  /** Announces this terminal's contact card and roles in the lobby. */
  sit(seat: Seat): void {
    this.#card = seat.card;
    this.#append(seat);
  }

  /**
   * Resolves with the first value that `look` returns as the lobby changes. Rejects if the lobby
   * fails first.
   */
  async until<Found>(look: () => Found | undefined): Promise<Found> {
    const isFound = (): boolean => {
      if (look() !== undefined) return true;
      if (this.#failure !== undefined) throw this.#failure;
      return false;
    };
    await waitUntil(isFound, { watch: this.changes.watch });
    return look() ?? this.until(look);
  }

  /**
   * Announces this terminal's departure, and disconnects. The hosting terminal first waits up to
   * `LINGER_MS` for the others to leave, since they need its relay.
   */
  async leave(): Promise<void> {
    const { entries } = this;
    const epoch = this.#clock.epoch() + (this.#relay === undefined ? 0 : LINGER_MS);
    const haveAllLeft = (): boolean =>
      entries.every((each) => typeof each === "string" || entries.includes(each.card));
    if (this.#card !== undefined) this.#append(this.#card);
    await waitUntil(() => haveAllLeft() || this.#failure !== undefined, {
      watch: this.changes.watch,
      deadline: { time: this.#clock, epoch },
    });
    await this.#client.close();
    await this.#relay?.close();
  }

  #append(value: Entry): void {
    this.#client
      .append(CHANNEL, Buffer.from(JSON.stringify(value)))
      .catch((error: unknown) => error instanceof ProtocolError && this.#fail(error));
  }

  #fail(error: ProtocolError): void {
    this.#failure ??= error;
    this.changes.notify();
  }
}
