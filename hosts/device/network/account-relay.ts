/**
 * A device's connection to its account's relay. When a voter announces that the account has moved
 * to another relay, the device connects there and switches over. A *place* is a relay URL with the
 * key of the account's channel at that relay.
 */
import type { NegotiatedClient } from "../../wire/log-client.ts";
import type { BacklogSource } from "./backlog.ts";
import { connectClient } from "./connect.ts";
import type { AccountPlace, RelayAccess } from "../transport/place.ts";
import { AccountChannel } from "./channel/account-channel.ts";
import type { AccountChannelOptions, ChannelState } from "./channel/account-channel.ts";
import type { Move } from "./channel/moves.ts";

export interface RelayOptions
  extends
    RelayAccess,
    Omit<AccountChannelOptions, "relay" | "kept" | "keep" | "onRefresh" | "followed"> {
  /** Saves a new relay URL or channel key. */
  readonly keep: (place: AccountPlace) => void;
}

/**
 * A relay client that is shared with another component, which calls `release` instead of closing
 * it.
 */
export interface LentClient {
  readonly client: NegotiatedClient;
  readonly release: () => Promise<void>;
}

/**
 * Epochs to wait before following an announced move, in which a competing move or the removal of
 * its author can arrive.
 */
const FOLLOW_AFTER = 3;

export class RelayConnection implements BacklogSource {
  /** The relay client. It and `accountChannel` are replaced when the account moves. */
  client: NegotiatedClient;
  accountChannel: AccountChannel;
  readonly #options: RelayOptions;
  #url: string;
  /**
   * The connection to the announced new relay. The device stays at the old relay until this one is
   * connected.
   */
  #next: { readonly url: string; readonly client: NegotiatedClient } | undefined;
  /** The relay clients that `lend` has given out and that are still in use. */
  readonly #lent = new Set<{ readonly client: NegotiatedClient }>();
  /** The latest step of a move, which `leave` awaits. */
  #following: Promise<void> | undefined;
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(client: NegotiatedClient, place: AccountPlace, options: RelayOptions) {
    this.client = client;
    this.#options = options;
    this.#url = place.url;
    this.accountChannel = this.#openChannel(place);
  }

  /** Returns the current relay URL and channel secret. */
  readonly place = (): AccountPlace => ({ url: this.#url, ...this.accountChannel.kept });

  /**
   * Returns the progress of reading the account's channel. While connected with a move pending, it
   * is `loading`.
   */
  state(): ChannelState {
    return this.accountChannel.state === "disconnected" || this.#destination() === undefined
      ? this.accountChannel.state
      : "loading";
  }

  isConnected(): boolean {
    return this.client.isConnected();
  }

  /**
   * Returns true if the relay may hold events that this device has not applied, or a move to
   * another relay is pending.
   */
  isBehind(): boolean {
    return this.accountChannel.isBehind() || this.#destination() !== undefined;
  }

  /**
   * Returns true if the account's move to another relay has been announced. Also returns true while
   * the device waits for a new channel key, without which it could not read such an announcement.
   */
  mayHaveMoved(): boolean {
    const { board, kept } = this.accountChannel;
    return this.#destination() !== undefined || board.awaitsKey(kept);
  }

  isCongested(): boolean {
    return this.client.logs?.()?.isCongested() === true;
  }

  /** Asks the relay for new mailbox messages. */
  check(): void {
    this.accountChannel.mailboxes.check();
  }

  /** Replaces the connection if it is down or silent. */
  revive(): void {
    this.client.logs?.()?.revive();
  }

  /**
   * Shares the current connection, since a second one would double the idle traffic. It stays open
   * until it is released, even after a move.
   */
  lend(): LentClient {
    const loan = { client: this.client };
    this.#lent.add(loan);
    const release = (): Promise<void> => {
      this.#lent.delete(loan);
      return this.#closeIfUnused(loan.client);
    };
    return { ...loan, release };
  }

  /**
   * Checks for a rotation of the channel key, and for changes of the events that the relay stores
   * for a recovery, after the roster changed without an event.
   */
  refresh(): void {
    this.accountChannel.refresh();
    this.accountChannel.storedSets.refresh();
  }

  /** Leaves the account's channel, stops following a move, and closes the relay connections. */
  readonly leave = async (): Promise<void> => {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.accountChannel.close();
    await this.#following;
    await Promise.all([this.client.close(), this.#next?.client.close()]);
  };

  #openChannel({ url, ...kept }: AccountPlace, followed?: Move): AccountChannel {
    return new AccountChannel({
      ...this.#options,
      relay: this.client,
      kept,
      keep: (next) => this.#options.keep({ url, ...next }),
      onRefresh: () => this.#scheduleMove(FOLLOW_AFTER),
      followed,
      onProgress: () => {
        if (followed !== undefined) this.#completeReturn();
        this.#options.onProgress?.();
      },
    });
  }

  #completeReturn(): void {
    const { moves, storedSets } = this.accountChannel;
    if (!this.#isClosed && moves.isReturning && storedSets.isComplete) moves.completeReturn();
  }

  /**
   * Returns the URL of the relay to which the account has moved, or `undefined` if the device
   * should stay.
   */
  #destination(): string | undefined {
    return this.#isClosed ? undefined : this.accountChannel.moves.destination(this.#url);
  }

  /**
   * Schedules the next step of a pending move in `epochs`, and then one step per epoch until the
   * move is done.
   */
  #scheduleMove(epochs: number): void {
    const { time, onError } = this.#options;
    if (this.#destination() === undefined) return;
    this.#cancelTimer ??= time.at(time.epoch() + epochs, () => {
      this.#following = this.#stepTowardsNewRelay()
        .catch(onError)
        .finally(() => {
          this.#cancelTimer = undefined;
          this.#scheduleMove(1);
        });
    });
  }

  /**
   * Takes one step of a move: connects to the announced relay or, once that is connected and the
   * old one has been read, switches to it.
   */
  async #stepTowardsNewRelay(): Promise<void> {
    const url = this.#destination();
    const next = this.#next;
    if (next === undefined || next.url !== url) {
      this.#next =
        url === undefined ? undefined : { url, client: await connectClient(url, this.#options) };
      return next?.client.close();
    }
    if (!next.client.isConnected() || this.accountChannel.state === "loading") return;
    const place = { ...this.place(), url };
    const old = this.client;
    const followed = this.accountChannel.moves.departure(this.#url);
    this.#options.keep(place);
    this.accountChannel.close();
    this.#url = url;
    this.client = next.client;
    this.#next = undefined;
    this.accountChannel = this.#openChannel(place, followed);
    await this.#closeIfUnused(old);
  }

  async #closeIfUnused(old: NegotiatedClient): Promise<void> {
    if ([this, ...this.#lent].every(({ client }) => client !== old)) await old.close();
  }
}
