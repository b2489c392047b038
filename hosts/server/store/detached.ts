/** Keeps a store's background work out of the `AsyncLocalStorage` context of whichever request opened it, which may name a tenant. */
import { AsyncResource } from "node:async_hooks";

/**
 * The descriptions of the symbols under which an async resource holds its context: the first up to
 * Node 22, the second from Node 24.
 */
const CONTEXT_SYMBOLS: ReadonlySet<unknown> = new Set(["kResourceStore", "context_frame"]);

const root = new AsyncResource("aura.store");
// Clear the context by hand. This module may itself be loaded during a request, and Node has no API
// for an empty context.
for (const symbol of Object.getOwnPropertySymbols(root))
  if (CONTEXT_SYMBOLS.has(symbol.description)) Reflect.set(root, symbol, undefined);

export function detached<Result>(work: () => Result): Result {
  return root.runInAsyncScope(work);
}
