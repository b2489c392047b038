/** Where two devices meet. */
import { bytes, integer, optional, record, text } from "../../runtime/schema.ts";

export interface RelayPlace {
  /** Of the relay: it begins with `ws:` or `wss:`. */
  readonly url: string;
  /** Secret bytes that those who meet there have, and nobody else. */
  readonly roomKey: Uint8Array;
}

export const ROOM_KEY_BYTES = 32;
/** An invitation has the address, and is to be short enough to copy. */
export const MAX_URL_LENGTH = 500;

/** Where an account meets at its relay. */
export interface RoomSecret {
  /** 32 secret bytes that all members of the account have, and nobody else. */
  readonly roomKey: Uint8Array;
  /** How many had left the account when it came here. Those who have left since know the secret. */
  readonly left: number;
  /** The secret of the account's notices. Absent in its first room: it is a hash of that one's. */
  readonly boardKey?: Uint8Array | undefined;
}

export const roomFields = {
  roomKey: bytes(ROOM_KEY_BYTES),
  left: integer({ min: 0 }),
  boardKey: optional(bytes(ROOM_KEY_BYTES)),
};

export const relayPlace = record<RelayPlace>({
  url: text({ max: MAX_URL_LENGTH }),
  roomKey: bytes(ROOM_KEY_BYTES),
});
