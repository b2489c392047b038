/**
 * Announcements that an account has moved to another relay, from which its other members learn the
 * new URL. They are encrypted with the current key of the account's relay channel, so a removed
 * device does not learn that URL. They are signed by a voter (a device with a vote on the account's
 * membership), so a guardian cannot redirect the account.
 *
 * A move from URL A to URL B posts a `departure` at A and an `arrival` at B. A member that reads
 * only the departure goes to B. If A and B lead to the same relay, members read both announcements.
 * Those that use A then change to B, and those that reach the relay by a third URL stay.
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

interface Move {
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
}

export const MOVES_LOG = "moves";

/** The announcements in one relay log. */
export class MoveList {
  /** The id of that log. */
  readonly channel: string;
  readonly #ledger: Ledger;
  readonly #moves: Move[] = [];
  readonly #isSigned = new Map<Move, boolean>();

  constructor(ledger: Ledger, channel: string) {
    this.#ledger = ledger;
    this.channel = channel;
  }

  /** Takes decrypted messages of the log. Returns true if it has any announcement. */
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
    const moves = this.validMoves();
    const [last] = moves;
    if (last === undefined || last.to === url) return undefined;
    const has = (wanted: Move["kind"]): boolean =>
      moves.some(
        ({ kind, serial, to }) => kind === wanted && serial === last.serial && to === last.to,
      );
    // A device normally follows an announced move away from this relay. If this relay has the
    // arrival announcement too, the old and new URLs lead to the same relay. Then only a device at
    // a URL that was moved away from switches.
    const applies = !has("arrival") || moves.some(({ from }) => from === hashUrl(url));
    return has("departure") && applies ? last.to : undefined;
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

  constructor(options: MovesOptions, onChange: () => void) {
    const { relay, relayChannel, ledger } = options;
    super(ledger, relayChannel.document(MOVES_LOG));
    this.#options = options;
    this.close = relay.log(this.channel).read((messages) => {
      if (this.add(messages.flatMap((sealed) => relayChannel.open(sealed) ?? []))) onChange();
    });
  }

  /**
   * Builds the signed, encrypted announcements of the account's move, for the old relay and the new
   * one.
   */
  announce(from: string, to: string, epoch: number): Readonly<Record<Move["kind"], Uint8Array>> {
    const { device, relayChannel } = this.#options;
    const serial = Math.max(epoch, (this.validMoves()[0]?.serial ?? 0) + 1);
    const seal = (kind: Move["kind"]): Uint8Array => {
      const move = {
        version: 2,
        author: device.id,
        kind,
        serial,
        from: hashUrl(from),
        to,
      } as const;
      const signature = signatures.sign(device.signing.secretKey, this.signedBytes(move));
      return relayChannel.seal(encode({ ...move, signature }));
    };
    return { departure: seal("departure"), arrival: seal("arrival") };
  }
}

function hashUrl(url: string): string {
  return toHex(labelled("aura/relay-url/v1", url));
}
