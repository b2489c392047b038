/**
 * A read-only connection to one relay that the account has left, to fetch the documents that remain
 * there.
 */
import type { NegotiatedClient } from "../../../wire/log-client.ts";
import type { FormerRelay } from "../../disk/former-relays.ts";
import type { OpenDevice } from "../lifecycle.ts";
import type { Positions } from "./journal.ts";
import type { KeyRing } from "./key-ring.ts";
import type { DocumentLibrary } from "./library.ts";
import { DocumentLog } from "./log.ts";

/**
 * Epochs of silence after which the former relay counts as unreachable: before its first page, and
 * (below) between later pages.
 */
const FIRST_PAGE_WAIT = 5;
const NEXT_PAGE_WAIT = 60;
/**
 * A former relay counts as gone for good after this many epochs of silence, once `GONE_AFTER`
 * epochs have passed since the move.
 */
const LAST_WAIT = 600;
const GONE_AFTER = 30 * 86_400;

export interface VisitOptions {
  readonly open: OpenDevice;
  readonly library: DocumentLibrary;
  readonly keys: KeyRing;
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
  #heardAt: number;
  /**
   * The epoch since which the account's current relay has been connected. Earlier silence may only
   * mean that this device was offline.
   */
  #onlineAt = Infinity;
  readonly #stop: (() => void) | undefined;

  constructor(relay: FormerVisit["relay"], options: VisitOptions) {
    const { open, library, wake } = options;
    const ignore = (): void => undefined;
    this.relay = relay;
    this.#options = options;
    this.#positions = library.positions.logs;
    this.#heardAt = open.time.epoch();
    this.#stop = open.relay?.client.logs?.()?.onConnect(() => void (this.#onlineAt = Infinity));
    this.#connecting = open.connectTo(relay.url, ignore).then((client) => {
      this.#client = client;
      client.onFallback?.(() => wake());
      return wake();
    }, ignore);
  }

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

  get isSilent(): boolean {
    return !this.isAtEnd && this.#now >= this.#silentAt;
  }

  /**
   * True while the device should wait for this relay's documents. A relay that accepts no
   * connection may be gone, so it is waited for only just after the move, or if it is known to hold
   * uncopied documents.
   */
  get isReading(): boolean {
    const isNew = this.#now < this.relay.leftAt + FIRST_PAGE_WAIT || this.relay.id !== undefined;
    return (isNew || this.#client?.isConnected() === true) && !this.isAtEnd && !this.isSilent;
  }

  get isGone(): boolean {
    return !this.isAtEnd && this.#now >= this.#goneAt;
  }

  /**
   * Reads the pages that have arrived. Returns true if a part was added to the local documents.
   * @param mayRead true if the membership is up to date, so that authors can be checked
   */
  update(mayRead: boolean): boolean {
    const { library, wake } = this.#options;
    let isAdded = false;
    this.#openLogs();
    if (mayRead) this.#onlineAt = Math.min(this.#onlineAt, this.#now);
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
    return this.#heardAt + (this.#hasAnswered ? NEXT_PAGE_WAIT : FIRST_PAGE_WAIT);
  }

  get #goneAt(): number {
    return Math.max(this.#heardAt, this.#onlineAt, this.relay.leftAt + GONE_AFTER) + LAST_WAIT;
  }

  #openLogs(): void {
    const { open, keys, wake } = this.#options;
    const logs = this.#client?.logs?.();
    if (logs === undefined) return;
    const onPage = (): void => {
      this.#heardAt = this.#now;
      this.#hasAnswered = true;
      this.#options.onPage();
    };
    const lacksFence = (id: string): boolean => !this.relay.removed.includes(id);
    for (const key of keys.all) {
      const before = this.#logs.get(key.id);
      const position = this.#positions[key.id];
      if (before?.needsRereading === false) continue;
      before?.close();
      this.#heardAt = this.#now;
      this.#logs.set(
        key.id,
        new DocumentLog({ open, key, logs, position, wake, onPage, lacksFence }),
      );
    }
  }
}
