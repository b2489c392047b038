/** `documents(home)`: the network adapter through which a `Repo` syncs with the account's other devices. */
import type {
  AutomergeUrl,
  DocumentId,
  Message,
  NetworkAdapterEvents,
  NetworkAdapterInterface,
  PeerId,
  PeerMetadata,
} from "@automerge/automerge-repo/slim";
import { EventEmitter } from "eventemitter3";
import { fits } from "../../../runtime/schema.ts";
import type { Home } from "../../device/home/home.ts";
import { AccountDocuments } from "./account-documents.ts";
import { documentId } from "../../device/documents/part.ts";
import { EditTracker } from "./edit-tracker.ts";
import type { TrackedRepo } from "./edit-tracker.ts";
import { exportDocuments, importDocuments } from "./export.ts";
import type { ImportedDocuments } from "./export.ts";
import { ABSENT, Handover } from "./handover.ts";
import { ephemeralMessage } from "./presence.ts";
import type { RepoPort } from "./paced-port.ts";
import type { RepoPeer } from "./repo-peer.ts";
import { requireHome } from "./require-home.ts";
import type { DocumentsStatus } from "./status.ts";
import { decodeSync } from "./sync-message.ts";

/** The result of {@link documents}: a network adapter for one `Repo`. @tier everyday */
export interface DocumentsAdapter extends NetworkAdapterInterface {
  /**
   * Lets the adapter see the edits of its `Repo`, also to documents that the `Repo` then evicts. Call it right after
   * `new Repo`. Otherwise `save` and `flush` ask about every open document, keep rejecting after an eviction, and miss
   * a new document that the `Repo` has not announced.
   *
   * @throws ProtocolError `InvalidInput` if it is not the `Repo` that has this adapter
   */
  readonly track: (repo: TrackedRepo) => void;
  /** Returns the same object until something changes, as `useSyncExternalStore` needs. */
  readonly status: () => DocumentsStatus;
  /** Calls the listener after `status()` has changed. Returns a function that unsubscribes. */
  readonly subscribe: (listener: () => void) => () => void;
  /**
   * Resolves once every change made so far is on this device's disk, also offline. The changes then survive a power cut
   * or a closed tab, and are sent when the device is next open and online. It skips the documents that
   * the `sharePolicy` keeps out of the account.
   *
   * @throws ProtocolError `Storage` on a full disk, `Timeout` if a `Repo` takes over three seconds to hand over a change,
   * `InvalidState` if it denies access or is disconnected, or if the device closes first
   */
  readonly save: () => Promise<void>;
  /**
   * Resolves once the relay has every change made so far. While the relay is unreachable, it waits.
   *
   * @throws ProtocolError as `save` does, and if there is an `error` of `status()` that prevents this, such as `Storage` over the quota
   */
  readonly flush: (options?: { readonly signal?: AbortSignal | undefined }) => Promise<void>;
  /**
   * Returns one file with all documents of this device, including their history and unsent changes. It waits while the
   * device reads the relay. If `status().isCurrent` is false afterwards, the relay may have more. Like `import`, it
   * holds a few copies of the file in memory, and blocks the thread while it applies a passphrase.
   *
   * @throws ProtocolError as `save` does if a `Repo` withholds a change. A removed device exports what it has, and tells `onError`
   */
  readonly export: (options?: {
    readonly passphrase?: string | undefined;
  }) => Promise<Uint8Array<ArrayBuffer>>;
  /**
   * Merges an export of any account into this one, and resolves once it is on disk. It deletes nothing.
   *
   * @throws ProtocolError `InvalidInput` for a bad file or passphrase, `Outdated` for a newer file, `Storage` on a full disk
   */
  readonly import: (
    file: Uint8Array | ArrayBuffer,
    options?: { readonly passphrase?: string | undefined },
  ) => Promise<ImportedDocuments>;
  /**
   * Deletes a document from the account for good, with any change to it that arrives later. Each `Repo` keeps its own
   * copy until `repo.delete`.
   */
  readonly remove: (url: AutomergeUrl) => void;
  /**
   * Resolves a `status().error` with the reason `Unverified`, for the whole account. `accept`
   * merges the unverified changes, and `discard` lets the relay delete them.
   */
  readonly resolveUnverified: (decision: "accept" | "discard") => void;
}

