/**
 * Finds the keys of a ledger's encrypted sessions, and decrypts the events that the ledger returns.
 * Admission, storage, replication and the account's state see only the ciphertext.
 */
import { boundedCache } from "../bounded-cache.ts";
import { KEY_STEP } from "../event/computed.ts";
import { decryptEvent, mayBeEncrypted } from "../event/encrypted.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { unwrapSecrets, wrappingKey } from "../event/key-record.ts";
import { decryptOrigin, isEncrypted, keyOf, secretOf } from "../event/origin-keys.ts";
import type { SessionOrigin } from "../event/origin-keys.ts";
import { openedStep, readRecord } from "../event/record.ts";
import { callerOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import { Notifier } from "../time/notifier.ts";

/** Returns a step's events as they are stored. */
type StoredEvents = (session: string, step: string) => readonly SignedEvent[];

interface Entry {
  /** Absent until it is known, and can be read. */
  origin?: SessionOrigin | undefined;
  /** Kept while the key is missing, since a guardian asks again at every read. */
  stored?: { readonly origin: SessionOrigin; readonly caller: string | undefined } | undefined;
}

/** Older origins are decrypted again from the ledger. */
const CACHED_ORIGINS = 2048;
/** Bounds the search for the outermost caller, since any member can open a chain of calls. */
const MAX_CALL_DEPTH = 256;

export class SessionKeys {
  readonly #stored: StoredEvents;
  readonly #wrappingKeys = new Map<string, Uint8Array>();
  /** The secrets that were sealed to this device, by the hash of their key record. */
  readonly #unsealed = new Map<string, Uint8Array>();
  /** By session id. */
  readonly #origins = boundedCache<Entry>(CACHED_ORIGINS);
  readonly #decrypted = new WeakMap<SignedEvent, SignedEvent>();
  readonly #changes = new Notifier();
  /** Calls back when a key has been added. A key record that arrives can make a session readable too. */
  readonly watch: Notifier["watch"] = this.#changes.watch;

  constructor(stored: StoredEvents) {
    this.#stored = stored;
  }

  /** Adds the long-term secrets under which session secrets may be wrapped, such as data keys. */
  add(secrets: readonly Uint8Array[]): void {
    const before = this.#wrappingKeys.size;
    for (const { name, key } of secrets.map(wrappingKey)) this.#wrappingKeys.set(name, key);
    if (this.#wrappingKeys.size > before) this.#changes.notify();
  }

  /** Adds the secret that a key record has sealed to this device. */
  addUnsealed(record: SignedEvent, secret: Uint8Array): void {
    this.#unsealed.set(record.hash, secret);
    this.#changes.notify();
  }

  /** Call this once the session's secret is wrapped under a key that this device keeps. */
  dropUnsealed(session: string): void {
    for (const { hash } of this.#stored(session, KEY_STEP)) this.#unsealed.delete(hash);
  }

  /** Remembers the key of a session that this device enters, whose opening record may be yet to come. */
  enter({ id, origin }: Pick<Session, "id" | "origin">): void {
    if (keyOf(origin) !== undefined) this.#origins.getOrMake(id, () => ({})).origin ??= origin;
  }

  /** Whether this device could read the top-level session without a secret that was sealed to it. */
  hasWrapped({ id, origin }: Pick<Session, "id" | "origin">): boolean {
    return this.#stored(id, KEY_STEP)
      .flatMap((record) => unwrapSecrets(record, this.#wrappingKeys))
      .some((secret) => decryptOrigin(origin, { secret }) !== undefined);
  }

  /** Returns the session's origin if it can be read: it is not encrypted, or has been decrypted. */
  originOf(session: string, depth: number = 0): SessionOrigin | undefined {
    const entry = this.#origins.getOrMake(session, () => ({}));
    return (entry.origin ??= this.#findOrigin(session, entry, depth));
  }

  /** Returns the event with its plaintext payload, always as the same object, or else unchanged. */
  readonly decrypt = (event: SignedEvent): SignedEvent => {
    if (!mayBeEncrypted(event)) return event;
    const known = this.#decrypted.get(event);
    if (known !== undefined) return known;
    // An opening record needs no search, unless it is encrypted.
    const own = event.step === openedStep ? readRecord(event) : undefined;
    const isPlain = own !== undefined && (own.kind !== "opened" || !isEncrypted(own.origin));
    const origin = isPlain ? undefined : this.originOf(event.session);
    if (!isPlain && origin === undefined) return event;
    const decrypted = decryptEvent(event, origin);
    this.#decrypted.set(event, decrypted);
    return decrypted;
  };

  #findOrigin(session: string, entry: Entry, depth: number): SessionOrigin | undefined {
    if (entry.stored === undefined) {
      const { origin } =
        this.#stored(session, openedStep)
          .map(readRecord)
          .find((record) => record.kind === "opened") ?? {};
      if (origin === undefined || !isEncrypted(origin)) return origin;
      entry.stored = { origin, caller: callerOf(origin) };
    }
    const { origin, caller } = entry.stored;
    for (const secret of this.#secretsFor(session, caller, depth)) {
      const decrypted = decryptOrigin(origin, { secret });
      if (decrypted !== undefined) return decrypted;
    }
    return undefined;
  }

  #secretsFor(session: string, caller: string | undefined, depth: number): readonly Uint8Array[] {
    if (caller === undefined)
      return this.#stored(session, KEY_STEP).flatMap((record) => {
        const unsealed = this.#unsealed.get(record.hash);
        return [...unwrapSecrets(record, this.#wrappingKeys), ...(unsealed ? [unsealed] : [])];
      });
    const outer = depth < MAX_CALL_DEPTH ? this.originOf(caller, depth + 1) : undefined;
    const secret = outer && secretOf(outer);
    return secret === undefined ? [] : [secret];
  }
}
