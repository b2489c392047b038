/** Whose messages count at the point to which a log of documents has been read. */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import type { Constitution } from "../../../../runtime/index.ts";
import { partsOf } from "../../account/device.ts";
import { readRecords } from "../../account/secret-records.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import type { OpenDevice } from "../lifecycle.ts";
import { TAG_BYTES, fenceTag, fenceTest } from "./fences.ts";
import type { LogPosition } from "./journal.ts";

export interface AuthorsOptions {
  readonly open: OpenDevice;
  readonly key: DataKey;
  readonly position: LogPosition | undefined;
  /** Whether nobody will post this removed device's fence here. */
  readonly lacksFence?: (id: string) => boolean;
  /** Whether the relay may have lost all that came before this device's fence, which then says nothing about a restored log. */
  readonly isBlank?: (id: string) => boolean;
}

/** Epochs for the votes of a removal to arrive after its fence. Without them, the fence is of a fork. */
const VOTES_WAIT = 15;

/** Whether a device has carried over all that counted in this key's log. It spares later devices the need to have seen the fence. */
export function isRetired({ account }: OpenDevice, key: DataKey): boolean {
  const notes = readRecords(partsOf(account), "RetiredLog");
  return notes.some(({ id }) => id === key.id);
}

export class LogAuthors {
  pausedUntil: number = -Infinity;
  readonly #options: AuthorsOptions;
  readonly #isFence: (message: Uint8Array) => boolean;
  /** The devices whose fence comes before this point. */
  readonly #passed: Set<string>;
  /** The devices whose fence an earlier reading has seen, perhaps in another database. */
  #remembered: readonly string[];
  /** The membership under which an author was unknown. */
  #strangerAt: string | undefined;

  constructor(options: AuthorsOptions) {
    const { cursor = "", fenced = [] } = options.position ?? {};
    this.#options = options;
    this.#isFence = fenceTest(options.key);
    this.#remembered = fenced;
    this.#passed = new Set(cursor === "" ? [] : fenced);
  }

  /** The fences to remember. */
  get fenced(): readonly string[] {
    const added = [...this.#passed].filter((id) => !this.#remembered.includes(id));
    return [...this.#remembered, ...added.filter((id) => this.#options.isBlank?.(id) !== true)];
  }

  /** Whether `fenced` is all that a later reading needs to go on from this point. */
  get canResume(): boolean {
    const { fenced } = this;
    const isSame =
      fenced.length === this.#passed.size && fenced.every((id) => this.#passed.has(id));
    return isSame && this.#strangerAt === undefined;
  }

  /** If so, an unknown writer may be a removed device. */
  get isBehindFence(): boolean {
    return this.#passed.size > 0;
  }

  get mayKnowStranger(): boolean {
    return (this.#strangerAt ?? this.#constitution.hash) !== this.#constitution.hash;
  }

  get shutsOutDevice(): boolean {
    return this.#hasSeenFence(this.#options.open.device.id) && !this.isPaused;
  }

  /** A fence can overtake its removal. The device then neither reads nor posts until it knows. */
  get isPaused(): boolean {
    if (this.#options.open.time.epoch() >= this.pausedUntil) return false;
    return this.#constitution.voters.some(({ id }) => this.#passed.has(id));
  }

  /** Returns whether the message is a fence. */
  readFence(message: Uint8Array): boolean {
    if (!this.#isFence(message)) return false;
    const { open, key } = this.#options;
    const { members, former } = this.#constitution;
    for (const { id } of [...members, ...former]) {
      const tag = fenceTag(key, id);
      for (let at = TAG_BYTES; at < message.length; at += TAG_BYTES) {
        if (!equalBytes(message.subarray(at, at + TAG_BYTES), tag)) continue;
        if (!this.#hasSeenFence(id)) this.pausedUntil = open.time.epoch() + VOTES_WAIT;
        this.#passed.add(id);
      }
    }
    return true;
  }

  judge(
    author: string,
    isSignedBy: (key: Uint8Array) => boolean,
  ): "counts" | "ignored" | "unverified" {
    const { voters, former, hash } = this.#constitution;
    const voter = voters.find(({ id }) => id === author);
    if (voter !== undefined) return isSignedBy(voter.signingKey) ? "counts" : "ignored";
    const removed = former.find(({ id }) => id === author);
    if (removed === undefined && !this.isBehindFence) {
      this.#strangerAt = hash;
      return "unverified";
    }
    if (removed?.kind !== "device" || this.#passed.has(author) || !isSignedBy(removed.signingKey))
      return "ignored";
    const mayBeLate = this.#hasSeenFence(author) || this.#options.lacksFence?.(author) === true;
    return mayBeLate || isRetired(this.#options.open, this.#options.key) ? "unverified" : "counts";
  }

  /** The log is read from its start. */
  restart(): void {
    this.#remembered = this.fenced;
    this.#passed.clear();
    this.forgetStrangers();
  }

  forgetStrangers(): void {
    this.#strangerAt = undefined;
  }

  get #constitution(): Constitution {
    return this.#options.open.ledger.state.constitution;
  }

  #hasSeenFence(id: string): boolean {
    return this.#passed.has(id) || this.#remembered.includes(id);
  }
}
