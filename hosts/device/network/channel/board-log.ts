/**
 * The messages on the board (`board.ts`), and which of them count. Removed members can read and
 * write it too, so announcements are signed, and the board also holds the membership votes that
 * show who may sign.
 */
import { eventHash } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Member } from "../../../../runtime/index.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import type { RelayLog } from "../../../wire/relay-client.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import { readForward } from "./key-forward.ts";
import { readKeyRequest } from "./key-request.ts";
import type { KeyRequest } from "./key-request.ts";
import { byPrecedence, commitmentTo, isSignedWith, readNotice } from "./notice.ts";
import type { ChannelNotice, NoticeReader } from "./notice.ts";
import type { RelayChannel } from "./relay-channel.ts";

export class BoardLog {
  /** In the relay's order, whoever has written them. */
  readonly announcements: ChannelNotice[] = [];
  readonly requests: KeyRequest[] = [];
  /** Copies of an announced key that a guardian has sealed to the new device of a recovery. */
  readonly #forwards: ChannelNotice[] = [];
  readonly #eventHashes = new Set<string>();
  readonly #isSigned = new Map<ChannelNotice, boolean>();
  readonly #log: RelayLog;
  readonly #cipher: RelayChannel;
  readonly #reader: NoticeReader;

  constructor(log: RelayLog, cipher: RelayChannel, reader: NoticeReader) {
    this.#log = log;
    this.#cipher = cipher;
    this.#reader = reader;
  }

  /**
   * Starts reading, and returns a function that stops it.
   * @param onPage gets the page's ledger events
   */
  read(onPage: (events: readonly Uint8Array[]) => void): () => void {
    return this.#log.read((messages) => {
      const events: Uint8Array[] = [];
      for (const opened of messages.flatMap((sealed) => this.#cipher.open(sealed) ?? [])) {
        const notice = readNotice(opened);
        const request = readKeyRequest(opened);
        const forward = readForward(opened);
        if (notice !== undefined) this.announcements.push(notice);
        else if (request !== undefined) this.requests.push(request);
        else if (forward !== undefined) this.#forwards.push(forward);
        else events.push(opened);
      }
      for (const event of events) this.#eventHashes.add(eventHash(event));
      onPage(events);
    });
  }

  append(message: Uint8Array): void {
    this.#log.append(this.#cipher.seal(message));
  }

  /** Appends the events that the board lacks. */
  post(events: readonly SignedEvent[]): void {
    for (const { hash, bytes } of events) if (!this.#eventHashes.has(hash)) this.append(bytes);
  }

  /** Posts this device's latest sealing key. */
  postSealingKey(): void {
    this.post(this.#latestOffer(this.#reader.device.id));
  }

  hasSealingKeyOf(member: string): boolean {
    return this.#latestOffer(member).some(({ hash }) => this.#eventHashes.has(hash));
  }

  /** The number of removals that this device's ledger shows. */
  get removals(): number {
    return this.#reader.ledger.state.constitution.former.length;
  }

  /**
   * Returns the announcement that members follow. Of those signed by a voter, it is the one with
   * the highest `left`, and then the highest `serial`. Announcements for removals that this
   * device's ledger does not show are ignored.
   */
  inForce(kept: ChannelSecret): ChannelNotice | undefined {
    const { removals } = this;
    return this.announcements
      .filter(({ left }) => left === removals || (kept.left < left && left < removals))
      .toSorted(byPrecedence)
      .find((announcement) => this.isByVoter(announcement));
  }

  /** Returns the announcements, unverified, for removals that this device's ledger does not show. */
  later(): readonly ChannelNotice[] {
    const { removals } = this;
    return this.announcements.filter(({ left }) => left > removals);
  }

  /** A forward must match the announcement's commitment, so a member cannot pass on a different key. */
  forwardsOf({ left, commitment }: ChannelNotice): readonly ChannelNotice[] {
    const { members } = this.#reader.ledger.state.constitution;
    return this.#forwards.filter(
      (one) =>
        one.left === left && one.commitment === commitment && this.#isSignedByOneOf(members, one),
    );
  }

  /**
   * If any member could announce, the new device of a recovery could move the guardians to a
   * channel where they would not hear the owner's veto.
   */
  isByVoter(announcement: ChannelNotice): boolean {
    return this.#isSignedByOneOf(this.#reader.ledger.state.constitution.voters, announcement);
  }

  #isSignedByOneOf(authors: readonly Member[], notice: ChannelNotice): boolean {
    const author = authors.find(({ id }) => id === notice.from);
    // Without a bound on the serial, one with the maximum could never be superseded.
    if (author === undefined || notice.serial >= this.announcements.length) return false;
    return getOrMake(this.#isSigned, notice, () =>
      isSignedWith(author.signingKey, notice, this.#reader),
    );
  }

  #latestOffer(member: string): readonly SignedEvent[] {
    const { ledger } = this.#reader;
    const offers = { session: ledger.account, type: "OfferSealingKey", authors: [member] } as const;
    return recentEvents(ledger, offers).slice(-1);
  }
}

export function announcesKey({ left, commitment }: ChannelNotice, kept: ChannelSecret): boolean {
  return left === kept.left && commitment === commitmentTo(kept.channelKey);
}
