/**
 * The notices of an account: they say in which relay channel it meets. The board never moves, so a member finds it
 * however long it was off. Those who have left can read and write there, too: so beside the notices are the votes that
 * say who they are.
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
import { commitmentTo, isSignedWith, makeNotice, openNotice, readNotice } from "./notice.ts";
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
  /** The announcement of the channel key that this device uses. */
  readonly lastNotice?: PositionStore<{ readonly encoded: Uint8Array }>;
}

/** More announcements than this before the last one are junk. */
const MAX_REPEATS = 64;

export class Board {
  readonly #reader: NoticeReader & Pick<BoardOptions, "ledger">;
  readonly #key: Uint8Array;
  /** Its key never changes. */
  readonly relayChannel: RelayChannel;
  readonly #log: RelayLog;
  readonly #lastNotice: BoardOptions["lastNotice"];
  #saved: ChannelNotice | undefined;
  readonly #notices: ChannelNotice[] = [];
  readonly #forwards: ChannelNotice[] = [];
  readonly #requests: KeyRequest[] = [];
  /** This device's requests, by the number of former members. */
  readonly #requested = new Map<number, { readonly name: string; readonly secret: Uint8Array }>();
  readonly #isSigned = new Map<ChannelNotice, boolean>();
  /** Hashes of the events that are here. */
  readonly #posted = new Set<string>();
  /** Those that the ledger is given at the next look: its disk may be full. */
  readonly #unstored: (readonly Uint8Array[])[] = [];
  /** Hears no more notices. */
  readonly close: () => void;

