/** Loads Automerge on Node at first use. No module of the runtime imports it statically. */

import { requireModule } from "../../platform/node/index.ts";
import { type DecodedChange, valueAt } from "./entries.ts";

/**
 * The part of `@automerge/automerge` that the runtime uses. Importing its own declarations would
 * burden every user of the runtime.
 */
export interface Library {
  isWasmInitialized(): boolean;
  load(bytes: Uint8Array): object;
  free(document: object): void;
  getAllChanges(document: object): readonly Uint8Array[];
  decodeChange(change: Uint8Array): DecodedChange;
}

let loaded: Library | undefined;

/**
 * Returns the Automerge library, or `undefined` outside Node and in a bundle that cannot resolve
 * the package.
 */
export function automerge(): Library | undefined {
  try {
    return load();
  } catch {
    return undefined;
  }
}

function load(): Library {
  if (loaded !== undefined) return loaded;
  const slim = required("@automerge/automerge/slim");
  // The full build replaces the WebAssembly instance, which would break the documents of an earlier one.
  return (loaded = slim.isWasmInitialized() ? slim : required("@automerge/automerge"));
}

function required(name: string): Library {
  const library = requireModule(name);
  if (isLibrary(library)) return library;
  throw new TypeError(`${name} is not available`);
}

function isLibrary(library: unknown): library is Library {
  return typeof valueAt(library, "decodeChange") === "function";
}
