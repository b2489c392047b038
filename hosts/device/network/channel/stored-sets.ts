/**
 * Stores at the relay, without expiry, the events that a recovery needs besides the guardians'
 * shares (the *recovery set*). There are two logs. The membership votes are on the *board*, the
 * channel for key-rotation announcements. Its key never changes, so every member can follow the
 * votes without the current channel key. The other records are under the channel key, which no
 * removed device has.
 */
import type { NegotiatedClient } from "../../../wire/log-client.ts";
import type { RelayChannel } from "./relay-channel.ts";
import { StoredSet } from "./stored-set.ts";
import type { SetContents, StoredSetOptions } from "./stored-set.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { SupersededSets } from "./superseded-sets.ts";
import type { SupersededLogs } from "./superseded-sets.ts";

export const MEMBERSHIP_LOG = "membership";
export const RECORDS_LOG = "recovery-set";

export interface RecoveryContents {
  readonly membership: SetContents;
  readonly records: SetContents;
  readonly superseded?: PositionStore<SupersededLogs>;
}

interface StoredSetsOptions extends Omit<StoredSetOptions, "relayChannel" | "onGap"> {
  readonly relay: NegotiatedClient;
  /** Selects the events to store. Without it, none are stored. */
  readonly recoverySet?: RecoveryContents;
  /** Returns true while a recovery kit may be unable to read the records under the current channel key. */
  readonly hasUnsentKit?: () => boolean;
}

/**
 * The two sets of an account's events that the relay keeps without expiry: the membership votes,
 * and the other records that a recovery needs. There are none at an Automerge sync server, whose
 * mailbox never expires.
 */
export class StoredSets {
  readonly #options: StoredSetsOptions;
  readonly #stopWatching: (() => void) | undefined;
  #membership: StoredSet | undefined;
  #records: StoredSet | undefined;
  readonly #superseded: SupersededSets;

  constructor(options: StoredSetsOptions, board: RelayChannel) {
    this.#options = options;
    this.#superseded = new SupersededSets({
      ledger: options.ledger,
      time: options.time,
      store: options.recoverySet?.superseded,
      onRefill: () => this.discardSuperseded(),
    });
    this.#membership = this.#open("membership", board);
    this.#stopWatching = options.relay.onFallback?.(() => this.close());
  }

  /**
   * True if both relay logs, of the membership votes and of the other recovery records, have been
   * read to their end.
   */
  get isCurrent(): boolean {
    return this.#all.every(({ isCurrent }) => isCurrent);
  }

  /**
   * True if the relay has every event of both logs: the membership votes, and the other records
   * that a recovery needs.
   */
  get isComplete(): boolean {
    return this.#all.every(({ isComplete }) => isComplete);
  }

  /** See `StoredSet.holds`. */
  holds(matters: (event: SignedEvent) => boolean): boolean {
    return this.#records !== undefined && this.#all.every((set) => set.holds(matters));
  }

  /** See `StoredSet.reread`. Nobody can delete the membership votes. */
  reread(): void {
    this.#superseded.recheck();
    this.#records?.reread();
  }

  /**
   * True if the relay lacks events that it should store for a recovery and has refused the last
   * append, as when the quota is full.
   */
  get isRefused(): boolean {
    return this.#all.some(({ isRefused }) => isRefused);
  }

  /**
   * Starts storing the records that a recovery needs in this relay channel, as after a key
   * rotation.
   */
  enter(relayChannel: RelayChannel): void {
    this.#records?.close();
    // The saved position is in an earlier log if the device was closed during a rotation.
    const former = this.#records?.end ?? this.#options.recoverySet?.records.position?.load();
    this.#records = this.#open("records", relayChannel);
    if (this.#records !== undefined) this.#superseded.enter(this.#records.end.channel, former);
  }

  /**
   * Schedules a check for events that the relay lacks, for when the roster has changed without an
   * event.
   */
  refresh(): void {
    for (const set of this.#all) set.refresh();
  }

  /** Posts the events that the relay lacks, without delay. */
  flush(): void {
    for (const set of this.#all) set.flush();
  }

  /**
   * Like `flush`, but may exceed the account's quota by the relay's headroom. A refusal is ignored.
   */
  async flushOverQuota(): Promise<void> {
    await Promise.all(this.#all.map((set) => set.flushOverQuota()));
  }

  close(): void {
    this.#stopWatching?.();
    this.#superseded.close();
    for (const set of this.#all) set.close();
    this.#membership = undefined;
    this.#records = undefined;
  }

  get #all(): readonly StoredSet[] {
    return [this.#membership ?? [], this.#records ?? []].flat();
  }

  #open(part: "membership" | "records", relayChannel: RelayChannel): StoredSet | undefined {
    const logs = this.#options.relay.logs?.();
    const contents = this.#options.recoverySet?.[part];
    const onProgress = (): void => {
      this.discardSuperseded();
      this.#options.onProgress();
    };
    const onGap = (): void => this.#superseded.recheck();
    return (
      logs &&
      contents &&
      new StoredSet(logs, contents, { ...this.#options, relayChannel, onProgress, onGap })
    );
  }

  /** Deletes the records under earlier channel keys once the current set is complete, and each kit can read it. */
  discardSuperseded(): void {
    const { ledger, device, relay, isSuperseded, hasUnsentKit } = this.#options;
    const logs = relay.logs?.();
    const isVoter = ledger.state.constitution.voters.some(({ id }) => id === device);
    if (logs === undefined || !this.#superseded.isDue || !isVoter || !this.isComplete) return;
    if (!isSuperseded() && hasUnsentKit?.() !== true) this.#superseded.discard(logs);
  }
}
