/** The stock storage of a relay, made to outlast a kill and a full disk: the library ends the process on any error. */
import type { Chunk, StorageKey } from "@automerge/automerge-repo";
import { NodeFSStorageAdapter } from "@automerge/automerge-repo-storage-nodefs";
import { ProtocolError } from "../../dsl/errors.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { readDocument } from "../../runtime/sync/document.ts";

export class RelayStorage extends NodeFSStorageAdapter {
  readonly #folder: string;
  readonly #onError: (error: ProtocolError) => void;
  /** Writes and removals that are still to do, in order: a file is removed only when what replaces it is written. */
  readonly #pending: (() => Promise<void>)[] = [];
  readonly #inTurn = oneByOne();
  #isFailing = false;

  /** @param onError hears when the disk begins to fail */
  constructor(folder: string, onError: (error: ProtocolError) => void) {
    super(folder);
    this.#folder = folder;
    this.#onError = onError;
  }

  override load(key: StorageKey): Promise<Uint8Array | undefined> {
    return super.load(key).catch((cause: unknown) => this.#report(cause));
  }

  /**
   * Leaves out torn files, after which Automerge would read no others. And there is always an empty chunk, so that every
   * document exists: the library waits a minute for one that a peer has announced, and then throws at nobody.
   */
  override async loadRange(prefix: StorageKey): Promise<Chunk[]> {
    const chunks = await super.loadRange(prefix).catch((cause: unknown) => this.#report(cause));
    const whole = (chunks ?? []).filter(
      ({ data }) => data !== undefined && readDocument(data).damaged === 0,
    );
    return [...whole, { key: [...prefix, "empty"], data: new Uint8Array() }];
  }

  override save(key: StorageKey, bytes: Uint8Array): Promise<void> {
    this.#pending.push(() => super.save(key, bytes));
    return this.flush();
  }

  override remove(key: StorageKey): Promise<void> {
    this.#pending.push(() => super.remove(key));
    return this.flush();
  }

  /** Does what is pending. What fails is tried again the next time. */
  flush(): Promise<void> {
    return this.#inTurn(async () => {
      for (let left = this.#pending.length; left > 0; left -= 1) {
        await this.#pending[0]?.();
        this.#pending.shift();
        this.#isFailing = false;
      }
    }).catch((cause: unknown) => this.#report(cause));
  }

  #report(cause: unknown): undefined {
    if (this.#isFailing) return;
    this.#isFailing = true;
    // Not its message: that has the name of a document.
    const why = cause instanceof Error && "code" in cause ? String(cause.code) : "unknown";
    const what = `the relay cannot use ${this.#folder} (${why})`;
    const todo = "Free space or mend the disk: until then, it keeps new letters in memory alone";
    this.#onError(new ProtocolError({ code: "Storage", what, todo }));
  }
}
