/**
 * Reports and deletes the stored sessions whose key this process lacks. A session's `kind` includes
 * the public key of the server key that encrypts it.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { DatabaseLocation } from "./database-location.ts";
import { pagesOf } from "./manifest-pages.ts";
import { publicKeyIn } from "./session-row.ts";
import { stampOf } from "./session-tables.ts";
import type { SessionTables } from "./session-tables.ts";

/**
 * Returns the error for a missing key. Its text is the same for all sessions of that key, so that
 * repeated reports can be suppressed.
 */
function missingKey(publicKey: string): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "Failed",
    what: `this process cannot read or list the sessions that were encrypted under another key (public key ${publicKey})`,
    todo: "Pass their key in previousKeys, beside secretKey, and do not overwrite a key in the store, which newer sessions may need. `aura sessions STORE --keys` counts them, and shows whether the store holds the key. Only if it is lost, delete them with service.forgetLostKey",
  });
}

export class MissingKeys {
  readonly #location: DatabaseLocation;
  readonly #onError: (error: unknown) => void;
  /**
   * The errors, cached by public key, because one list can hit thousands of unreadable sessions.
   */
  readonly #errors = new Map<string, ProtocolError>();
  /** The public keys that stored sessions need and that this process lacked at the last check. */
  #reported: ReadonlySet<string> = new Set();

  constructor(location: DatabaseLocation, onError: (error: unknown) => void) {
    this.#location = location;
    this.#onError = onError;
  }

  errorFor(kind: string): ProtocolError {
    const key = publicKeyIn(kind);
    return getOrMake(this.#errors, key, () => missingKey(key));
  }

  /**
   * Reports each server key that these session kinds name and this process lacks, unless the
   * previous check already did.
   */
  check(kinds: readonly string[]): void {
    const missing = new Set(kinds.filter((kind) => !this.#location.keyOf(kind)).map(publicKeyIn));
    for (const key of missing) if (!this.#reported.has(key)) this.#onError(missingKey(key));
    this.#reported = missing;
  }

  /**
   * Deletes all sessions that are encrypted under a lost key, and returns their number.
   * @throws ProtocolError `InvalidState` if the store holds the key
   */
  async deleteSessions(tables: SessionTables, publicKey: string): Promise<number> {
    if ((await this.#location.storedKey(tables))?.publicKey === publicKey)
      throw new ProtocolError({
        code: "InvalidState",
        what: `the key is not lost: it is in ${tables.isShared ? "the row server-key of aura_session_settings" : "the store's file server.key"}`,
        todo: "Decode it from hex, and pass it in previousKeys",
      });
    let deleted = 0;
    for await (const page of pagesOf(tables.all))
      for (const { id, kind, head } of page)
        if (publicKeyIn(kind) === publicKey && (await tables.delete(id, stampOf(head))))
          deleted += 1;
    return deleted;
  }
}
