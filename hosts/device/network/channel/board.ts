/**
 * The *board*, a relay log on which an account's devices announce each rotation of their relay
 * channel's key. An announcement (`ChannelNotice`) has the new key encrypted to each remaining
 * member's *sealing key*, a public key that the member publishes. It is numbered by `left`, the
 * count of members removed so far.
 *
 * The board's own key never changes, so a member finds it however long it was offline. Removed
 * members can read and write it too, so announcements are signed, and the board also holds the
 * membership votes that show who may sign.
 *
 * A `ChannelSecret` parameter (`kept` or `from`) is always the channel key that this device has
 * stored, with its `left`.
 */
import { equalBytes, labelled } from "../../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Member } from "../../../../runtime/index.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { nameOfKey, offeredBy } from "../../../../runtime/session/sealing/offers.ts";
import type { RelayClient, RelayLog } from "../../../wire/relay-client.ts";
import { isNewcomer, makeForward, readForward } from "./key-forward.ts";
import { makeKeyRequest, readKeyRequest, requesters } from "./key-request.ts";
import type { KeyRequest } from "./key-request.ts";
import {
  byPrecedence,
  commitmentTo,
  isSignedWith,
  makeNotice,
  openNotice,
  readNotice,
} from "./notice.ts";
import type { NoticeReader, ChannelNotice } from "./notice.ts";
import { CHANNEL_KEY_BYTES } from "../../transport/place.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import { RelayChannel } from "./relay-channel.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import type { PositionStore } from "../../disk/mailbox-position.ts";
import { encode } from "../../../../runtime/value/cbor.ts";

export interface BoardOptions {
  readonly relay: RelayClient;
  readonly device: Device;
  readonly ledger: MemoryLedger;
  /**
   * Stores the announcement of the channel key that this device uses, to post again if the relay
   * loses it.
   */
  readonly lastNotice?: PositionStore<{ readonly encoded: Uint8Array }>;
}

/**
 * The highest serial of an announcement that is posted again after the relay has lost it. An
 * announcement's `serial` is the number of announcements that its author had seen, and reposting
 * takes that many copies. A higher serial implies junk on the board.
 */
const MAX_REPEATS = 64;

export const NOTICES_LOG = "notices";

/** Derives the board's key from the account's first channel key. */
export function firstBoardKey(roomKey: Uint8Array): Uint8Array {
  return labelled("aura/board/v1", roomKey);
}

export class Board {
  /** Channel keys from elsewhere, as from a recovery kit. One is used if the announcement in force names it. */
  offeredKeys: readonly Uint8Array[] = [];
  readonly #reader: NoticeReader & Pick<BoardOptions, "ledger">;
  /**
   * The key of the board, the relay log that announces key rotations. It is derived from the
   * account's first channel key, and carried along as `boardKey` after a rotation.
   */
  readonly key: Uint8Array;
  /**
   * The relay channel of the board (the log of key-rotation announcements) itself. Its key never
   * changes.
   */
  readonly relayChannel: RelayChannel;
  readonly #log: RelayLog;
  readonly #lastNotice: BoardOptions["lastNotice"];
  #savedAnnouncement: ChannelNotice | undefined;
  readonly #announcements: ChannelNotice[] = [];
  /** Copies of an announced key that a guardian has sealed to the new device of a recovery. */
  readonly #forwards: ChannelNotice[] = [];
  /** The requests for the current channel key that members have posted. */
  readonly #requests: KeyRequest[] = [];
  /**
   * The temporary encryption keys of this device's requests for the relay channel's key, by the
   * number of members removed so far.
   */
  readonly #ownRequests = new Map<number, { readonly name: string; readonly secret: Uint8Array }>();
  /** Caches whether each announcement of a new channel key has a valid signature. */
  readonly #isSigned = new Map<ChannelNotice, boolean>();
  /**
   * Hashes of the ledger events that are on the board, the relay log of key-rotation announcements.
   */
  readonly #posted = new Set<string>();
  /**
   * Events read from the relay's key-rotation log that `nextSecret` has yet to pass to the ledger.
   * They are queued because the disk may be full.
   */
  readonly #unstored: (readonly Uint8Array[])[] = [];
  /** Stops reading the key-rotation announcements. */
  readonly close: () => void;

