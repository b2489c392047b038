/**
 * Reads the documents at the relays that the account has left. `moveRelay` copies them first, but it can lack a key or
 * the space, another device may post meanwhile, and neither `Home.open` with `relay` nor version 0.2 copies anything.
 */
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { FormerVisit } from "./former-visit.ts";
import type { VisitOptions } from "./former-visit.ts";
import type { DocumentLog } from "./log.ts";
import { adoptUncopied, noteFetched, uncopiedRelays } from "./uncopied-relays.ts";

export function relaysToRead(open: OpenDevice): readonly FormerVisit["relay"][] {
  const uncopied = uncopiedRelays(open);
  const left = open.storage.formerRelays.except(open.relay?.place().url);
  return [...uncopied, ...left.filter(({ url }) => uncopied.every((one) => one.url !== url))];
}

export class FormerLogs {
  readonly #options: VisitOptions;
  readonly #visits = new Map<string, FormerVisit>();
  #unreachable: ProtocolError | undefined;

  constructor(options: VisitOptions) {
    this.#options = options;
  }

  /** The logs whose unverified changes are nowhere else. */
  get uncopied(): readonly DocumentLog[] {
    return this.#all.flatMap(({ relay, all }) => (relay.isCopied ? [] : all));
  }

  get isReading(): boolean {
    return this.#all.some(({ isReading }) => isReading);
  }

  /** Whether a relay does not answer from which nobody has copied the documents. After `Home.open` with `relay`, that is usual. */
  get isUnanswered(): boolean {
    return this.#all.some(({ relay, isSilent }) => isSilent && !relay.isCopied);
  }

  get error(): ProtocolError | undefined {
    if (!this.#all.some(({ relay, isSilent }) => isSilent && relay.id !== undefined))
      return undefined;
    return (this.#unreachable ??= this.#options.open.error(
      "InvalidState",
      "documents may be left at the account's previous relay, which does not answer",
      "Make its URL work again. The devices keep trying for 30 days after the move; after that, move the account back to fetch them",
    ));
  }

  /** See `FormerVisit.update`. */
  update(mayRead: boolean): boolean {
    const due = relaysToRead(this.#options.open);
    for (const visit of this.#all)
      if (!due.map(nameOf).includes(nameOf(visit.relay))) void this.#end(visit);
    for (const relay of due)
      getOrMake(this.#visits, nameOf(relay), () => new FormerVisit(relay, this.#options));
    return this.#all.filter((visit) => visit.update(mayRead)).length > 0;
  }

  /**
   * Forgets the relays that have nothing more. Call it when the library is saved, and the device has all keys.
   *
   * @param isSent whether the current relay has all of the library
   * @throws ProtocolError `Storage`
   */
  forgetRead(isSent: () => boolean): void {
    const { open } = this.#options;
    const mayWrite = open.catchUp === undefined && !open.isClosed;
    if (mayWrite && this.#visits.size > 0) adoptUncopied(open);
    for (const visit of this.#all) {
      const { relay, all, isAtEnd, isGone } = visit;
      const isRead = isAtEnd && (relay.isCopied || all.every(({ isUnderstood }) => isUnderstood));
      if (!isRead && !isGone) continue;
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
    this.#visits.delete(nameOf(visit.relay));
    return visit.close();
  }
}

function nameOf({ id, url }: FormerVisit["relay"]): string {
  return id ?? url;
}
