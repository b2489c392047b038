/**
 * Storage for secrets that a device keeps only while it needs them, such as a session's decryption
 * key or journal, so that a device stolen later does not reveal them. A store may also support
 * appending ({@link TextLogs}), so that a growing journal is not rewritten for each entry.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Fence } from "../platform/files.ts";
import { fits } from "../schema.ts";
import type { Schema } from "../schema.ts";
import { readCbor } from "../value/cbor.ts";
import { refuseNewer } from "../format.ts";

/**
 * A store of secrets. A saved secret must survive a crash, and an erased one must be unrecoverable.
 * @tier advanced
 */
export interface ErasableSecrets {
  load(name: string): Awaitable<Uint8Array | undefined>;
  save(name: string, secret: Uint8Array): Awaitable<void>;
  /** Erases a secret. Does nothing if there is none of this name. */
  erase(name: string): Awaitable<void>;
  /**
   * @internal Erases a secret at once. Provided by a store whose `erase` leaves the secret in place
   * for now, such as a client's session folder. Use it only for data that a resumed session cannot
   * need, such as the obsolete pages of a journal.
   */
  discard?(name: string): Awaitable<void>;
  /** @internal Provided by a store in a browser, which another page can take over. */
  readonly fence?: Fence | undefined;
}

/**
 * The optional append operations of a secret store, for a secret that is a growing text. The
 * store's own `load` and `erase` read and delete that text.
 */
export interface TextLogs {
  /**
   * Appends `added` to the text stored under `name`, with the same effect as saving
   * `before + added`.
   * @param before the text stored so far or, if there is none, the text with which to begin
   * @param isSynced if false, a power cut can lose `added` until the next call, which must pass
   * true
   */
  append(name: string, before: string, added: string, isSynced: boolean): void;
  /**
   * Resolves once earlier appends are durable. Present only in a store that writes asynchronously.
   */
  readonly written?: (() => Promise<void>) | undefined;
  has(name: string): boolean;
  /**
   * Flushes the stored text `name`, such as a journal, to disk. A process that was killed may have
   * appended to it without a sync.
   */
  sync(name: string): void;
}

/**
 * The registry of append operations, keyed by each store's `save` function. They are not methods of
 * the store, because a wrapper such as `{ ...store, save }` would copy them, and appends would
 * bypass its `save`. Such a wrapper has no entry here, so all its writes go through `save`.
 */
export const textLogs: WeakMap<object, TextLogs> = new WeakMap();

/** Returns a secret store's append operations, or `undefined` if it supports only `save`. */
export function textLogsOf({ save }: { readonly save: object }): TextLogs | undefined {
  return textLogs.get(save);
}

/** The stores behind those of `guardedSecrets`, keyed like `textLogs`. */
const unguardedStores = new WeakMap<object, ErasableSecrets>();

/**
 * Returns a store that applications may use beside this package. Its `save` and `erase` first pass
 * the name to `check`, which may throw.
 */
export function guardedSecrets(
  store: ErasableSecrets,
  check: (name: string) => void,
): ErasableSecrets {
  const checked = (name: string): string => {
    check(name);
    return name;
  };
  const save: ErasableSecrets["save"] = (name, secret) => store.save(checked(name), secret);
  unguardedStores.set(save, store);
  return { ...store, save, erase: (name) => store.erase(checked(name)) };
}

/**
 * Returns the store through which this package writes and erases its own records. An application
 * may pass a guarded store to any class, such as `KeptShares`, so each of them calls this itself.
 */
export function unguarded(store: ErasableSecrets): ErasableSecrets {
  const keyed: { readonly save: object } = store;
  return unguardedStores.get(keyed.save) ?? store;
}

/**
 * Returns an in-memory secret store. A device that uses it cannot resume its sessions after a
 * restart.
 */
export function memorySecrets(): ErasableSecrets {
  const secrets = new Map<string, Uint8Array>();
  return Object.freeze({
    load: (name: string) => secrets.get(name),
    save: (name: string, secret: Uint8Array) => void secrets.set(name, secret),
    erase: (name: string) => void secrets.delete(name),
  });
}

/** The maximum size of one stored secret. */
export const MAX_KEPT_BYTES = 1 << 20;

/**
 * Loads and validates the CBOR value stored under `name`. Returns `undefined` if there is none.
 * @param damaged the error text for a value that does not fit the schema
 * @throws ProtocolError `Storage` with that text
 */
export async function loadValues<Values>(
  secrets: Pick<ErasableSecrets, "load">,
  name: string,
  schema: Schema<Values>,
  damaged: { readonly what: string; readonly todo: string },
): Promise<Values | undefined> {
  return readValues(await secrets.load(name), name, schema, damaged);
}

/** Like {@link loadValues}, for the bytes that a store has returned. */
export function readValues<Values>(
  stored: Uint8Array | undefined,
  name: string,
  schema: Schema<Values>,
  damaged: { readonly what: string; readonly todo: string },
): Values | undefined {
  if (stored === undefined) return undefined;
  const reading = readCbor(stored, { maxBytes: MAX_KEPT_BYTES, maxDepth: 8 });
  if (reading.ok) refuseNewer(`the stored record "${name}"`, reading.value);
  if (reading.ok && fits(schema, reading.value)) return reading.value;
  throw new ProtocolError({ code: "Storage", ...damaged });
}