  constructor(options: BoardOptions, secret: ChannelSecret, onNotice: () => void) {
    const { relay, device, ledger } = options;
    this.#lastNotice = options.lastNotice;
    this.key = secret.boardKey ?? firstBoardKey(secret.roomKey);
    this.relayChannel = new RelayChannel(this.key, device.random);
    this.#reader = { device, ledger, logId: this.relayChannel.document(NOTICES_LOG) };
    this.#log = relay.log(this.#reader.logId);
    this.close = this.#log.read((messages) => {
      const events: Uint8Array[] = [];
      for (const opened of messages.flatMap((sealed) => this.relayChannel.open(sealed) ?? [])) {
        const notice = readNotice(opened);
        const request = readKeyRequest(opened);
        const forward = readForward(opened);
        if (notice !== undefined) this.#announcements.push(notice);
        else if (request !== undefined) this.#requests.push(request);
        else if (forward !== undefined) this.#forwards.push(forward);
        else events.push(opened);
      }
      for (const event of events) this.#posted.add(eventHash(event));
      if (events.length > 0) this.#unstored.push(events);
      onNotice();
    });
  }

  /**
   * Returns the channel secret to switch to from `from`. Returns `undefined` if there is no valid
   * announcement, it names the same key, or this device cannot decrypt it.
   */
  async nextSecret(from: ChannelSecret): Promise<ChannelSecret | undefined> {
    for (; this.#unstored[0] !== undefined; this.#unstored.shift())
      this.#reader.ledger.receive(this.#unstored[0], []);
    const announcement = this.#announcementInForce(from);
    if (announcement === undefined) return undefined;
    if (announcesKey(announcement, from)) {
      this.#save(announcement);
      return undefined;
    }
    const { left, commitment } = announcement;
    const offered = this.offeredKeys.find((key) => commitmentTo(key) === commitment);
    if (offered !== undefined) return { roomKey: offered, left, boardKey: this.key };
    for (const one of [announcement, ...this.#forwardsOf(announcement)]) {
      const key = await openNotice(one, this.#reader, this.#ownRequests.get(announcement.left));
      if (key !== undefined) return { roomKey: key, left: announcement.left, boardKey: this.key };
    }
    return undefined;
  }

  /**
   * Returns true if this device is still a member and the account has announced a different channel
   * key.
   */
  hasMovedFrom(kept: ChannelSecret): boolean {
    const { ledger, device } = this.#reader;
    const announcement = this.#announcementInForce(kept);
    return (
      announcement !== undefined &&
      !announcesKey(announcement, kept) &&
      ledger.state.member(device.id) !== undefined
    );
  }

  /**
   * Returns the ids of the voters that have announced a key for a removal that this device's ledger
   * does not show yet.
   */
  aheadOfDevice(): readonly string[] {
    const removedCount = this.#reader.ledger.state.constitution.former.length;
    const later = this.#announcements.filter(
      (announcement) => announcement.left > removedCount && this.#isByVoter(announcement),
    );
    return [...new Set(later.map(({ from }) => from))];
  }

  /**
   * Returns the latest announcement for a removal that this device's ledger does not show yet. Its
   * author is not verified.
   */
  laterNotice(): ChannelNotice | undefined {
    const removedCount = this.#reader.ledger.state.constitution.former.length;
    return this.#announcements
      .filter(({ left }) => left > removedCount)
      .toSorted((a, b) => b.left - a.left || b.serial - a.serial)[0];
  }

  /**
   * Returns the channel key announced for a removal that this device's ledger does not show yet,
   * and requests it if it cannot be decrypted. A removed device may have chosen that key, so use it
   * only for reading.
   */
  async laterKey(): Promise<Uint8Array | undefined> {
    const announcement = this.laterNotice();
    if (announcement === undefined) return undefined;
    const key = await openNotice(
      announcement,
      this.#reader,
      this.#ownRequests.get(announcement.left),
    );
    if (key === undefined) await this.#request(announcement.left);
    return key;
  }

  /** Returns true if a reader of the board could tell that `kept` is a key of the account's channel. */
  hasAnnounced(kept: ChannelSecret): boolean {
    return kept.left === 0 || this.#announcements.some((one) => announcesKey(one, kept));
  }

  /** Returns true if this device has asked for the current channel key, and still lacks it. */
  awaitsKey(kept: ChannelSecret): boolean {
    return this.#ownRequests.size > 0 && this.hasMovedFrom(kept);
  }

  /**
   * Returns true if this device has announced the current channel key in place of another valid one
   * for the same removal.
   */
  hasReplacedKey(kept: ChannelSecret): boolean {
    return (
      this.#announcementInForce(kept)?.from === this.#reader.device.id &&
      this.#announcements.some(
        (announcement) =>
          announcement.left === kept.left &&
          !announcesKey(announcement, kept) &&
          this.#isByVoter(announcement),
      )
    );
  }

  /**
   * Asks the other devices for the relay channel's current key, if this device's key `kept` is out
   * of date.
   */
  async requestKey(kept: ChannelSecret): Promise<void> {
    if (!this.hasMovedFrom(kept)) return;
    const { ledger, device } = this.#reader;
    const left = ledger.state.constitution.former.length;
    // A recovery's new device also posts its latest sealing (public encryption) key on the board,
    // since a guardian that has left the old channel may lack it.
    if (!this.#ownRequests.has(left) && isNewcomer(ledger, device.id))
      this.#post(this.#lastSealingKeyEvent(device.id));
    await this.#request(left);
  }

  async #request(left: number): Promise<void> {
    if (this.#ownRequests.has(left)) return;
    const secret = this.#reader.device.random(32);
    const key = await sealingKeyOf(secret);
    this.#ownRequests.set(left, { secret, name: nameOfKey(key) });
    this.#log.append(
      this.relayChannel.seal(makeKeyRequest(this.#reader, this.#requests.length, key, left)),
    );
  }

  /**
   * Returns true if no announcement needs to be written: no member was ever removed, or the
   * announcement for the latest removal names the key `kept` and is encrypted to every member that
   * has posted a sealing key or a request on the board.
   */
  isSettled(kept: ChannelSecret): boolean {
    const { ledger } = this.#reader;
    const { members, former } = ledger.state.constitution;
    if (former.length === 0) return true;
    const announcement = this.#announcementInForce(kept);
    if (announcement?.left !== former.length || !announcesKey(announcement, kept)) return false;
    return (
      this.#answersAllRequests(announcement) &&
      members
        .filter(({ id }) =>
          this.#lastSealingKeyEvent(id).some(({ hash }) => this.#posted.has(hash)),
        )
        .every(({ id }) =>
          announcement.boxes.some(({ key }) => key === offeredBy(ledger, id)[0]?.name),
        )
    );
  }

  /**
   * Posts this device's sealing key and the membership. A voter also announces the current channel
   * key, or a new one if a removed member knows it. Other members only forward or repeat a voter's
   * announcement.
   */
  async write(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    this.#post(this.#lastSealingKeyEvent(device.id));
    this.postMembership();
    const { voters, former } = ledger.state.constitution;
    if (ledger.state.member(device.id)?.kind === "guardian") await this.#forward(kept);
    if (!voters.some(({ id }) => id === device.id)) return this.#repeatAnnouncement(kept);
    const key = kept.left === former.length ? kept.roomKey : device.random(CHANNEL_KEY_BYTES);
    const notice = await makeNotice(
      this.#reader,
      this.#announcements.length,
      key,
      requesters(this.#reader, this.#requests),
    );
    this.#log.append(this.relayChannel.seal(notice));
  }

  /**
   * Posts the membership votes, so that a member that was offline past the relay's retention learns
   * who may sign key-rotation announcements.
   */
  postMembership(): void {
    const { ledger } = this.#reader;
    this.#post(ledger.events({ session: ledger.account, type: "AdoptConstitution" }));
  }

  /**
   * Returns true if this device has the current channel key, and the relay's log of key rotations
   * does not announce it.
   */
  lacksNotice(kept: ChannelSecret): boolean {
    const { former } = this.#reader.ledger.state.constitution;
    return kept.left === former.length && this.#announcementInForce(kept) === undefined;
  }

  /**
   * Returns true if the channel key has been rotated, this device has the new one, and a member's
   * request for it is unanswered.
   */
  owesKey(kept: ChannelSecret): boolean {
    const { former } = this.#reader.ledger.state.constitution;
    const announcement = this.#announcementInForce(kept);
    return (
      announcement?.left === former.length &&
      announcesKey(announcement, kept) &&
      !this.#answersAllRequests(announcement)
    );
  }

  /**
   * As a guardian, forwards the channel key once to each new device of a recovery that requests it.
   * Other requesters get nothing, since the announcement's author may have removed them.
   */
  async #forward(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    const announcement = this.#announcementInForce(kept);
    if (announcement === undefined || !this.owesKey(kept)) return;
    const sent = this.#forwardsOf(announcement).flatMap(({ from, boxes }) =>
      from === device.id ? boxes : [],
    );
    for (const requester of requesters(this.#reader, this.#requests))
      if (isNewcomer(ledger, requester.to) && sent.every(({ key }) => key !== requester.name))
        this.#log.append(this.relayChannel.seal(await makeForward(this.#reader, kept, requester)));
  }

  /**
   * Returns the notices in which members pass on an announced channel key. They must match its
   * commitment, so a member cannot pass on a different key.
   */
  #forwardsOf({ left, commitment }: ChannelNotice): readonly ChannelNotice[] {
    const { members } = this.#reader.ledger.state.constitution;
    return this.#forwards.filter(
      (one) =>
        one.left === left && one.commitment === commitment && this.#isSignedByOneOf(members, one),
    );
  }

  #answersAllRequests({ boxes }: ChannelNotice): boolean {
    return requesters(this.#reader, this.#requests).every(({ name }) =>
      boxes.some(({ key }) => key === name),
    );
  }

  /** Stores a key-rotation announcement in `lastNotice`, unless it is there already. */
  #save(announcement: ChannelNotice): void {
    if (announcement === this.#savedAnnouncement) return;
    const encoded = encode(announcement);
    if (!equalBytes(encoded, this.#lastNotice?.load()?.encoded ?? new Uint8Array()))
      this.#lastNotice?.save({ encoded });
    this.#savedAnnouncement = announcement;
  }

  /**
   * Posts the stored key-rotation announcement again if the relay has lost it. This is for members
   * without a vote, which cannot sign a new one.
   */
  #repeatAnnouncement(kept: ChannelSecret): void {
    const encoded = this.#lastNotice?.load()?.encoded;
    const announcement = encoded && readNotice(encoded);
    if (encoded === undefined || announcement === undefined || announcement.serial > MAX_REPEATS)
      return;
    if (!announcesKey(announcement, kept) || this.#announcementInForce(kept) !== undefined) return;
    // Post several copies, since a key announcement is valid only if the board (their log) has more
    // announcements than its serial number.
    for (let count = this.#announcements.length; count <= announcement.serial; count += 1)
      this.#log.append(this.relayChannel.seal(encoded));
  }

  #post(events: readonly SignedEvent[]): void {
    for (const { hash, bytes } of events)
      if (!this.#posted.has(hash)) this.#log.append(this.relayChannel.seal(bytes));
  }

  #lastSealingKeyEvent(id: string): readonly SignedEvent[] {
    const { ledger } = this.#reader;
    return recentEvents(ledger, {
      session: ledger.account,
      type: "OfferSealingKey",
      authors: [id],
    }).slice(-1);
  }

  /**
   * Returns the announcement that members follow. Of those signed by a voter, it is the one with
   * the highest `left`, and then the highest `serial`. Announcements for removals that this
   * device's ledger does not show are ignored.
   */
  #announcementInForce(from: ChannelSecret): ChannelNotice | undefined {
    const removedCount = this.#reader.ledger.state.constitution.former.length;
    return this.#announcements
      .filter(({ left }) => left === removedCount || (from.left < left && left < removedCount))
      .toSorted(byPrecedence)
      .find((announcement) => this.#isByVoter(announcement));
  }

  /**
   * Returns true if a voter signed the announcement of a new channel key. If any member could
   * announce, the new device of a recovery could move the guardians to a channel where they would
   * not hear the owner's veto.
   */
  #isByVoter(announcement: ChannelNotice): boolean {
    return this.#isSignedByOneOf(this.#reader.ledger.state.constitution.voters, announcement);
  }

  #isSignedByOneOf(authors: readonly Member[], announcement: ChannelNotice): boolean {
    const author = authors.find(({ id }) => id === announcement.from);
    // Reject a serial beyond the number of key announcements. Otherwise one with the maximum serial
    // could never be superseded.
    if (author === undefined || announcement.serial >= this.#announcements.length) return false;
    return getOrMake(this.#isSigned, announcement, () =>
      isSignedWith(author.signingKey, announcement, this.#reader),
    );
  }
}

function announcesKey({ left, commitment }: ChannelNotice, kept: ChannelSecret): boolean {
  return left === kept.left && commitment === commitmentTo(kept.roomKey);
}
