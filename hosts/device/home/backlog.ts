/** Holds back the account's sessions while the device has not read what the others have written. */
import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { RelayBacklog } from "../network/backlog.ts";
import type { RelayConnection } from "../network/relay.ts";
import { inSeconds } from "../../wire/seconds.ts";

/** Seconds to wait for a missing event, and then until the next such wait: a gap can stay for good. */
const [GAP_WAIT, GAP_PAUSE] = [5, 60];

export class AccountBacklog {
  /** Absent while the device opens, and in an account without a relay. */
  relay: RelayBacklog | undefined;
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #clock: TimeSource;
  /** Events that a later one has overtaken, as when a peer's live push arrives during the first synchronization. */
  readonly #missing = new Set<string>();
  readonly #unsubscribe: () => void;
  #cancelTimer: (() => void) | undefined;
  #ignoresGapsUntil = -Infinity;
  #isOpening = true;

  constructor(ledger: MemoryLedger, clock: TimeSource) {
    this.#clock = clock;
    this.#unsubscribe = ledger.subscribe(({ hash, previous }) => {
      if (previous !== undefined && ledger.lacks(previous)) this.#expect(previous);
      if (this.#missing.delete(hash) && this.#missing.size === 0) this.#forgetGaps();
    });
  }

  isUnread(): boolean {
    return this.#isOpening || this.relay?.isUnread() === true || this.#missing.size > 0;
  }

  follow(relay: RelayConnection | undefined): void {
    this.relay = relay && new RelayBacklog(relay, this.#clock, () => this.#changes.notify());
    this.#isOpening = false;
    this.#changes.notify();
  }

  close(): void {
    this.#unsubscribe();
    this.relay?.close();
    this.#forgetGaps();
  }

  #expect(hash: string): void {
    const time = inSeconds(this.#clock);
    if (time.epoch() < this.#ignoresGapsUntil) return;
    const giveUp = (): void => {
      this.#ignoresGapsUntil = time.epoch() + GAP_PAUSE;
      this.#forgetGaps();
    };
    this.#missing.add(hash);
    this.#cancelTimer ??= time.at(time.epoch() + GAP_WAIT, giveUp, "deadline");
  }

  #forgetGaps(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#missing.clear();
    this.#changes.notify();
  }
}
