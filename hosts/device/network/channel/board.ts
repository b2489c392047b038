/**
 * The *board*, a relay log on which an account's devices announce each rotation of their channel
 * key. An announcement (`ChannelNotice`) has the new key encrypted to each remaining member's
 * *sealing key*, a public key that the member publishes. It is numbered by `left`, the count of
 * members removed so far. The board's own key never changes, so a member finds it however long it
 * was offline.
 *
 * This file gets the key for this device, and `announcer.ts` gives it to the others. `kept` is
 * always the channel key that this device has stored, with its `left`.
 */
import { labelled } from "../../../../runtime/crypto/hash.ts";
import { sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import type { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { nameOfKey } from "../../../../runtime/session/sealing/offers.ts";
import type { RelayClient } from "../../../wire/relay-client.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import { Announcer } from "./announcer.ts";
import type { NoticeStore } from "./announcer.ts";
import { BoardLog, announcesKey } from "./board-log.ts";
import { isNewcomer } from "./key-forward.ts";
import { makeKeyRequest } from "./key-request.ts";
import { commitmentTo, openNotice } from "./notice.ts";
import type { ChannelNotice, NoticeReader } from "./notice.ts";
import { RelayChannel } from "./relay-channel.ts";

export interface BoardOptions {
  readonly relay: RelayClient;
  readonly device: Device;
  readonly ledger: MemoryLedger;
  readonly lastNotice?: NoticeStore;
}

export const NOTICES_LOG = "notices";

/** Derives the board's key from the account's first channel key. */
export function firstBoardKey(channelKey: Uint8Array): Uint8Array {
  return labelled("aura/board/v1", channelKey);
}

export class Board {
  /** Carried along as `boardKey` after a rotation. */
  readonly key: Uint8Array;
  readonly relayChannel: RelayChannel;
  readonly announcer: Announcer;
  readonly close: () => void;
  readonly #reader: NoticeReader & Pick<BoardOptions, "ledger">;
  readonly #log: BoardLog;
  /** The temporary sealing key of each request by this device, by its `left`. */
  readonly #ownRequests = new Map<number, { readonly name: string; readonly secret: Uint8Array }>();
  /** The board's events that `nextSecret` has yet to pass to the ledger. They are queued because the disk may be full. */
  readonly #unstored: (readonly Uint8Array[])[] = [];

  constructor(options: BoardOptions, kept: ChannelSecret, onNotice: () => void) {
    const { relay, device, ledger } = options;
    this.key = kept.boardKey ?? firstBoardKey(kept.channelKey);
    this.relayChannel = new RelayChannel(this.key, device.random);
    const logId = this.relayChannel.document(NOTICES_LOG);
    this.#reader = { device, ledger, logId };
    this.#log = new BoardLog(relay.log(logId), this.relayChannel, this.#reader);
    this.announcer = new Announcer(this.#log, this.#reader, options.lastNotice);
    this.close = this.#log.read((events) => {
      if (events.length > 0) this.#unstored.push(events);
      onNotice();
    });
  }

  /**
   * Returns the channel secret to switch to. Returns `undefined` if there is no valid announcement,
   * it names `kept`, or this device cannot decrypt it.
   * @param offered keys from elsewhere, as from a recovery kit. One is used if the announcement names it
   */
  async nextSecret(
    kept: ChannelSecret,
    offered: readonly Uint8Array[] = [],
  ): Promise<ChannelSecret | undefined> {
    for (; this.#unstored[0] !== undefined; this.#unstored.shift())
      this.#reader.ledger.receive(this.#unstored[0], []);
    const announcement = this.#log.inForce(kept);
    if (announcement === undefined) return undefined;
    if (announcesKey(announcement, kept)) {
      this.announcer.save(announcement);
      return undefined;
    }
    const channelKey =
      offered.find((key) => commitmentTo(key) === announcement.commitment) ??
      (await this.#decrypt([announcement, ...this.#log.forwardsOf(announcement)]));
    return channelKey && { channelKey, left: announcement.left, boardKey: this.key };
  }

  /** Returns true if this device is still a member, and the account has announced another key than `kept`. */
  hasMovedFrom(kept: ChannelSecret): boolean {
    const { ledger, device } = this.#reader;
    const announcement = this.#log.inForce(kept);
    return (
      announcement !== undefined &&
      !announcesKey(announcement, kept) &&
      ledger.state.member(device.id) !== undefined
    );
  }

  /** Returns true if a reader of the board could tell that `kept` is a key of the account's channel. */
  hasAnnounced(kept: ChannelSecret): boolean {
    return kept.left === 0 || this.#log.announcements.some((one) => announcesKey(one, kept));
  }

  /** Returns true if this device has announced `kept` in place of another valid key for the same removal. */
  hasReplacedKey(kept: ChannelSecret): boolean {
    const log = this.#log;
    const isRival = (one: ChannelNotice): boolean =>
      one.left === kept.left && !announcesKey(one, kept) && log.isByVoter(one);
    return log.inForce(kept)?.from === this.#reader.device.id && log.announcements.some(isRival);
  }

  /** Asks the other devices for the current channel key, if `kept` is out of date. */
  async requestKey(kept: ChannelSecret): Promise<void> {
    if (!this.hasMovedFrom(kept)) return;
    const { ledger, device } = this.#reader;
    const left = this.#log.removals;
    // A guardian that has left the old channel may lack the sealing key of a recovery's new device.
    if (!this.#ownRequests.has(left) && isNewcomer(ledger, device.id)) this.#log.postSealingKey();
    await this.#request(left);
  }

  /** Returns true if this device has asked for the current channel key, and still lacks it. */
  awaitsKey(kept: ChannelSecret): boolean {
    return this.#ownRequests.size > 0 && this.hasMovedFrom(kept);
  }

  /** Returns the voters that have announced a key for a removal that this device's ledger does not show yet. */
  aheadOfDevice(): readonly string[] {
    const signed = this.#log.later().filter((one) => this.#log.isByVoter(one));
    return [...new Set(signed.map(({ from }) => from))];
  }

  /** Returns the latest announcement for such a removal. Its author is not verified. */
  laterNotice(): ChannelNotice | undefined {
    return this.#log.later().toSorted((a, b) => b.left - a.left || b.serial - a.serial)[0];
  }

  /**
   * Returns the key of `laterNotice`, and requests it if it cannot be decrypted. A removed device
   * may have chosen that key, so use it only for reading.
   */
  async laterKey(): Promise<Uint8Array | undefined> {
    const announcement = this.laterNotice();
    if (announcement === undefined) return undefined;
    const key = await this.#decrypt([announcement]);
    if (key === undefined) await this.#request(announcement.left);
    return key;
  }

  /** Returns the key in the first of the notices that this device can open. */
  async #decrypt(notices: readonly ChannelNotice[]): Promise<Uint8Array | undefined> {
    for (const notice of notices) {
      const key = await openNotice(notice, this.#reader, this.#ownRequests.get(notice.left));
      if (key !== undefined) return key;
    }
    return undefined;
  }

  async #request(left: number): Promise<void> {
    if (this.#ownRequests.has(left)) return;
    const secret = this.#reader.device.random(32);
    const key = await sealingKeyOf(secret);
    this.#ownRequests.set(left, { secret, name: nameOfKey(key) });
    this.#log.append(makeKeyRequest(this.#reader, this.#log.requests.length, key, left));
  }
}
