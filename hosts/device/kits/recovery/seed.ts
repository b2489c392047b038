/** The record in which a new device keeps a kit's seed while its recovery runs. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { refuseNewer } from "../../../../runtime/format.ts";
import { bytes, deviceId, fits, list, oneOf, optional } from "../../../../runtime/schema.ts";
import { record, text } from "../../../../runtime/schema.ts";
import type { KeyStore } from "../../disk/key-store.ts";
import { RECOVERY_RECORD } from "../../folder/folder.ts";

export interface StoredSeed {
  readonly seed: Uint8Array;
  /** The URL at which the words were found. */
  readonly url: string;
  /** The ids of the members to remove. */
  readonly lost: readonly string[];
  /** The recovery's session, once it is open. */
  readonly session?: string | undefined;
}

const schema = record<StoredSeed & { readonly version: 2 }>({
  version: oneOf(2),
  seed: bytes(32),
  url: text(),
  lost: list(deviceId),
  session: optional(text()),
});

export function saveSeed(store: KeyStore, { seed, url, lost, session }: StoredSeed): void {
  store.save(RECOVERY_RECORD, { version: 2, seed, url, lost, ...present({ session }) });
}

export function hasSeed(store: KeyStore): boolean {
  return store.has(RECOVERY_RECORD);
}

export function loadSeed(store: KeyStore): StoredSeed {
  const stored = store.load(RECOVERY_RECORD);
  refuseNewer("the record of a recovery", stored);
  if (fits(schema, stored)) return stored;
  throw new ProtocolError({
    code: "Storage",
    what: "this device's record of its recovery is damaged",
    todo: "Close it, and call recoverAccount again",
  });
}

export function eraseSeed(store: KeyStore): void {
  store.erase(RECOVERY_RECORD);
}
