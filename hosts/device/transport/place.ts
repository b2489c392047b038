/** The types that describe how to reach a relay channel, and the validation of relay URLs. */
import type { NetworkAdapterInterface } from "@automerge/automerge-repo/slim";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { bytes, integer, optional } from "../../../runtime/schema.ts";
import type { AfterWriting } from "../../../runtime/platform/files.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";

/** How a device connects to a relay. */
export interface RelayAccess {
  /**
   * Replaces the WebSocket to the relay with an automerge-repo network adapter, such as a `MessageChannel` to a worker.
   * It must return a new adapter at each call.
   */
  readonly relayAdapter?: ((address: string) => NetworkAdapterInterface) | undefined;
  /** Holds outgoing messages back until earlier writes are durable. By default, they are sent at once. */
  readonly afterWriting?: AfterWriting;
  /** Replaces the WebSocket client. */
  readonly connect?: ((url: string, afterWriting?: AfterWriting) => NegotiatedClient) | undefined;
}

/** The address of a relay channel: the relay's URL and the channel's key. */
export interface RelayPlace {
  /** The relay's URL. It begins with `ws:` or `wss:`, unless the devices have a `relayAdapter`. */
  readonly url: string;
  /** The relay channel's secret key. */
  readonly channelKey: Uint8Array;
}

export const CHANNEL_KEY_BYTES = 32;
/** The longest relay URL. An invitation code contains the URL, and must be short enough to copy. */
export const MAX_URL_LENGTH = 500;

/** The keys of an account's current relay channel. */
export interface ChannelSecret {
  /** The channel's 32-byte key, which only the account's members have. */
  readonly channelKey: Uint8Array;
  /**
   * The number of members that had been removed when this key was introduced. Members removed since
   * then know the key.
   */
  readonly left: number;
  /**
   * The permanent key of the board, where key rotations are announced. Absent before the first
   * rotation, when it is derived from `channelKey`.
   */
  readonly boardKey?: Uint8Array | undefined;
}

/** The address of an account's relay channel, with the state of its key rotation. */
export type AccountPlace = RelayPlace & ChannelSecret;

interface Keyed {
  readonly channelKey: Uint8Array;
}

/** A value as stored records, messages and invitation codes have it: they call the channel key `roomKey`. */
export type Encoded<Value extends Keyed> = Omit<Value, "channelKey"> & {
  readonly roomKey: Uint8Array;
};

export const encodedKeyField = { roomKey: bytes(CHANNEL_KEY_BYTES) };

export const encodedSecretFields = {
  ...encodedKeyField,
  left: integer({ min: 0 }),
  boardKey: optional(bytes(CHANNEL_KEY_BYTES)),
};

export function toEncoded<Value extends Keyed>({ channelKey, ...rest }: Value): Encoded<Value> {
  return { ...rest, roomKey: channelKey };
}

export function fromEncoded<Value extends Encoded<Keyed>>({
  roomKey,
  ...rest
}: Value): Omit<Value, "roomKey"> & Keyed {
  return { ...rest, channelKey: roomKey };
}

/**
 * Checks a relay URL's scheme and length.
 * @throws ProtocolError `InvalidInput` for an address that the device could not connect to
 */
export function requireAddress(url: string, { relayAdapter }: RelayAccess): void {
  const isWebSocket = URL.canParse(url) && /^wss?:$/.test(new URL(url).protocol);
  if (url.length <= MAX_URL_LENGTH && (isWebSocket || relayAdapter !== undefined)) return;
  if (url.length > MAX_URL_LENGTH)
    throw invalidAddress(`it is longer than ${MAX_URL_LENGTH} characters`);
  throw invalidAddress(
    /^wss?:\/\/[^[/]*:[^/]*:/.test(url)
      ? "an IPv6 address needs brackets, as in ws://[::1]:4711"
      : /^wss?:/i.test(url)
        ? "its host or port is malformed"
        : "it does not begin with ws:// or wss://",
  );
}

/**
 * Builds the error for an invalid relay URL. It never quotes the URL, which contains the relay's
 * token.
 */
export function invalidAddress(reason?: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: reason === undefined ? "invalid relay URL" : `invalid relay URL: ${reason}`,
    todo: "Use the ws:// or wss:// URL printed by `aura relay`, or pass `relayAdapter`",
  });
}
