/**
 * Keeps a device that was restored from a backup read-only until it has read back the events that
 * it signed since the backup. Otherwise it would reuse event nonces and vote twice. It counts as
 * caught up after a *quiet period*, in which no *old* event arrives: one that it signed itself, or
 * that predates this catch-up.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Ledger, SignedEvent, TimeSource } from "../../../runtime/index.ts";
import type { ChannelState } from "../network/channel/account-channel.ts";
import { kitOr, overrideAdvice } from "../account/advice.ts";
import type { Advised } from "../account/advice.ts";
import type { RestoreNeed, Restoring } from "../account/standing.ts";

/**
 * The epochs without an old event after which a restored device counts as caught up. The longer
 * period applies if the relay seems empty. Both exceed the interval at which another running copy
 * of this device announces itself.
 */
const QUIET_EPOCHS = 6;
const QUIET_EPOCHS_IF_EMPTY = 15;
/** Another running copy of this device tries to connect at least once in this many epochs. */
const COPY_INTERVAL = 10;

interface CatchUpOptions {
  readonly device: string;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  /** Returns how far the account's events have been read from the relay. */
  readonly channel: () => ChannelState;
  /**
   * Called in each epoch in which the restored device is still catching up, since the condition
   * that it waits for (`need`) may have changed.
   */
  readonly onChange: () => void;
  /**
   * Called when a quiet period ends. It is called again after each further one until `close`, so
   * that a failure to make the device writable is retried.
   */
  readonly onDone: () => void;
}

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #start: number;
  #restoring: Restoring;
  /**
   * Epochs since the last old event arrived. It is counted by timer ticks, so that time spent
   * suspended does not count.
   */
  #quietEpochs = 0;
  #epochsSinceCopySeen = Infinity;
  #cancelTimer: () => void;

  constructor(options: CatchUpOptions) {
    this.#options = options;
    this.#start = options.time.epoch();
    this.#restoring = this.#waitingFor("events");
    this.#cancelTimer = options.time.at(this.#start + 1, () => this.#tick());
  }

  get restoring(): Restoring {
    return this.#restoring;
  }

  /**
   * Restarts the quiet period if the event is by this device or predates the catch-up. Other events
   * are ignored, so that a busy account cannot delay the device forever.
   */
  received({ author, epoch }: SignedEvent): void {
    if (author === this.#options.device || epoch < this.#start) this.#quietEpochs = 0;
  }

  /**
   * Records that another copy of this restored device is running, which keeps this one read-only
   * for `COPY_INTERVAL`.
   */
  sawCopy(): void {
    this.#epochsSinceCopySeen = 0;
  }

  close(): void {
    this.#cancelTimer();
  }

  #waitingFor(need: RestoreNeed): Restoring {
    const { ledger, device } = this.#options;
    // The device knows nothing yet of what the relay holds for a kit.
    const [reason, todo] = explanations({ ledger, kits: { atRelay: () => "unsent" } })[need];
    const what = `this device runs from a copied or restored folder, and is read-only ${reason}`;
    return { need, error: new ProtocolError({ code: "Storage", what, todo, where: { device } }) };
  }

  #tick(): void {
    const { time, channel, onChange, onDone } = this.#options;
    const state = channel();
    this.#epochsSinceCopySeen += 1;
    const need = this.#epochsSinceCopySeen <= COPY_INTERVAL ? "copy-closed" : NEEDS[state];
    this.#restoring = this.#waitingFor(need);
    this.#quietEpochs = need === "events" && state !== "loading" ? this.#quietEpochs + 1 : 0;
    this.#cancelTimer = time.at(time.epoch() + 1, () => this.#tick());
    if (this.#quietEpochs < (state === "loaded" ? QUIET_EPOCHS : QUIET_EPOCHS_IF_EMPTY))
      return onChange();
    this.#quietEpochs = 0;
    onDone();
  }
}

const NEEDS: Readonly<Record<ChannelState, RestoreNeed>> = {
  disconnected: "relay",
  "locked-out": "another-device",
  incomplete: "another-device",
  loading: "events",
  empty: "events",
  loaded: "events",
};

type Explanation = readonly [reason: string, todo: string];

const explanations = (account: Advised): Readonly<Record<RestoreNeed, Explanation>> => ({
  relay: [
    "until it reaches its relay",
    "Connect it. If the device was not used after the copy was made, open it with `restored: false` (aura device open --no-restored)",
  ],
  events: ["until it has caught up with the account", "Try again in a few seconds"],
  "another-device": [
    "until it gets the relay channel's new key, or events that the relay no longer stores",
    `Bring another, upgraded device of the account online. If none is left, ${kitOr(account, `have a guardian call recover, or ${overrideAdvice(account)}`)}`,
  ],
  "copy-closed": [
    "while another copy of it is running",
    "Close one of the two. To use both machines, invite the second as a new device",
  ],
});
