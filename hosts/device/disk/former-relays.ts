/** The relays that a device has left, until it has read the documents there. */
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import type { Constitution } from "../../../runtime/index.ts";
import { boolean, fits, integer, list, oneOf, record, text } from "../../../runtime/schema.ts";
import type { KeyStore } from "./key-store.ts";

export interface FormerRelay {
  readonly url: string;
  /** The epoch in which the device left it. */
  readonly leftAt: number;
  /** The members that had been removed by then. The relay has no fence against later ones. */
  readonly removed: readonly string[];
  /** Whether this device moved the account without copying all documents. */
  readonly hasOnlyCopy: boolean;
}

const NAME = "former-relays";
const stored = record({
  version: oneOf(FORMAT),
  relays: list(
    record<FormerRelay>({
      url: text(),
      leftAt: integer(),
      removed: list(text()),
      hasOnlyCopy: boolean(),
    }),
  ),
});

export class FormerRelayList {
  /** It can include the current relay, after a move that failed or was reversed. */
  all: readonly FormerRelay[];
  readonly #store: KeyStore;

  constructor(store: KeyStore) {
    const loaded = store.has(NAME) ? store.load(NAME) : undefined;
    refuseNewer("the list of former relays", loaded);
    [this.#store, this.all] = [store, fits(stored, loaded) ? loaded.relays : []];
  }

  /** @throws ProtocolError `Storage` */
  add(url: string, leftAt: number, { former }: Constitution, isUncopied?: boolean): void {
    const hasOnlyCopy = isUncopied ?? this.all.some((one) => one.url === url && one.hasOnlyCopy);
    const removed = former.map(({ id }) => id);
    this.#save([...this.except(url), { url, leftAt, removed, hasOnlyCopy }]);
  }

  /** @throws ProtocolError `Storage` */
  delete(url: string): void {
    this.#save(this.except(url));
  }

  except(url: string | undefined): readonly FormerRelay[] {
    return this.all.filter((one) => one.url !== url);
  }

  #save(relays: readonly FormerRelay[]): void {
    if (relays.length === 0) this.#store.erase(NAME);
    else this.#store.save(NAME, { version: FORMAT, relays: relays.map((one) => ({ ...one })) });
    this.all = relays;
  }
}
