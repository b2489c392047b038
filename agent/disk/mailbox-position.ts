/** Stores the mailbox position. It is only a cache: without it, the device reads the mailbox from the start. */
import { ProtocolError } from "../../dsl/errors.ts";
import { equalBytes } from "../../runtime/crypto/hash.ts";
import { encode } from "../../runtime/event/cbor.ts";
import { FORMAT } from "../../runtime/format/version.ts";
import { fits, oneOf, record } from "../../runtime/schema.ts";
import { mailboxPosition } from "../network/room/mailbox-position.ts";
import type { MailboxPosition, PositionStore } from "../network/room/mailbox-position.ts";
import type { KeyStore } from "./key-store.ts";

const NAME = "mailbox";
const stored = record<{ version: typeof FORMAT; position: MailboxPosition }>({
  version: oneOf(FORMAT),
  position: mailboxPosition,
});

export function positionStore(store: KeyStore): PositionStore {
  const loaded = unlessStorageFails(() => store.load(NAME));
  let saved = fits(stored, loaded) ? loaded.position : undefined;
  return {
    load: () => saved,
    save: (position) =>
      unlessStorageFails(() => {
        if (saved !== undefined && equalBytes(encode(saved), encode(position))) return;
        store.save(NAME, { version: FORMAT, position: { ...position } });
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
