/**
 * The announcement (notice) of a new relay channel key, after a member that knew the old key has
 * been removed. Each member publishes (*offers*) sealing keys on the ledger. The new key is sealed
 * to each member's latest one, whose secret a device keeps however long it is offline.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { labelled, lengthPrefixed, toHex } from "../../../../runtime/crypto/hash.ts";
import { open, seal, sealingKeyOf } from "../../../../runtime/crypto/hpke.ts";
import { signatures } from "../../../../runtime/crypto/signature.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import type { Device } from "../../../../runtime/event/device.ts";
import { secretOfKey } from "../../../../runtime/event/sealed.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { bytes, fits, integer, list, record, text } from "../../../../runtime/schema.ts";
import { offeredBy } from "../../../../runtime/session/sealing/offers.ts";
import { CHANNEL_KEY_BYTES } from "../../transport/place.ts";

/** The new channel key, encrypted to one recipient. */
interface Box {
  /**
   * The recipient's device id. `key` is the name of the sealing key that this box is encrypted to.
   */
  readonly to: string;
  readonly key: string;
  readonly sealed: Uint8Array;
}

interface NoticeBody {
  /** The author's device id. */
  readonly from: string;
  /** The number of members removed from the account so far. None of them is a recipient. */
  readonly left: number;
  /**
   * The number of announcements that the author had seen. Of two announcements, the one with the
   * higher serial wins.
   */
  readonly serial: number;
  /** A hash of the new key, so that the author cannot give different keys to different members. */
  readonly commitment: string;
  readonly boxes: readonly Box[];
}

export interface ChannelNotice extends NoticeBody {
  readonly signature: Uint8Array;
}

const INFO = "aura/notice/v2";
const MAX_BOXES = 64;
/**
 * The name of the sealing key that derives from a device's identity, so that every backup of the
 * device has it.
 */
const IDENTITY_KEY_NAME = "identity";
const LIMITS = { maxBytes: 1 << 17, maxDepth: 4 };
const notice = record<ChannelNotice>({
  from: text({ max: 64 }),
  left: integer({ min: 1 }),
  serial: integer({ min: 0 }),
  commitment: text({ max: 64 }),
  boxes: list(
    record<Box>({ to: text({ max: 64 }), key: text({ max: 64 }), sealed: bytes({ max: 2048 }) }),
    { max: MAX_BOXES },
  ),
  signature: bytes(64),
});

/**
 * The context for signing and reading announcements of a new relay channel key. `logId` identifies
 * the relay log that holds them, to which signatures are bound.
 */
export interface NoticeReader {
  readonly device: Device;
  readonly ledger: Ledger;
  readonly logId: string;
}

/**
 * A recipient of a new relay channel key: its device id, its public encryption key and that key's
 * name.
 */
export interface Recipient {
  readonly to: string;
  readonly key: Uint8Array;
  readonly name: string;
}

/**
 * Builds an announcement of the channel key `plaintext` for all members that have offered a sealing
 * key, and for `requesters`.
 */
export async function makeNotice(
  reader: NoticeReader,
  serial: number,
  plaintext: Uint8Array,
  requesters: readonly Recipient[] = [],
): Promise<Uint8Array> {
  const { device, ledger } = reader;
  const { members, former, voters } = ledger.state.constitution;
  const offers = members.flatMap(({ id }) => lastOfferOf(ledger, id));
  // A sole device also seals the channel key to its identity key, since nobody could answer its key
  // request after a restore from an older backup.
  const own =
    voters.length === 1
      ? [
          {
            to: device.id,
            key: await sealingKeyOf(identitySealingSecret(device)),
            name: IDENTITY_KEY_NAME,
          },
        ]
      : [];
  return sealNotice(reader, { left: former.length, serial }, plaintext, [
    ...offers,
    ...requesters,
    ...own,
  ]);
}

/**
 * Returns the member's latest sealing key as a recipient, or an empty list if it has offered none.
 */
export function lastOfferOf(ledger: Ledger, to: string): readonly Recipient[] {
  return offeredBy(ledger, to)
    .slice(0, 1)
    .map((offer) => ({ ...offer, to }));
}

