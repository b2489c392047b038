/**
 * A read-only connection to one relay that the account has left, to fetch the documents that remain
 * there.
 */
import type { NegotiatedClient } from "../../wire/log-client.ts";
import type { FormerRelay } from "../disk/former-relays.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { Positions } from "./journal.ts";
import type { KeyRing } from "./key-ring.ts";
import type { DocumentLibrary } from "./library.ts";
import { DocumentLog } from "./log.ts";

/** Epochs of silence before its first page after which the former relay counts as unreachable. */
const FIRST_PAGE_WAIT = 5;
/** The same limit between later pages. */
const NEXT_PAGE_WAIT = 60;
/**
 * A former relay counts as gone for good after this many epochs of silence, once `GONE_AFTER`
 * epochs have passed since the move.
 */
const LAST_WAIT = 600;
const GONE_AFTER = 30 * 86_400;

export interface VisitOptions {
  readonly open: DeviceContext;
  /** The device's local copy of the documents, to which the fetched changes are added. */
  readonly library: DocumentLibrary;
  readonly keys: KeyRing;
  /** Schedules a call of `update`, at once or in the given epoch. */
  readonly wake: (epoch?: number) => void;
  readonly onPage: () => void;
}

export class FormerVisit {
  /**
   * The relay being read. It has an `id` if it comes from an `UncopiedRelay` note on the ledger.
   */
  readonly relay: FormerRelay & { readonly id?: string };
  readonly #options: VisitOptions;
  /**
   * The saved read positions. They may belong to another relay, which is harmless: an unknown
   * cursor reads the log from its start.
   */
  readonly #positions: Positions["logs"];
  readonly #logs = new Map<string, DocumentLog>();
  readonly #connecting: Promise<unknown>;
  #client: NegotiatedClient | undefined;
  #hasAnswered = false;
  #lastHeardAt: number;
  /**
   * The epoch since which the account's current relay has been connected. Earlier silence from the
   * former relay may only mean that this device was offline.
   */
  #onlineSince = Infinity;
  readonly #stop: (() => void) | undefined;

  constructor(relay: FormerVisit["relay"], options: VisitOptions) {
    const { open, library, wake } = options;
    const ignore = (): void => undefined;
    this.relay = relay;
    this.#options = options;
    this.#positions = library.positions.logs;
    this.#lastHeardAt = open.time.epoch();
    this.#stop = open.relay?.client.logs?.()?.onConnect(() => void (this.#onlineSince = Infinity));
    this.#connecting = open.connectTo(relay.url, ignore).then((client) => {
      this.#client = client;
      client.onFallback?.(() => wake());
      return wake();
    }, ignore);
  }

  /** The relay's document logs, one for each data key that this device has. */
  get all(): readonly DocumentLog[] {
    return [...this.#logs.values()];
  }

  /**
   * True once every log has been read to its end. An Automerge sync server has no logs, so it is at
   * its end at once.
   */
  get isAtEnd(): boolean {
    if (this.#client === undefined) return false;
    return this.#client.logs?.() === undefined || this.all.every(({ isCurrent }) => isCurrent);
  }

  /**
   * True if logs remain unread and the relay has sent nothing for `FIRST_PAGE_WAIT` or
   * `NEXT_PAGE_WAIT`. It may still come back.
   */
  get isSilent(): boolean {
    return !this.isAtEnd && this.#now >= this.#silentAt;
  }

  /**
   * True while the device should wait for this relay's documents. A relay that accepts no
   * connection may be gone, so it is waited for only just after the move, or if it is known to hold
   * uncopied documents.
   */
  get isReading(): boolean {
    const isAwaitedUnconnected =
      this.#now < this.relay.leftAt + FIRST_PAGE_WAIT || this.relay.id !== undefined;
    return (
      (isAwaitedUnconnected || this.#client?.isConnected() === true) &&
      !this.isAtEnd &&
      !this.isSilent
    );
  }

  /**
   * True if the former relay still has unread document logs, and has been silent long enough to
   * count as gone for good: see `LAST_WAIT`.
   */
  get isGone(): boolean {
    return !this.isAtEnd && this.#now >= this.#goneAt;
  }

  /**
   * Reads the log pages that have arrived from the former relay. Returns true if changes were added
   * to the local documents.
   * @param mayRead true if the membership is up to date, so that authors can be checked
   */
  update(mayRead: boolean): boolean {
    const { library, wake } = this.#options;
    let isAdded = false;
    this.#openLogs();
    if (mayRead) this.#onlineSince = Math.min(this.#onlineSince, this.#now);
    for (const log of mayRead ? this.all : [])
      log.read({ onPart: (one) => void (isAdded = !!library.add(one, "relay") || isAdded) });
    for (const epoch of [this.#silentAt, this.#goneAt]) if (epoch > this.#now) wake(epoch);
    return isAdded;
  }

  async close(): Promise<void> {
    this.#stop?.();
    for (const log of this.all) log.close();
    await this.#connecting;
    await this.#client?.close().catch(this.#options.open.options.onError);
  }

  get #now(): number {
    return this.#options.open.time.epoch();
  }

  get #silentAt(): number {
    return this.#lastHeardAt + (this.#hasAnswered ? NEXT_PAGE_WAIT : FIRST_PAGE_WAIT);
  }

  get #goneAt(): number {
    return (
      Math.max(this.#lastHeardAt, this.#onlineSince, this.relay.leftAt + GONE_AFTER) + LAST_WAIT
    );
  }

  /**
   * Opens the log of each data key that has none open yet, and reopens those that must be read
   * again.
   */
  #openLogs(): void {
    const { open, keys, wake } = this.#options;
    const logs = this.#client?.logs?.();
    if (logs === undefined) return;
    const onPage = (): void => {
      this.#lastHeardAt = this.#now;
      this.#hasAnswered = true;
      this.#options.onPage();
    };
    // A device that was removed after the move has no fence (removal marker) at this relay.
    const lacksFence = (id: string): boolean => !this.relay.removed.includes(id);
    for (const key of keys.all) {
      const before = this.#logs.get(key.id);
      const position = this.#positions[key.id];
      if (before?.needsRereading === false) continue;
      before?.close();
      this.#lastHeardAt = this.#now;
      this.#logs.set(
        key.id,
        new DocumentLog({ open, key, logs, position, wake, onPage, lacksFence }),
      );
    }
  }
}
