/**
 * Keeps the orphans that no `onOrphan` has taken in the device's key store, and passes them to the
 * handler of a later `Home.open`.
 */
import * as v from "valibot";
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { unguarded } from "../../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import {
  fromStandalone,
  standaloneForm,
  standaloneOrphanShape,
  summaryOf,
} from "../../../runtime/session/journal/kept-orphan.ts";
import type {
  OrphanSummary,
  StandaloneOrphan,
} from "../../../runtime/session/journal/kept-orphan.ts";
import { reportOrphan } from "../../../runtime/session/journal/orphan.ts";
import type { Orphan, OrphanHandlers } from "../../../runtime/session/journal/orphan.ts";
import type { FromContact } from "../contacts/card.ts";

interface Owner {
  readonly device: { readonly erasable: ErasableSecrets };
  readonly options: OrphanHandlers;
  /** True once the folder may belong to another process. */
  readonly isClosed: boolean;
  readonly requireOpen: () => void;
  readonly notify: () => void;
}

/** An entry of `HomeStatus.orphans`. */
export interface OrphanStatus extends OrphanSummary {
  readonly protocol: string;
  /** The session's id. */
  readonly session: string;
}

type Edit = (kept: readonly StandaloneOrphan[]) => readonly StandaloneOrphan[];

const RECORD = "kept-orphans";
const recordShape = v.array(standaloneOrphanShape);

export class KeptOrphans {
  readonly #owner: Owner;
  #kept: readonly StandaloneOrphan[] = [];
  /** Serializes the changes, each of which reads the record and writes it back. */
  #changes: Promise<unknown> = Promise.resolve();

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  get status(): readonly OrphanStatus[] {
    return this.#kept.map((kept) => {
      const { protocol, id } = fromStandalone(kept).session;
      return { protocol, session: id, ...summaryOf(kept) };
    });
  }

  /** Stores an orphan. It replaces an earlier report of the same call. */
  keep = (orphan: Orphan, parties: FromContact = {}): Promise<void> =>
    this.#change((kept) => [...without(kept, orphan), standaloneForm(orphan, parties)]);

  load(): Promise<void> {
    return this.#change((kept) => kept);
  }

  /** Passes the loaded orphans to `onOrphan`, if there is one, and deletes those that it takes. */
  async handOver(): Promise<void> {
    const { options } = this.#owner;
    if (options.onOrphan === undefined) return;
    for (const orphan of this.#kept)
      if (!this.#owner.isClosed && (await reportOrphan(fromStandalone(orphan), options)))
        await this.#change((kept) => without(kept, orphan));
  }

  #change(edit: Edit): Promise<void> {
    const change = this.#changes.then(() => this.#rewrite(edit));
    this.#changes = change.catch(() => undefined);
    return change;
  }

  async #rewrite(edit: Edit): Promise<void> {
    if (this.#owner.isClosed) this.#owner.requireOpen();
    const store = unguarded(this.#owner.device.erasable);
    const text = new TextDecoder().decode((await store.load(RECORD)) ?? utf8ToBytes("[]"));
    const before = v.parse(recordShape, JSON.parse(text));
    const after = edit(before);
    if (after !== before)
      await (after.length === 0
        ? store.erase(RECORD)
        : store.save(RECORD, utf8ToBytes(JSON.stringify(after))));
    if (after.length + this.#kept.length > 0) this.#owner.notify();
    this.#kept = after;
  }
}

function without(
  kept: readonly StandaloneOrphan[],
  { idempotencyKey }: OrphanSummary,
): readonly StandaloneOrphan[] {
  return kept.filter((each) => each.idempotencyKey !== idempotencyKey);
}
