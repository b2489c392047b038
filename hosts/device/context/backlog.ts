/**
 * Tracks whether this device has caught up with the other members' events. The account's sessions
 * are held back until it has. A *gap* is an event that is missing although its author's next event
 * has arrived.
 */
import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Backlog, BacklogScope } from "../../../runtime/wait/backlog.ts";
import { FRESH_MS, RelayBacklog } from "../network/backlog.ts";
import type { DeviceNetwork } from "../network/network.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import { inSeconds } from "../../wire/seconds.ts";

/**
 * Seconds to wait for a missing event. After a wait in vain, gaps are ignored for `GAP_PAUSE`
 * seconds, since a gap can be permanent.
 */
const GAP_WAIT = 5;
const GAP_PAUSE = 60;

type Peers = Pick<DeviceNetwork, "wayTo" | "readFrom">;

export class AccountBacklog implements Backlog {
  /**
   * Tracks whether the relay has events that this device has not applied. Absent while the device
   * opens, and in an account without a relay.
   */
  relay: RelayBacklog | undefined;
  readonly #changes = new Notifier();
  readonly watch: Notifier["watch"] = this.#changes.watch;
  readonly #clock: TimeSource;
  readonly #ledger: MemoryLedger;
  readonly #self: string;
  readonly #peers: Peers;
  /**
   * For each directly connected peer, the time in milliseconds up to which this device has its
   * events.
   */
  readonly #readUntil = new Map<string, number>();
  /**
   * Hashes of events whose successor has already arrived, as when a peer's live push overtakes the
   * first synchronization.
   */
  readonly #missing = new Set<string>();
  readonly #unsubscribe: () => void;
  #cancelTimer: (() => void) | undefined;
  #ignoresGapsUntil = -Infinity;
  #isOpening = true;

  constructor(ledger: MemoryLedger, clock: TimeSource, self: string, peers: Peers) {
    this.#ledger = ledger;
    this.#self = self;
    this.#peers = peers;
    this.#clock = clock;
    this.#unsubscribe = ledger.subscribe(({ hash, previous }) => {
      if (previous !== undefined && ledger.lacks(previous)) this.#awaitMissingEvent(previous);
      if (this.#missing.delete(hash) && this.#missing.size === 0) this.#forgetGaps();
    });
  }

  /**
   * Returns true while events may be on their way: the device is opening, the relay has more, or an
   * author's chain has a gap.
   */
  isUnread(): boolean {
    return this.#isOpening || this.relay?.isUnread() === true || this.#missing.size > 0;
  }

  /**
   * Returns the backlog as it affects these sessions. If the relay has stopped responding, they
   * need not wait for it once their participants' events have been read over direct connections.
   */
  of(...sessions: readonly BacklogScope[]): Backlog {
    return {
      isUnread: () => this.isUnread() && !this.#isReadDirectly(sessions),
      watch: this.watch,
      of: (called) => this.of(...sessions, called),
    };
  }

  /**
   * Records that the device has finished opening, and starts tracking its unread events at the
   * relay, if there is one.
   */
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

  /**
   * Returns true if the relay has stopped responding, there is no gap, and the events of every
   * active peer of these sessions were just read over direct connections. It starts any such read
   * that is due.
   */
  #isReadDirectly(sessions: readonly BacklogScope[]): boolean {
    if (this.relay?.isStalled !== true || this.#missing.size > 0) return false;
    const peers = sessions.flatMap((session) => this.#activePeers(session));
    return peers.length > 0 && !peers.map((peer) => this.#checkRecentRead(peer)).includes(false);
  }

  /**
   * Returns the session's other participants, except those without a direct connection that have
   * written nothing in it, such as an offline member of a family.
   */
  #activePeers({ id: session, participants }: BacklogScope): readonly string[] {
    return Object.values(participants)
      .flat()
      .filter((id) => id !== this.#self)
      .filter(
        (id) => this.#peers.wayTo(id) === "direct" || this.#ledger.nextNonce(id, session) > 0,
      );
  }

  /**
   * Returns true if this device has recently read all of the peer's events. Otherwise it starts a
   * new read.
   */
  #checkRecentRead(peer: string): boolean {
    const now = this.#clock.epoch() * (this.#clock.epochMs ?? 1000);
    if (now - (this.#readUntil.get(peer) ?? -Infinity) < FRESH_MS) return true;
    this.#peers.readFrom(peer, () => {
      this.#readUntil.set(peer, now);
      this.#changes.notify();
    });
    return false;
  }

  #awaitMissingEvent(hash: string): void {
    const time = inSeconds(this.#clock);
    if (time.epoch() < this.#ignoresGapsUntil) return;
    const stopWaiting = (): void => {
      this.#ignoresGapsUntil = time.epoch() + GAP_PAUSE;
      this.#forgetGaps();
    };
    this.#missing.add(hash);
    this.#cancelTimer ??= time.at(time.epoch() + GAP_WAIT, stopWaiting, "deadline");
  }

  #forgetGaps(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#missing.clear();
    this.#changes.notify();
  }
}