/**
 * Syncs the documents of an automerge-repo `Repo` with the account's other devices, end-to-end encrypted, also when
 * they are never online together. Pass the result in the `Repo`'s `network`, and that `Repo` to its `track`.
 *
 * @throws ProtocolError `InvalidState` if the device is closed, `Storage` if its copy of the documents cannot be read
 * @tier everyday
 */
export function documents(home: Home): DocumentsAdapter {
  const open = requireHome(home, "documents");
  open.requireOpen();
  const sync = open.documents.start();
  const { editors } = sync;
  return new RepoAdapter(
    editors instanceof AccountDocuments ? editors : new AccountDocuments(open, sync),
  );
}

/**
 * Ends the documents' error with the reason `Unreadable`, for the whole account. Call it once the user has
 * imported the missing documents, or accepts their loss. It deletes nothing, and does nothing without that error.
 *
 * @throws ProtocolError as {@link documents} does
 * @tier advanced
 */
export function dismissUnreadable(home: Home): void {
  const open = requireHome(home, "dismissUnreadable");
  open.requireOpen();
  open.documents.start().unreadable.dismiss();
}

class RepoAdapter extends EventEmitter<NetworkAdapterEvents> implements DocumentsAdapter {
  readonly #account: AccountDocuments;
  /** The peer id under which the `Repo` knows this adapter. */
  readonly #ownPeerId: PeerId;
  #repoPeerId: PeerId | undefined;
  /** The latest connection to the `Repo`, which may have closed. */
  #peer: RepoPeer | undefined;
  #tracked: TrackedRepo | undefined;
  readonly #handover: Handover;
  /**
   * True if `disconnect` came before `connect`. A `Repo` connects its adapters a moment after it is
   * made, even if it has been shut down by then.
   */
  #isShutDownEarly = false;
  #isUnreadableReported = false;
  /**
   * The queue of disconnects and reconnects. A disconnect first collects the `Repo`'s last changes,
   * and a reconnect must wait for that.
   */
  #transitions: Promise<void> = Promise.resolve();

