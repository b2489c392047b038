/**
 * Announcements that an account has moved to another relay, from which its other members learn the
 * new URL. They are encrypted with the current key of the account's relay channel, so a removed
 * device does not learn that URL. They are signed by a voter (a device with a vote on the account's
 * membership), so a guardian cannot redirect the account.
 *
 * A move from URL A to URL B posts a `departure` at A and an `arrival` at B. A member that reads
 * only the departure goes to B. If A and B lead to the same relay, members read both announcements.
 * Those that use A then change to B, and those that reach the relay by a third URL stay.
 *
 * The arrival normally comes first. A *return*, to a relay that the account has left, is the
 * exception: there it overrides the earlier departure, and so would hold readers at outdated
 * records. It is posted only once a voter has followed the return, and has uploaded the records.
 */
import { labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { bytes, fits, integer, oneOf, record, text } from "../../../../runtime/schema.ts";
import type { RelayClient } from "../../../wire/relay-client.ts";
import type { RelayChannel } from "./relay-channel.ts";

export interface Move {
  readonly version: 2;
  readonly author: string;
  /**
   * An account that moves posts a `departure` at its old relay. The new relay gets an `arrival`,
   * which overrides an earlier move away from it.
   */
  readonly kind: "departure" | "arrival";
  /** Orders the announced moves between relays. The one with the highest serial is in force. */
  readonly serial: number;
  /** A hash of the old relay's URL. */
  readonly from: string;
  /** The new relay's URL. */
  readonly to: string;
  readonly signature: Uint8Array;
}

type Route = Pick<Move, "serial" | "from" | "to">;

const schema = record<Move>({
  version: oneOf(2),
  author: text({ max: 64 }),
  kind: oneOf("departure", "arrival"),
  serial: integer({ min: 0 }),
  from: text({ max: 64 }),
  to: text({ max: 500 }),
  signature: bytes(64),
});

interface MovesOptions {
  readonly relay: RelayClient;
  readonly relayChannel: RelayChannel;
  readonly device: Device;
  readonly ledger: Ledger;
  /** The departure that has led this device here. It outranks this relay's earlier announcements. */
  readonly followed?: Move | undefined;
}

export const MOVES_LOG = "moves";

/** The announcements in one relay log. */
export class MoveList {
  /** The id of that log. */
  readonly channel: string;
  readonly #ledger: Ledger;
  readonly #moves: Move[];
  readonly #isSigned = new Map<Move, boolean>();

  constructor(ledger: Ledger, channel: string, followed?: Move) {
    this.#ledger = ledger;
    this.#moves = followed === undefined ? [] : [followed];
    this.channel = channel;
  }

  /** Adds the log's decrypted messages. Returns true if the list then has any announcement. */
  add(messages: readonly Uint8Array[]): boolean {
    for (const message of messages) {
      const reading = readCbor(message, { maxBytes: 4096, maxDepth: 1 });
      if (reading.ok && fits(schema, reading.value)) this.#moves.push(reading.value);
    }
    return this.#moves.length > 0;
  }

  /**
   * Returns the URL to move to for a device that reached this relay at `url`, or `undefined` if it
   * should stay.
   */
  destination(url: string): string | undefined {
    return this.departure(url)?.to;
  }

  /** Returns the announcement that gives the `destination`. */
  departure(url: string): Move | undefined {
    const moves = this.validMoves();
    if (moves[0]?.to === url) return undefined;
    // A device normally follows an announced move away from this relay. If this relay has the
    // arrival announcement too, the old and new URLs lead to the same relay. Then only a device at
    // a URL that was moved away from switches.
    const applies = !this.latest("arrival") || moves.some(({ from }) => from === hashUrl(url));
    return applies ? this.latest("departure") : undefined;
  }

  /** Encodes an announcement for this log. */
  sign(device: Device, kind: Move["kind"], { serial, from, to }: Route): Uint8Array {
    const move = { version: 2, author: device.id, kind, serial, from, to } as const;
    const signature = signatures.sign(device.signing.secretKey, this.signedBytes(move));
    return encode({ ...move, signature });
  }

  /** Returns this kind of announcement of the latest move, if the list has it. */
  protected latest(wanted: Move["kind"]): Move | undefined {
    const moves = this.validMoves();
    const [last] = moves;
    return moves.find(
      ({ kind, serial, to }) => kind === wanted && serial === last?.serial && to === last.to,
    );
  }

  /** True if the latest move has only a departure here, so it leads away from this relay by any URL. */
  get isLeft(): boolean {
    return this.latest("departure") !== undefined && this.latest("arrival") === undefined;
  }

  /**
   * Returns the announcements of a move to another relay that a current voter has signed, latest
   * first.
   */
  protected validMoves(): readonly Move[] {
    const { voters } = this.#ledger.state.constitution;
    return this.#moves
      .filter((move) => {
        const key = voters.find(({ id }) => id === move.author)?.signingKey;
        return (
          key !== undefined &&
          getOrMake(this.#isSigned, move, () =>
            signatures.verify(key, this.signedBytes(move), move.signature),
          )
        );
      })
      .toSorted((a, b) => b.serial - a.serial || (a.to < b.to ? -1 : 1));
  }

  protected signedBytes({ author, kind, serial, from, to }: Omit<Move, "signature">): Uint8Array {
    return labelled("aura/relay-move/v1", this.channel, encode({ author, kind, serial, from, to }));
  }
}

/** Follows a relay channel's announcements, and makes this device's. */
export class Moves extends MoveList {
  readonly close: () => void;
  readonly #options: MovesOptions;
  #hasPostedArrival = false;

  constructor(options: MovesOptions, onChange: () => void) {
    const { relay, relayChannel, ledger, followed } = options;
    super(ledger, relayChannel.document(MOVES_LOG), followed);
    this.#options = options;
    this.close = relay.log(this.channel).read((messages) => {
      if (this.add(messages.flatMap((sealed) => relayChannel.open(sealed) ?? []))) onChange();
    });
  }

  /** True if this device has followed a return, and this relay still sends its readers away. */
  get isReturning(): boolean {
    const [last, ...earlier] = this.validMoves();
    return last === this.#options.followed && earlier.length > 0 && this.isLeft;
  }

  /** Posts the arrival of a return, in case its author has stopped. Only a voter's counts. */
  completeReturn(): void {
    const { relay, ledger, device, followed } = this.#options;
    const isVoter = ledger.state.constitution.voters.some(({ id }) => id === device.id);
    if (followed === undefined || !isVoter || this.#hasPostedArrival) return;
    this.#hasPostedArrival = true;
    relay.log(this.channel).append(this.#seal("arrival", followed));
  }

  /** Returns a message that announces nothing, to test whether a relay stores this log. */
  probe(): Uint8Array {
    return this.#options.relayChannel.seal(encode(null));
  }

  /** Returns true if these encrypted messages, from another relay, show that the account has left that. */
  hasLeft(messages: readonly Uint8Array[]): boolean {
    const { ledger, relayChannel } = this.#options;
    const there = new MoveList(ledger, this.channel);
    there.add(messages.flatMap((sealed) => relayChannel.open(sealed) ?? []));
    return there.isLeft;
  }

  /**
   * Builds the signed, encrypted announcements of the account's move, for the old relay and the new
   * one.
   */
  announce(from: string, to: string, epoch: number): Readonly<Record<Move["kind"], Uint8Array>> {
    const serial = Math.max(epoch, (this.validMoves()[0]?.serial ?? 0) + 1);
    const move = { serial, from: hashUrl(from), to };
    return { departure: this.#seal("departure", move), arrival: this.#seal("arrival", move) };
  }

  #seal(kind: Move["kind"], move: Route): Uint8Array {
    const { device, relayChannel } = this.#options;
    return relayChannel.seal(this.sign(device, kind, move));
  }
}

function hashUrl(url: string): string {
  return toHex(labelled("aura/relay-url/v1", url));
}
