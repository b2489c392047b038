/** The soak of `test/runtime/ledger/sync`, over documents, with a peer that deletes and forges entries. */
import { expect, test } from "vitest";

import { replicateWith } from "../../../../hosts/automerge/index.ts";
import { sha256Hex } from "../../../../runtime/crypto/hash.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import type { Replicator } from "../../../../runtime/ledger/sync/replicator.ts";
import { virtualClock } from "../../../../runtime/time/virtual-clock.ts";
import { drawing } from "../../../runtime/ledger/store/fixtures.ts";
import { type Carrier, SyncWorld } from "../../../runtime/ledger/sync/world.ts";
import { seedOfRun } from "../../../seed.ts";
import { type Handle, type Root, changesIn, copyOf, newHandle, settled } from "./fixtures.ts";

/** Every change passes through the vandal's document, as through a hostile sync server. */
class Documents implements Carrier {
  readonly #draw: () => number;
  readonly #time = virtualClock();
  readonly #vandal = newHandle();
  readonly #handles = new Map<string, Handle>();
  readonly #replicators = new Map<string, Replicator>();

  constructor(seed: number) {
    this.#draw = drawing(seed);
  }

  /** A replica comes back with its saved document, or without one. */
  attach(name: string, ledger: MemoryLedger): void {
    const earlier = this.#handles.get(name);
    const handle = earlier === undefined || this.#draw() < 0.2 ? newHandle() : copyOf(earlier);
    this.#handles.set(name, handle);
    this.#replicators.set(name, replicateWith(ledger, handle, { time: this.#time }));
  }

  detach(name: string): void {
    this.#replicators.get(name)?.close();
    this.#replicators.delete(name);
  }

  stir(): void {
    for (const handle of this.#some(this.#online(), 0.4)) this.#vandal.merge(handle);
    this.#vandal.change((root) => {
      for (const key of this.#some(Object.keys(root), 0.1)) this.#spoil(root, key);
    });
    for (const handle of this.#some(this.#online(), 0.4)) handle.merge(this.#vandal);
    this.#time.advance(Number(this.#draw() < 0.5));
  }

  readonly settle = settled;

  async heal(): Promise<void> {
    for (let round = 0; round < 20; round += 1) {
      const before = changesIn(this.#vandal);
      for (const handle of this.#online()) this.#vandal.merge(handle);
      for (const handle of this.#online()) handle.merge(this.#vandal);
      await settled();
      const isQuiet = this.#online().every((handle) => changesIn(handle) === before);
      if (!this.#time.jump() && isQuiet) return;
    }
    throw new Error("the replicas never fall silent");
  }

  /** The events of this ledger that the document does not show. */
  hidden(ledger: MemoryLedger): readonly string[] {
    const root = this.#vandal.doc();
    const isShown = (hash: string, value = root[hash]): boolean =>
      value instanceof Uint8Array && sha256Hex(value) === hash;
    return ledger
      .shared()
      .below("")
      .filter((hash) => !isShown(hash));
  }

  #spoil(root: Root, key: string): void {
    const [value, what] = [root[key], this.#draw()];
    const bytes = value instanceof Uint8Array ? value : Uint8Array.of(0);
    const forged = bytes.with(Math.floor(this.#draw() * bytes.length), 0x2a);
    if (what < 0.4) delete root[key];
    else if (what < 0.6) root[key] = forged;
    else if (what < 0.7) root[key] = { nested: what };
    else root[sha256Hex(forged)] = what < 0.8 ? bytes : forged;
  }

  #online(): readonly Handle[] {
    return [...this.#replicators.keys()].flatMap((name) => this.#handles.get(name) ?? []);
  }

  #some<T>(all: readonly T[], share: number): readonly T[] {
    return all.filter(() => this.#draw() < share);
  }
}

const seed = seedOfRun();
/** A run over documents takes ten times as long as one over channels. */
const runs = Math.ceil(Number(process.env["SOAK"] ?? 30) / 10);

test(
  "replicas agree on all that anybody had, and the document shows it",
  { timeout: 1e8 },
  async () => {
    for (let number = seed; number < seed + runs; number += 1) {
      const carrier = new Documents(number);
      const world = new SyncWorld(number, { carrier });
      const { states, expected, events, ledgers } = await world.runCarried(120);
      expect([...states], `SEED=${number}`).toEqual([expected]);
      expect(
        ledgers.flatMap((ledger) => carrier.hidden(ledger)),
        `SEED=${number}`,
      ).toEqual([]);
      expect(events).toBeGreaterThan(0);
    }
  },
);
