/**
 * Keeps the orphans that no `onOrphan` has taken in a client's folder, and passes them to the
 * handler of a later run of the same protocol and user. Each has a log of its own, whose lock keeps two runs
 * from passing it on at once.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import {
  fromStandalone,
  standaloneForm,
  standaloneOrphanShape,
} from "../../../runtime/session/journal/kept-orphan.ts";
import type { StandaloneOrphan } from "../../../runtime/session/journal/kept-orphan.ts";
import { reportOrphan, tellError } from "../../../runtime/session/journal/orphan.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { VERSION, readAs } from "../../wire/encoding.ts";
import type { ClientOptions } from "../options.ts";
import { ORPHAN, recordShape } from "./expiry.ts";
import { damaged } from "./log.ts";
import { folderStorage } from "./open.ts";

export class FolderOrphans {
  readonly #folder: string;
  readonly #options: ClientOptions;
  readonly #protocol: string;
  /** Settles when the orphans so far are stored, or cannot be. */
  written: Promise<unknown> = Promise.resolve();

  constructor(folder: string, protocol: string, options: ClientOptions) {
    this.#folder = folder;
    this.#options = options;
    this.#protocol = protocol;
  }

  /**
   * Stores an orphan. It replaces an earlier report of the same call.
   * @param owner the server's tag of the session's user, if it gave one
   */
  keep(orphan: Orphan, owner: string | undefined): Promise<void> {
    const kept = standaloneForm(orphan);
    const writing = this.written.then(() => this.#write(kept, owner));
    this.written = writing.catch(() => undefined);
    return writing;
  }

  /**
   * Passes an admitted user's orphans, and those of no known user, to `onOrphan` if there is one. It
   * deletes those that the handler takes.
   */
  async handOver(owner: string | undefined): Promise<void> {
    if (this.#options.onOrphan === undefined) return;
    // The run's result reports a folder that cannot be read.
    const keys = await folderStorage()
      .keys(this.#folder)
      .catch(() => []);
    const starts = [this.#startOf(owner), this.#startOf(undefined)];
    for (const key of keys.filter((each) => starts.some((start) => each.startsWith(start))))
      await this.#handOver(key).catch((error: unknown) => {
        const isTakenElsewhere = error instanceof ProtocolError && error.reason === "AlreadyOpen";
        if (isTakenElsewhere) return;
        const failure = error instanceof ProtocolError ? error : damaged(this.#folder, key);
        tellError(failure, this.#options);
      });
  }

  /** Returns the start of the keys of one user's orphans. */
  #startOf(owner: string | undefined): string {
    return `orphan-${shortHash(JSON.stringify([this.#protocol, owner]))}-`;
  }

  async #write(kept: StandaloneOrphan, owner: string | undefined): Promise<void> {
    const key = this.#startOf(owner) + shortHash(kept.idempotencyKey);
    const value = new TextEncoder().encode(JSON.stringify(kept));
    const log = await folderStorage().open(this.#folder, key, this.#options.time);
    try {
      await log.write([encode({ version: VERSION, name: ORPHAN, value })], true);
    } finally {
      await log.close(false);
    }
  }

  async #handOver(key: string): Promise<void> {
    const log = await folderStorage().open(this.#folder, key, this.#options.time);
    let isTaken = false;
    try {
      const [bytes] = log.records;
      isTaken = bytes === undefined || (await reportOrphan(this.#read(key, bytes), this.#options));
    } finally {
      await log.close(isTaken);
    }
  }

  #read(key: string, bytes: Uint8Array): Orphan {
    const record = readAs(recordShape, bytes, `the stored ${key} in ${this.#folder}`);
    const kept: unknown = JSON.parse(new TextDecoder().decode(record?.value));
    return fromStandalone(v.parse(standaloneOrphanShape, kept));
  }
}

function shortHash(text: string): string {
  return sha256Hex(encode(text)).slice(0, 32);
}
