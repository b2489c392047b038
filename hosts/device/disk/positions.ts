/** Stores how far a device has read a log at the relay. It is only a cache: without it, the device reads from the start. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import type { CborValue } from "../../../runtime/value/cbor.ts";
import { FORMAT } from "../../../runtime/format.ts";
import { fits, oneOf, record } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import type { PositionStore } from "./mailbox-position.ts";
import type { KeyStore } from "./key-store.ts";

/**
 * Returns a store for one read position, kept in the key store under `name`. Storage failures are
 * ignored.
 * @param mayLoad if false, the stored position is ignored
 */
export function positionStore<Position extends Record<keyof Position, CborValue>>(
  store: KeyStore,
  name: string,
  schema: Schema<Position>,
  mayLoad: boolean = true,
): PositionStore<Position> {
  const stored = record<{ version: typeof FORMAT; position: Position }>({
    version: oneOf(FORMAT),
    position: schema,
  });
  const loaded = mayLoad ? unlessStorageFails(() => store.load(name)) : undefined;
  let saved = fits(stored, loaded) ? loaded.position : undefined;
  return {
    load: () => saved,
    save: (position) =>
      unlessStorageFails(() => {
        if (saved !== undefined && equalBytes(encode(saved), encode(position))) return;
        store.save(name, { version: FORMAT, position });
        saved = position;
      }),
  };
}

function unlessStorageFails<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof ProtocolError && error.code === "Storage") return undefined;
    throw error;
  }
}
