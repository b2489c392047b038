/**
 * Reads the long-term secrets with which a device decrypts its ledger's sessions. It is synchronous,
 * so that a ledger is readable from the moment that it opens.
 */
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { MAX_KEPT_BYTES } from "../../../runtime/event/erasable.ts";
import { readCbor } from "../../../runtime/value/cbor.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import type { KeyStore } from "./key-store.ts";

/**
 * Returns the device's signing secret and its data keys. A file that cannot be read is left out: its
 * owner reports the damage.
 */
export function wrappingSecrets(store: KeyStore): readonly Uint8Array[] {
  const file = load(store, "data-keys");
  const reading = isBytes(file)
    ? readCbor(file, { maxBytes: MAX_KEPT_BYTES, maxDepth: 8 })
    : undefined;
  const keys = reading?.ok === true ? field(reading.value, "keys") : [];
  return [field(load(store, "device"), "signing"), keys].flat().filter(isBytes);
}

function load(store: KeyStore, name: string): unknown {
  try {
    return store.has(name) ? store.load(name) : undefined;
  } catch {
    return undefined;
  }
}

function field(value: unknown, name: string): unknown {
  return isPlainObject(value) ? value[name] : undefined;
}