/**
 * Builds a signed announcement of a new relay channel key, encrypted to exactly these recipients.
 */
export async function sealNotice(
  { device, ledger, logId }: NoticeReader,
  { left, serial }: Pick<ChannelNotice, "left" | "serial">,
  plaintext: Uint8Array,
  recipients: readonly Recipient[],
): Promise<Uint8Array> {
  const { random, id: from } = device;
  const about = { from, left, serial, commitment: commitmentTo(plaintext) };
  const boxes: Box[] = [];
  for (const { to, key, name } of recipients.slice(0, MAX_BOXES)) {
    const aad = aadOf(logId, about, to);
    const sealing = { recipient: key, info: INFO, aad, plaintext, entropy: random(64) };
    // A recipient with a malformed key gets an empty box, so that it cannot block the announcement.
    const sealed = (await seal(sealing).catch(ignoreInvalid)) ?? new Uint8Array();
    boxes.push({ to, key: name, sealed });
  }
  const body = { ...about, boxes };
  const signature = signatures.sign(device.signing.secretKey, signedBytes(ledger, logId, body));
  return encode({ ...body, signature });
}

export function readNotice(encoded: Uint8Array): ChannelNotice | undefined {
  const reading = readCbor(encoded, LIMITS);
  return reading.ok && fits(notice, reading.value) ? reading.value : undefined;
}

/** Orders announcements so that the one that members follow comes first. */
export function byPrecedence(a: ChannelNotice, b: ChannelNotice): number {
  return b.left - a.left || b.serial - a.serial || (a.commitment < b.commitment ? -1 : 1);
}

export function isSignedWith(
  key: Uint8Array,
  body: ChannelNotice,
  { ledger, logId }: Omit<NoticeReader, "device">,
): boolean {
  return signatures.verify(key, signedBytes(ledger, logId, body), body.signature);
}

/**
 * Decrypts the announced channel key. Returns `undefined` if it was not sealed to a key that this
 * device still has, or does not match the commitment.
 */
export async function openNotice(
  body: ChannelNotice,
  { device, logId }: NoticeReader,
  requested?: { readonly name: string; readonly secret: Uint8Array },
): Promise<Uint8Array | undefined> {
  const boxes = body.boxes.filter(({ to }) => to === device.id);
  const known = [
    requested ?? [],
    { name: IDENTITY_KEY_NAME, secret: identitySealingSecret(device) },
  ]
    .flat()
    .find(({ name }) => boxes.some(({ key }) => key === name));
  const box = boxes.find(({ key }) => key === known?.name) ?? boxes[0];
  const secret = known?.secret ?? (box && (await device.erasable.load(secretOfKey(box.key))));
  if (box === undefined || secret === undefined) return undefined;
  const aad = aadOf(logId, body, device.id);
  const opened = await open(secret, { info: INFO, aad, sealed: box.sealed }).catch(ignoreInvalid);
  const matchesCommitment =
    opened?.length === CHANNEL_KEY_BYTES && commitmentTo(opened) === body.commitment;
  return matchesCommitment ? opened : undefined;
}

function identitySealingSecret({ signing, id }: Device): Uint8Array {
  return hkdf(signing.secretKey, "aura/notice-key/v1", id, 32);
}

export function commitmentTo(channelKey: Uint8Array): string {
  return toHex(labelled(`${INFO} commitment`, channelKey));
}

function ignoreInvalid(error: unknown): undefined {
  if (error instanceof ProtocolError) return undefined;
  throw error;
}

type About = Omit<NoticeBody, "boxes">;

function aadOf(logId: string, { from, left, serial }: About, to: string): Uint8Array {
  return lengthPrefixed(logId, from, String(left), String(serial), to);
}

function signedBytes(
  { account }: Ledger,
  logId: string,
  { from, left, serial, commitment, boxes }: NoticeBody,
) {
  const plain = boxes.map(({ to, key, sealed }) => ({ to, key, sealed }));
  return labelled(INFO, account, logId, encode({ from, left, serial, commitment, boxes: plain }));
}
