/**
 * Lets a guardian *forward* the relay channel's key to a recovery's new device. A new key is
 * normally sealed (encrypted) to each member in an announcement, a `ChannelNotice`. The voter that
 * last rotated the key did not know the new device, and so left it out. A forward is such an
 * announcement inside a wrapper, so that no release mistakes it for a rotation.
 */
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { bytes, fits, oneOf, record } from "../../../../runtime/schema.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { ChannelSecret } from "../../transport/place.ts";
import { lastOfferOf, readNotice, sealNotice } from "./notice.ts";
import type { ChannelNotice, NoticeReader, Recipient } from "./notice.ts";

const schema = record({ version: oneOf(2), forwarded: bytes() });

/**
 * Returns true if a recovery has admitted the device, and has not given it a vote yet. Guardians
 * forward the channel key only to such a device.
 */
export function isNewcomer({ state }: Ledger, id: string): boolean {
  return (
    state.member(id)?.kind === "device" &&
    state.constitution.voters.every((voter) => voter.id !== id)
  );
}

/**
 * Builds a message that forwards the channel key. The key is sealed both to the request's temporary
 * key, which does not survive a restart, and to the last sealing key that the requester has
 * published on the ledger.
 * @param reader the forwarding guardian, which signs the message
 * @param requester the new device's id, with the temporary public key from its `KeyRequest`
 */
export async function makeForward(
  reader: NoticeReader,
  { left, channelKey }: ChannelSecret,
  requester: Recipient,
): Promise<Uint8Array> {
  const recipients = [...lastOfferOf(reader.ledger, requester.to), requester];
  // `left` identifies the key by the number of removals before it. The serial only ranks rival
  // rotations, so a forward has none.
  const forwarded = await sealNotice(reader, { left, serial: 0 }, channelKey, recipients);
  return encode({ version: 2, forwarded });
}

/**
 * Returns the announcement inside a forward, without checking its signature, or `undefined` for any
 * other message.
 */
export function readForward(encoded: Uint8Array): ChannelNotice | undefined {
  const reading = readCbor(encoded, { maxBytes: 8192, maxDepth: 1 });
  return reading.ok && fits(schema, reading.value)
    ? readNotice(reading.value.forwarded)
    : undefined;
}
