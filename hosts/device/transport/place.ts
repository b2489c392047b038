/** Where two devices meet. */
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
  readonly connect?: ((url: string) => NegotiatedClient) | undefined;
}

export interface RelayPlace {
  /** Of the relay: it begins with `ws:` or `wss:`, unless the devices have a `relayAdapter`. */
  readonly url: string;
  /** Secret bytes that those who meet there have, and nobody else. Invitation codes fix the field's name. */
  readonly roomKey: Uint8Array;
}

export const CHANNEL_KEY_BYTES = 32;
/** An invitation has the address, and is to be short enough to copy. */
export const MAX_URL_LENGTH = 500;

/** Where an account meets at its relay. */
export interface ChannelSecret {
  /** 32 secret bytes that all members of the account have, and nobody else. Stored and sent under this name. */
  readonly roomKey: Uint8Array;
  /** How many had left the account when it came here. Those who have left since know the secret. */
  readonly left: number;
  /** The secret of the account's notices. Absent in its first relay channel: it is a hash of that one's. */
  readonly boardKey?: Uint8Array | undefined;
}

export type AccountPlace = RelayPlace & ChannelSecret;

export const channelSecretFields = {
  roomKey: bytes(CHANNEL_KEY_BYTES),
  left: integer({ min: 0 }),
  boardKey: optional(bytes(CHANNEL_KEY_BYTES)),
};

/** @throws ProtocolError `InvalidInput` for an address that the device could not connect to */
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

/** Never quotes the URL, which contains the relay's token. */
export function invalidAddress(reason?: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: reason === undefined ? "invalid relay URL" : `invalid relay URL: ${reason}`,
    todo: "Use the ws:// or wss:// URL printed by `aura relay`, or pass `relayAdapter`",
  });
}
