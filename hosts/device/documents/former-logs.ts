/**
 * Reads the documents at the relays that the account has left. `moveRelay` normally copies them to
 * the new relay, but it may lack a key or the space, and another device may post meanwhile. Nothing
 * is copied if the relay was changed through `Home.open`, or by version 0.2.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { FormerVisit } from "./former-visit.ts";
import type { VisitOptions } from "./former-visit.ts";
import type { DocumentLog } from "./log.ts";
import { republishUncopied, noteFetched, uncopiedRelays } from "./uncopied-relays.ts";

/**
 * Returns the former relays whose documents remain to be read. They have two sources. An
 * `UncopiedRelay` record on the ledger tells all members of an incomplete copy, and only such a
 * relay has an `id`. This device also keeps a local list of every relay that it has left.
 */
export function relaysToRead(open: DeviceContext): readonly FormerVisit["relay"][] {
  const uncopied = uncopiedRelays(open);
  const left = open.storage.formerRelays.except(open.relay?.place().url);
  return [...uncopied, ...left.filter(({ url }) => uncopied.every((one) => one.url !== url))];
}

/**
 * Keeps one connection (a `FormerVisit`) to each former relay until its documents have been read.
 */
export class FormerLogs {
  readonly #options: VisitOptions;
  readonly #visits = new Map<string, FormerVisit>();
  #unreachable: ProtocolError | undefined;

  constructor(options: VisitOptions) {
    this.#options = options;
  }

  /**
   * The logs at former relays that were not copied. Their unverified changes (by removed or unknown
   * authors, awaiting the user's decision) exist nowhere else.
   */
  get uncopied(): readonly DocumentLog[] {
    return this.#all.flatMap(({ relay, all }) => (relay.isCopied ? [] : all));
  }

  /** True while the device should wait for some former relay's documents. */
  get isReading(): boolean {
    return this.#all.some(({ isReading }) => isReading);
  }

  /**
   * True if a former relay whose documents were not copied does not answer. That is common after
   * `Home.open` with a new `relay`.
   */
  get isUnanswered(): boolean {
    return this.#all.some(({ relay, isSilent }) => isSilent && !relay.isCopied);
  }

  /**
   * The error to show while a former relay does not answer, and the ledger says that its documents
   * were not copied to the new one.
   */
  get error(): ProtocolError | undefined {
    if (!this.#all.some(({ relay, isSilent }) => isSilent && relay.id !== undefined))
      return undefined;
    return (this.#unreachable ??= this.#options.open.error(
      "InvalidState",
      "documents may be left at the account's previous relay, which does not answer",
      "Make its URL work again. The devices keep trying for 30 days after the move; after that, move the account back to fetch them",
    ));
  }

  /**
   * Opens and closes connections to match the relays that remain to be read, and reads the pages
   * that have arrived. Returns true if that added changes to the local documents.
   * @param mayRead true if the membership is up to date, so that authors can be checked
   */
  update(mayRead: boolean): boolean {
    const due = relaysToRead(this.#options.open);
    for (const visit of this.#all)
      if (!due.map(visitKey).includes(visitKey(visit.relay))) void this.#end(visit);
    for (const relay of due)
      getOrMake(this.#visits, visitKey(relay), () => new FormerVisit(relay, this.#options));
    return this.#all.filter((visit) => visit.update(mayRead)).length > 0;
  }

  /**
   * Forgets the former relays that have been read completely or are gone. A relay that was not
   * copied counts as read only once none of its changes is left unapplied. Call it only when the
   * local documents are saved and the device has all data keys.
   * @param isSent returns true if the current relay has all of this device's documents
   * @throws ProtocolError `Storage`
   */
  forgetRead(isSent: () => boolean): void {
    const { open } = this.#options;
    // A restored device may not write to the ledger while it catches up.
    const mayWrite = open.standing().restoring === undefined && !open.isClosed;
    if (mayWrite && this.#visits.size > 0) republishUncopied(open);
    for (const visit of this.#all) {
      const { relay, all, isAtEnd, isGone } = visit;
      const isRead =
        isAtEnd && (relay.isCopied || all.every(({ isFullyApplied }) => isFullyApplied));
      if (!isRead && !isGone) continue;
      // `noteFetched` stops every member from reading this relay, so the current one must have the
      // documents first.
      if (relay.id !== undefined) {
        if (!isSent() || !mayWrite) continue;
        noteFetched(open, relay.id);
      }
      open.storage.formerRelays.delete(relay.url);
      void this.#end(visit);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((visit) => this.#end(visit)));
  }

  get #all(): readonly FormerVisit[] {
    return [...this.#visits.values()];
  }

  #end(visit: FormerVisit): Promise<void> {
    this.#visits.delete(visitKey(visit.relay));
    return visit.close();
  }
}

function visitKey({ id, url }: FormerVisit["relay"]): string {
  return id ?? url;
}