  constructor(options: BoardOptions, secret: ChannelSecret, onNotice: () => void) {
    const { relay, device, ledger } = options;
    this.#lastNotice = options.lastNotice;
    this.#key = secret.boardKey ?? labelled("aura/board/v1", secret.roomKey);
    this.relayChannel = new RelayChannel(this.#key, device.random);
    this.#reader = { device, ledger, logId: this.relayChannel.document("notices") };
    this.#log = relay.log(this.#reader.logId);
    this.close = this.#log.read((letters) => {
      const events: Uint8Array[] = [];
      for (const opened of letters.flatMap((sealed) => this.relayChannel.open(sealed) ?? [])) {
        const notice = readNotice(opened);
        const request = readKeyRequest(opened);
        const forward = readForward(opened);
        if (notice !== undefined) this.#notices.push(notice);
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
   * Where to go from a relay channel; nothing where the notice that holds names that one, or cannot be opened, or there
   * is none.
   */
  async direction(from: ChannelSecret): Promise<ChannelSecret | undefined> {
    for (; this.#unstored[0] !== undefined; this.#unstored.shift())
      this.#reader.ledger.receive(this.#unstored[0], []);
    const said = this.#holding(from);
    if (said === undefined) return undefined;
    if (isOf(said, from)) {
      this.#save(said);
      return undefined;
    }
    for (const one of [said, ...this.#forwarded(said)]) {
      const key = await openNotice(one, this.#reader, this.#requested.get(said.left));
      if (key !== undefined) return { roomKey: key, left: said.left, boardKey: this.#key };
    }
    return undefined;
  }

  /** Whether the account, of which this device is still a member, uses another channel key. */
  hasMovedFrom(kept: ChannelSecret): boolean {
    const { ledger, device } = this.#reader;
    const said = this.#holding(kept);
    return said !== undefined && !isOf(said, kept) && ledger.state.member(device.id) !== undefined;
  }

  /** The voters that have announced a rotation for a removal that this device has not adopted. */
  aheadOfDevice(): readonly string[] {
    const gone = this.#reader.ledger.state.constitution.former.length;
    const later = this.#notices.filter((said) => said.left > gone && this.#isGood(said));
    return [...new Set(later.map(({ from }) => from))];
  }

  /** The last such announcement by any author, unverified. */
  laterNotice(): ChannelNotice | undefined {
    const gone = this.#reader.ledger.state.constitution.former.length;
    return this.#notices
      .filter(({ left }) => left > gone)
      .toSorted((a, b) => b.left - a.left || b.serial - a.serial)[0];
  }

  /** Its key, which this device asks for if need be. A removed device may have chosen it, so it is only for reading. */
  async laterKey(): Promise<Uint8Array | undefined> {
    const said = this.laterNotice();
    if (said === undefined) return undefined;
    const key = await openNotice(said, this.#reader, this.#requested.get(said.left));
    if (key === undefined) await this.#request(said.left);
    return key;
  }

  /** Whether this device has asked for the current channel key, and still lacks it. */
  awaitsKey(kept: ChannelSecret): boolean {
    return this.#requested.size > 0 && this.hasMovedFrom(kept);
  }

  /** Whether this device has announced the current channel key in place of another one. */
  hasReplacedKey(kept: ChannelSecret): boolean {
    return (
      this.#holding(kept)?.from === this.#reader.device.id &&
      this.#notices.some(
        (said) => said.left === kept.left && !isOf(said, kept) && this.#isGood(said),
      )
    );
  }

  /** Asks the other devices for the current channel key, if this is not it. */
  async requestKey(kept: ChannelSecret): Promise<void> {
    if (!this.hasMovedFrom(kept)) return;
    const { ledger, device } = this.#reader;
    const left = ledger.state.constitution.former.length;
    // A guardian that has left the old channel may lack this device's last offer.
    if (!this.#requested.has(left) && isNewcomer(ledger, device.id))
      this.#post(this.#lastOffer(device.id));
    await this.#request(left);
  }

  async #request(left: number): Promise<void> {
    if (this.#requested.has(left)) return;
    const secret = this.#reader.device.random(32);
    const key = await sealingKeyOf(secret);
    this.#requested.set(left, { secret, name: nameOfKey(key) });
    this.#log.append(
      this.relayChannel.seal(makeKeyRequest(this.#reader, this.#requests.length, key, left)),
    );
  }

  /** Whether nobody who has left knows the relay channel, and the board leads all to it who have posted their key. */
  isSettled(kept: ChannelSecret): boolean {
    const { ledger } = this.#reader;
    const { members, former } = ledger.state.constitution;
    if (former.length === 0) return true;
    const said = this.#holding(kept);
    if (said?.left !== former.length || !isOf(said, kept)) return false;
    return (
      this.#answersAll(said) &&
      members
        .filter(({ id }) => this.#lastOffer(id).some(({ hash }) => this.#posted.has(hash)))
        .every(({ id }) => said.boxes.some(({ key }) => key === offeredBy(ledger, id)[0]?.name))
    );
  }

  /**
   * Posts this device's sealing key. One that has a vote writes a notice, too: of the relay channel that it is in, or
   * of a new one where somebody who has left knows that. Other members only forward or repeat a voter's.
   */
  async write(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    this.#post(this.#lastOffer(device.id));
    this.postMembership();
    const { voters, former } = ledger.state.constitution;
    if (ledger.state.member(device.id)?.kind === "guardian") await this.#forward(kept);
    if (!voters.some(({ id }) => id === device.id)) return this.#repeatNotice(kept);
    const key = kept.left === former.length ? kept.roomKey : device.random(CHANNEL_KEY_BYTES);
    const notice = await makeNotice(
      this.#reader,
      this.#notices.length,
      key,
      requesters(this.#reader, this.#requests),
    );
    this.#log.append(this.relayChannel.seal(notice));
  }

  /** Lets a member that was offline past the relay's retention learn who may sign announcements. */
  postMembership(): void {
    const { ledger } = this.#reader;
    this.#post(ledger.events({ session: ledger.account, type: "AdoptConstitution" }));
  }

  /** Whether this device has the current channel key, and the board does not announce it. */
  lacksNotice(kept: ChannelSecret): boolean {
    const { former } = this.#reader.ledger.state.constitution;
    return kept.left === former.length && this.#holding(kept) === undefined;
  }

  /** Whether the channel key has been rotated, this device has the new one, and a member waits for it. */
  owesKey(kept: ChannelSecret): boolean {
    const { former } = this.#reader.ledger.state.constitution;
    const said = this.#holding(kept);
    return said?.left === former.length && isOf(said, kept) && !this.#answersAll(said);
  }

  /** Answers each newcomer's request once. Any other requester may be a device that the announcer has removed. */
  async #forward(kept: ChannelSecret): Promise<void> {
    const { ledger, device } = this.#reader;
    const said = this.#holding(kept);
    if (said === undefined || !this.owesKey(kept)) return;
    const sent = this.#forwarded(said).flatMap(({ from, boxes }) =>
      from === device.id ? boxes : [],
    );
    for (const requester of requesters(this.#reader, this.#requests))
      if (isNewcomer(ledger, requester.to) && sent.every(({ key }) => key !== requester.name))
        this.#log.append(this.relayChannel.seal(await makeForward(this.#reader, kept, requester)));
  }

  /** The members' forwards of the announced key. Its commitment keeps them from passing on another. */
  #forwarded({ left, commitment }: ChannelNotice): readonly ChannelNotice[] {
    const { members } = this.#reader.ledger.state.constitution;
    return this.#forwards.filter(
      (one) => one.left === left && one.commitment === commitment && this.#isFrom(members, one),
    );
  }

  #answersAll({ boxes }: ChannelNotice): boolean {
    return requesters(this.#reader, this.#requests).every(({ name }) =>
      boxes.some(({ key }) => key === name),
    );
  }

  #save(said: ChannelNotice): void {
    if (said === this.#saved) return;
    const encoded = encode(said);
    if (!equalBytes(encoded, this.#lastNotice?.load()?.encoded ?? new Uint8Array()))
      this.#lastNotice?.save({ encoded });
    this.#saved = said;
  }

  /** Only a voter can sign an announcement. If the relay has lost it, the others post the one that they have. */
  #repeatNotice(kept: ChannelSecret): void {
    const encoded = this.#lastNotice?.load()?.encoded;
    const said = encoded && readNotice(encoded);
    if (encoded === undefined || said === undefined || said.serial > MAX_REPEATS) return;
    if (!isOf(said, kept) || this.#holding(kept) !== undefined) return;
    // An announcement counts only on a board that has more of them than its serial.
    for (let count = this.#notices.length; count <= said.serial; count += 1)
      this.#log.append(this.relayChannel.seal(encoded));
  }

  #post(events: readonly SignedEvent[]): void {
    for (const { hash, bytes } of events)
      if (!this.#posted.has(hash)) this.#log.append(this.relayChannel.seal(bytes));
  }

  #lastOffer(id: string): readonly SignedEvent[] {
    const { ledger } = this.#reader;
    return recentEvents(ledger, {
      session: ledger.account,
      type: "OfferSealingKey",
      authors: [id],
    }).slice(-1);
  }

  /** The latest of the latest departure that this device has heard of: all members see the same one there. */
  #holding(from: ChannelSecret): ChannelNotice | undefined {
    const gone = this.#reader.ledger.state.constitution.former.length;
    return this.#notices
      .filter(({ left }) => left === gone || (from.left < left && left < gone))
      .toSorted(
        (a, b) => b.left - a.left || b.serial - a.serial || (a.commitment < b.commitment ? -1 : 1),
      )
      .find((said) => this.#isGood(said));
  }

  /** Of a device with a vote: else whoever asks for a recovery could lead the guardians away from those who can veto it. */
  #isGood(said: ChannelNotice): boolean {
    return this.#isFrom(this.#reader.ledger.state.constitution.voters, said);
  }

  #isFrom(authors: readonly Member[], said: ChannelNotice): boolean {
    const author = authors.find(({ id }) => id === said.from);
    // No notice could come after one with the highest of all numbers.
    if (author === undefined || said.serial >= this.#notices.length) return false;
    return getOrMake(this.#isSigned, said, () =>
      isSignedWith(author.signingKey, said, this.#reader),
    );
  }
}

function isOf({ left, commitment }: ChannelNotice, kept: ChannelSecret): boolean {
  return left === kept.left && commitment === commitmentTo(kept.roomKey);
}
