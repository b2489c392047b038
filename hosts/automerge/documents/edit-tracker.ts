/**
 * Tracks which documents have changed in one `Repo`. Its sync messages do not show that: each edit
 * restarts a document's send timer, so a `Repo` sends nothing of one that changes on every turn of
 * the event loop. Nor does it send a change without a visible effect, such as a merge that loses.
 */
import type { DocHandle } from "@automerge/automerge-repo/slim";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { searchForRepo } from "./sending-repo.ts";
import type { RepoHandles } from "./sending-repo.ts";
import { base58check } from "../../wire/base58check.ts";

export class EditTracker {
  readonly #onEdit: () => void;
  readonly #watched = new WeakSet<DocHandle<unknown>>();
  /** The latest heads of each changed document, in base58. A `Repo` may evict the document itself. */
  readonly #edited = new Map<string, readonly string[]>();
  #repo: RepoHandles | undefined;
  #endSearch: (() => RepoHandles | undefined) | undefined;

  constructor(onEdit: () => void) {
    this.#onEdit = onEdit;
  }

  /** Call it before the `Repo` learns of the adapter's peer. */
  connect(): void {
    if (this.#repo === undefined) this.#endSearch ??= searchForRepo();
  }

  disconnect(): void {
    this.#endSearch?.();
    this.#endSearch = undefined;
  }

  /**
   * Tracks a document from now on. Call it within the adapter's `send`, for each sync message: the
   * message covers the earlier changes, and a reloaded document has a new handle.
   */
  watch(id: string): void {
    this.#repo ??= this.#endSearch?.();
    this.#endSearch = undefined;
    const handles: Partial<Record<string, DocHandle<unknown>>> = this.#repo?.handles ?? {};
    const handle = handles[id];
    if (handle === undefined || this.#watched.has(handle)) return;
    this.#watched.add(handle);
    const note = (): void => {
      if (!handle.isReady()) return;
      this.#edited.set(id, handle.heads());
      this.#onEdit();
    };
    // A handle that gets its first contents becomes ready only after this event.
    handle.on("heads-changed", () =>
      handle.isReady() ? note() : void Promise.resolve().then(note),
    );
    handle.on("delete", () => this.#edited.delete(id));
  }

  /**
   * Returns the ids of the documents with changes that the caller lacks, and forgets the others. One
   * that the `Repo` refuses to share stays listed, since its `shareConfig` may allow it later.
   * Returns `undefined` if the `Repo` was not found, so that any document may have changed.
   * @param has receives a document's heads in hex
   */
  missing(has: (id: string, heads: readonly string[]) => boolean): readonly string[] | undefined {
    if (this.#repo === undefined) return undefined;
    for (const [id, heads] of this.#edited)
      if (
        has(
          id,
          heads.map((head) => toHex(base58check.decode(head))),
        )
      )
        this.#edited.delete(id);
    return [...this.#edited.keys()];
  }
}