  constructor(account: AccountDocuments) {
    super();
    const { ledger, device } = account.open;
    this.#account = account;
    this.#handover = new Handover(account.open);
    account.repos.connecting.add(this.#isConnecting);
    this.#ownPeerId = branded(`aura-${ledger.account.slice(0, 8)}-${device.id}`);
  }

  /**
   * Returns true if a `Repo` has taken this adapter. A `Repo` adds its listeners in its
   * constructor, before it calls `connect`.
   */
  readonly #isConnecting = (): boolean => this.listenerCount("peer-candidate") > 0;

  readonly status = (): DocumentsStatus => this.#account.status;

  readonly subscribe = (listener: () => void): (() => void) =>
    this.#account.changes.watch(() => this.#account.open.reporting(listener));

  readonly track = (repo: TrackedRepo): void => {
    const { open, repos, sync } = this.#account;
    if (!usesAdapter(repo, this) || (this.#tracked ?? repo) !== repo)
      throw open.error(
        "InvalidInput",
        "track takes the Repo that has this adapter",
        "Write `const repo = new Repo({ network: [network] })`, and then `network.track(repo)`",
      );
    this.#tracked = repo;
    const onEdit = (): void => this.#peer && repos.pollSoon(this.#peer);
    this.#handover.edits ??= new EditTracker(repo, this.#ownPeerId, sync.library, onEdit);
    this.#handover.edits.watchAll();
  };

  readonly save = async (): Promise<void> => {
    await this.#transitions;
    return this.#account.save(this.#peer);
  };

  readonly flush: DocumentsAdapter["flush"] = async ({ signal } = {}) => {
    await this.#transitions;
    return this.#account.flush(this.#peer, signal);
  };

  readonly remove = (url: AutomergeUrl): void => {
    const id = /^automerge:([^#]*)/.exec(url)?.[1];
    if (fits(documentId, id)) return this.#account.remove(id);
    throw this.#account.open.error(
      "InvalidInput",
      "remove takes a document's URL",
      "Pass handle.url, which begins with automerge:",
    );
  };

  readonly resolveUnverified: DocumentsAdapter["resolveUnverified"] = (decision) => {
    const { open, sync } = this.#account;
    open.requireOpen();
    if (!["accept", "discard"].includes(decision))
      throw open.error("InvalidInput", "the decision is invalid", 'Pass "accept" or "discard"');
    sync.resolveUnverified(decision === "accept");
  };

  readonly export: DocumentsAdapter["export"] = async (options) => {
    await this.#transitions;
    return exportDocuments(this.#account, this.#peer, options);
  };

  readonly import: DocumentsAdapter["import"] = (file, options) =>
    importDocuments(this.#account, file, options);

  isReady(): boolean {
    return this.#repoPeerId !== undefined;
  }

  /**
   * Waits until the peer has been announced. Without it, a `Repo` would report every document that
   * it lacks as unavailable.
   */
  async whenReady(): Promise<void> {
    if (!this.isReady()) await new Promise((resolve) => this.once("peer-candidate", resolve));
  }

  connect(peerId: PeerId, metadata?: PeerMetadata): void {
    if (this.#repoPeerId !== undefined && this.#repoPeerId !== peerId)
      return this.#reportMisuse(
        "one adapter was passed to two Repos",
        "Call documents(home) for each",
      );
    const isFirst = this.#repoPeerId === undefined;
    this.#repoPeerId = peerId;
    this.#handover.storageId ??= metadata?.storageId;
    this.#account.repos.connecting.delete(this.#isConnecting);
    if (isFirst) this.#join(peerId);
    else this.#transitions = this.#transitions.then(() => this.#join(peerId));
    if (isFirst && this.#isShutDownEarly) this.disconnect();
  }

  disconnect(): void {
    this.#isShutDownEarly = true;
    if (this.#repoPeerId === undefined) return;
    const leave = async (): Promise<void> => {
      const peer = this.#peer;
      if (peer?.isClosed === false) await this.#account.repos.detach(peer);
    };
    this.#transitions = this.#transitions.then(leave).catch(this.#account.open.options.onError);
  }

  send(message: Message): void {
    const peer = this.#peer;
    const { type, documentId: id, data } = message;
    if (peer?.isClosed !== false || !fits(documentId, id)) return;
    if (id === ABSENT) return this.#handover.noteAnswer(peer, type === "doc-unavailable");
    if (type === "doc-unavailable") return this.#handover.noteRefusal(id);
    if (data === undefined) return;
    if (type === "ephemeral") {
      const fields = ephemeralMessage(message);
      return fields && this.#account.broadcast(peer, id, fields);
    }
    if (type !== "sync" && type !== "request") return;
    this.#handover.edits?.watch(id);
    const decoded = decodeSync(data);
    if (decoded !== undefined)
      return this.#account.receive(peer, id, { ...decoded, isRequest: type === "request" });
    if (!this.#isUnreadableReported)
      this.#reportMisuse(
        "the Repo's sync messages have an unknown format",
        "Use Automerge 2.2 or 3",
      );
    this.#isUnreadableReported = true;
  }

  /**
   * Announces this adapter to the `Repo` as a peer, and attaches the `Repo` to the account's
   * documents.
   */
  #join(repo: PeerId): void {
    if (this.#peer?.isClosed === false) return;
    const isReconnection = this.#peer !== undefined;
    const peerId = this.#ownPeerId;
    const send = (id: string, fields: Pick<Message, "type" | "data">): void => {
      const route = { senderId: peerId, targetId: repo, documentId: branded(id) };
      this.emit("message", { ...route, ...fields });
    };
    const port: RepoPort = {
      sync: (id, data) => send(id, { type: "sync", data }),
      unavailable: (id) => send(id, { type: "doc-unavailable" }),
      broadcast: (id, message) => send(id, { ...message, type: "ephemeral" }),
      close: () => void this.emit("peer-disconnected", { peerId }),
    };
    this.emit("peer-candidate", { peerId, peerMetadata: { isEphemeral: true } });
    this.#peer = this.#account.attach(port, this.#handover);
    // The edits of documents that were evicted while the `Repo` was disconnected.
    if (isReconnection) this.#handover.poll(this.#peer);
  }

  #reportMisuse(what: string, todo: string): void {
    const { open } = this.#account;
    open.options.onError(open.error("InvalidInput", `documents are not syncing: ${what}`, todo));
  }
}

/** Returns true if the value is a `Repo` with this adapter. It does not trust the value's type. */
function usesAdapter(repo: Partial<TrackedRepo> | undefined, adapter: object): boolean {
  return repo?.networkSubsystem?.adapters.includes(adapter) === true;
}

/** Casts a string to automerge-repo's branded id types, which are plain strings at run time. */
function branded(text: string): PeerId & DocumentId;
function branded(text: string): string {
  return text;
}
