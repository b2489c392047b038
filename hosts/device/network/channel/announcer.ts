/** What a member writes to the board (`board.ts`) so that the others get the channel key, and whether that is due. */
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { offeredBy } from "../../../../runtime/session/sealing/offers.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { CHANNEL_KEY_BYTES } from "../../transport/place.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import { announcesKey } from "./board-log.ts";
import type { BoardLog } from "./board-log.ts";
import { isNewcomer, makeForward } from "./key-forward.ts";
import { requesters } from "./key-request.ts";
import { makeNotice, readNotice } from "./notice.ts";
import type { ChannelNotice, NoticeReader, Recipient } from "./notice.ts";

/** Stores the announcement of the channel key that this device uses, to post again if the relay loses it. */
export type NoticeStore = PositionStore<{ readonly encoded: Uint8Array }>;

/**
 * The highest serial of an announcement that is posted again after the relay has lost it, which
 * takes that many copies. A higher serial implies junk on the board.
 */
const MAX_REPEATS = 64;

export class Announcer {
  readonly #log: BoardLog;
  readonly #reader: NoticeReader;
  readonly #store: NoticeStore | undefined;
  #saved: ChannelNotice | undefined;

  constructor(log: BoardLog, reader: NoticeReader, store: NoticeStore | undefined) {
    this.#log = log;
    this.#reader = reader;
    this.#store = store;
  }

  /**
   * Returns true if nothing needs to be written: no member was ever removed, or `kept` is announced
   * to every member that has posted a sealing key or a request.
   */
  isSettled(kept: ChannelSecret): boolean {
    if (this.#log.removals === 0) return true;
    const announcement = this.#announcementOf(kept);
    if (announcement === undefined || !this.#answersAllRequests(announcement)) return false;
    const { ledger } = this.#reader;
    return ledger.state.constitution.members
      .filter(({ id }) => this.#log.hasSealingKeyOf(id))
      .every(({ id }) =>
        announcement.boxes.some(({ key }) => key === offeredBy(ledger, id)[0]?.name),
      );
  }

  /** Returns true if `kept` is the current channel key, and the board does not announce it. */
  lacksNotice(kept: ChannelSecret): boolean {
    return kept.left === this.#log.removals && this.#log.inForce(kept) === undefined;
  }

  /** Returns true if `kept` is announced, and a member's request for it is unanswered. */
  owesKey(kept: ChannelSecret): boolean {
    const announcement = this.#announcementOf(kept);
    return announcement !== undefined && !this.#answersAllRequests(announcement);
  }

  /**
   * Posts this device's sealing key and the membership. A voter then announces a key. Other members
   * only forward or repeat a voter's announcement.
   */
  async write(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    this.#log.postSealingKey();
    this.postMembership();
    if (ledger.state.constitution.voters.some(({ id }) => id === device.id))
      return this.#announce(kept);
    if (ledger.state.member(device.id)?.kind === "guardian") await this.#forward(kept);
    this.#repeat(kept);
  }

  /** Posts the membership votes, so that a member that was offline past the relay's retention learns who may announce. */
  postMembership(): void {
    const { ledger } = this.#reader;
    this.#log.post(ledger.events({ session: ledger.account, type: "AdoptConstitution" }));
  }

  /** Stores the announcement that this device follows, to repeat it if the relay loses it. */
  save(announcement: ChannelNotice): void {
    if (announcement === this.#saved) return;
    const encoded = encode(announcement);
    if (!equalBytes(encoded, this.#store?.load()?.encoded ?? new Uint8Array()))
      this.#store?.save({ encoded });
    this.#saved = announcement;
  }

  /** Announces `kept`, or a new key if a removed member knows that one. */
  async #announce(kept: ChannelSecret): Promise<void> {
    const log = this.#log;
    const key =
      kept.left === log.removals ? kept.channelKey : this.#reader.device.random(CHANNEL_KEY_BYTES);
    log.append(await makeNotice(this.#reader, log.announcements.length, key, this.#requesters()));
  }

  /**
   * Forwards the channel key once to each new device of a recovery that requests it. Other
   * requesters get nothing, since the announcement's author may have removed them.
   */
  async #forward(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    const announcement = this.#announcementOf(kept);
    if (announcement === undefined || this.#answersAllRequests(announcement)) return;
    const sent = this.#log
      .forwardsOf(announcement)
      .flatMap(({ from, boxes }) => (from === device.id ? boxes : []));
    for (const requester of this.#requesters())
      if (isNewcomer(ledger, requester.to) && sent.every(({ key }) => key !== requester.name))
        this.#log.append(await makeForward(this.#reader, kept, requester));
  }

  /** Posts the stored announcement again if the relay has lost it. */
  #repeat(kept: ChannelSecret): void {
    const log = this.#log;
    const encoded = this.#store?.load()?.encoded;
    const stored = encoded && readNotice(encoded);
    if (encoded === undefined || stored === undefined || stored.serial > MAX_REPEATS) return;
    if (!announcesKey(stored, kept) || log.inForce(kept) !== undefined) return;
    // An announcement counts only if the board has more announcements than its serial.
    for (let count = log.announcements.length; count <= stored.serial; count += 1)
      log.append(encoded);
  }

  /** Returns the announcement in force, if it is for the latest removal and names `kept`. */
  #announcementOf(kept: ChannelSecret): ChannelNotice | undefined {
    const inForce = this.#log.inForce(kept);
    const isOfKept = inForce?.left === this.#log.removals && announcesKey(inForce, kept);
    return isOfKept ? inForce : undefined;
  }

  #answersAllRequests({ boxes }: ChannelNotice): boolean {
    return this.#requesters().every(({ name }) => boxes.some(({ key }) => key === name));
  }

  #requesters(): readonly Recipient[] {
    return requesters(this.#reader, this.#log.requests);
  }
}
