/**
 * Tracks the edits of one `Repo` that the library (the device's own copy of the documents) lacks,
 * through the events of its handles. Its sync messages do not show them: each edit restarts a
 * document's send timer, a change without a visible effect starts none, and an evicted document is
 * never sent.
 */
import type { DocHandle, DocumentId, PeerId } from "@automerge/automerge-repo/slim";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { DocumentLibrary } from "../../device/documents/library.ts";
import { base58check } from "../../wire/base58check.ts";

/** The members of a `DocHandle` that are used, which all versions of automerge-repo 2 have. */
interface Handle extends Pick<
  DocHandle<unknown>,
  "documentId" | "heads" | "isReady" | "isUnloaded" | "reload"
> {
  doc(): object;
  update(change: () => object): void;
  merge(other: Pick<Handle, "isReady" | "doc">): void;
  on(event: "heads-changed" | "delete", listener: () => void): unknown;
}

/** A `Repo` of any version of automerge-repo 2. @tier advanced */
export interface TrackedRepo {
  readonly handles: Readonly<Partial<Record<string, Handle>>>;
  readonly networkSubsystem: { readonly adapters: readonly object[] };
  readonly synchronizer: {
    on(event: "open-doc", listener: (opened: { readonly documentId: string }) => void): unknown;
  };
  sharePolicy(peerId: PeerId, documentId: DocumentId): Promise<boolean>;
  find(id: DocumentId, options: { allowableStates: string[] }): Promise<Handle>;
}

/** A handle's changes since the library last had all of them. */
export interface Edit {
  handle: Handle;
  /** The latest contents, which the handle drops if it is evicted. */
  doc: object;
  heads: readonly string[];
  /**
   * `unknown` until the `sharePolicy` has answered, and `refused` once the `Repo` has denied access.
   * `settled` if the library has the changes, or they are not meant for the account.
   */
  state: "unknown" | "shared" | "refused" | "settled";
}

export class EditTracker {
  /** Notified when the state of an edit changes. */
  readonly changes: Notifier = new Notifier();
  readonly #repo: TrackedRepo;
  readonly #peerId: PeerId;
  readonly #library: DocumentLibrary;
  readonly #onEdit: () => void;
  readonly #watched = new WeakSet<Handle>();
  /** The unsettled edits, by document id. A document that was evicted and reloaded can have several. */
  readonly #edits = new Map<string, Set<Edit>>();

  /** @param peerId the id under which the `Repo` knows the adapter */
  constructor(repo: TrackedRepo, peerId: PeerId, library: DocumentLibrary, onEdit: () => void) {
    this.#repo = repo;
    this.#peerId = peerId;
    this.#library = library;
    this.#onEdit = onEdit;
    // This precedes a document's first sync message, by which time it may have been evicted.
    repo.synchronizer.on("open-doc", ({ documentId }) => this.watch(documentId));
  }

  /** Tracks a document's current handle from now on. A `Repo` has no event for a new one. */
  watch(id: string): void {
    const handle = this.#repo.handles[id];
    if (handle === undefined || this.#watched.has(handle)) return;
    this.#watched.add(handle);
    const note = (): void => this.#note(handle);
    // A handle that gets its first contents becomes ready only after this event.
    handle.on("heads-changed", () =>
      handle.isReady() ? note() : void Promise.resolve().then(note),
    );
    // Deleting the document is the way to give up an edit that the `Repo` will not hand over.
    handle.on("delete", () => {
      for (const edit of this.#of(id)) if (edit.state === "refused") this.#settle(edit);
    });
    note();
  }

  watchAll(): void {
    for (const id of Object.keys(this.#repo.handles)) this.watch(id);
  }

  /** Returns the unsettled edits, including those of documents that the `Repo` has yet to announce. */
  unsettled(): readonly Edit[] {
    this.watchAll();
    for (const id of this.#edits.keys()) this.review(id);
    return [...this.#edits.keys()].flatMap((id) => this.#of(id));
  }

  /** Settles the document's edits that the library has by now. */
  review(id: string): void {
    for (const edit of this.#of(id)) if (this.#isStored(id, edit.heads)) this.#settle(edit);
  }

  noteRefusal(id: string): void {
    for (const edit of this.#of(id)) edit.state = "refused";
    this.changes.notify();
  }

  /**
   * Finds out if an edit is meant for the account. That must come before any message about its
   * document, which the `Repo` would answer whatever its `sharePolicy` says.
   * @param isOffered true if the `Repo` has sent a message about the document
   */
  async isShared(edit: Edit, isOffered: boolean): Promise<boolean> {
    const id = edit.handle.documentId;
    const isAllowed =
      isOffered || edit.state !== "unknown" || (await this.#repo.sharePolicy(this.#peerId, id));
    if (!isAllowed) this.#settle(edit);
    else if (edit.state !== "settled") edit.state = "shared";
    this.changes.notify();
    return edit.state === "shared";
  }

  /** Puts an edit back into the `Repo` if that has evicted, unloaded or deleted its document. */
  async restore(edit: Edit): Promise<void> {
    if (edit.handle.isReady()) return;
    const id = edit.handle.documentId;
    const cached = this.#repo.handles[id];
    const allowableStates = ["ready", "requesting", "unavailable"];
    const handle =
      cached?.isUnloaded() === true ? cached : await this.#repo.find(id, { allowableStates });
    const { doc } = edit;
    // Only the application's copy of Automerge can merge, and `merge` is the way to reach it.
    if (handle.isReady()) handle.merge({ isReady: () => true, doc: () => doc });
    else {
      handle.reload();
      handle.update(() => doc);
    }
    if (!handle.isReady()) return;
    edit.handle = handle;
    this.watch(id);
    this.#note(handle);
  }

  #note(handle: Handle): void {
    if (!handle.isReady()) return;
    const id = handle.documentId;
    const heads = handle.heads().map((head) => toHex(base58check.decode(head)));
    const latest = { handle, heads, doc: handle.doc() };
    const own = this.#of(id).filter((edit) => edit.handle === handle);
    for (const edit of own) Object.assign(edit, latest);
    if (this.#isStored(id, heads)) return this.review(id);
    if (own.length === 0)
      getOrMake(this.#edits, id, () => new Set()).add({ ...latest, state: "unknown" });
    this.#onEdit();
  }

  #of(id: string): readonly Edit[] {
    return [...(this.#edits.get(id) ?? [])];
  }

  #isStored(id: string, heads: readonly string[]): boolean {
    const history = this.#library.documents.get(id);
    return heads.length === 0 || history?.isRemoved === true || history?.knows(heads) === true;
  }

  #settle(edit: Edit): void {
    const id = edit.handle.documentId;
    edit.state = "settled";
    this.#edits.get(id)?.delete(edit);
    if (this.#edits.get(id)?.size === 0) this.#edits.delete(id);
    this.changes.notify();
  }
}
