/** Secrets that a device keeps only as long as it needs them: whoever takes the device later finds none of them. */
import type { Awaitable } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fits } from "../schema.ts";
import type { Schema } from "../schema.ts";
import { readCbor } from "../value/cbor.ts";
import { refuseNewer } from "../format.ts";

/** Where they are kept. What was saved outlasts a crash; what was erased is gone for good. @tier advanced */
export interface ErasableSecrets {
  load(name: string): Awaitable<Uint8Array | undefined>;
  save(name: string, secret: Uint8Array): Awaitable<void>;
  /** Does nothing where there is none of this name. */
  erase(name: string): Awaitable<void>;
  /** @internal For a store that puts `erase` off: erases a secret that no later run can need. */
  discard?(name: string): Awaitable<void>;
}

/** What a store can offer for texts that only grow. `load` and `erase` apply to them too. */
export interface TextLogs {
  /**
   * As saving `before + added`, where `before` is the stored text or begins a new one.
   *
   * @param isSynced if false, a power cut can lose `added` until the next call, which must pass true
   */
  append(name: string, before: string, added: string, isSynced: boolean): void;
  /** If present, an append is durable only once this resolves. */
  readonly written?: (() => Promise<void>) | undefined;
  has(name: string): boolean;
  /** A process that was killed may have appended without a sync. */
  sync(name: string): void;
}

/** By the store's `save`, so that a wrapper that replaces `save` still sees every write. */
export const textLogs: WeakMap<object, TextLogs> = new WeakMap();

export function textLogsOf({ save }: { readonly save: object }): TextLogs | undefined {
  return textLogs.get(save);
}

/** In memory: they end with the process, and so do the device's parts of the sessions that it was in. */
export function memorySecrets(): ErasableSecrets {
  const secrets = new Map<string, Uint8Array>();
  return Object.freeze({
    load: (name: string) => secrets.get(name),
    save: (name: string, secret: Uint8Array) => void secrets.set(name, secret),
    erase: (name: string) => void secrets.delete(name),
  });
}

/** The most that is kept under one name. */
export const MAX_KEPT_BYTES = 1 << 20;

/**
 * The values that were encoded and saved under `name`; nothing where there are none.
 *
 * @param damaged what to say where they are not such values
 * @throws ProtocolError `Storage`, which says that
 */
export async function loadValues<Values>(
  secrets: Pick<ErasableSecrets, "load">,
  name: string,
  schema: Schema<Values>,
  damaged: { readonly what: string; readonly todo: string },
): Promise<Values | undefined> {
  const stored = await secrets.load(name);
  if (stored === undefined) return undefined;
  const reading = readCbor(stored, { maxBytes: MAX_KEPT_BYTES, maxDepth: 8 });
  if (reading.ok) refuseNewer(`the stored record "${name}"`, reading.value);
  if (reading.ok && fits(schema, reading.value)) return reading.value;
  throw new ProtocolError({ code: "Storage", ...damaged });
}
