/**
 * Stores the relays that a device has left, until it has read their documents and told the members
 * that still use them of the new relay.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import { boolean, fits, integer, list, oneOf, record, text } from "../../../runtime/schema.ts";
import type { KeyStore } from "./key-store.ts";

export interface FormerRelay {
  readonly url: string;
  /** The epoch in which the device left the relay. */
  readonly leftAt: number;
  /**
   * The ids of the members that had been removed when the device left. Only these can have a fence
   * at that relay, the marker in a document log after which a removed device's messages are
   * invalid.
   */
  readonly removed: readonly string[];
  /**
   * True if the account moved with `moveRelay`, which normally copies the documents. False if the
   * device was just opened with another relay, or the ledger says that the copy is incomplete.
   */
  readonly isCopied: boolean;
}

/**
 * The names of the two stored lists, each with the advice to give if its file is lost.
 * `former-relays` lists relays whose documents remain to be read, and `relay-switches` relays whose
 * members remain to be told of the new one.
 */
const ADVICE_IF_LOST = {
  "former-relays": "If documents are missing, move the account back to its previous relay",
  "relay-switches": "Make sure that all members use the same relay",
};
type ListName = keyof typeof ADVICE_IF_LOST;

const stored = record({
  version: oneOf(FORMAT),
  relays: list(
    record<FormerRelay>({
      url: text(),
      leftAt: integer(),
      removed: list(text()),
      isCopied: boolean(),
    }),
  ),
});

export class FormerRelayList {
  readonly #store: KeyStore;
  readonly #name: ListName;
  #all: readonly FormerRelay[];

  constructor(
    store: KeyStore,
    onError: (error: unknown) => void,
    name: ListName = "former-relays",
  ) {
    this.#name = name;
    const loaded = load(store, name, onError);
    refuseNewer("the list of former relays", loaded);
    this.#store = store;
    this.#all = fits(stored, loaded) ? loaded.relays : [];
  }

  get all(): readonly FormerRelay[] {
    return this.#all;
  }

  /**
   * Adds a relay, replacing any entry with the same URL.
   * @throws ProtocolError `Storage`
   */
  add(relay: FormerRelay): void {
    this.#save([...this.except(relay.url), relay]);
  }

  /**
   * Removes the relay with this URL.
   * @throws ProtocolError `Storage`
   */
  delete(url: string): void {
    this.#save(this.except(url));
  }

  /**
   * Returns the listed relays other than `url`. After a move back to an earlier relay, the list can
   * include the current one.
   */
  except(url: string | undefined): readonly FormerRelay[] {
    return this.#all.filter((one) => one.url !== url);
  }

  #save(relays: readonly FormerRelay[]): void {
    if (relays.length === 0) this.#store.erase(this.#name);
    else
      this.#store.save(this.#name, { version: FORMAT, relays: relays.map((one) => ({ ...one })) });
    this.#all = relays;
  }
}

/**
 * Loads a stored list. A damaged list is reported and treated as empty, since the device works
 * without it.
 */
function load(store: KeyStore, name: ListName, onError: (error: unknown) => void): unknown {
  try {
    return store.has(name) ? store.load(name) : undefined;
  } catch (cause) {
    if (!(cause instanceof ProtocolError) || cause.code !== "Storage") throw cause;
    const what = `keys/${name}.sealed is damaged`;
    const todo = `Check the disk, and delete the file. ${ADVICE_IF_LOST[name]}`;
    onError(new ProtocolError({ code: "Storage", what, todo, cause }));
    return undefined;
  }
}
