/** Documents that sync when the test says so. */
import * as Automerge from "@automerge/automerge";
import { type DocHandle, Repo } from "@automerge/automerge-repo";

import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { emptyLedger } from "../../../runtime/ledger/fixtures.ts";

export type Root = Record<string, unknown>;
export type Handle = DocHandle<Root>;

export const newHandle = (root: Root = {}): Handle => new Repo({}).create<Root>(root);

/** The document in another `Repo`, as it comes out of storage. */
export const copyOf = (handle: Handle): Handle =>
  new Repo({}).import<Root>(Automerge.save(handle.doc()));

/** Lets everything happen that needs no clock. */
export const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

export async function sync(left: Handle, right: Handle): Promise<void> {
  await settled();
  left.merge(right);
  right.merge(left);
  await settled();
}

export const changesIn = (handle: Handle): number => handle.metrics().numChanges;

export function put(handle: Handle, events: readonly SignedEvent[]): void {
  handle.change((root) => {
    for (const { hash, bytes } of events) root[hash] = bytes;
  });
}

export function empty(handle: Handle): void {
  handle.change((root) => {
    for (const key of Object.keys(root)) delete root[key];
  });
}

export const rootOf = (events: readonly SignedEvent[]): Root =>
  Object.fromEntries(events.map(({ hash, bytes }) => [hash, bytes]));

export function filled(events: readonly SignedEvent[], ledger = emptyLedger()): MemoryLedger {
  for (const { bytes } of events) ledger.append(bytes);
  return ledger;
}
