/**
 * Decides whose messages are valid at the current read position in a document log, the relay's list
 * of document changes under one data key. A removed device keeps that key and can still post to the
 * log, so the remaining devices post a *fence*, a marker that names the removed device. Its
 * messages count only before that fence.
 *
 * For example, in the log `[edit by phone, fence for phone, edit by phone]`, the first edit counts
 * and the second is ignored. If the relay is then restored from a backup that lacks the fence, a
 * reader that has seen it cannot tell the phone's honest edits from later ones. They are then
 * *unverified*, and the user decides whether to apply them.
 */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import type { Constitution } from "../../../runtime/index.ts";
import { readRecords } from "../account/secret-records.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { TAG_BYTES, fenceTag, fenceTest } from "./fences.ts";
import type { LogPosition } from "./journal.ts";

export interface AuthorsOptions {
  readonly open: DeviceContext;
  readonly key: DataKey;
  /**
   * The saved read position in the document log, with the fences (removal markers) seen so far.
   * Without one, the log is read from its start.
   */
  readonly position: LogPosition | undefined;
  /**
   * Returns true if no device will ever post this removed device's fence, the marker after which
   * its messages in this document log are invalid.
   */
  readonly lacksFence?: (id: string) => boolean;
  /**
   * Returns true if the relay may have lost its database before this removed device's fence (the
   * marker that ends its right to post) was posted. The fence is then not saved: if the old log is
   * restored later, the device's honest messages in it must still count.
   */
  readonly isFenceProvisional?: (id: string) => boolean;
}

/**
 * Epochs to wait for the votes on a device's removal after seeing its fence, the marker in a
 * document log that names it. If they do not arrive, the fence comes from a fork of the account.
 */
const VOTES_WAIT_EPOCHS = 15;

/**
 * Returns true if a device has moved all valid changes out of this data key's log. Devices that
 * join later can then distrust a removed author without having seen its fence.
 */
export function isRetired({ account }: DeviceContext, key: DataKey): boolean {
  const notes = readRecords(account, "RetiredLog");
  return notes.some(({ id }) => id === key.id);
}

/**
 * Judges each message of a document log by the unknown authors and fences that one reader has
 * passed. A fence is a marker after which a removed device's messages are invalid.
 */
export class LogAuthors {
  /**
   * The epoch until which to wait for the votes on a device's removal, after its marker (a *fence*)
   * has appeared in the document log.
   */
  pausedUntil: number = -Infinity;
  readonly #options: AuthorsOptions;
  readonly #isFence: (message: Uint8Array) => boolean;
  /**
   * The removed devices whose fence, the marker that invalidates their later messages, precedes the
   * current read position.
   */
  readonly #fencedBeforeCursor: Set<string>;
  /**
   * The devices whose fence (the marker of their removal) was seen in an earlier read of the log,
   * perhaps before the relay's database was replaced.
   */
  #fencedInEarlierRead: readonly string[];
  /**
   * The hash of the membership configuration under which a message in the document log had an
   * unknown author. After a change of membership, that author may be known.
   */
  #constitutionAtUnknownAuthor: string | undefined;

  constructor(options: AuthorsOptions) {
    const { cursor = "", fenced = [] } = options.position ?? {};
    this.#options = options;
    this.#isFence = fenceTest(options.key);
    this.#fencedInEarlierRead = fenced;
    this.#fencedBeforeCursor = new Set(cursor === "" ? [] : fenced);
  }

