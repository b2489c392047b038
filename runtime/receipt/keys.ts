/** The keys that a receipt carries, so that anyone can read its encrypted sessions. */
import { fromHex, toHex } from "../crypto/hash.ts";
import { decryptEvent } from "../event/encrypted.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { decryptOrigin, keyOf, lacksKey } from "../event/origin-keys.ts";
import type { SessionOrigin } from "../event/origin-keys.ts";
import { openedStep, readRecord } from "../event/record.ts";

/** The version of a receipt with keys, which earlier releases must find too new, and not invalid. */
export const ENCRYPTED_VERSION = 3;

/** Hex keys, by session id. */
type Keys = Readonly<Record<string, string>>;

/** Returns the keys with which these events were decrypted, or `undefined` if none was encrypted. */
export function keysIn(events: readonly SignedEvent[]): Keys | undefined {
  const entries = events.flatMap((event) => {
    const key = keyOf(originIn(event));
    return key === undefined ? [] : [[event.session, toHex(key)] as const];
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** Decrypts the events of each session whose id commits to the key that is given for it. */
export function decryptWith(
  events: readonly SignedEvent[],
  keys: Keys = {},
): readonly SignedEvent[] {
  const origins = new Map(
    events.flatMap((event) => {
      const [origin, hex = ""] = [originIn(event), keys[event.session]];
      if (origin === undefined || !/^[\da-f]{64}$/.test(hex)) return [];
      return [[event.session, decryptOrigin(origin, { key: fromHex(hex) })] as const];
    }),
  );
  return events.map((event) => decryptEvent(event, origins.get(event.session)));
}

/** Whether the event opens an encrypted session, and has not been decrypted. */
export function isUnreadOpening(event: SignedEvent): boolean {
  const origin = originIn(event);
  return origin !== undefined && lacksKey(origin);
}

function originIn(event: SignedEvent): SessionOrigin | undefined {
  const record = event.step === openedStep ? readRecord(event) : undefined;
  return record?.kind === "opened" ? record.origin : undefined;
}