  /**
   * The ids of the removed devices whose fences (markers after which their messages are invalid)
   * have been seen in the log, to be saved with the read position.
   */
  get fenced(): readonly string[] {
    const added = [...this.#fencedBeforeCursor].filter(
      (id) => !this.#fencedInEarlierRead.includes(id),
    );
    return [
      ...this.#fencedInEarlierRead,
      ...added.filter((id) => this.#options.isFenceProvisional?.(id) !== true),
    ];
  }

  /**
   * True if a later read of the document log can resume here from the saved list of removed devices
   * (`fenced`) alone. That requires the list to match exactly the removal markers before this
   * position, and no message to have been skipped for an unknown author.
   */
  get canResume(): boolean {
    const { fenced } = this;
    const matchesCursor =
      fenced.length === this.#fencedBeforeCursor.size &&
      fenced.every((id) => this.#fencedBeforeCursor.has(id));
    return matchesCursor && this.#constitutionAtUnknownAuthor === undefined;
  }

  /**
   * True if a fence (the marker of a device's removal) precedes the read position in the document
   * log. An unknown author may then be a removed device.
   */
  get isBehindFence(): boolean {
    return this.#fencedBeforeCursor.size > 0;
  }

  /**
   * True if a message had an unknown author and the membership has changed since, so that reading
   * the log again may accept it.
   */
  get mayKnowSkippedAuthor(): boolean {
    return (
      (this.#constitutionAtUnknownAuthor ?? this.#constitution.hash) !== this.#constitution.hash
    );
  }

  /**
   * True if a fence names this device, so that it has apparently been removed, and reading is not
   * paused for the removal's votes.
   */
  get shutsOutDevice(): boolean {
    return this.#hasSeenFence(this.#options.open.device.id) && !this.isPaused;
  }

  /**
   * True while a fence names a device that is still a voter here. A fence can arrive before the
   * removal's votes, so this device briefly stops reading and posting to wait for them.
   */
  get isPaused(): boolean {
    if (this.#options.open.time.epoch() >= this.pausedUntil) return false;
    return this.#constitution.voters.some(({ id }) => this.#fencedBeforeCursor.has(id));
  }

  /**
   * Records the devices named by a fence, the marker in a document log after which a removed
   * device's messages are ignored. Returns false if the message is not a fence.
   */
  readFence(message: Uint8Array): boolean {
    if (!this.#isFence(message)) return false;
    const { open, key } = this.#options;
    const { members, former } = this.#constitution;
    for (const { id } of [...members, ...former]) {
      const tag = fenceTag(key, id);
      for (let at = TAG_BYTES; at < message.length; at += TAG_BYTES) {
        if (!equalBytes(message.subarray(at, at + TAG_BYTES), tag)) continue;
        if (!this.#hasSeenFence(id)) this.pausedUntil = open.time.epoch() + VOTES_WAIT_EPOCHS;
        this.#fencedBeforeCursor.add(id);
      }
    }
    return true;
  }

  /**
   * Classifies a message by its author. It `counts` if a current voter signed it, or a removed
   * device did so before its fence. It is `unverified`, and left for the user to decide, if the
   * author is unknown or the log may lack the author's fence. Any other message is `ignored`.
   */
  judge(
    author: string,
    isSignedBy: (key: Uint8Array) => boolean,
  ): "counts" | "ignored" | "unverified" {
    const { voters, former, hash } = this.#constitution;
    const voter = voters.find(({ id }) => id === author);
    if (voter !== undefined) return isSignedBy(voter.signingKey) ? "counts" : "ignored";
    const removed = former.find(({ id }) => id === author);
    if (removed === undefined && !this.isBehindFence) {
      this.#constitutionAtUnknownAuthor = hash;
      return "unverified";
    }
    if (
      removed?.kind !== "device" ||
      this.#fencedBeforeCursor.has(author) ||
      !isSignedBy(removed.signingKey)
    )
      return "ignored";
    const mayFollowRemoval =
      this.#hasSeenFence(author) || this.#options.lacksFence?.(author) === true;
    return mayFollowRemoval || isRetired(this.#options.open, this.#options.key)
      ? "unverified"
      : "counts";
  }

  /** Resets the state for reading the log again from its start. */
  restart(): void {
    this.#fencedInEarlierRead = this.fenced;
    this.#fencedBeforeCursor.clear();
    this.forgetUnknownAuthors();
  }

  /**
   * Forgets that a message had an unknown author, so that a change of members does not cause the
   * document log to be read again.
   */
  forgetUnknownAuthors(): void {
    this.#constitutionAtUnknownAuthor = undefined;
  }

  get #constitution(): Constitution {
    return this.#options.open.ledger.state.constitution;
  }

  #hasSeenFence(id: string): boolean {
    return this.#fencedBeforeCursor.has(id) || this.#fencedInEarlierRead.includes(id);
  }
}
